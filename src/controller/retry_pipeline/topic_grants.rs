//! Checks the topics that a connection Secret for Kafka grants to a namespace. Pure.
//!
//! Grants have the syntax of a RabbitmqCluster's, with the word `topics` in the place of the vhost.

use crate::api::annotations::GRANTS;
use crate::topology::rights::{Grants, Malformed, UsedName};

const SCOPE: &str = "topics";

/// Why a namespace may not use a topic with a Secret.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TopicGrantError {
    #[error("the annotation {GRANTS} of the Secret {secret:?} grants nothing, because its entry {} is malformed: write NAMESPACE={SCOPE}:PREFIX+PREFIX", .source.entry)]
    Malformed { secret: String, source: Malformed },
    #[error(
        "the Secret {secret:?} does not grant this namespace {topics}: use granted topics, or ask its owner to add {remedy:?} to the annotation {GRANTS}"
    )]
    Missing { secret: String, topics: String, remedy: String },
}

/// A Secret without `grants` allows every topic.
pub(super) fn check(
    grants: Option<&str>,
    secret: &str,
    namespace: &str,
    topics: &[UsedName],
) -> Result<(), TopicGrantError> {
    let Some(grants) = grants else { return Ok(()) };
    let grants = Grants::parse(grants)
        .map_err(|source| TopicGrantError::Malformed { secret: secret.to_owned(), source })?;
    let Some(missing) = grants.missing(namespace, SCOPE, topics) else { return Ok(()) };
    let topics =
        Vec::from_iter(missing.uses.iter().map(|used| format!("the topic {:?} ({})", used.name, used.field)));
    Err(TopicGrantError::Missing {
        secret: secret.to_owned(),
        topics: topics.join(", "),
        remedy: missing.remedy(namespace, SCOPE),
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
        let result = check(grants, "kafka", "shop", &topics);
        assert_eq!(result.is_ok(), is_allowed, "{result:?}");
    }
}
