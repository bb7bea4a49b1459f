//! Tests and their scripts don't use a cluster only because `KUBECONFIG` names it.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use redrive_testkit::test_cluster::select_kubeconfig;
use rstest::rstest;

use crate::command::Ended;

#[rstest]
#[case::exported(Some("dev"), Some("dev"), true)]
#[case::only_kubeconfig(None, Some("production"), false)]
#[case::default_kubeconfig(None, None, false)]
#[case::empty(Some(""), Some(""), false)]
#[case::changed_after_the_export(Some("dev"), Some("production"), false)]
#[case::unset_after_the_export(Some("dev"), None, false)]
fn tests_accept_only_the_exported_cluster(
    #[case] exported: Option<&str>,
    #[case] kubeconfig: Option<&str>,
    #[case] is_accepted: bool,
) {
    let variable = |name: &str| if name == "KUBECONFIG" { kubeconfig } else { exported }.map(str::to_owned);
    assert_eq!(select_kubeconfig(variable).is_ok(), is_accepted);
}

#[rstest]
#[case::kubernetes("echo export KUBECONFIG=dev REDRIVE_TEST_KUBECONFIG=dev", "dev\n")]
#[case::only_a_broker("echo export REDRIVE_KAFKA=kafka", "")]
#[case::nothing("exit 1", "")]
fn scripts_continue_only_if_the_development_cluster_has_kubernetes(#[case] dev: &str, #[case] used: &str) {
    let directory = tempfile::tempdir().unwrap();
    let script = directory.path().join("hack/dev");
    fs::create_dir(directory.path().join("hack")).unwrap();
    fs::write(&script, format!("#!/bin/sh\n{dev}\n")).unwrap();
    fs::set_permissions(script, fs::Permissions::from_mode(0o755)).unwrap();

    let library = concat!(env!("CARGO_MANIFEST_DIR"), "/hack/lib/test-cluster.sh");
    let mut bash = Command::new("bash");
    bash.args(["-c", r#". "$0" && use_test_cluster && echo "$KUBECONFIG""#, library]);
    bash.env("KUBECONFIG", "production").env("REDRIVE_TEST_KUBECONFIG", "stale").current_dir(&directory);

    assert_eq!(Ended::from(bash.output().unwrap()).out, used);
}
