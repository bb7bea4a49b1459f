//! What Flux and Argo CD do to objects from Git.

use serde_json::{Value, json};

use super::ROOT;
use crate::inspect::run;
use crate::manifests::{documents, yaml_files};
use crate::support::kubectl;
use crate::support::world::World;

const FLUX: &str = "kustomize-controller";

fn replay(world: &World) -> Value {
    kubectl::get(&["dlqreplay", "r", "-n", &world.namespace, "--show-managed-fields"])
}

fn apply(world: &World) {
    let manifest = json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay", "metadata": {"name": "r"},
        "spec": {"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed", "pace": {"messagesPerSecond": 1, "batch": 1, "pauseBetweenBatches": "1m"}},
    });
    let apply = [
        "apply",
        "-n",
        &world.namespace,
        "--server-side",
        "--force-conflicts",
        "--field-manager",
        FLUX,
        "-f-",
    ];
    kubectl::say_to(&apply, &manifest.to_string());
}

/// One interval of Flux: it takes over the fields of managers whose name begins with `kubectl`, and applies again.
fn reconcile(world: &World) -> Value {
    let mut managers = replay(world)["metadata"]["managedFields"].as_array().unwrap().clone();
    let taken: Vec<Value> =
        managers.extract_if(.., |one| one["manager"].as_str().unwrap().starts_with("kubectl")).collect();
    let own = managers.iter_mut().find(|one| one["manager"] == FLUX).unwrap();
    for other in &taken {
        json_patch::merge(&mut own["fieldsV1"], &other["fieldsV1"]);
    }
    let patch = json!([{"op": "replace", "path": "/metadata/managedFields", "value": managers}]).to_string();
    kubectl::say(&[
        "patch",
        "dlqreplay",
        "r",
        "-n",
        &world.namespace,
        "--type=json",
        "--field-manager",
        FLUX,
        "-p",
        &patch,
    ]);
    apply(world);
    replay(world)["spec"].clone()
}

#[tokio::test]
async fn a_pause_an_approval_and_a_cancellation_survive_flux() {
    let world =
        World::with_dead_letters("flux", json!({"requireApproval": true, "messagesWithoutApproval": 3}), 20)
            .await;
    apply(&world);
    world.until_phase("r", "AwaitingApproval").await;
    let pause = [
        "patch",
        "dlqreplay",
        "r",
        "-n",
        &world.namespace,
        "--type=merge",
        "-p",
        r#"{"spec": {"suspend": true}}"#,
    ];
    kubectl::say(&pause);
    assert_ne!(reconcile(&world)["suspend"], true, "the imitation removes a plain patch");
    kubectl::say(&[&pause[..], &["--field-manager=flux-client-side-apply"]].concat());
    assert_eq!(reconcile(&world)["suspend"], true);

    let commands: [(&[&str], &str, Value); 4] = [
        (&["resume"], "/suspend", json!(false)),
        (&["approve", "--yes"], "/approval/maxMessages", json!(20)),
        (&["suspend"], "/suspend", json!(true)),
        (&["cancel"], "/cancel", json!(true)),
    ];
    for (command, field, value) in commands {
        let (code, _, err) = run(&[command, &["r", "-n", &world.namespace]].concat(), &[]).await;
        assert_eq!(code, 0, "{command:?}: {err}");
        assert_eq!(reconcile(&world).pointer(field), Some(&value), "{command:?}");
    }
    let managers = replay(&world)["metadata"]["managedFields"].to_string();
    assert!(managers.contains(r#""manager":"redrive""#), "{managers}");
    world.leave().await;
}

/// Argo CD reports a field that the API server adds within a list as a difference.
#[test]
fn the_api_server_adds_nothing_to_the_admission_policies() {
    let objects =
        yaml_files(&format!("{ROOT}/admission")).into_iter().flat_map(|path| documents::<Value>(&path));
    let is_served = |kind: &str| {
        kind.starts_with("Validating") || (kind.starts_with("Mutating") && kubectl::knows_mutating_policies())
    };
    let policies: Vec<Value> = objects.filter(|object| is_served(object["kind"].as_str().unwrap())).collect();
    assert!(policies.len() >= 12, "{}", policies.len());
    for mut policy in policies {
        policy["metadata"]["name"] = json!("defaults.example.com");
        let stored = kubectl::say_to(&["create", "--dry-run=server", "-ojson", "-f-"], &policy.to_string());
        assert_eq!(serde_json::from_str::<Value>(&stored).unwrap()["spec"], policy["spec"]);
    }
}
