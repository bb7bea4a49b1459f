//! A cluster with rules for pods: OpenShift's range of user ids, a required label, a quota, and only tainted nodes.

use serde_json::{Value, json};

use super::release::Release;
use super::{begin_replay, end_replay, let_go, node, turn};
use crate::support::command::{feed, redrive};
use crate::support::world::World;
use crate::support::{eventually, kubectl};

const POLICY: &str = "platform.example.com";

/// Removes the rules when it is dropped.
struct Rules;

impl Rules {
    async fn enforce(namespace: &str) -> Self {
        let ids = "['runAsUser', 'runAsGroup', 'fsGroup'].all(id, dyn(object.spec.securityContext)[?id].orValue(1000000000) >= 1000000000)";
        let version = "admissionregistration.k8s.io/v1";
        let objects = json!({"apiVersion": "v1", "kind": "List", "items": [
            {"apiVersion": version, "kind": "ValidatingAdmissionPolicy", "metadata": {"name": POLICY}, "spec": {
                "matchConstraints": {
                    "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
                    "resourceRules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}],
                },
                "validations": [{"expression": ids}, {"expression": "'team' in object.metadata.labels"}],
            }},
            {
                "apiVersion": version, "kind": "ValidatingAdmissionPolicyBinding", "metadata": {"name": POLICY},
                "spec": {"policyName": POLICY, "validationActions": ["Deny"]},
            },
        ]});
        kubectl::say_to(&["apply", "-f-"], &objects.to_string());
        let rules = Self;
        eventually("the policy refuses a fixed user", async || {
            let user = r#"--overrides={"spec": {"securityContext": {"runAsUser": 65532}}}"#;
            let output = kubectl::run(
                &["run", "fixed", "--image=none", "-lteam=a", "--dry-run=server", "-n", namespace, user],
                "",
            );
            let said = String::from_utf8(output.stderr).unwrap();
            if said.contains("failed expression") { Ok(()) } else { Err(said) }
        })
        .await;
        kubectl::say(&["create", "quota", "cpu", "--hard=limits.cpu=8", "-n", namespace]);
        kubectl::say(&["taint", "nodes", "--all", "--overwrite", "dedicated=platform:NoSchedule"]);
        rules
    }
}

impl Drop for Rules {
    fn drop(&mut self) {
        kubectl::run(&["taint", "nodes", "--all", "dedicated-"], "");
        kubectl::run(&["delete", "validatingadmissionpolicy,validatingadmissionpolicybinding", POLICY], "");
    }
}

/// The state and the message that `redrive check` reports for the worker.
fn check(world: &World) -> String {
    let output = feed(&mut redrive(&["check", "-ojson", "-n", &world.namespace]), "");
    let parts: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
    let workers =
        parts.iter().filter(|part| part["part"] == "replay worker" && part["state"] != "NotChecked");
    workers.map(|part| format!("{}: {}", part["state"].as_str().unwrap(), part["message"])).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_reports_why_a_worker_cannot_start_until_the_pod_template_fixes_it() {
    let _turn = turn();
    let image = node::image();
    let world = World::new("e2e-platform").await;
    let _rules = Rules::enforce(&world.namespace).await;
    let values = ["podLabels.team=platform", "tolerations[0].operator=Exists", "resources.limits.cpu=2"];
    let release = Release::install(&world, &image, &values.map(str::to_owned));
    release.is_available().await;
    let found = check(&world);
    assert!(found.starts_with("Problem") && found.contains("must specify limits.cpu"), "{found}");

    // With a user from the namespace's range, as OpenShift assigns it.
    let worker = "replays.podTemplate.spec.containers[0]";
    release.upgrade(&format!(
        "{worker}.name=worker,{worker}.resources.limits.cpu=1,{worker}.securityContext.runAsUser=1000660000"
    ));
    let found = check(&world);
    assert!(found.starts_with("Works"), "{found}");
    release.is_available().await;
    world.create_ready("orders", json!({})).await;
    let before = begin_replay(&world, "r").await;
    end_replay(&world, "r", before).await;

    release.uninstall();
    let_go(&world);
    world.leave().await;
}
