//! Consumers without a dead-letter queue, and the manifest that gives them one.

use std::collections::BTreeSet;

use redrive_brokers::interface::{Broker, DiscoveredQueue};
use redrive_dead_letter::nats::format::{ConsumerName, may_name_failures};
use serde_json::json;

use crate::actions::access::missing::suggest_nearest;
use crate::actions::error::ActionError;

const MAX_PIPELINE_NAME: usize = 63;

pub(crate) struct ConsumerWithoutDlq(pub(crate) ConsumerName);

impl ConsumerWithoutDlq {
    /// `None` if the dead-letter queue exists, and on a broker without a collector. Errors of the broker are left to
    /// the later read or write.
    ///
    /// # Errors
    /// If `queue` names no consumer.
    pub(crate) async fn find(broker: &dyn Broker, queue: &str) -> Result<Option<Self>, ActionError> {
        if !broker.capabilities().has_collector {
            return Ok(None);
        }
        let problem = match ConsumerName::from_queue(queue) {
            Ok(_) if broker.has_queue("", queue).await.unwrap_or(true) => return Ok(None),
            Ok(name) if broker.has_queue("", &name.work_queue()).await.unwrap_or(true) => {
                return Ok(Some(Self(name)));
            }
            Ok(name) => format!("there is no consumer {:?} on a stream {:?}", name.consumer(), name.stream()),
            Err(_) if !queue.contains('.') && broker.has_queue("", queue).await.unwrap_or(true) => {
                if may_name_failures(queue) || !has_consumers(broker, queue).await {
                    return Ok(None);
                }
                format!("the stream {queue:?} has consumers, and is not named like a dead-letter queue")
            }
            Err(_) => {
                format!("{queue:?} is no application's stream, and does not have the form STREAM/CONSUMER")
            }
        };
        let listed = broker.list_queues().await.unwrap_or_default();
        let consumers =
            Vec::from_iter(listed.iter().filter_map(|one| ConsumerName::from_work_queue(&one.name).ok()));
        let is_meant = |name: &&ConsumerName| {
            [name.stream(), name.consumer(), &name.dead_letter_stream()].contains(&queue)
        };
        let wanted = consumers.iter().find(is_meant).map_or_else(|| queue.to_owned(), ConsumerName::queue);
        Err(ActionError::NotFound(
            problem
                + &suggest_nearest(
                    &wanted,
                    consumers.iter().map(ConsumerName::queue).chain(
                        listed
                            .iter()
                            .filter(|one| !one.name.contains(['.', '/']))
                            .map(|one| one.name.clone()),
                    ),
                ),
        ))
    }

    /// `queues` are those of a broker with a collector.
    pub(crate) fn list<'a>(queues: impl Iterator<Item = &'a DiscoveredQueue>) -> Vec<Self> {
        let names = BTreeSet::from_iter(queues.map(|queue| &queue.name));
        let consumers = names.iter().filter_map(|name| ConsumerName::from_work_queue(name).ok());
        consumers.filter(|name| !names.contains(&name.queue())).map(Self).collect()
    }

    fn pipeline_name(&self) -> String {
        let queue = self.0.queue().to_ascii_lowercase();
        let words =
            queue.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let mut name = Vec::from_iter(words).join("-");
        name.truncate(MAX_PIPELINE_NAME);
        if name.is_empty() { "dead-letters" } else { name.trim_end_matches('-') }.to_owned()
    }

    /// It needs no quotes in a shell.
    pub(crate) fn file_name(&self) -> String {
        format!("{}.yaml", self.pipeline_name())
    }

    pub(crate) fn manifest(&self) -> String {
        // Without quotes, YAML would read some names as numbers or booleans.
        format!(
            "\
apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: {}
spec:
  broker:
    nats:
      secretRef: {{name: nats}} # used only in a cluster
      stream: {}
      consumer: {}
  source:
    ownership: External
",
            json!(self.pipeline_name()),
            json!(self.0.stream()),
            json!(self.0.consumer())
        )
    }
}

async fn has_consumers(broker: &dyn Broker, stream: &str) -> bool {
    let listed = broker.list_queues().await.unwrap_or_default();
    listed
        .iter()
        .any(|one| ConsumerName::from_work_queue(&one.name).is_ok_and(|name| name.stream() == stream))
}

#[cfg(test)]
mod tests {
    use redrive_resources::RetryPipeline;

    use super::*;

    #[rstest::rstest]
    #[case("ORDERS_EU/billing", "orders-eu-billing.yaml")]
    #[case("007/true", "007-true.yaml")]
    #[case("_/-", "dead-letters.yaml")]
    fn manifest_keeps_names_that_yaml_or_kubernetes_would_not(#[case] queue: &str, #[case] file: &str) {
        let consumer = ConsumerWithoutDlq(ConsumerName::from_queue(queue).unwrap());
        let pipeline: serde_json::Value = serde_yaml::from_str(&consumer.manifest()).unwrap();
        let pipeline: RetryPipeline = serde_json::from_value(pipeline).unwrap();
        assert_eq!(pipeline.spec.dead_letter_name(), queue);
        assert_eq!(consumer.file_name(), file);
    }
}
