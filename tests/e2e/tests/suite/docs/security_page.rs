//! SECURITY.md names an existing test for each defense.

use e2e::repository;
use regex::Regex;

#[test]
fn every_test_that_the_security_page_names_exists() {
    let page = std::fs::read_to_string(repository().join("SECURITY.md")).unwrap();
    let name = Regex::new(r"`((?:\w+::)+)(\w+)`").unwrap();

    let mut named = 0;
    for found in name.captures_iter(&page) {
        let module = found[1].trim_end_matches("::").replace("::", "/");
        let file = |name: String| repository().join("tests/e2e/tests/suite").join(name);
        let source = std::fs::read_to_string(file(format!("{module}.rs")))
            .or_else(|_| std::fs::read_to_string(file(format!("{module}/mod.rs"))))
            .unwrap_or_else(|error| panic!("{}: {error}", &found[0]));

        let test = format!("#[test]\nfn {}()", &found[2]);
        assert!(source.contains(&test), "no test is named {}", &found[0]);
        named += 1;
    }
    assert!(named >= 6, "only {named} tests are named");
}
