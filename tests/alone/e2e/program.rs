//! The release binary: built for its architecture, statically linked, and with an embedded dependency list.

use std::process::Command;

use redrive_testkit::full::long;
use rstest::rstest;

/// `machine` is the `e_machine` value of the ELF header.
#[rstest]
#[case("amd64", 0x3e)]
#[case("arm64", 0xb7)]
fn release_binary_is_static_and_embeds_its_dependency_list(#[case] arch: &str, #[case] machine: u8) {
    let is_asked_for = arch == "amd64" && std::env::var_os("REDRIVE_TEST_RELEASE").is_some();
    if !is_asked_for && !long(&format!("the released program for {arch}")) {
        return;
    }
    let root = env!("CARGO_MANIFEST_DIR");
    let built = Command::new("hack/release-binary").arg(arch).current_dir(root).output().unwrap();
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    let program = std::fs::read(String::from_utf8(built.stdout).unwrap().trim()).unwrap();
    assert_eq!(program[18], machine);
    let has = |section: &str| program.windows(section.len()).any(|part| part == section.as_bytes());
    assert!(has(".dep-v0"), "cargo audit can't read its dependencies");
    assert!(!has(".interp"), "it asks for a loader of libraries");
    assert!(!has(".symtab"), "it is not stripped");
}
