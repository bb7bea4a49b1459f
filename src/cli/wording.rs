//! The broker's words in a command's output. A command works on one broker, so the process keeps them.

use std::sync::OnceLock;

use crate::actions::cluster::Connected;
use crate::api::{ReplayOperation, RetryPipeline};
use crate::brokers::interface::Capabilities;

static BROKER: OnceLock<Capabilities> = OnceLock::new();

/// Only the first call counts.
pub(super) fn adopt(broker: Capabilities) {
    BROKER.get_or_init(|| broker);
}

/// For a command that otherwise reads only a replay. The user may lack the right to read its pipeline.
pub(super) async fn adopt_pipeline(cluster: &Connected, name: &str) {
    if let Ok(pipeline) = cluster.api::<RetryPipeline>().get(name).await {
        adopt(pipeline.spec.broker.capabilities());
    }
}

/// RabbitMQ's, until the command knows its broker.
pub(super) fn capabilities() -> Capabilities {
    BROKER.get().copied().unwrap_or_default()
}

/// Redrive's own text with the broker's nouns. Text from users and messages must be in double quotes.
pub(super) fn worded(text: &str) -> String {
    capabilities().words.translate(text)
}

/// As [`worded`], for a text about the effect of an operation.
pub(super) fn worded_effect(operation: ReplayOperation, text: &str) -> String {
    if operation == ReplayOperation::Discard { capabilities().translate_effect(text) } else { worded(text) }
}
