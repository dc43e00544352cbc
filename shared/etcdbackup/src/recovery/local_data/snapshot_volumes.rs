//! The hostPath and local PersistentVolumes of a snapshot, and the nodes that they belong to.

use std::path::PathBuf;

use serde_json::Value as Json;

use super::layout::stored_path;
use crate::json::{items, text};
use crate::recovery::survey::NodeSurvey;
use etcd_snapshot::kubernetes::{ObjectVersion, ParsedKey, StoredValue, decode_object};

const HOSTNAME_LABEL: &str = "kubernetes.io/hostname";
/// Labels and fields whose value is the name of a node. A zone, for example, can be any node.
const NODE_NAME_KEYS: [&str; 3] = [HOSTNAME_LABEL, "metadata.name", "openebs.io/nodename"];
/// Memory for volumes, and again for nodes. That is enough for about 10,000 of each.
const MOST_BYTES: usize = 4 * 1024 * 1024;

/// The volumes in a snapshot that are stored on the EPHEMERAL partition of some node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SnapshotVolumes {
    volumes: Vec<LocalVolume>,
    volume_bytes: usize,
    /// The name, hostname label and addresses of each Node.
    node_names: Vec<Vec<String>>,
    node_bytes: usize,
    /// Number of volumes that are missing here: they cannot be decoded, or there are too many.
    pub(super) unread: usize,
}

/// A hostPath or local PersistentVolume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct LocalVolume {
    /// Its name and claim, for messages.
    pub(super) title: String,
    /// Its path below `/var`.
    pub(super) path: PathBuf,
    /// The nodes that its affinity names. `None` if it can be on any node.
    pub(super) nodes: Option<Vec<String>>,
}

impl SnapshotVolumes {
    /// Reads one live object.
    pub(crate) fn see(&mut self, entry: &ObjectVersion<'_>) {
        let ParsedKey::Object(key) = entry.key else {
            return;
        };
        let decode = || decode_object(&StoredValue::parse(entry.value));

        match (key.group, key.resource) {
            ("", "persistentvolumes") => match decode() {
                Ok(volume) => self.add_volume(key.name, &volume),
                Err(_) => self.unread += 1,
            },
            // Without its Node, a machine is still recognized by its hostname.
            ("", "nodes") => self.add_node(key.name, &decode().unwrap_or_default()),
            _ => {}
        }
    }

    /// The volumes that may have data on this node.
    pub(super) fn on_node(&self, node: &NodeSurvey) -> Vec<&LocalVolume> {
        let aliases: Vec<&String> = self
            .node_names
            .iter()
            .filter(|names| names.iter().any(|name| node.is_called(name)))
            .flatten()
            .collect();
        let is_node = |name: &String| node.is_called(name) || aliases.contains(&name);

        self.volumes
            .iter()
            .filter(|volume| {
                let nodes = volume.nodes.as_ref();
                nodes.is_none_or(|nodes| nodes.iter().any(is_node))
            })
            .collect()
    }

    pub(super) fn add_volume(&mut self, name: &str, volume: &Json) {
        let spec = &volume["spec"];
        let Some(path) = ["hostPath", "local"]
            .iter()
            .find_map(|source| stored_path(text(&spec[source]["path"])))
        else {
            return;
        };
        let claim = &spec["claimRef"];
        let title = match text(&claim["name"]) {
            "" => name.to_owned(),
            claim_name => format!("{name} of {}/{claim_name}", text(&claim["namespace"])),
        };
        let nodes = named_nodes(&spec["nodeAffinity"]["required"]["nodeSelectorTerms"]);

        let bytes = size_of::<LocalVolume>()
            + title.len()
            + path.as_os_str().len()
            + nodes.as_deref().map_or(0, memory_of);
        if self.volume_bytes + bytes > MOST_BYTES {
            self.unread += 1;
            return;
        }
        self.volume_bytes += bytes;
        self.volumes.push(LocalVolume { title, path, nodes });
    }

    pub(super) fn add_node(&mut self, name: &str, node: &Json) {
        // Several nodes can share an external address.
        let addresses = items(&node["status"]["addresses"])
            .filter(|address| address["type"] != "ExternalIP")
            .map(|address| text(&address["address"]));
        let names: Vec<String> = [name, text(&node["metadata"]["labels"][HOSTNAME_LABEL])]
            .into_iter()
            .chain(addresses)
            .filter(|name| !name.is_empty())
            .map(str::to_owned)
            .collect();

        let bytes = memory_of(&names);
        if self.node_bytes + bytes <= MOST_BYTES {
            self.node_bytes += bytes;
            self.node_names.push(names);
        }
    }
}

/// The nodes that an affinity allows. One term is enough for a node, so each term has to name its nodes.
fn named_nodes(terms: &Json) -> Option<Vec<String>> {
    let mut nodes = Vec::new();
    for term in items(terms) {
        let requirement = items(&term["matchExpressions"])
            .chain(items(&term["matchFields"]))
            .filter(|requirement| requirement["operator"] == "In")
            .find(|requirement| NODE_NAME_KEYS.contains(&text(&requirement["key"])))?;
        nodes.extend(items(&requirement["values"]).map(|name| text(name).to_owned()));
    }

    (!nodes.is_empty()).then_some(nodes)
}

fn memory_of(names: &[String]) -> usize {
    let sizes = names.iter().map(|name| size_of::<String>() + name.len());
    sizes.sum()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::recovery::samples::{Is, node};

    fn volume(terms: &Json) -> Json {
        json!({"spec": {
            "local": {"path": "/var/data"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": terms}},
        }})
    }

    fn term(key: &str, operator: &str, values: &[&str]) -> Json {
        json!({"matchExpressions": [{"key": key, "operator": operator, "values": values}]})
    }

    #[test]
    fn a_volume_is_on_each_node_that_its_affinity_does_not_exclude() {
        let hosts = |names: &[&str]| term(HOSTNAME_LABEL, "In", names);
        let field = json!({"key": "metadata.name", "operator": "In", "values": ["cp-2"]});
        let zone = term("topology.kubernetes.io/zone", "In", &["a"]);
        let renamed = json!({
            "metadata": {"labels": {HOSTNAME_LABEL: "first"}},
            "status": {"addresses": [{"type": "InternalIP", "address": "10.0.0.2"}]},
        });

        for (terms, expected) in [
            (json!(null), true),
            (json!([hosts(&["cp-1"])]), true),
            (json!([hosts(&["cp-2"])]), false),
            (json!([hosts(&["cp-2", "cp-1"])]), true),
            (json!([hosts(&["cp-2"]), hosts(&["cp-1"])]), true),
            (json!([hosts(&["first"])]), true),
            (json!([hosts(&["cp-1.example.com"])]), true),
            (json!([hosts(&["cp-2"]), zone]), true),
            (json!([term(HOSTNAME_LABEL, "NotIn", &["cp-2"])]), true),
            (json!([{"matchFields": [field]}]), false),
        ] {
            let mut volumes = SnapshotVolumes::default();
            volumes.add_node("cp-1.example.com", &renamed);
            volumes.add_volume("data", &volume(&terms));

            let is_on_node = !volumes.on_node(&node(0, Is::Voting, 3)).is_empty();
            assert_eq!(is_on_node, expected, "{terms}");
        }
    }

    #[test]
    fn volumes_beyond_the_memory_limit_are_only_counted() {
        let mut volumes = SnapshotVolumes::default();
        let name = "x".repeat(MOST_BYTES / 4);
        for _ in 0..10 {
            volumes.add_volume(&name, &volume(&Json::Null));
        }

        assert_eq!((volumes.volumes.len(), volumes.unread), (3, 7));
    }
}
