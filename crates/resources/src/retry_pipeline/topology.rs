//! Converts a pipeline's spec to the topology's model, with the documented defaults.

use kube::ResourceExt;
use redrive_topology::model::{Arg, QueueType as TopologyQueueType};
use redrive_topology::names::originals_queue;
use redrive_topology::spec::{self as topology, Identity};
use redrive_topology::validate::{Pipeline, Problem, validate};

use super::{
    Backoff, ChosenQueueType, DeadLetter, DeletionPolicy, Jitter, NativeRetry, Ownership, Retry, RetryMode,
    RetryPipeline, RetryPipelineSpec, Settings, Source,
};
use crate::Duration;

/// The default of `retry.delays`, in milliseconds.
const DEFAULT_DELAYS: [i64; 4] = [5_000, 30_000, 120_000, 600_000];

/// The default priority of Redrive's policies.
const DEFAULT_PRIORITY: i32 = 10;

/// The fallback for mode Native without `retry.native`, which the schema requires.
const NO_NATIVE: NativeRetry =
    NativeRetry { min: Duration::from_millis(0), max: Duration::from_millis(0), attempts: 0 };

impl RetryPipeline {
    /// The checked pipeline with its names and delays, for code that declares nothing: its identity has no cluster.
    pub fn to_pipeline(&self) -> Result<Pipeline, Vec<Problem>> {
        let identity = Identity {
            cluster: String::new(),
            namespace: self.namespace().unwrap_or_default(),
            name: self.name_any(),
            uid: self.uid().unwrap_or_default(),
            previous_owners: Vec::new(),
        };
        let effective = self.status.as_ref().and_then(|status| status.effective.as_ref());
        let shares_dlq = effective.is_some_and(|effective| effective.dead_letter.shared);
        validate(identity, self.resolved_spec().to_topology())
            .map(|pipeline| Pipeline { shares_dlq, ..pipeline })
    }
}

impl RetryPipelineSpec {
    /// Converts the spec to the topology's model, without validating it.
    pub fn to_topology(&self) -> topology::PipelineSpec {
        let no_retry = Retry::default();
        let retry = self.retry.as_ref().unwrap_or(&no_retry);
        let naming = retry.naming.clone().unwrap_or_default();
        topology::PipelineSpec {
            source: source(&self.source),
            mode: mode(self.mode(), retry),
            delays: delays(retry),
            jitter: retry.jitter.as_ref().map(jitter),
            retry_template: naming.template.unwrap_or_else(|| "{queue}.retry.{attempt}".to_owned()),
            number_from: naming.number_from.unwrap_or_default().unsigned_abs(),
            retry_type: retry.queue_type.unwrap_or_default().into(),
            retry_group_size: retry.group_size.map(i64::from),
            dead_letter: dead_letter(self),
            settings: self.topology_settings(),
            merge_policy: self.merge_policy,
            keeps_originals: self.uses_originals_queue()
                && self.originals_queue() == Some(originals_queue(&self.source.queue.name)),
            has_recent_errors: self.recent_errors,
        }
    }

    /// Whether changeable settings are stored in policies or in queue arguments.
    fn topology_settings(&self) -> topology::SettingsSpec {
        let priority = match &self.settings {
            Some(Settings::Arguments {}) => return topology::SettingsSpec::Arguments,
            Some(Settings::Policy(policy)) => policy.priority,
            None => None,
        };
        topology::SettingsSpec::Policy { priority: priority.unwrap_or(DEFAULT_PRIORITY).into() }
    }

    /// Whether a deletion of the resource has work on the broker.
    pub fn cleans_up(&self) -> bool {
        self.deletion_policy() != DeletionPolicy::Retain
    }
}

impl From<ChosenQueueType> for TopologyQueueType {
    fn from(kind: ChosenQueueType) -> Self {
        match kind {
            ChosenQueueType::Quorum => Self::Quorum,
            ChosenQueueType::Classic => Self::Classic,
        }
    }
}

fn source(source: &Source) -> topology::SourceSpec {
    let queue = &source.queue;
    topology::SourceSpec {
        ownership: match source.ownership() {
            Ownership::Managed => topology::SourceOwnership::Managed,
            Ownership::Shared => topology::SourceOwnership::Shared,
            Ownership::External => topology::SourceOwnership::External,
        },
        queue: queue.name.clone(),
        kind: queue.queue_type().into(),
        max_length: queue.max_length,
        max_length_bytes: queue.max_length_bytes,
        max_priority: queue.max_priority.map(i64::from),
        message_ttl: queue.message_ttl.map(Duration::as_millis),
        consumer_timeout: queue.consumer_timeout.map(Duration::as_millis),
        single_active_consumer: queue.single_active_consumer,
        group_size: queue.group_size.map(i64::from),
        exchange: source.exchange.as_ref().map(|exchange| topology::ExchangeSpec {
            name: exchange.name.clone(),
            kind: exchange.type_.as_str().to_owned(),
        }),
        bindings: source
            .bindings
            .iter()
            .map(|binding| topology::BindingSpec {
                exchange: binding.exchange.clone(),
                routing_key: binding.routing_key.clone(),
                arguments: (&binding.arguments).into(),
            })
            .collect(),
        exclusive_bindings: source.exclusive_bindings,
        delivery_limit: source.delivery_limit.map(i64::from),
    }
}

fn mode(mode: RetryMode, retry: &Retry) -> topology::Mode {
    match mode {
        RetryMode::Broker => topology::Mode::Broker,
        RetryMode::Application => topology::Mode::Application,
        RetryMode::None => topology::Mode::None,
        RetryMode::Native => {
            let native = retry.native.as_ref().unwrap_or(&NO_NATIVE);
            topology::Mode::Native {
                min: native.min.as_millis(),
                max: native.max.as_millis(),
                attempts: native.attempts.into(),
            }
        }
    }
}

fn delays(retry: &Retry) -> topology::Delays {
    if let Some(Backoff { initial, factor, max, steps }) = &retry.backoff {
        return topology::Delays::Backoff {
            initial: initial.as_millis(),
            factor: f64::from(*factor),
            max: max.map_or(redrive_topology::validate::MAX_TTL, Duration::as_millis),
            steps: steps.unsigned_abs(),
        };
    }
    let listed = retry.delays.as_ref().map(|delays| delays.iter().map(|delay| delay.as_millis()).collect());
    topology::Delays::List(listed.unwrap_or_else(|| DEFAULT_DELAYS.to_vec()))
}

fn jitter(jitter: &Jitter) -> topology::JitterSpec {
    topology::JitterSpec { percent: jitter.percent.unsigned_abs(), shards: jitter.shards.unsigned_abs() }
}

fn dead_letter(spec: &RetryPipelineSpec) -> topology::DeadLetterSpec {
    let defaults = DeadLetter::default();
    let dead_letter = spec.dead_letter.as_ref().unwrap_or(&defaults);
    topology::DeadLetterSpec {
        is_external: !spec.declares_routing(),
        template: spec.dead_letter_template(),
        retention: dead_letter.retention.map(Duration::as_millis),
        kind: dead_letter.queue_type.unwrap_or_default().into(),
        group_size: dead_letter.group_size.map(i64::from),
        max_length: dead_letter.max_length,
        quarantine: dead_letter
            .quarantine
            .iter()
            .map(|category| topology::QuarantineSpec {
                name: category.category.clone(),
                reasons: category.reasons.iter().map(|reason| reason.as_str().to_owned()).collect(),
                headers: category
                    .headers
                    .iter()
                    .map(|(key, value)| (key.clone(), Arg::Str(value.clone())))
                    .collect(),
            })
            .collect(),
        additional_queues: dead_letter.additional_queues.clone(),
        parking_lot: spec.has_parking_lot(),
    }
}
