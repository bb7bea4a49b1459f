//! The topics of the notes and warnings that `redrive diff` prints for a pipeline.
//!
//! `make references` copies the doc comment of each topic to `docs/reference/findings.md`, so write it for users.

use crate::documented_names::documented_names;

documented_names! {
    /// What a note is about. Scripts read its name in the output of `redrive diff`, so the name never changes.
    enum NoteTopic;

    "Notes for consumers" {
        /// Describes the arguments with which an application may declare the work queue. RabbitMQ refuses other
        /// arguments with `PRECONDITION_FAILED`. Compare the note with your application's declaration.
        Declaration = "declaration",
        /// Shows the work queue's delivery limit, and how Redrive has calculated it. Check that the limit allows for
        /// the crashes and requeues that you expect.
        DeliveryLimit = "delivery-limit",
        /// Describes how a consumer reports a failure in the pipeline's retry mode, and where the message goes next.
        /// Check that your consumer does the same, or its messages may skip their retries.
        Failure = "failure",
        /// The retry mode is `Application` with jitter, so each delay has several retry queues. Your client must pick
        /// one of them for each retry.
        Jitter = "jitter",
        /// The work queue has a single active consumer, but later messages still overtake a message that waits for its
        /// retry. If you need strict order, don't use delayed retries.
        Order = "order",
        /// Describes how a consumer sends a message directly to the dead-letter queue. Use this for errors that no
        /// retry can fix.
        PermanentFailure = "permanent-failure",
        /// A consumer's crash counts as a delivery of every message that the consumer has prefetched. Keep the prefetch
        /// small, so that healthy messages don't reach the delivery limit.
        Prefetch = "prefetch",
        /// In quorum retry queues on RabbitMQ 4.0, messages with a high priority can starve those with a low priority.
        /// Don't publish with priorities on that version.
        Priorities = "priorities",
        /// In the retry mode `Application`, the client decides where a replayed message goes if it fails again. A
        /// replay with `onFailure: DeadLetter` only sets the header `x-redrive-on-failure`, so let your client read
        /// that header.
        Replay = "replay",
        /// Describes which requeues count towards the quorum queue's delivery limit. A requeued message returns without
        /// a delay, so don't requeue failed messages.
        Requeue = "requeue",
    }

    "Notes on queues and policies" {
        /// The pipeline sets its limits and retention as queue arguments, which can't be changed without new queues.
        /// Use policies if you expect to change these settings.
        Arguments = "arguments",
        /// Without `--broker`, the command assumes that the exchanges of your bindings exist. Add `--broker` to check
        /// that.
        Assumed = "assumed",
        /// Some queues are classic queues, which can lose a dead letter during a restart or while an exchange is
        /// missing. Use quorum queues if you can't afford that.
        AtMostOnce = "at-most-once",
        /// A binding matches other messages than it seems to, such as a topic binding without a routing key. Correct
        /// the entry of `source.bindings` as the warning describes.
        Binding = "binding",
        /// Shows the sum of all retry delays, and warns above 15 minutes, which is half of the recommended 30 minutes
        /// for handling a message. If your messages must be handled sooner, shorten or remove delays.
        Delays = "delays",
        /// Your application declares the queue, and Redrive does not. As a warning, this topic reports that an existing
        /// queue differs in type from the spec, is not durable, or is a dead-letter queue with priorities. Correct the
        /// spec or the queue.
        External = "external",
        /// Another policy limits the length of one of the pipeline's queues. A full queue delays dead letters and
        /// refuses publishers. Check that publishers use confirms, or exclude the queue from that policy.
        ForeignLimit = "foreign-limit",
        /// The dead-letter queue has no retention, length limit or recovery, so it grows until you replay or discard
        /// messages. Monitor its depth.
        Growth = "growth",
        /// From RabbitMQ 4.3, classic queues don't support `source.queue.consumerTimeout`. Remove the field, or use a
        /// quorum queue.
        Ineffective = "ineffective",
        /// The work queue or the dead-letter queue has a length limit, and refuses messages when it is full. A full
        /// dead-letter queue stops all dead-lettering of the work queue, so alert at 80 % of its limit. Publishers to a
        /// limited work queue must use confirms.
        MaxLength = "max-length",
        /// The work queue has a message TTL, so a message that waits too long goes to the dead-letter queue
        /// unprocessed. Check that the TTL covers your longest backlog.
        MessageTtl = "message-ttl",
        /// The broker user may not read operator policies, so the command can't warn you of one that loses messages.
        /// Repeat the command as a user who may read them.
        OperatorPolicies = "operator-policies",
        /// Redrive's policy overrides another policy on a queue, so the other policy's settings no longer apply. Set
        /// those limits in the spec, or exclude the queue from the other policy.
        OverriddenPolicy = "overridden-policy",
        /// Jitter needs the plugin `rabbitmq_random_exchange`. Enable the plugin on every node before you apply the
        /// pipeline.
        Plugin = "plugin",
        /// Shows which dead letters go to a quarantine queue instead of the dead-letter queue. Watch that queue too.
        Quarantine = "quarantine",
        /// The pipeline's new queues would exceed the vhost's `max-queues`. Raise that limit, or use fewer delays.
        QueueLimit = "queue-limit",
        /// RabbitMQ deletes dead letters after `deadLetter.retention`, whether or not they were replayed. Choose a time
        /// that is long enough for a fix, because a later change does not apply to messages that are already in the
        /// queue.
        Retention = "retention",
    }

    "Notes on the operator and recovery" {
        /// Shows when the circuit breaker sends rejected messages directly to the dead-letter queue, or only reports an
        /// outage. With the mode `ForceOpen`, messages are neither retried nor recovered, so change the mode when the
        /// outage is over.
        CircuitBreaker = "circuit-breaker",
        /// With `driftPolicy: Report`, the operator reports later changes on the broker, but does not repair them.
        /// Repair drift yourself, or set `driftPolicy: Correct`.
        DriftPolicy = "drift-policy",
        /// Shows the longest outage after which recovery still replays all dead letters. The note is a warning if an
        /// age limit or the retention ends recovery before its last attempt. Raise the field that the warning names.
        LongestOutage = "longest-outage",
        /// Shows how fast and how often the operator replays dead letters automatically. Check that your consumers can
        /// take that rate, and can handle a message repeatedly.
        Recovery = "recovery",
        /// The circuit breaker is open on the broker, so rejected messages skip the retry queues. The operator restores
        /// the retries when the breaker closes.
        RetriesPaused = "retries-paused",
        /// The pipeline is suspended, so the operator changes nothing on the broker. Set `suspend` to false to apply
        /// the spec.
        Suspend = "suspend",
    }
}
