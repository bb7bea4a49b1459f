//! The error for a missing queue. For a consumer without a dead-letter queue, it shows how to create one.

use redrive_brokers::interface::Broker;

use super::BrokerAccess;
use crate::actions::access::missing;
use crate::actions::error::ActionError;
use crate::actions::read::missing_dlq::ConsumerWithoutDlq;
use crate::cli::render::escape::lines;

impl BrokerAccess {
    pub(in crate::cli) async fn require_queue(
        &self,
        broker: &dyn Broker,
        vhost: &str,
        queue: &str,
    ) -> Result<(), ActionError> {
        if let Some(consumer) = ConsumerWithoutDlq::find(broker, queue).await? {
            let steps = self.describe_dlq_creation(&consumer);
            return Err(ActionError::NotFound(format!(
                "the consumer {queue:?} has no dead-letter queue\n{steps}"
            )));
        }
        missing::require_queue(broker, self.region().as_deref(), vhost, queue).await
    }

    pub(in crate::cli) fn describe_dlq_creation(&self, consumer: &ConsumerWithoutDlq) -> String {
        let file = consumer.file_name();
        lines(&format!(
            "To create a dead-letter queue, save this manifest as {file}:\n\n{}\n\
             Then apply it, with kubectl if you run the operator, or else with:\n{}",
            consumer.manifest(),
            self.command_with(&["apply", "-f", &file], "", "").to_block()
        ))
    }
}
