//! The codes of all findings: of plans, of reads and of a pipeline's health.

use std::fmt;

macro_rules! finding_codes {
    ($($(#[$doc:meta])* $code:ident,)+) => {
        /// What a finding is about. Statuses and plan hashes contain the name of the variant, so it never changes.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum FindingCode {
            $($(#[$doc])* $code,)+
        }

        impl FindingCode {
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$code => stringify!($code),)+
                }
            }

            /// `None` for a name that only another version writes.
            pub fn from_name(name: &str) -> Option<Self> {
                match name {
                    $(stringify!($code) => Some(Self::$code),)+
                    _ => None,
                }
            }
        }
    };
}

finding_codes! {
    AccountLimit,
    AckPolicy,
    AdvisoriesCaptured,
    AfterCutOff,
    AgeOfPublication,
    AmbiguousWriter,
    Amqp10Clients,
    Amqp10Messages,
    AuditStreamUnavailable,
    BacklogOutrunsCopies,
    BacklogUnknown,
    BrokerAlarm,
    CauseNotFound,
    CollectsUnroutable,
    /// Some messages are identical.
    CollidingIds,
    ConsumerGroupMissing,
    ConsumerGroupUnknown,
    ConsumerTimeout,
    ConsumersUncounted,
    ConsumersUnknown,
    CopiesElsewhere,
    CutOff,
    DeadLetterQueueDrift,
    DeadLetterQueueFull,
    DeadLetterTopicCompacted,
    DeadLetterTopicForbidden,
    DeadLetterTopicLimited,
    DeadLetterTopicMissing,
    DeadLetterTopicPartitions,
    DeadLetterTopicRetention,
    DeadLetterTopicSize,
    DeadLetterTopicTooSmall,
    DeadLetterTopicUnknown,
    DeadLettersExpiring,
    DepthEstimated,
    DiscardTooLarge,
    DurabilityUnknown,
    EarlierRecordLeft,
    Edit,
    EditNotApplicable,
    ErrorTextOmitted,
    ExpirationKept,
    ExpressionFailed,
    FailureQueueFills,
    FailuresDropped,
    FailuresElsewhere,
    FailuresKept,
    FailuresUnknown,
    GroupBlocked,
    GroupPartlyDiscarded,
    GroupSplit,
    HeadersRoom,
    IdNotFound,
    ImmutableSetting,
    Incompatible,
    IncompatibleAllowed,
    InputMayDiffer,
    InvalidHeaderName,
    KeepTerminatedUnneeded,
    KeyOmitted,
    /// No plan shows it. It stays in the hash, so that approvals are valid across an upgrade.
    KeyOrder,
    KeysMoved,
    LedgerUnusable,
    LimitQueueMissing,
    /// The replay may have run without a record in this cluster.
    MayHaveRun,
    /// Its text ends with the digest of the stored list.
    MessageGroups,
    MessagesTooLarge,
    /// The plan leaves messages to other replays, and therefore has to stay exact.
    MessagesWithheld,
    NoCopyKept,
    /// The target has no dead-letter route, on RabbitMQ.
    NoDeadLetterExchange,
    /// The target has no dead-letter route, on SQS.
    NoDeadLetterQueue,
    NoErrorTypes,
    NoSuchCause,
    NoSuchMessage,
    NotOwned,
    OrderLost,
    OriginAutoDelete,
    OriginConsumers,
    OriginDelayedRetry,
    /// `DeliveryLimit::lifting_policy` resolves it.
    OriginDeliveryLimit,
    OriginDropsHead,
    OriginEmpty,
    OriginExclusive,
    OriginExpires,
    /// An exit leads back to the replayed queue, which drops messages when it is full.
    OriginFills,
    OriginHasConsumers,
    OriginIsStream,
    OriginMissing,
    OriginSingleActiveConsumer,
    OriginUnavailable,
    OriginUnknownSettings,
    OriginUnsafe,
    OriginUnsupported,
    OriginalsKept,
    /// An exit of the queue that keeps the originals.
    OriginalsQueue,
    OtherDeadLetterQueue,
    /// The plan leaves the dead letters of other queues.
    OtherQueues,
    Outdated,
    OutdatedInTarget,
    OutdatedLeftOut,
    OutdatedUnknown,
    PartitionUnknown,
    PathInEnvelope,
    PathNotFound,
    PlanNotStored,
    QueueAssumed,
    QueueUnchecked,
    RateCapped,
    /// The plan's read has missed messages.
    ReadIncomplete,
    RecordCopies,
    RecordsTooLarge,
    ReplayLimit,
    RepublishMissing,
    RetryQueue,
    ReturnsUnseen,
    /// An exit that pauses the run, although the message is kept.
    RouteChanged,
    RoutesUnknown,
    RoutingKeyReplaced,
    /// The plan has read only a part of the queue.
    ScanLimit,
    SeveralGroups,
    ShortBackOff,
    ShortRetention,
    SingleReceive,
    SourceNotFound,
    StaleReplyTo,
    StillFailing,
    StreamLimits,
    StreamOffline,
    StreamUnlimited,
    Superseded,
    TargetAckPolicy,
    TargetAlternateExchange,
    TargetAutoAcknowledges,
    TargetCompacted,
    TargetCounts,
    TargetDepth,
    TargetDropsHead,
    TargetExpires,
    TargetFanout,
    TargetFills,
    TargetForbidden,
    TargetFromMessage,
    TargetFull,
    TargetGroup,
    TargetGroupsUnknown,
    TargetInternal,
    TargetIsFifo,
    TargetIsMirror,
    TargetIsOrigin,
    /// The target refuses messages when it is full.
    TargetLimit,
    TargetMissing,
    TargetNoConsumers,
    TargetOtherGroup,
    TargetPaused,
    TargetSealed,
    TargetSettingsUnknown,
    /// Names the subject of replayed messages. A run compares its text with the plan's.
    TargetSubject,
    TargetTemporary,
    TargetTransforms,
    TargetUnavailable,
    TargetUnconfirmed,
    TargetUnread,
    TargetUnroutable,
    TargetUnsupported,
    TargetWaits,
    TargetWithoutHeaders,
    TerminatedMessagesKept,
    TerminatedMessagesLost,
    TooFewReplicasInSync,
    TooManyReplays,
    TopicLessDurable,
    UnknownAge,
    UnknownOrigin,
    UnknownQueue,
    UnknownReason,
    UnlimitedDeliveries,
    Unmovable,
    UnseenMessages,
    WorkQueues,
}

impl FindingCode {
    /// Whether the check could not read what it needs.
    pub const fn is_inconclusive(self) -> bool {
        matches!(
            self,
            Self::BacklogUnknown
                | Self::ConsumerGroupUnknown
                | Self::ConsumersUnknown
                | Self::DeadLetterTopicUnknown
                | Self::DurabilityUnknown
                | Self::FailuresUnknown
                | Self::PartitionUnknown
                | Self::RoutesUnknown
                | Self::TargetGroupsUnknown
                | Self::TargetSettingsUnknown
        )
    }
}

impl fmt::Display for FindingCode {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.as_str())
    }
}

impl PartialEq<FindingCode> for &str {
    fn eq(&self, code: &FindingCode) -> bool {
        *self == code.as_str()
    }
}

impl PartialEq<FindingCode> for String {
    fn eq(&self, code: &FindingCode) -> bool {
        self == code.as_str()
    }
}
