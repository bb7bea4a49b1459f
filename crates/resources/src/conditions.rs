//! Condition types and reasons: the names that status, events and metrics share.
//!
//! Reasons are an enum so that no controller can invent one, and so that the documentation can
//! list them all. Conditions themselves are Kubernetes' own type.

use std::borrow::Cow;
use std::fmt;

pub use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use k8s_openapi::jiff::Timestamp;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Defines an enum whose variants convert to and from their names, with a list of all variants and `Display`.
macro_rules! words {
    ($(#[$doc:meta])* $name:ident { $($(#[$word_doc:meta])* $word:ident,)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $name {
            $($(#[$word_doc])* $word,)+
        }

        impl $name {
            /// All variants, in the order of the documentation.
            pub const ALL: &'static [Self] = &[$(Self::$word,)+];

            /// The name as it appears in status, events and metrics.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$word => stringify!($word),)+
                }
            }

            /// Parses a name; `None` if it is unknown.
            pub fn from_word(word: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|known| known.as_str() == word)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.as_str())
            }
        }
    };
}

words! {
    /// The types of conditions of a RetryPipeline.
    PipelineCondition {
        /// The summary: the broker has the topology of the spec, and no known problem keeps it from working.
        Ready,
        /// False where a classic queue makes dead-lettering at-most-once.
        AtLeastOnce,
        /// True while the broker differs from the pipeline's spec.
        Drifted,
        /// True while `suspend` keeps the operator from acting; Ready is unchanged.
        Suspended,
        /// True for a failure that no retry can fix.
        Stalled,
        /// True while the operator still works towards the current generation.
        Reconciling,
        /// False while the work queue's consumers lose or requeue messages that fail, and Unknown
        /// where the statistics can't tell. Absent until either happens.
        ConsumersHealthy,
        /// Only on Kafka. False while the dead-letter topic is missing or can lose records, and Unknown where its
        /// settings can't be read.
        DeadLetterTopicHealthy,
        /// Only on SQS and NATS. False while the dead-letter queue is missing or a setting endangers failed messages, and
        /// Unknown if the work queue dead-letters to another queue.
        DeadLetterQueueHealthy,
        /// Only on NATS. False while failed messages don't reach the dead-letter queue.
        CollectorHealthy,
    }
}

words! {
    /// Why a condition of a RetryPipeline has its status.
    PipelineReason {
        /// All objects on the broker match the spec.
        Reconciled,
        /// The reconciliation is in progress and has no result yet.
        Progressing,
        /// No connection to the broker could be made, or it was lost.
        BrokerUnreachable,
        /// The broker accepted the connection but didn't answer in time.
        Timeout,
        /// The broker refused user name or password.
        Unauthorized,
        /// The broker accepts the user's login, but the user lacks a permission.
        Forbidden,
        /// The broker's certificate isn't trusted or doesn't fit its name.
        TLSVerifyFailed,
        /// A Secret, or a key in it, is missing.
        SecretNotFound,
        /// The RabbitmqCluster doesn't exist.
        ClusterNotFound,
        /// The RabbitmqCluster has no replicas at present.
        ClusterScaledToZero,
        /// The cluster's owner hasn't granted this namespace what the resource uses.
        NamespaceNotAllowed,
        /// The same reference now leads to another broker; nothing is written.
        BrokerChanged,
        /// The vhost doesn't exist.
        VhostNotFound,
        /// The broker is older than RabbitMQ 4.0, or than the version that the mode needs.
        UnsupportedBroker,
        /// A plugin that the pipeline needs isn't enabled.
        PluginMissing,
        /// An object exists with other arguments, which can't be changed.
        ArgumentMismatch,
        /// Another policy already exists where Redrive's policy is needed.
        PolicyConflict,
        /// A foreign policy overrides Redrive's policy, or endangers the pipeline's queues.
        PolicyShadowed,
        /// An object has another owner.
        Conflict,
        /// Messages are left in queues that were to be deleted.
        QueueNotEmpty,
        /// A new generation of queues takes over; the old one drains.
        Migrating,
        /// A repair without loss isn't possible.
        Blocked,
        /// Dead letters are held, because their target queue doesn't accept them.
        DeadLettersStuck,
        /// A queue that the user chose to be classic is at-most-once.
        ClassicQueue,
        /// No difference was found.
        InSync,
        /// A difference was found.
        DriftFound,
        /// This version of the operator doesn't support the request yet.
        NotSupportedYet,
        /// The resource is suspended.
        Suspended,
        /// The spec contradicts itself, or expands to a topology that exceeds the broker's limits.
        InvalidSpec,
        /// Consumers take messages without acknowledgement: those that fail are lost.
        AutoAcknowledging,
        /// Consumers requeue failed messages, which are redelivered immediately.
        Requeueing,
        /// Consumers end while they hold messages.
        Crashing,
        /// Consumers neither acknowledge nor reject messages.
        NotSettling,
        /// The broker's statistics can't show whether the consumers make a mistake, or a topic's settings can't be read.
        Inconclusive,
        /// No consumer mistake, or no problem of the dead-letter queue or topic, was detected.
        Healthy,
        /// A topic of the application doesn't exist.
        TopicNotFound,
        /// The dead-letter topic is compacted, so a record replaces earlier ones with its key.
        TopicCompacted,
        /// The dead-letter topic would refuse the largest records of the work topic.
        TopicTooSmall,
        /// The dead-letter topic deletes its oldest records when it reaches `retention.bytes`.
        TopicSizeLimited,
        /// The retention of the dead-letter topic is about to delete records that were not replayed or discarded.
        RecordsExpiring,
        /// The consumer group doesn't read the work topic, so the application's dead letters may not be counted.
        GroupNotFound,
        /// The ledger was deleted or recreated, so replays would repeat records.
        LedgerReplaced,
        /// A queue of the application doesn't exist.
        QueueNotFound,
        /// The dead-letter queue has a redrive policy, so reads would move its messages.
        QueueUnsafeToRead,
        /// The work queue has no redrive policy, so failing messages repeat until they expire.
        RedrivePolicyMissing,
        /// The work queue has `maxReceiveCount: 1`, so no message is retried.
        NoRetries,
        /// The dead-letter queue keeps messages no longer than the work queue.
        RetentionTooShort,
        /// The application's stream or consumer doesn't exist.
        ConsumerNotFound,
        /// The stream deletes a terminated message before it can be collected.
        TerminatedMessagesLost,
        /// The consumer has no limit of deliveries, so only terminated messages become dead letters.
        UnlimitedDeliveries,
        /// The consumer's first backoff is so short that slow handlers run twice.
        ShortBackOff,
        /// The collector fails, or does not keep up.
        CollectorStuck,
        /// Messages have used up their deliveries, and their advisories never arrived.
        MessagesMissed,
    }
}

words! {
    /// The types of conditions of a DlqReplay.
    ReplayCondition {
        /// The summary: Unknown until the replay has ended.
        Succeeded,
        /// True once a valid approval exists, or none is needed.
        Approved,
        /// True while messages move.
        Running,
        /// True while `suspend` pauses the replay.
        Suspended,
        /// True for a failure that no retry can fix.
        Stalled,
        /// True until the replay has ended.
        Reconciling,
        /// False once a message has moved without a record in the audit stream.
        Audited,
    }
}

words! {
    /// Why a condition of a DlqReplay has its status; the printed phase as well.
    ReplayReason {
        /// The plan is being made; nothing moves.
        Planning,
        /// The plan is made and waits for another user.
        AwaitingApproval,
        /// Another user has approved the plan.
        Approved,
        /// The replay is within the number of messages that may move without approval.
        WithinBudget,
        /// The pipeline asks for no approval.
        ApprovalNotRequired,
        /// The approval is older than 24 hours.
        ApprovalExpired,
        /// The approval is for another plan than the one that was made.
        ApprovalMismatch,
        /// The replay waits for its start time or for another replay of the same pipeline.
        Scheduled,
        /// Messages move.
        Running,
        /// The replay is paused, for example by the replay guard or by `suspend`.
        Paused,
        /// A few messages test whether failures are over.
        Canary,
        /// The replay guard or a withdrawn permission has ended the replay permanently.
        Stopped,
        /// The replay was cancelled or deleted.
        Cancelled,
        /// Every selected message was moved.
        Completed,
        /// The replay has finished, but some messages were left in the queue.
        CompletedWithFailures,
        /// Every selected message was moved, and some of them are dead letters again.
        MessagesReturned,
        /// An error has ended the replay.
        Failed,
        /// A replay of the same name and spec ran before.
        AlreadyRun,
        /// The operator can't verify the approver.
        ApprovalUnverifiable,
        /// `select.scanLimit` messages were read.
        ScanLimitReached,
        /// `deadline` has passed.
        DeadlineExceeded,
        /// The target accepts no messages.
        Unroutable,
        /// The audit stream accepts no records.
        AuditStreamUnavailable,
        /// The API server accepts no AuditRecordSet, or the replay has too many records for it.
        AuditRecordsRefused,
        /// A check before the start found a danger.
        PreflightFailed,
        /// The pipeline doesn't exist.
        PipelineNotFound,
        /// The spec contradicts itself or the pipeline's policy.
        InvalidSpec,
    }
}

/// Serializes as the name in status, events and metrics.
impl Serialize for ReplayReason {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

/// A reason that only another version knows reads as `Failed`.
impl<'de> Deserialize<'de> for ReplayReason {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let word = Cow::<str>::deserialize(deserializer)?;
        Ok(Self::from_word(&word).unwrap_or(Self::Failed))
    }
}

/// The maximum length of a condition's message, in bytes.
pub const MAX_MESSAGE: usize = 1_024;

/// Replaces a condition; its transition time moves only with its status.
pub fn put(
    conditions: &mut Vec<Condition>,
    type_: &str,
    status: &str,
    reason: &str,
    message: String,
    generation: Option<i64>,
) {
    let before = conditions.iter().position(|condition| condition.type_ == type_);
    let since = before.map(|index| &conditions[index]).filter(|condition| condition.status == status);
    let condition = Condition {
        type_: type_.to_owned(),
        status: status.to_owned(),
        reason: reason.to_owned(),
        message,
        observed_generation: generation,
        last_transition_time: since.map_or_else(now, |condition| condition.last_transition_time.clone()),
    };
    match before {
        Some(index) => conditions[index] = condition,
        None => conditions.push(condition),
    }
}

/// The time in whole seconds, as Kubernetes keeps it.
pub fn now() -> Time {
    let now = Timestamp::now();
    Time(Timestamp::from_second(now.as_second()).unwrap_or(now))
}

/// Truncates a string to `MAX_MESSAGE` bytes, with an ellipsis if it was longer.
pub fn shortened(text: impl Into<String>) -> String {
    let text = text.into();
    if text.len() <= MAX_MESSAGE {
        return text;
    }
    cut(&text, MAX_MESSAGE - '…'.len_utf8()) + "…"
}

/// Truncates a string to at most `most` bytes, at a character boundary.
pub fn cut(text: &str, most: usize) -> String {
    text[..text.floor_char_boundary(most)].to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn string_is_cut_at_a_character_boundary() {
        assert_eq!(cut("éé", 3), "é");
        assert_eq!(cut("short", 9), "short");
        let text = shortened("é".repeat(MAX_MESSAGE));
        assert!(text.len() <= MAX_MESSAGE && text.ends_with('…'), "{}", text.len());
    }

    #[test]
    fn every_reason_reads_back() {
        for reason in PipelineReason::ALL {
            assert_eq!(PipelineReason::from_word(reason.as_str()), Some(*reason));
        }
        for reason in ReplayReason::ALL {
            assert_eq!(ReplayReason::from_word(&reason.to_string()), Some(*reason));
        }
    }

    #[test]
    fn every_reason_is_one_that_kubernetes_accepts() {
        let words = PipelineReason::ALL.iter().map(|word| word.as_str());
        for word in words.chain(ReplayReason::ALL.iter().map(|word| word.as_str())) {
            assert!(word.starts_with(|c: char| c.is_ascii_uppercase()), "{word}");
            assert!(word.chars().all(|c| c.is_ascii_alphanumeric()), "{word}");
        }
    }
}
