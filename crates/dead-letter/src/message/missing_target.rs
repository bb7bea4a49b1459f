//! The reasons for which a dead letter can't return without a named target.

/// Why a dead letter has no target to return to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum MissingTarget {
    /// Only such a message may be taken for one of the dead-letter queue's only source.
    #[error("no source queue is recorded: name the target with --to queue:NAME")]
    Unrecorded,
    #[error(
        "the headers of several failures name different origins, and the last one is unknown: name the target with --to queue:NAME"
    )]
    AmbiguousWriter,
    #[error(
        "no original subject is recorded: name its header as workQueue in the file of --framework-headers, or write a prefix such as dlq.> there"
    )]
    UnrecordedSubject,
    #[error(
        "several consumers receive their subject, or none: name the failed one with --to queue:STREAM/CONSUMER"
    )]
    UnknownConsumer,
    #[error("Lambda does not record the function: name it with --to function:NAME")]
    UnnamedFunction,
    #[error(
        "the SNS topic would deliver to every subscriber again: name the subscriber's queue with --to queue:NAME, or its function with --to function:NAME"
    )]
    Subscription,
    #[error("the recorded target is in another account or region: name a local one with --to")]
    NotLocal,
    #[error("the recorded target is not a queue or a function that Redrive can send to: name one with --to")]
    Unsupported,
    #[error(
        "a pointer to records in a stream can't be replayed: export it, and read the records from the stream"
    )]
    StreamPointer,
    #[error(
        "a request of EventBridge Scheduler can't be replayed: export it, and repeat the call that it describes"
    )]
    ScheduledCall,
}
