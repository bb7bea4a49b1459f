//! The streams that a pipeline asks of its broker's collector.

use redrive_brokers::interface::CollectorSpec;
use redrive_resources::RetryPipelineSpec;

/// `None` if the broker has no collector. `owner` is `CLUSTER/NAMESPACE/NAME`.
pub(crate) fn to_collector_spec(spec: &RetryPipelineSpec, owner: String) -> Option<CollectorSpec> {
    let nats = spec.broker.nats()?;
    Some(CollectorSpec {
        queue: nats.dead_letter_queue(),
        owner,
        keep_terminated: nats.keep_terminated,
        replay_subject: nats.replay_subject.clone(),
        ..CollectorSpec::default()
    })
}
