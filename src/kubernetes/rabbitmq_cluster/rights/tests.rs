use serde_json::json;

use super::*;
use crate::kubernetes::rabbitmq_cluster::facts::tests::facts;

fn with(allowed: &str, grants: &str) -> ClusterFacts {
    let annotations =
        json!({"rabbitmq.com/topology-allowed-namespaces": allowed, "redrive.dev/grants": grants});
    facts(json!({"metadata": {"annotations": annotations}}))
}

fn uses() -> [UsedName; 2] {
    [
        UsedName::queue("source.queue.name", "orders.queue"),
        UsedName::exchange("source.exchange.name", "events"),
    ]
}

fn refused(facts: &ClusterFacts, namespace: &str, everything: bool) -> Option<String> {
    check_names(facts, namespace, "/shop", &uses(), everything).err().map(|error| error.to_string())
}

#[test]
fn own_namespace_of_the_cluster_needs_no_grant() {
    assert_eq!(refused(&with("", ""), "messaging", false), None);
    assert_eq!(refused(&with("", "malformed"), "messaging", false), None);
}

#[test]
fn other_namespace_must_be_allowed_and_have_a_grant() {
    let all = "shop=/shop";
    for (allowed, grants, namespace, text) in [
        ("", all, "shop", "add the namespace to the rabbitmq.com/topology-allowed-namespaces annotation"),
        ("billing", all, "shop", "does not allow the namespace \"shop\""),
        (
            "*",
            "",
            "shop",
            "nothing on the vhost \"/shop\": ask its owner to add \"shop=/shop:events+orders.queue\"",
        ),
        ("shop", "shop=/other", "shop", "nothing on the vhost \"/shop\""),
        ("shop, billing", all, "billing", "grants the namespace \"billing\" nothing"),
        ("shop", "shop=/shop:orders.", "shop", "exchange \"events\" (source.exchange.name): use names"),
        (
            "shop",
            "shop=/shop:orders.",
            "shop",
            "add \"shop=/shop:events\" to the redrive.dev/grants annotation",
        ),
        ("shop", "billing=/b; shop", "shop", "is malformed and grants nothing: its entry 2 names no vhost"),
    ] {
        let said = refused(&with(allowed, grants), namespace, false).unwrap_or_default();
        assert!(said.contains(text), "{allowed} {grants}: {said}");
    }
    for (allowed, grants) in [("shop", all), ("billing, shop ", all), ("*", "shop=/shop:orders.+events")] {
        assert_eq!(refused(&with(allowed, grants), "shop", false), None, "{allowed} {grants}");
    }
}

#[test]
fn allowed_namespace_needs_no_grant_with_cluster_wide_rights() {
    assert_eq!(refused(&with("shop", ""), "shop", true), None);
    assert_eq!(refused(&with("shop", "malformed"), "shop", true), None);
    assert!(refused(&with("billing", "shop=/shop"), "shop", true).is_some());
}

#[test]
fn a_malformed_grant_of_another_tenant_is_not_repeated() {
    let said = refused(&with("*", "rival=/secret-vhost:; shop=/shop"), "shop", false).unwrap();
    assert!(!said.contains("rival") && !said.contains("secret-vhost"), "{said}");
}
