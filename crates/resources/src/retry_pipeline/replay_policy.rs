//! Limits for every replay of a pipeline.

use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::nats::format::ORIGINALS_QUEUE_SUFFIX;
use redrive_topology::names;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::super::{Duration, is_false, schema};
use super::{EffectiveReplayPolicy, ReplayPreset, RetryPipelineSpec, SecretRef};

/// The default of `messagesWithoutApproval` with `requireApproval`, per 24 hours.
const DEFAULT_BUDGET: i64 = 50;

/// The default of `maxRate`, in messages per second.
const DEFAULT_MAX_RATE: i32 = 100;

/// The default of `originalsRetention`.
const DEFAULT_RETENTION: Duration = Duration::from_millis(7 * 24 * 3_600_000);

/// The default of `originalsMaxBytes`.
const DEFAULT_ORIGINALS_BYTES: u64 = 256 << 20;
/// The default of `allowedTargets`.
const DEFAULT_TARGETS: [TargetKind; 4] =
    [TargetKind::WorkQueue, TargetKind::Quarantine, TargetKind::ParkingLot, TargetKind::Discard];

/// The entry of `visibleHeaders` that stands for all headers.
pub(super) const ALL_HEADERS: &str = "*";

/// The trace id comes from a message, so it must not choose the host.
const TRACE_URL_PATTERN: &str = r"^https?://[\[\]A-Za-z0-9._:-]+[/?#][!-~]*[{]traceId[}][!-~]*$";
const MAX_TRACE_URL: usize = 2_048;
const INVALID_TRACE_URL: &str = "write an http or https URL with {traceId} after the host, such as https://jaeger.example.com/trace/{traceId}: at most 2048 ASCII characters, without spaces or credentials";

/// Checks a template as the CRD checks `traceUrl`.
pub fn check_trace_url(template: &str) -> Result<(), &'static str> {
    let matches = regex::Regex::new(TRACE_URL_PATTERN).is_ok_and(|pattern| pattern.is_match(template));
    if matches && template.len() <= MAX_TRACE_URL { Ok(()) } else { Err(INVALID_TRACE_URL) }
}

fn trace_url(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let rules = schema::rules(&[(&format!("self.matches(r'{TRACE_URL_PATTERN}')"), INVALID_TRACE_URL)]);
    schemars::json_schema!({"type": "string", "maxLength": MAX_TRACE_URL, "x-kubernetes-validations": rules})
}

/// Limits for every DlqReplay of a pipeline.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", remote = "Self")]
#[schemars(rename = "ReplayPolicy")]
pub struct ReplayPolicy {
    /// OnCall allows search, export and edit: it shows bodies and all headers. Another user must approve each edit.
    /// Fields that you set override it. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preset: Option<ReplayPreset>,

    /// Another user must approve a replay that would exceed messagesWithoutApproval (by default 50
    /// messages in 24 hours). Default false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub require_approval: bool,

    /// Messages that may move without approval within 24 hours, over all replays; with 0 every replay
    /// needs approval. Default: 50 if approval is required, otherwise no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub messages_without_approval: Option<i64>,

    /// The maximum number of messages per second, 1 to 100000. Default 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 100_000))]
    pub max_rate: Option<i32>,

    /// The targets to which a replay may move messages. Default WorkQueue, Quarantine, ParkingLot, Discard. Another user
    /// must approve each discard. Kafka and SQS have only WorkQueue, Queue and Discard; NATS only WorkQueue and Discard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 7), extend("x-kubernetes-list-type" = "set"))]
    pub allowed_targets: Option<Vec<TargetKind>>,

    /// Only on Kafka and SQS. States: only the last record of a key counts, so replays and recovery leave out outdated
    /// records. Events: every record counts, so they move all. Default: records that are or may be outdated stay, and the
    /// replay reports them. The groups of a FIFO queue move only with Events.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub messages_are: Option<MessageMeaning>,

    /// Whether expressions and samples may read bodies. Default false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub allow_body: bool,

    /// Whether replays may change headers, and with allowBody also bodies. Default false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub allow_edit: bool,

    /// Whether every replay and discard, including those of recovery, first keeps a copy of each message, from which it
    /// can be undone. With false, a discard erases its messages. The original of an edit is kept in any case, and
    /// Kafka's dead-letter topic keeps all. Default true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_originals: Option<bool>,

    /// An existing, durable queue for the originals, in which Redrive lets none of them expire. Default:
    /// on RabbitMQ QUEUE.redrive.originals, which the operator declares; on SQS DLQ-originals, which you create. Not on
    /// NATS, where the operator declares a stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::own_name")]
    pub originals_queue: Option<String>,

    /// How long each original is kept, 1s to 3650d. A change applies to later copies. Default 7d. Only on RabbitMQ and
    /// NATS, and not with originalsQueue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub originals_retention: Option<Duration>,

    /// The maximum size of all originals, with their headers. Replays leave a quarter to discards and edits. Default
    /// 268435456 (256 MiB). Only on RabbitMQ and NATS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub originals_max_bytes: Option<i64>,

    /// Whether every replay, including those of recovery, writes all of Redrive's headers as strings, for consumers
    /// that accept no other type. Default false. Only on RabbitMQ.
    #[serde(default, skip_serializing_if = "is_false")]
    pub string_headers: bool,

    /// Headers that the console and the commands may show and search in addition to auditHeaders, at most 32. Plans and
    /// audit records don't contain them. The entry "*" stands for all headers; in the team console it needs the
    /// read-bodies verb.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 32),
        inner(length(min = 1, max = 127)),
        extend("x-kubernetes-list-type" = "set")
    )]
    pub visible_headers: Vec<String>,

    /// The link to a message's trace: an http or https URL that contains {traceId}. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "trace_url")]
    pub trace_url: Option<String>,

    /// Headers that may be shown in plans and written to the audit trail, at most 32. Plans always show
    /// the error type, the dead-letter reason, and the original exchange and routing key. Headers with
    /// an error message or a stack trace are shown only by `redrive inspect` and `redrive export`.
    /// List the header or the pointer of messageKey, such as /orderId, to find replayed messages by their key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 32),
        inner(length(min = 1, max = 127)),
        extend("x-kubernetes-list-type" = "set")
    )]
    pub audit_headers: Vec<String>,

    /// BestEffort (default): records go to the audit stream if there is one, and otherwise to AuditRecordSets.
    /// Required: without a durable audit stream nothing is replayed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub audit: Option<AuditLevel>,

    /// A Secret with a separate broker user for replays, with the same keys as the pipeline's. Default:
    /// the pipeline's user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_ref: Option<SecretRef>,
}

impl RetryPipelineSpec {
    /// The queue that has or would get the originals. `None` if the dead-letter topic keeps them, or the name would be
    /// too long.
    pub fn originals_queue(&self) -> Option<String> {
        if let Some(named) = self.replay_policy.as_ref().and_then(|policy| policy.originals_queue.clone()) {
            return Some(named);
        }
        let dlq = self.dead_letter_name();
        match self.broker.capabilities().kind {
            BrokerKind::RabbitMq => Some(names::originals_queue(&self.source.queue.name))
                .filter(|name| name.len() <= names::MAX_NAME_BYTES),
            BrokerKind::Kafka => None,
            BrokerKind::Sqs => Some(match dlq.strip_suffix(".fifo") {
                Some(stem) => format!("{stem:.65}-originals.fifo"),
                None => format!("{dlq:.70}-originals"),
            }),
            BrokerKind::Nats => Some(format!("{dlq}{ORIGINALS_QUEUE_SUFFIX}")),
        }
    }

    /// Whether any replay of the pipeline may keep a copy.
    pub fn uses_originals_queue(&self) -> bool {
        self.replay_policy.as_ref().is_none_or(|policy| policy.keeps_originals() || policy.allow_edit)
    }
}

impl ReplayPolicy {
    pub fn keeps_originals(&self) -> bool {
        self.keep_originals.unwrap_or(true)
    }

    pub fn originals_retention(&self) -> Duration {
        self.originals_retention.unwrap_or(DEFAULT_RETENTION)
    }

    pub fn originals_max_bytes(&self) -> u64 {
        self.originals_max_bytes.map_or(DEFAULT_ORIGINALS_BYTES, i64::unsigned_abs)
    }

    /// The headers that the console and the commands may show, or `None` for all.
    pub fn shown_headers(&self) -> Option<Vec<String>> {
        let shows_all = self.visible_headers.iter().any(|name| name == ALL_HEADERS);
        (!shows_all).then(|| self.named_headers())
    }

    /// The headers that the policy lists by name.
    pub fn named_headers(&self) -> Vec<String> {
        let additional = self
            .visible_headers
            .iter()
            .filter(|name| *name != ALL_HEADERS && !self.audit_headers.contains(name));
        self.audit_headers.iter().chain(additional).cloned().collect()
    }

    /// The policy with its defaults filled in.
    #[must_use]
    pub fn resolved(&self) -> EffectiveReplayPolicy {
        let default_budget = self.require_approval.then_some(DEFAULT_BUDGET);
        EffectiveReplayPolicy {
            require_approval: self.require_approval,
            messages_without_approval: self.messages_without_approval.or(default_budget),
            max_rate: self.max_rate.unwrap_or(DEFAULT_MAX_RATE),
            allowed_targets: self.allowed_targets.clone().unwrap_or_else(|| DEFAULT_TARGETS.to_vec()),
            allow_body: self.allow_body,
            audit: self.audit.unwrap_or_default(),
        }
    }
}

/// Whether a message replaces the earlier ones with its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum MessageMeaning {
    /// It replaces them, as in "the address is A".
    States,
    /// It adds to them, as in "add 5".
    Events,
}

/// Where a replay moves messages to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum TargetKind {
    /// The pipeline's work queue.
    WorkQueue,
    /// The exchange and key that each message was first published with.
    Origin,
    /// A quarantine queue of the pipeline.
    Quarantine,
    /// The pipeline's parking lot.
    ParkingLot,
    /// Any queue by name.
    Queue,
    /// Any exchange by name.
    Exchange,
    /// No target: the messages are deleted.
    Discard,
}

/// Whether a replay needs a durable audit record of each moved message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum AuditLevel {
    /// Messages move even if no audit stream accepts their records.
    #[default]
    BestEffort,
    /// Without a durable record nothing moves.
    Required,
}
