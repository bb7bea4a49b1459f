//! The operator's RBAC roles are sufficient, and a missing role is reported.

use std::time::Duration;

use k8s_openapi::api::authorization::v1::SelfSubjectAccessReview;
use k8s_openapi::api::core::v1::ServiceAccount;
use k8s_openapi::api::rbac::v1::{ClusterRole, ClusterRoleBinding};
use kube::api::{DeleteParams, PostParams};
use kube::{Api, Client, ResourceExt};
use serde_json::{Value, json};

use crate::deletion::nothing_is_left;
use crate::support::clusters::CLUSTER;
use crate::support::log::audit_log;
use crate::support::world::{SECRET, World, describe, message, verdict};
use crate::support::{eventually, kubernetes};
use crate::tenants::{granted, leave, shared};

/// Runs the operator as a service account with copies of these roles of `admission/roles.yaml`, each modified by
/// `change`.
pub(crate) async fn account_with(world: &mut World, wanted: &[&str], change: impl Fn(&mut ClusterRole)) {
    let account = json!({"metadata": {"name": "redrive", "namespace": world.namespace}});
    let accounts = Api::<ServiceAccount>::namespaced(world.client.clone(), &world.namespace);
    accounts.create(&PostParams::default(), &serde_json::from_value(account).unwrap()).await.unwrap();
    world.operators_client = Some(grant_roles(world, wanted, change).await);
}

/// Returns a client of the service account.
pub(crate) async fn grant_roles(world: &World, wanted: &[&str], change: impl Fn(&mut ClusterRole)) -> Client {
    let (roles, bindings) =
        (Api::<ClusterRole>::all(world.client.clone()), Api::<ClusterRoleBinding>::all(world.client.clone()));
    let file = std::fs::read_to_string("admission/roles.yaml").unwrap();
    let mut granted = Vec::new();
    for document in serde_yaml::Deserializer::from_str(&file) {
        let mut role: ClusterRole = serde::Deserialize::deserialize(document).unwrap();
        if !wanted.contains(&role.name_any().as_str()) {
            continue;
        }
        let name = format!("{}-{}", world.namespace, role.name_any());
        role.metadata.name = Some(name.clone());
        role.metadata.labels = None;
        change(&mut role);
        granted.push(roles.create(&PostParams::default(), &role).await.unwrap());
        let binding = json!({
            "metadata": {"name": name},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": name},
            "subjects": [{"kind": "ServiceAccount", "name": "redrive", "namespace": world.namespace}],
        });
        let binding = serde_json::from_value(binding).unwrap();
        bindings.create(&PostParams::default(), &binding).await.unwrap();
    }
    let client = kubernetes::client_of_account(&world.client, &world.namespace, "redrive").await;
    until_granted(&client, granted).await;
    client
}

/// Waits until the API server applies these roles, which takes a moment.
async fn until_granted(client: &Client, roles: Vec<ClusterRole>) {
    let reviews = Api::<SelfSubjectAccessReview>::all(client.clone());
    for rule in roles.into_iter().flat_map(|role| role.rules.unwrap_or_default()) {
        let name = rule.resource_names.and_then(|names| names.into_iter().next());
        let resource = rule.resources.unwrap_or_default().remove(0);
        let (resource, subresource) = resource.split_once('/').unwrap_or((resource.as_str(), ""));
        let review = json!({"spec": {"resourceAttributes": {
            "group": rule.api_groups.unwrap_or_default()[0], "resource": resource, "subresource": subresource,
            "verb": rule.verbs[0], "name": name,
        }}});
        let review: SelfSubjectAccessReview = serde_json::from_value(review).unwrap();
        eventually("the account has its rights", async || {
            let answer = reviews.create(&PostParams::default(), &review).await.map_err(|e| e.to_string())?;
            if answer.status.unwrap().allowed { Ok(()) } else { Err(format!("{review:?}")) }
        })
        .await;
    }
}

pub(crate) async fn forget_roles(world: &World, names: &[&str]) {
    for name in names {
        let name = format!("{}-{name}", world.namespace);
        let params = DeleteParams::default();
        let _ = Api::<ClusterRoleBinding>::all(world.client.clone()).delete(&name, &params).await;
        let _ = Api::<ClusterRole>::all(world.client.clone()).delete(&name, &params).await;
    }
}

/// The verb and object name of each of the operator's requests for a resource, from the audit log.
fn audited(world: &World, resource: &str) -> Vec<(String, String)> {
    let account = format!("system:serviceaccount:{}:redrive", world.namespace);
    let calls = audit_log().filter(|line| line.contains(&account)).filter_map(|line| {
        let call: Value = serde_json::from_str(&line).ok()?;
        let is_it = call["user"]["username"] == account.as_str() && call["objectRef"]["resource"] == resource;
        let word = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        is_it.then(|| (word(&call["verb"]), word(&call["objectRef"]["name"])))
    });
    calls.collect()
}

#[tokio::test]
async fn roles_are_sufficient_and_secrets_are_read_only_by_name() {
    let mut world = World::new("tn-roles").await;
    let owner = shared(&world, granted(&world, "")).await;
    let roles = ["redrive-operator", "redrive-operator-clusters"];
    account_with(&mut world, &roles, |_| {}).await;
    // Without polls, only the watch can reveal a change.
    world.settings.poll_interval = Duration::from_secs(3_600);
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({"deletionPolicy": "Delete"}))).await;
    world.ready("orders").await;
    world.create_ready("stock", json!({"deletionPolicy": "Delete"})).await;
    owner.patch(CLUSTER, json!({"spec": {"replicas": 0}})).await;
    world.until_reason("orders", "ClusterScaledToZero").await;
    owner.patch(CLUSTER, json!({"spec": {"replicas": 1}})).await;
    world.ready("orders").await;
    // Without the annotation the operator reads the cluster's Service, which does not exist here.
    let service = json!({"metadata": {"annotations": {"redrive.dev/amqp-uri": null}}});
    owner.patch(CLUSTER, service).await;
    let told = world.until_reason("orders", "BrokerUnreachable").await;
    assert!(message(&told, "Ready").contains("the Service \"rmq\""), "{}", describe(&told));
    owner.annotate(CLUSTER, world.addresses()).await;
    world.ready("orders").await;
    for name in ["orders", "stock"] {
        world.delete(name).await;
        world.until_gone(name).await;
    }
    nothing_is_left(&world).await;

    let calls = audited(&world, "secrets");
    let read = |secret: &str| calls.iter().any(|(_, name)| name == secret);
    assert!(read("rmq-default-user") && read(SECRET), "both were read: {calls:?}");
    assert!(calls.iter().all(|(verb, _)| verb == "get"), "none was listed or watched: {calls:?}");
    forget_roles(&world, &roles).await;
    leave(world, owner).await;
}

#[tokio::test]
async fn missing_role_for_clusters_is_reported() {
    let mut world = World::new("tn-norole").await;
    let owner = world.owner_here().await;
    owner.create(CLUSTER, &world.broker, world.addresses()).await;
    let roles = ["redrive-operator"];
    account_with(&mut world, &roles, |_| {}).await;
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({}))).await;
    let told = world
        .until("orders", "misses the role", |pipeline| {
            message(pipeline, "Ready").contains("bind the redrive-operator-clusters role")
        })
        .await;
    assert_eq!(verdict(&told, "Stalled"), "False Progressing");
    // Pipelines with a `secretRef` are unaffected.
    world.create_ready("stock", json!({})).await;
    forget_roles(&world, &roles).await;
    world.leave().await;
}

/// The operator can't watch clusters if the role is bound only in the cluster's namespace.
#[tokio::test]
async fn operator_without_watch_permission_polls_clusters_for_changes() {
    let mut world = World::new("tn-nowatch").await;
    let owner = shared(&world, granted(&world, "orders.")).await;
    let roles = ["redrive-operator", "redrive-operator-clusters"];
    account_with(&mut world, &roles, |role| {
        for rule in role.rules.iter_mut().flatten() {
            let is_it = rule.resources.iter().flatten().any(|resource| resource == "rabbitmqclusters");
            rule.verbs.retain(|verb| !is_it || verb == "get");
        }
    })
    .await;
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({}))).await;
    world.ready("orders").await;
    owner.annotate(CLUSTER, granted(&world, "carts.")).await;
    world.until_reason("orders", "NamespaceNotAllowed").await;
    forget_roles(&world, &roles).await;
    leave(world, owner).await;
}
