package main

import (
	"context"
	"net/netip"

	"github.com/cosi-project/runtime/api/v1alpha1"
	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/cosi-project/runtime/pkg/state/impl/inmem"
	"github.com/cosi-project/runtime/pkg/state/impl/namespaced"
	"github.com/cosi-project/runtime/pkg/state/protobuf/server"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
	"github.com/siderolabs/talos/pkg/machinery/resources/cluster"
	"github.com/siderolabs/talos/pkg/machinery/resources/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/etcd"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
	"github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"github.com/siderolabs/talos/pkg/machinery/resources/time"
)

const (
	// Address of the worker in the cluster.
	worker = "10.5.0.99"
	// Address that the control plane nodes share.
	shared = "10.5.0.100"
)

// resources serves the resources of the nodes with the official server and types.
type resources struct {
	v1alpha1.UnimplementedStateServer

	talos *talos
}

func (r *resources) Get(ctx context.Context, request *v1alpha1.GetRequest) (*v1alpha1.GetResponse, error) {
	state, err := r.of(ctx)
	if err != nil {
		return nil, err
	}

	return state.Get(ctx, request)
}

func (r *resources) List(request *v1alpha1.ListRequest, stream v1alpha1.State_ListServer) error {
	state, err := r.of(stream.Context())
	if err != nil {
		return err
	}

	return state.List(request, stream)
}

// of returns the current resources of a call's node.
func (r *resources) of(ctx context.Context) (*server.State, error) {
	from, err := r.talos.scripted(ctx)
	if err != nil {
		return nil, err
	}

	r.talos.mutex.Lock()
	defer r.talos.mutex.Unlock()

	state := namespaced.NewState(inmem.Build)

	all := append(from.is(), from.network()...)
	all = append(all, from.volumes()...)
	all = append(all, r.talos.discovered()...)

	if len(r.talos.config) != 0 {
		provider, err := configloader.NewFromBytes(r.talos.config)
		if err != nil {
			return nil, err
		}

		all = append(all, config.NewMachineConfig(provider))
	}

	for _, one := range all {
		if err := state.Create(ctx, one); err != nil {
			return nil, err
		}
	}

	return server.NewState(state), nil
}

// is returns the resources for machine type, status, time, cluster, identity and etcd configuration.
func (n *node) is() []resource.Resource {
	kind := config.NewMachineType()
	kind.SetMachineType(machine.TypeControlPlane)

	status := runtime.NewMachineStatus()
	status.TypedSpec().Stage = runtime.MachineStageRunning
	status.TypedSpec().Status.Ready = true

	if !n.Machine.now().serves {
		status.TypedSpec().Stage = runtime.MachineStageBooting
		status.TypedSpec().Status = runtime.MachineStatusStatus{
			UnmetConditions: []runtime.UnmetCondition{{Name: "services", Reason: "etcd not running"}},
		}
	}

	clock := time.NewStatus()
	*clock.TypedSpec() = time.StatusSpec{Synced: true, Epoch: 7}

	info := cluster.NewInfo()
	*info.TypedSpec() = cluster.InfoSpec{ClusterID: "id of the cluster", ClusterName: "stubs"}

	identity := cluster.NewIdentity(cluster.NamespaceName, cluster.LocalIdentity)
	identity.TypedSpec().NodeID = "id of " + n.Machine.Hostname

	spec := etcd.NewSpec(etcd.NamespaceName, etcd.SpecID)
	*spec.TypedSpec() = etcd.SpecSpec{
		Name:                  n.Machine.Hostname,
		AdvertisedAddresses:   []netip.Addr{n.ip()},
		ListenPeerAddresses:   []netip.Addr{netip.IPv6Unspecified()},
		ListenClientAddresses: []netip.Addr{netip.IPv6Unspecified()},
		Image:                 "registry.k8s.io/etcd:v3.6.12",
		ExtraArgs: map[string]etcd.ArgValues{
			"election-timeout":    {Values: []string{"5000"}},
			"quota-backend-bytes": {Values: []string{"2147483648", "8589934592"}},
		},
	}

	return []resource.Resource{kind, status, clock, info, identity, spec}
}

func (n *node) network() []resource.Resource {
	name := network.NewHostnameStatus(network.NamespaceName, network.HostnameID)
	*name.TypedSpec() = network.HostnameStatusSpec{Hostname: n.Machine.Hostname, Domainname: "example"}

	own := netip.PrefixFrom(n.ip(), n.ip().BitLen())

	addresses := network.NewNodeAddress(network.NamespaceName, network.NodeAddressRoutedID)
	addresses.TypedSpec().Addresses = []netip.Prefix{own}

	configured := network.NewAddressSpec(network.ConfigNamespaceName, network.LayeredID(network.ConfigPlatform, network.AddressID("eth0", own)))
	*configured.TypedSpec() = network.AddressSpecSpec{Address: own, LinkName: "eth0", ConfigLayer: network.ConfigPlatform}

	dhcp := network.NewOperatorSpec(network.NamespaceName, "dhcp4/eth0")
	*dhcp.TypedSpec() = network.OperatorSpecSpec{Operator: network.OperatorDHCP4, LinkName: "eth0"}

	vip := network.NewOperatorSpec(network.NamespaceName, "vip/eth0")
	*vip.TypedSpec() = network.OperatorSpecSpec{
		Operator: network.OperatorVIP,
		LinkName: "eth0",
		VIP:      network.VIPOperatorSpec{IP: netip.MustParseAddr(shared), GratuitousARP: true},
	}

	return []resource.Resource{name, addresses, configured, dhcp, vip}
}

func (n *node) volumes() []resource.Resource {
	volume := func(id string, spec block.VolumeStatusSpec) resource.Resource {
		status := block.NewVolumeStatus(block.NamespaceName, id)
		spec.Phase, spec.PreFailPhase = block.VolumePhaseReady, block.VolumePhaseLocated
		spec.EncryptionProvider = block.EncryptionProviderLUKS2
		spec.EncryptionFailedSyncs = []string{"kms"}
		*status.TypedSpec() = spec

		return status
	}

	own := block.VolumeStatusSpec{Type: block.VolumeTypeDirectory, ParentID: "EPHEMERAL", MountLocation: data}
	if n.Machine.EtcdPartition {
		own = block.VolumeStatusSpec{Type: block.VolumeTypePartition, Location: "/dev/sda5", PartitionIndex: 5, Size: 8 << 30}
	}

	return []resource.Resource{
		volume("EPHEMERAL", block.VolumeStatusSpec{
			Type: block.VolumeTypePartition, Location: "/dev/sda4", ParentLocation: "/dev/sda",
			PartitionIndex: 4, Size: 64 << 30, PrettySize: "69 GB", Filesystem: block.FilesystemTypeXFS,
		}),
		volume("ETCD", own),
	}
}

// discovered returns all control plane nodes and a worker.
func (t *talos) discovered() []resource.Resource {
	members := []resource.Resource{discovered("stub-worker", netip.MustParseAddr(worker), machine.TypeWorker)}

	for i := range t.nodes {
		name := t.nodes[i].Machine.Hostname
		members = append(members, discovered(name, t.nodes[i].ip(), machine.TypeControlPlane))
	}

	return members
}

func discovered(name string, address netip.Addr, kind machine.Type) resource.Resource {
	member := cluster.NewMember(cluster.NamespaceName, name)
	*member.TypedSpec() = cluster.MemberSpec{
		NodeID:          "id of " + name,
		Addresses:       []netip.Addr{address},
		Hostname:        name,
		MachineType:     kind,
		OperatingSystem: "Talos",
	}

	if kind == machine.TypeControlPlane {
		member.TypedSpec().ControlPlane = &cluster.ControlPlane{APIServerPort: 6443}
	}

	return member
}

func (n *node) ip() netip.Addr {
	return netip.MustParseAddr(n.Address)
}
