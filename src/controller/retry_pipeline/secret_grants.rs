//! Checks the topics or queues that a connection Secret for Kafka, SQS or NATS grants to a namespace. Pure.
//!
//! Grants have the syntax of a RabbitmqCluster's, with the word `topics` or `queues` in the place of the vhost.

use redrive_resources::annotations::GRANTS;
use redrive_topology::rights::{Grants, Malformed, UsedName};

/// Why a namespace may not use a topic or queue with a Secret.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SecretGrantError {
    #[error("the {GRANTS} annotation of the Secret {secret:?} grants nothing, because its entry {} is malformed: write NAMESPACE={scope}:PREFIX+PREFIX", .source.entry)]
    Malformed { secret: String, scope: String, source: Malformed },
    #[error(
        "the Secret {secret:?} does not grant this namespace {names}: use granted {scope}, or ask its owner to add {remedy:?} to the {GRANTS} annotation"
    )]
    Missing { secret: String, names: String, scope: String, remedy: String },
}

/// A Secret without `grants` allows every name. `noun` is the broker's word for a queue.
pub(super) fn check(
    grants: Option<&str>,
    secret: &str,
    namespace: &str,
    noun: &str,
    uses: &[UsedName],
) -> Result<(), SecretGrantError> {
    let Some(grants) = grants else { return Ok(()) };
    let scope = format!("{noun}s");
    let grants = Grants::parse(grants).map_err(|source| SecretGrantError::Malformed {
        secret: secret.to_owned(),
        scope: scope.clone(),
        source,
    })?;
    let Some(missing) = grants.missing(namespace, &scope, uses) else { return Ok(()) };
    let names = Vec::from_iter(
        missing.uses.iter().map(|used| format!("the {noun} {:?} ({})", used.name, used.field)),
    );
    Err(SecretGrantError::Missing {
        secret: secret.to_owned(),
        names: names.join(", "),
        remedy: missing.remedy(namespace, &scope),
        scope,
    })
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case(None, true)]
    #[case(Some("shop=topics"), true)]
    #[case(Some("billing=topics; shop=topics:carts+orders"), true)]
    #[case(Some(""), false)]
    #[case(Some("billing=topics"), false)]
    #[case(Some("shop=topics:orders-"), false)]
    #[case(Some("shop=orders"), false)]
    #[case(Some("shop=topics; billing"), false)]
    fn annotated_secret_allows_only_granted_topics(#[case] grants: Option<&str>, #[case] is_allowed: bool) {
        let topics = ["orders", "orders-dlt"].map(|name| UsedName::queue("field", name));
        let result = check(grants, "kafka", "shop", "topic", &topics);
        assert_eq!(result.is_ok(), is_allowed, "{result:?}");
    }
}
