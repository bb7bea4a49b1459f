//! The RBAC permissions that the chart grants, compared with those in `admission/roles.yaml`.

use std::collections::BTreeMap;
use std::fs;

use serde_json::Value;

use crate::chart::folder;
use crate::granted::{Rights, granted, rights};
use crate::helm::{CHART, HELMS, Helm, name_of, objects};

/// The permissions of the named roles in `admission/roles.yaml`, filtered by `wanted`.
fn of_roles(names: &[&str], wanted: impl Fn(&str) -> bool) -> Rights {
    let roles = objects(&fs::read_to_string(folder("admission/roles.yaml")).unwrap());
    let ours = roles.iter().filter(|role| names.contains(&role["metadata"]["name"].as_str().unwrap()));
    ours.flat_map(rights).filter(|right| wanted(right)).collect()
}

fn is_for_some(right: &str) -> bool {
    !right.contains("/* ")
}

const OPERATOR: &str = "redrive";
const WORKER: &str = "redrive-replay-worker";

#[test]
fn by_default_both_accounts_have_the_rights_of_their_roles_and_no_others() {
    let all = |names: &[&str]| of_roles(names, |_| true);
    let key = |account: &str, namespace: &str| (account.to_owned(), namespace.to_owned());
    let wanted = BTreeMap::from([
        (key(OPERATOR, ""), all(&["redrive-operator", "redrive-operator-clusters"])),
        (key(OPERATOR, "redrive"), all(&["redrive-operator-workers"])),
        (key(WORKER, ""), all(&["redrive-replay-worker"])),
    ]);
    for helm in HELMS {
        assert_eq!(granted(&objects(&helm.template(&[]))), wanted, "{helm:?}");
    }
}

/// A worker handles tenants' messages, and must not be able to disturb leader election.
#[test]
fn only_the_operator_has_rights_on_leases() {
    for rendered in [objects(&Helm::Four.template(&[])), with("scoped"), with("strict"), with("team-console")]
    {
        let granted = granted(&rendered);
        assert!(granted.keys().any(|(account, _)| account == WORKER));
        let on_leases =
            granted.iter().filter(|(_, rights)| rights.iter().any(|one| one.contains("/leases/")));
        assert_eq!(Vec::from_iter(on_leases.map(|((account, _), _)| account)), [OPERATOR]);
    }
}

/// The operator then creates no Jobs or Secrets, and no service account has a worker's permissions.
#[test]
fn with_replays_inside_the_operator_there_are_no_rights_for_workers() {
    let granted = granted(&with("development"));
    let own = of_roles(&["redrive-operator-workers"], |right| {
        right.contains("/leases/") || right.contains("/configmaps/")
    });
    assert_eq!(granted[&(OPERATOR.to_owned(), "redrive".to_owned())], own);
    assert!(!granted.keys().any(|(account, _)| account == WORKER));
}

fn with(file: &str) -> Vec<Value> {
    objects(&Helm::Four.template(&["--values", &format!("{CHART}/ci/{file}.yaml")]))
}

#[test]
fn watch_namespaces_limit_the_rights_to_those_namespaces() {
    let granted = granted(&with("scoped"));
    for namespace in ["shop", "billing"] {
        let pipelines = of_roles(&["redrive-operator"], |right| !is_for_some(right));
        assert_eq!(granted[&(OPERATOR.to_owned(), namespace.to_owned())], pipelines);
        assert_eq!(
            granted[&(WORKER.to_owned(), namespace.to_owned())],
            of_roles(&["redrive-replay-worker"], |_| true)
        );
    }
    // Together these grant everything that the operator may read by name, each in its own namespace.
    let elsewhere: Rights = ["kube-system", "default", ""]
        .iter()
        .flat_map(|namespace| granted[&(OPERATOR.to_owned(), (*namespace).to_owned())].clone())
        .collect();
    assert_eq!(elsewhere, of_roles(&["redrive-operator"], is_for_some));
    let own = &granted[&(OPERATOR.to_owned(), "redrive".to_owned())];
    assert!(own.contains("/secrets/audit-connection get"), "{own:?}");
    let messaging = &granted[&(OPERATOR.to_owned(), "messaging".to_owned())];
    assert!(messaging.contains("/secrets/events-b get"), "{messaging:?}");
    // Only `get`, because a watch would be cluster-wide.
    assert!(
        messaging.is_superset(&of_roles(&["redrive-operator-clusters"], |right| right.ends_with(" get")))
    );
    assert!(!messaging.iter().any(|right| !right.ends_with(" get")), "{messaging:?}");
}

#[test]
fn with_a_list_of_namespaces_only_users_have_cluster_roles() {
    for file in ["strict", "second"] {
        let rendered = with(file);
        let wide: Vec<_> =
            rendered.iter().filter(|one| one["metadata"]["namespace"].is_null()).map(name_of).collect();
        assert_eq!(wide, Vec::<String>::new(), "{file}");
    }
    let rendered = objects(&Helm::Four.template(&["--set=watchNamespaces={shop}"]));
    let of_kind = |kind: &str| -> Vec<String> {
        rendered
            .iter()
            .filter(|one| one["kind"] == kind)
            .map(|one| one["metadata"]["name"].to_string())
            .collect()
    };
    let roles = of_kind("ClusterRole");
    assert!(roles.len() == 9 && !roles.contains(&"\"redrive-operator\"".to_owned()), "{roles:?}");
    assert!(of_kind("ClusterRoleBinding").is_empty());
    assert!(roles.iter().all(|role| of_kind("Role").contains(role)), "bindings to the Roles are kept");
}

/// No built-in role may approve, weaken guardrails or write a status.
#[test]
fn aggregated_roles_grant_no_sensitive_rights() {
    let rendered = objects(&Helm::Four.template(&[]));
    let mut aggregated = Vec::new();
    for role in rendered.iter().filter(|one| one["kind"] == "ClusterRole") {
        let labels = role["metadata"]["labels"].as_object().unwrap();
        let into: Vec<_> =
            labels.keys().filter_map(|label| label.split_once("/aggregate-to-")).map(|(_, to)| to).collect();
        let name = role["metadata"]["name"].as_str().unwrap();
        for to in &into {
            aggregated.push(format!("{name} to {to}"));
        }
        let rights = rights(role);
        let counts = |right: &String| {
            ["/status/", "/causenotesets/", " approve", " guard", " inspect", " read-bodies"]
                .iter()
                .any(|part| right.contains(part))
        };
        assert!(into.is_empty() || !rights.iter().any(counts), "{name}: {rights:?}");
        let reads_requests =
            |right: &String| right.contains("/dlqreplays/") || right.contains("/auditrecordsets/");
        assert!(name != "redrive-pipeline-viewer" || !rights.iter().any(reads_requests), "{rights:?}");
        let writes_history = |right: &String| {
            (right.contains("/replayhistories/") || right.contains("/auditrecordsets/"))
                && ![" get", " list", " watch"].iter().any(|verb| right.ends_with(verb))
        };
        assert!(into.is_empty() || !rights.iter().any(writes_history), "{name}: {rights:?}");
    }
    aggregated.sort();
    let wanted =
        ["redrive-pipeline-editor to edit", "redrive-pipeline-viewer to view", "redrive-requester to edit"];
    assert_eq!(aggregated, wanted);
    assert!(!Helm::Four.template(&["--set=people.aggregate=false"]).contains("aggregate-to"));
}
