//! The broker of a test's vhost behind the interface, and the settings of a replay on it.

use std::sync::Arc;

use redrive_brokers::interface::{Broker, DeadLetterQueue};
use redrive_brokers::rabbitmq::RabbitMq;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayTarget;
use redrive_resources::{DlqReplaySpec, ReplayPolicy, RetryPipelineSpec, RunName};
use redrive_testkit::lab::checked;
use redrive_worker::plan::open_options;
use serde_json::json;

use super::replay_queues::WORK;
use super::support::{Vhost, guard};

pub(super) fn broker(vhost: &Vhost) -> Arc<dyn Broker> {
    RabbitMq::client(Arc::new(vhost.version.endpoint()), guard())
}

/// The default settings of a replay, without the objects that only the operator would declare.
pub(super) fn run_settings(vhost: &Vhost, from: &str, target: ReplayTarget) -> RunSettings {
    let pipeline = json!({"broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": WORK}}});
    let pipeline: RetryPipelineSpec = serde_json::from_value(pipeline).unwrap();
    let pipeline = checked(&pipeline.to_topology());
    let name = RunName { namespace: "shop", name: "run", uid: "uid" };
    let defaults =
        DlqReplaySpec::default().to_pipeline_settings(name, &pipeline, &[], &ReplayPolicy::default());
    let mut settings = RunSettings {
        vhost: vhost.name.clone(),
        from: from.to_owned(),
        failure_queues: vec![from.to_owned()],
        target,
        replay_exchange: None,
        ..defaults.unwrap()
    };
    settings.rewriting.replay_limit_queue = None;
    settings.guard.require_consumers = false;
    settings
}

/// Opens the replayed queue as a plan does.
pub(super) async fn open(vhost: &Vhost, settings: &RunSettings) -> Box<dyn DeadLetterQueue> {
    broker(vhost).open(&settings.vhost, &settings.from, open_options(settings)).await.unwrap()
}
