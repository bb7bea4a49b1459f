//! A worker that really runs in a pod, on the development cluster's own node.

use std::process::Command;
use std::sync::OnceLock;

use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{Pod, PodStatus, Secret, ServiceAccount};
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use kube::api::{EvictParams, ListParams, Patch, PatchParams, PostParams};
use kube::{Api, ResourceExt};
use redrive::controller::{AuditStream, WorkerMode};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::replay_audit::records;
use crate::replay_control::rotate_password_late;
use crate::support::amqp::{Wire, header};
use crate::support::application::ids;
use crate::support::clusters::CLUSTER;
use crate::support::replays::{DLQ, SOURCE, moved, phase_of, text_of};
use crate::support::world::{SECRET, World};
use crate::support::{eventually, variable};

pub(crate) const IMAGE: &str = "localhost/redrive:dev";

/// The broker password in this test. It occurs nowhere else, so a leak is detectable.
const PASSWORD: &str = "geheim-7f3a91";

/// Builds an image of the binary under test on the node, once for each test process.
pub(crate) fn make_image() {
    static MADE: OnceLock<()> = OnceLock::new();
    MADE.get_or_init(|| {
        let output = Command::new(variable("REDRIVE_DEV"))
            .args(["image", env!("CARGO_BIN_EXE_redrive")])
            .env("REDRIVE_DEV_NAME", variable("REDRIVE_DEV_NAME"))
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    });
}

async fn create<K>(world: &World, object: Value)
where
    K: kube::Resource<Scope = kube::core::NamespaceResourceScope, DynamicType = ()>
        + Clone
        + serde::Serialize
        + DeserializeOwned
        + std::fmt::Debug,
{
    let object: K = serde_json::from_value(object).unwrap();
    Api::<K>::namespaced(world.client.clone(), &world.namespace)
        .create(&PostParams::default(), &object)
        .await
        .unwrap();
}

/// Creates the worker's service account with minimal permissions, and none on Secrets.
pub(super) async fn make_account(world: &World) {
    let name = json!({"name": "redrive-replay-worker"});
    create::<ServiceAccount>(world, json!({"metadata": name})).await;
    let rules = json!([
        {"apiGroups": ["redrive.dev"], "resources": ["dlqreplays", "retrypipelines"], "verbs": ["get", "watch"]},
        {"apiGroups": ["redrive.dev"], "resources": ["dlqreplays/status"], "verbs": ["patch"]},
        {"apiGroups": ["redrive.dev"], "resources": ["auditrecordsets"], "verbs": ["create", "patch"]},
    ]);
    create::<Role>(world, json!({"metadata": name, "rules": rules})).await;
    let binding = json!({
        "metadata": name,
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "redrive-replay-worker"},
        "subjects": [{"kind": "ServiceAccount", "name": "redrive-replay-worker", "namespace": world.namespace}],
    });
    create::<RoleBinding>(world, binding).await;
}

/// Waits for a running pod other than `not`.
async fn running_pod(world: &World, not: Option<&str>) -> Pod {
    let pods: Api<Pod> = Api::namespaced(world.client.clone(), &world.namespace);
    eventually("a pod runs", async || {
        let found = pods.list(&ListParams::default()).await.map_err(|error| error.to_string())?;
        let phase =
            |pod: &Pod| pod.status.as_ref().and_then(|status| status.phase.clone()).unwrap_or_default();
        let seen: Vec<String> =
            found.iter().map(|pod| format!("{} {}", pod.name_any(), phase(pod))).collect();
        let it =
            found.into_iter().find(|pod| phase(pod) == "Running" && Some(pod.name_any().as_str()) != not);
        it.ok_or_else(|| format!("{seen:?}"))
    })
    .await
}

/// Asserts that the pod spec contains no password and has a restricted security context.
fn check_pod(pod: &Pod) {
    let spec = serde_json::to_value(&pod.spec).unwrap();
    assert!(!spec.to_string().contains(PASSWORD), "{spec}");
    let container = &spec["containers"][0];
    assert_eq!(container["env"], json!([{"name": "REDRIVE_REPLAY_MEMORY", "value": "256Mi"}]));
    assert!(container["envFrom"].is_null(), "{container}");
    assert_eq!(spec["securityContext"]["runAsNonRoot"], true);
    let security = &container["securityContext"];
    assert_eq!(security["readOnlyRootFilesystem"], true);
    assert_eq!(security["allowPrivilegeEscalation"], false);
    assert_eq!(security["capabilities"]["drop"], json!(["ALL"]));
}

/// Opens or closes the node for new pods that select `label`. A cordon would also stop the pods of other tests.
fn set_node_label(label: &str, is_present: bool) {
    let change = format!("{label}{}", if is_present { "=open" } else { "-" });
    let output = Command::new("kubectl").args(["label", "nodes", "--all", &change]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// A world whose workers run in pods, and whose pipeline requires the audit stream.
async fn with_pods(purpose: &str) -> World {
    with_pods_of(purpose, "").await
}

async fn with_pods_of(purpose: &str, template: &str) -> World {
    make_image();
    let mut world = World::for_replays(purpose).await;
    make_account(&world).await;
    world.as_user(PASSWORD, "administrator", ".*").await;
    let audit = AuditStream { vhost: world.vhost.clone(), secret: SECRET.to_owned() };
    let replays = &mut world.settings.replays;
    replays.worker_mode = WorkerMode::Job;
    replays.image = IMAGE.to_owned();
    replays.host_network = true;
    replays.audit = Some(audit);
    replays.pod_template = template.parse().unwrap();
    world.start();
    world.create_ready("orders", json!({"replayPolicy": {"audit": "Required"}})).await;
    world
}

/// Waits until the Job, pods and Secret of every replay run are deleted.
pub(crate) async fn until_nothing_is_left(world: &World) {
    let jobs: Api<Job> = Api::namespaced(world.client.clone(), &world.namespace);
    let pods: Api<Pod> = Api::namespaced(world.client.clone(), &world.namespace);
    let secrets: Api<Secret> = Api::namespaced(world.client.clone(), &world.namespace);
    eventually("Job, pods and Secret of the run are gone", async || {
        let jobs: Vec<_> =
            jobs.list(&ListParams::default()).await.unwrap().iter().map(Job::name_any).collect();
        let pods: Vec<_> =
            pods.list(&ListParams::default()).await.unwrap().iter().map(Pod::name_any).collect();
        let secrets = secrets.list(&ListParams::default()).await.unwrap();
        let secrets: Vec<_> =
            secrets.iter().map(Secret::name_any).filter(|name| name.starts_with("redrive-replay-")).collect();
        if jobs.is_empty() && pods.is_empty() && secrets.is_empty() {
            return Ok(());
        }
        Err(format!("{jobs:?} {pods:?} {secrets:?}"))
    })
    .await;
}

#[tokio::test]
async fn worker_in_a_pod_edits_and_keeps_the_original() {
    let world = with_pods("rj-edit").await;
    world.edit("orders", json!({"replayPolicy": {"allowEdit": true}})).await;
    world.ready("orders").await;
    world.bury("m", json!({})).await;
    world.replay("r", json!({"to": {"edited": {"setHeaders": [{"name": "tenant", "value": "acme"}]}}})).await;
    world.until_phase("r", "Completed").await;
    let amqp = Wire::open(&world).await;
    for (queue, tenant) in [(SOURCE, Some("acme".to_owned())), (&format!("{SOURCE}.redrive.originals"), None)]
    {
        assert_eq!(Vec::from_iter(amqp.drain(queue).await.iter().map(|one| header(one, "tenant"))), [tenant]);
    }
    amqp.close().await;
    world.leave().await;
}

/// At two messages a second, the replay outlasts the disruption of its worker.
const LETTERS: u64 = 200;

#[tokio::test]
async fn replay_continues_in_a_new_pod_after_a_node_drain() {
    let label = format!("drained-{}", std::process::id());
    set_node_label(&label, true);
    let mut world = with_pods_of("rj-pod", &format!("spec: {{nodeSelector: {{{label}: open}}}}")).await;
    let letters = Vec::from_iter(ids("m", usize::try_from(LETTERS).unwrap()));
    for id in &letters {
        world.bury(id, json!({})).await;
    }
    world.replay("r", json!({"pace": {"messagesPerSecond": 2, "batch": 2, "window": 4}})).await;
    let first = running_pod(&world, None).await;
    check_pod(&first);
    world.until_replay("r", "has moved something", |replay| moved(replay) >= 8).await;
    // Imitates `kubectl drain`: the node accepts no new worker pod, and the running pod is evicted.
    set_node_label(&label, false);
    let pods: Api<Pod> = Api::namespaced(world.client.clone(), &world.namespace);
    pods.evict(&first.name_any(), &EvictParams::default()).await.unwrap();
    eventually("another pod waits for a node", async || {
        let found = pods.list(&ListParams::default()).await.map_err(|error| error.to_string())?;
        let seen: Vec<_> = found.iter().map(|pod| (pod.name_any(), pod.status.clone())).collect();
        let waits = |(name, status): &(String, Option<PodStatus>)| {
            *name != first.name_any()
                && status.as_ref().is_some_and(|one| one.phase.as_deref() == Some("Pending"))
        };
        if seen.len() == 1 && seen.iter().all(waits) { Ok(()) } else { Err(format!("{seen:?}")) }
    })
    .await;
    // Meanwhile no message is held or lost.
    let held = world
        .until_replay("r", "says why its worker doesn't start", |replay| {
            text_of(replay, "Succeeded").contains("the worker can't start: 0/1 nodes are available")
        })
        .await;
    assert_eq!(phase_of(&held), "Paused");
    let gone = u64::try_from(moved(&held)).unwrap();
    assert!(gone < LETTERS, "{gone}");
    world.until_messages(&[(DLQ, LETTERS - gone), (SOURCE, gone)]).await;
    set_node_label(&label, true);
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 100}})).await;
    running_pod(&world, Some(&first.name_any())).await;
    let replay = world.until_phase("r", "Completed").await;
    let summary = replay.status.unwrap().summary.unwrap();
    assert_eq!(
        (u64::try_from(summary.replayed).unwrap(), summary.duplicates_possible),
        (LETTERS, 0),
        "{summary:?}"
    );
    world.until_messages(&[(DLQ, 0), (SOURCE, LETTERS)]).await;
    assert_eq!(world.emptied(SOURCE).await, letters);
    // The two workers together wrote one audit record for each message.
    let (success, records, errors) = records(&world, "r");
    let mut recorded: Vec<_> = records.iter().map(|record| record["messageId"].as_str().unwrap()).collect();
    recorded.sort_unstable();
    assert!(success && recorded == letters, "{errors} {recorded:?}");
    until_nothing_is_left(&world).await;
    // An operator restart does not restart a completed replay.
    world.stop().await;
    world.start();
    world.looked_at(2).await;
    let jobs: Api<Job> = Api::namespaced(world.client.clone(), &world.namespace);
    assert!(jobs.list(&ListParams::default()).await.unwrap().items.is_empty());
    assert_eq!(phase_of(&world.replays().get("r").await.unwrap()), "Completed");
    set_node_label(&label, false);
    world.leave().await;
}

#[tokio::test]
async fn a_worker_in_a_pod_waits_for_credentials_that_arrive_late() {
    let world = with_pods("rj-late").await;
    world.broker.fill(&world.vhost, DLQ, 50).await;
    world
        .replay("r", json!({"pace": {"messagesPerSecond": 1, "batch": 1, "pauseBetweenBatches": "10s"}}))
        .await;
    world.until_replay("r", "has moved something", |replay| moved(replay) > 0).await;
    rotate_password_late(&world, "administrator").await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 50)]).await;
    world.leave().await;
}

/// Sets DisruptionTarget, as the kubelet does before it kills a pod under memory pressure.
async fn mark_as_evicted(world: &World) {
    let pods: Api<Pod> = Api::namespaced(world.client.clone(), &world.namespace);
    let condition = json!({"type": "DisruptionTarget", "status": "True", "reason": "TerminationByKubelet"});
    let patch = Patch::Strategic(json!({"status": {"conditions": [condition]}}));
    for pod in pods.list(&ListParams::default()).await.unwrap() {
        pods.patch_status(&pod.name_any(), &PatchParams::default(), &patch).await.unwrap();
    }
}

async fn killed_twice(world: World, by_eviction: bool) -> World {
    world.broker.fill(&world.vhost, DLQ, 100).await;
    world
        .replay("r", json!({"pace": {"messagesPerSecond": 1, "batch": 1, "pauseBetweenBatches": "10s"}}))
        .await;
    let mut replay = world.replays().get("r").await.unwrap();
    let worker = format!("replay-worker.*--uid={}", replay.uid().unwrap());
    for text in ["was killed (it received SIGKILL)", "was killed twice (it received SIGKILL)"] {
        let before = moved(&replay);
        world.until_replay("r", "has moved more", |replay| moved(replay) > before).await;
        if by_eviction {
            mark_as_evicted(&world).await;
        }
        assert!(Command::new("pkill").args(["-KILL", "-f", &worker]).status().unwrap().success());
        replay = world.until_replay("r", text, |replay| text_of(replay, "Succeeded").contains(text)).await;
    }
    assert_eq!(phase_of(&replay), "Paused");
    until_nothing_is_left(&world).await;
    world
}

#[tokio::test]
async fn replay_cancelled_after_two_evictions_counts_the_remaining_messages() {
    let world = killed_twice(with_pods("rj-killcancel").await, true).await;
    world.edit_replay("r", json!({"cancel": true})).await;
    let summary = world.until_phase("r", "Cancelled").await.status.unwrap().summary.unwrap();
    world.until_messages(&[(DLQ, summary.stayed.unwrap().unsigned_abs())]).await;
    world.leave().await;
}

/// The sidecar is an ordinary container, as Istio injects it before 1.27.
#[tokio::test]
async fn killed_worker_with_a_sidecar_is_replaced_and_can_be_cancelled() {
    let template = "spec: {containers: [{name: proxy, image: 'localhost/pause:dev'}]}";
    let world = killed_twice(with_pods_of("rj-sidecar", template).await, false).await;
    world.edit_replay("r", json!({"cancel": true})).await;
    let summary = world.until_phase("r", "Cancelled").await.status.unwrap().summary.unwrap();
    world.until_messages(&[(DLQ, summary.stayed.unwrap().unsigned_abs())]).await;
    until_nothing_is_left(&world).await;
    world.leave().await;
}

#[tokio::test]
async fn a_replay_whose_worker_is_killed_twice_pauses_until_it_is_edited() {
    let world = killed_twice(with_pods("rj-killed").await, false).await;
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 100, "pauseBetweenBatches": null}})).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn frozen_worker_is_replaced_and_its_job_belongs_to_the_service_account() {
    let world = with_pods("rj-frozen").await;
    world.broker.fill(&world.vhost, DLQ, 100).await;
    world.replay("r", json!({"pace": {"messagesPerSecond": 1, "batch": 1}})).await;
    let replay = world.until_replay("r", "has moved something", |replay| moved(replay) > 0).await;
    let jobs: Api<Job> = Api::namespaced(world.client.clone(), &world.namespace);
    let job = jobs.list(&ListParams::default()).await.unwrap().items.remove(0);
    assert_eq!(job.owner_references()[0].kind, "ServiceAccount");

    let worker = format!("replay-worker.*--uid={}", replay.uid().unwrap());
    assert!(Command::new("pkill").args(["-STOP", "-f", &worker]).status().unwrap().success());
    let is_silent = |replay: &redrive_resources::DlqReplay| {
        text_of(replay, "Succeeded").contains("has stopped reporting")
    };
    world.until_replay("r", "reports the silence", is_silent).await;
    world.edit_replay("r", json!({"pace": {"messagesPerSecond": 100}})).await;
    world.until_replay("r", "has ended", |replay| replay.status.as_ref().unwrap().summary.is_some()).await;
    world.until_messages(&[(DLQ, 0)]).await;
    world.leave().await;
}

/// This happens with `redrive controller` on a laptop, if the manifests with the service account were not applied.
#[tokio::test]
async fn missing_worker_service_account_is_reported() {
    let mut world = World::for_replays("rj-account").await;
    world.settings.replays.worker_mode = WorkerMode::Job;
    world.start();
    world.create_ready("orders", json!({})).await;
    world.broker.fill(&world.vhost, DLQ, 1).await;
    world.replay("r", json!({})).await;
    let missing = "error looking up service account";
    world
        .until_replay("r", "names the account", |replay| text_of(replay, "Succeeded").contains(missing))
        .await;
    world.edit_replay("r", json!({"cancel": true})).await;
    world.until_phase("r", "Cancelled").await;
    world.leave().await;
}

/// The credentials exist only in the cluster's namespace, not in the pipeline's.
#[tokio::test]
async fn worker_in_a_pod_uses_the_clusters_credentials() {
    make_image();
    let mut world = World::for_replays("rj-cluster").await;
    make_account(&world).await;
    world.delete_secret().await;
    let owner = world.owner().await;
    let mut annotations = world.addresses();
    annotations["rabbitmq.com/topology-allowed-namespaces"] = json!(world.namespace);
    annotations["redrive.dev/grants"] = json!(format!("{}={}:orders.", world.namespace, world.vhost));
    owner.create(CLUSTER, &world.broker, annotations).await;
    let replays = &mut world.settings.replays;
    replays.worker_mode = WorkerMode::Job;
    replays.image = IMAGE.to_owned();
    replays.host_network = true;
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({}))).await;
    world.ready("orders").await;
    world.broker.fill(&world.vhost, DLQ, 10).await;
    world.replay("r", json!({"pace": {"messagesPerSecond": 100}})).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 10)]).await;
    until_nothing_is_left(&world).await;
    owner.leave().await;
    world.leave().await;
}
