//! The codes of all findings: of plans, of reads, of a pipeline's health, and the notes of `redrive diff`.
//!
//! `make references` copies the doc comment of each code to `docs/reference/findings.md`. Write it for users, in one to
//! three sentences: what was found, why it matters, and what to do.

use std::fmt;

use crate::documented_names::documented_names;

documented_names! {
    /// What a finding is about. Statuses, plan hashes and JSON output contain its name, so the name never changes.
    enum FindingCode;

    "The queue that is read" {
        /// The RabbitMQ queue collects messages that an exchange could not route, so these messages have not failed in
        /// a consumer. Add the missing binding before you replay them to that exchange.
        CollectsUnroutable,
        /// The replay's deadline is at least as long as RabbitMQ's consumer timeout. The replay requeues its
        /// unacknowledged messages after half of the timeout, and reads the queue again. No action is needed.
        ConsumerTimeout,
        /// RabbitMQ routes the same dead letters to this queue and to other queues. Replaying every copy would deliver
        /// a message several times, so replay from only one of the queues.
        CopiesElsewhere,
        /// The settings of a pipeline's dead-letter queue, quarantine queue or parking lot make a read unsafe, so its
        /// messages can't be inspected or replayed. Change the setting that the finding names.
        DeadLettersUnreadable,
        /// The RabbitMQ queue is auto-delete, so the end of a read would delete the queue with its messages. Route new
        /// dead letters to a durable queue, and then move the existing messages there with a shovel.
        OriginAutoDelete,
        /// The NATS stream has consumers, which can no longer read the messages that the replay removes. Check that the
        /// stream contains only dead letters.
        OriginConsumers,
        /// The RabbitMQ queue delays requeued messages, so each read would hide the messages for a while. Set
        /// `delayed-retry-type: disabled` in a policy, or move the messages to another queue with a shovel.
        OriginDelayedRetry,
        /// The quorum queue has a low or nearly exhausted delivery limit. Each read counts as a delivery, so reading
        /// could delete messages. Lift the limit with a policy, or move the messages with a shovel if a queue argument
        /// sets the limit.
        OriginDeliveryLimit,
        /// The RabbitMQ queue drops its oldest messages at its length limit. Near that limit, a read keeps other
        /// consumers from making room, and duplicates from an interrupted replay can push out dead letters. Stop the
        /// consumers, and set `overflow` to `reject-publish` or export the queue and accept the loss `DlqOverflow`.
        OriginDropsHead,
        /// The queue has no ready messages, so the replay has nothing to move. If you expected dead letters, check the
        /// queue's name.
        OriginEmpty,
        /// The RabbitMQ queue is exclusive to another connection, so Redrive can't read it. To keep future dead
        /// letters, bind a durable queue to the dead-letter exchange.
        OriginExclusive,
        /// The queue deletes old messages, whether or not they were replayed: it has a message TTL on RabbitMQ, or a
        /// retention of under an hour on SQS. Replay before the messages expire, or raise the TTL or
        /// `MessageRetentionPeriod`.
        OriginExpires,
        /// Other clients consume from the RabbitMQ queue, and can take messages that the plan has counted. Stop those
        /// clients during the replay.
        OriginHasConsumers,
        /// The queue is a RabbitMQ stream, from which a replay can't remove messages. Copy the messages to a queue with
        /// `redrive export` and `redrive restore`, and replay that queue.
        OriginIsStream,
        /// The queue to replay does not exist. Check its name, or wait until the pipeline is `Ready`. On SQS, also
        /// check the account and the region.
        OriginMissing,
        /// The RabbitMQ queue has the single active consumer setting, so a replay could wait forever behind another
        /// consumer. Stop the consumers, and move the messages with a shovel to a queue without that setting.
        OriginSingleActiveConsumer,
        /// The RabbitMQ queue does not answer, so Redrive can't read it. Start the queue's nodes, and replay again.
        OriginUnavailable,
        /// Redrive does not know the broker's product or version, or the queue's type or one of its settings, and so
        /// can't tell whether a read is safe. If you know that the queue keeps requeued messages, use
        /// `--allow-unknown-settings`, or set the pipeline's `deadLetter.allowUnknownSettings`.
        OriginUnknownSettings,
        /// The SQS dead-letter queue has a redrive policy of its own. Each read counts as a receive, so SQS would move
        /// the messages to another queue. Remove the policy, at least until the replay has ended.
        OriginUnsafe,
        /// The NATS stream forbids deleting messages, or has no room for the consumer that a replay uses as its lock.
        /// If the stream is sealed or has `deny_delete`, replay from another stream that sources it. Otherwise raise
        /// `max_consumers`, or limit the existing consumer's filter to the stream's subjects.
        OriginUnsupported,
        /// The RabbitMQ queue is a retry queue, whose messages return to their work queue when their TTL ends. Check
        /// that you have named the right queue. A pipeline refuses to discard these messages.
        RetryQueue,
    }

    "The selection" {
        /// Some messages have no time of failure, so the time selectors use the time of publication. These messages may
        /// have failed much later. Check that the selection is what you meant.
        AgeOfPublication,
        /// Some messages have headers from several failures that name different origins, and Redrive can't tell which
        /// failure was the last. These messages stay. Select the ones that belong to this work queue by id or
        /// fingerprint.
        AmbiguousWriter,
        /// Some of the given cause ids match no message that was read, and so select nothing. Correct the ids: the
        /// finding lists the largest causes in the queue.
        CauseNotFound,
        /// Redrive has read only the messages that you named, so the plan's queue depth is an upper bound. No action is
        /// needed.
        DepthEstimated,
        /// `select.expression` fails on some messages, which are therefore not selected. The finding quotes the first
        /// error. Correct the expression, for example by testing that a field exists before reading it.
        ExpressionFailed,
        /// Some of the given message ids match no selected message. Check their spelling, or find out with
        /// `redrive inspect --message-id ID` whether the messages were already replayed or discarded.
        IdNotFound,
        /// Some of the given causes, ids or fingerprints match no message, because an earlier replay has moved their
        /// messages. No action is needed.
        MovedBefore,
        /// No selected message has an error type, so you can't select these messages by error type. To get error types
        /// in the future, let the consumer report them; `redrive client` prints the code for RabbitMQ.
        NoErrorTypes,
        /// Some of the selected fingerprints are not in the queue. A message gets a new fingerprint when it moves or
        /// fails again. Get the current fingerprints from `redrive inspect`.
        NoSuchMessage,
        /// Some messages have failed in a queue other than the pipeline's work queue, and stay in the dead-letter
        /// queue. Replay them with their own pipeline, or name their queue in `select.firstDeathQueues`.
        OtherQueues,
        /// The expression reads a field of an envelope, and the payload inside the envelope has a field with the same
        /// path. If you meant the payload's field, use the path that the finding suggests.
        PathInEnvelope,
        /// No message body that was read has a path that the expression uses. Check the path's spelling against a body
        /// from `redrive inspect`.
        PathNotFound,
        /// Some messages don't record where they have failed, so Redrive assumes that they belong to this work queue.
        /// If other applications use the same dead-letter queue, select your own messages by cause, header or
        /// expression. The replay is refused without such a selector if the queue is known to be shared.
        QueueAssumed,
        /// The read has missed some messages, for example because another client holds them or they have expired. The
        /// plan does not count those messages. Remove the cause that the finding names, and plan again.
        ReadIncomplete,
        /// The read has stopped at the scan limit, so the plan covers only the start of the queue. Raise
        /// `select.scanLimit` to read more.
        ScanLimit,
        /// Selected messages have failed recently, so their cause may not be fixed yet. Redrive can't see a fix, so the
        /// note also appears right after one. Check that the fix is deployed before you replay.
        StillFailing,
        /// Some messages are the saved originals of messages that were already edited or replayed, and stay in the
        /// queue. To replay the originals too, select them with `--header x-redrive-superseded=true`.
        Superseded,
        /// The time at which some messages failed is unknown, so the time selectors leave these messages in the queue.
        /// To move them, select without `olderThan`, `newerThan`, `failedAfter` and `failedBefore`.
        UnknownAge,
        /// Several work queues share the dead-letter queue, and some messages don't record where they have failed.
        /// These messages stay, because they may belong to another application. Select your own messages by message id
        /// or routing key.
        UnknownQueue,
        /// Some messages were published directly to the dead-letter queue, so the broker has recorded no reason or
        /// queue for them. A selection by reason or queue leaves these messages out. Select them by their cause or
        /// error type instead.
        UnknownReason,
        /// Without a cluster, no plan covers some messages, because they have no usable target, lack a value that the
        /// selection needs, or don't fit into one plan. These messages stay. The finding names the reason and the remedy.
        Unplanned,
        /// Some selected messages have failed in a queue other than the target, or in an unknown queue. The finding
        /// counts the messages for each queue. Check that the target's consumers can handle all of them.
        WorkQueues,
    }

    "The messages" {
        /// AMQP 1.0 clients are connected to the vhost. If the dead letters come from these clients, a replay loses
        /// fields such as the subject, and turns numeric ids into strings. Check that your consumers don't depend on
        /// those fields.
        Amqp10Clients,
        /// Some messages are identical, and therefore get the same replay id. A consumer that deduplicates by this id
        /// handles only one of them. Check whether your consumer must handle each copy.
        CollidingIds,
        /// Some messages keep their own TTL, and expire if no consumer takes them in time. Start the consumers first,
        /// or use the default, `expiration: Drop`.
        ExpirationKept,
        /// The headers of some messages nearly fill an AMQP frame. A message without room for more headers moves
        /// without the headers that record its origin. If you need those headers, raise RabbitMQ's `frame_max` first.
        HeadersRoom,
        /// A replay could make the consumer refuse or lose some messages, for example because their signature has
        /// expired. These messages stay in the queue. Read the reason in the finding, and set `allowIncompatible` to
        /// move them anyway.
        Incompatible,
        /// Some messages move only because `allowIncompatible` is set, and their consumer may refuse or lose them. Read
        /// the reason in the finding, and test with one message first.
        IncompatibleAllowed,
        /// Some messages move, but may not be what the consumer expects. For example, an edit breaks their signature,
        /// they have failed in another queue, or another tool may already have replayed them. Read the case in the
        /// finding, and test with one message first.
        InputMayDiffer,
        /// The quarantine queue for messages that were replayed too often does not exist, so the replay can't start.
        /// Wait until the pipeline is `Ready`.
        LimitQueueMissing,
        /// Some messages exceed the size limit of the target SQS queue or NATS stream, and stay. Raise the setting that
        /// the finding names.
        MessagesTooLarge,
        /// Some messages have already been replayed `maxReplaysPerMessage` times, and move to the quarantine queue
        /// `replay-limit` instead of the target. To try them again, raise that limit in a new replay.
        ReplayLimit,
        /// The messages will arrive with the work queue's name as their routing key, because Redrive can't use the
        /// exchange that preserves their own keys. If your consumers read the routing key, first fix the cause that the
        /// finding names.
        RoutingKeyReplaced,
        /// Some messages expect a direct reply on a RabbitMQ channel that has closed. The messages move, but no client
        /// receives the reply. Leave them out if only the reply matters.
        StaleReplyTo,
        /// Some messages have already been replayed `maxReplaysPerMessage` times, and stay in the queue. Once their
        /// cause is fixed, raise that limit in a new replay.
        TooManyReplays,
        /// The replay goes to each message's original exchange, but for some messages that exchange is unknown or does
        /// not belong to the pipeline. These messages stay. Replay them with `to.workQueue`.
        UnknownOrigin,
        /// Some messages can't be published to the target, for example because they are too large, and stay in the
        /// queue. The finding names the reason. Remove that obstacle, or export or discard the messages.
        Unmovable,
    }

    "The target" {
        /// RabbitMQ is blocking publishers because of a memory or disk alarm. The replay waits until the alarm ends.
        /// Free memory or disk space on the node that the finding names.
        BrokerAlarm,
        /// Redrive can't count the consumers of the Kafka topic or SQS queue, so the replay does not wait for one.
        /// Check that a consumer is running.
        ConsumersUncounted,
        /// The route of replayed or failed messages has changed since the plan was made. The replay pauses if messages
        /// would reach a queue that the plan does not name. Restore the route, or create a new replay.
        RouteChanged,
        /// Redrive can't determine all RabbitMQ queues that the messages will reach, for example because the route
        /// depends on headers. Those queues are not checked. Test the route with `select.limit: 1` first.
        RoutesUnknown,
        /// Messages that the RabbitMQ exchange can't route go to its alternate exchange. They count as moved, although
        /// their consumer may never get them. Bind a queue for every routing key.
        TargetAlternateExchange,
        /// The target's depth or lag is above `guard.pauseAboveTargetDepth`, so the replay waits until consumers catch
        /// up. If Redrive can't read the depth, the replay is refused. In that case remove the setting, or on Kafka
        /// grant the ACL Describe on the consumer group.
        TargetDepth,
        /// Several queues, Kafka consumer groups or NATS consumers would get each replayed message, including those
        /// that have already handled it. Name a target that only the failed consumer reads, or set `allowFanout` if
        /// duplicates are harmless.
        TargetFanout,
        /// Redrive may not write to the target, or can't read settings that it has to check. Grant the ACL or
        /// permission that the finding names. If a Kafka service does not report the settings at all, automatic
        /// recovery can't run, so create a replay yourself.
        TargetForbidden,
        /// The target is an internal RabbitMQ exchange, or the Kafka topic in which Redrive records its replays.
        /// Neither can take replayed messages. Name another target.
        TargetInternal,
        /// The target is the queue that the replay reads, or routes messages back to that queue, so the replay would
        /// never end. Name another target. If an alternate exchange causes the loop, bind a queue for the routing key.
        TargetIsOrigin,
        /// The target does not exist, and a replay never creates one. Create the target, or correct its name. Only
        /// RabbitMQ has exchanges, so name a topic, queue or function on Kafka and SQS.
        TargetMissing,
        /// The target has no running consumer, so the replay waits for one. Start a consumer. If your consumers poll,
        /// use `--without-consumers` or `guard.requireConsumers: false`.
        TargetNoConsumers,
        /// Redrive can't read whether the Kafka topic is compacted, or how long the topic or SQS queue keeps messages.
        /// The target might therefore lose data unnoticed. On Kafka, grant the ACL DescribeConfigs on the topic, or
        /// check the settings yourself before you confirm.
        TargetSettingsUnknown,
        /// A RabbitMQ queue that would get the messages does not answer. Start the queue's nodes, and replay again.
        TargetUnavailable,
        /// Messages would not reach a consumer: no RabbitMQ queue is bound for the routing key, or the NATS consumer
        /// would not receive them. On RabbitMQ, add a binding or correct the target. On NATS, correct the stream's
        /// subjects, the consumer's filter or its `opt_start_seq`, as the finding says.
        TargetUnroutable,
        /// The replay would wait if it started now, for example because the target is nearly full. It continues
        /// automatically when the obstacle is gone. The finding names the obstacle and the remedy.
        TargetWaits,
    }

    "Risks of loss in the target" {
        /// RabbitMQ does not report whether the target's consumers acknowledge automatically, which would lose messages
        /// that fail again. Check the consumers' acknowledgement mode yourself.
        ConsumersUnknown,
        /// A RabbitMQ queue that receives the target's failed messages has a length limit, and drops dead letters when
        /// it is full. The replay moves messages only while that queue has room for all of them to fail. To avoid
        /// waits, make room in that queue, or change its `overflow` setting.
        FailureQueueFills,
        /// A replayed message that fails again could be lost, for example because the dead-letter exchange routes it to
        /// no queue. If the loss is certain, the replay is refused or pauses. Repair the route to the dead-letter queue
        /// as the finding describes.
        FailuresDropped,
        /// A message that fails again may not return to a queue that the replay watches, so the replay can miss the
        /// failure. Test with `select.limit: 1`, and check where a failed message arrives.
        FailuresElsewhere,
        /// Redrive can't tell whether a message that fails again is kept. The target is a Lambda function, has an SQS
        /// redrive policy in an unknown format, or is a NATS consumer with failures that were not copied to the
        /// dead-letter queue. Check where the target's failures go, and test with one message.
        FailuresUnknown,
        /// The target queue on RabbitMQ has no dead-letter exchange, or is a stream or exclusive queue whose failures
        /// Redrive can't see. A message that fails again is kept only if its consumer publishes a copy. Check that the
        /// consumer does so, or set a dead-letter exchange.
        NoDeadLetterExchange,
        /// Messages that fail again return to the RabbitMQ queue that is replayed, which drops dead letters when it is
        /// full. The replay moves messages only while that queue has room for the failures. To avoid waits, change the
        /// queue's `overflow` setting, or first move its messages to a queue without a limit.
        OriginFills,
        /// An adaptive replay sets its pace by the messages that fail again, and here it could not see all of those
        /// failures. Raise `select.scanLimit` above the queue's depth, or on NATS set `max_deliver` or
        /// `keepTerminated`, as the finding says. Alternatively, use a fixed pace.
        ReturnsUnseen,
        /// A consumer of the RabbitMQ queue acknowledges automatically, so a message is lost if that consumer fails or
        /// stops. Change the consumer to acknowledge after its work.
        TargetAutoAcknowledges,
        /// The target deletes its oldest messages when it is full, so a replay can push out other messages. Raise the
        /// limit, or on RabbitMQ set `overflow` to `reject-publish`. On NATS, this code also reports a dead-letter
        /// stream that has no room for messages that fail again.
        TargetDropsHead,
        /// Messages can expire in the target before a consumer has handled them. On RabbitMQ, the replay slows down to
        /// the consumers' speed where that prevents the loss; otherwise a replay that would lose messages is refused.
        /// Raise the TTL or retention, or accept the loss `Expiry`.
        TargetExpires,
        /// The target has no room for the selected messages. In a NATS stream with limits retention, consumers free no
        /// room, so the replay is refused. Raise the limit that the finding names, or replay fewer messages.
        TargetFull,
        /// The target refuses new messages when it is full, so a replay that filled it would block other publishers.
        /// The replay therefore leaves room, and waits when necessary. To avoid waits, add consumers or raise the
        /// limit.
        TargetLimit,
        /// The target can disappear with its messages, as an auto-delete queue on RabbitMQ or a memory stream on NATS
        /// can. Choose a durable target, or keep an export until consumers have handled the messages.
        TargetTemporary,
    }

    "Edits, discards and originals" {
        /// A discard must list each message in its plan, and this selection has more than 100,000. Discard in parts,
        /// with a `select.limit` of at most 100,000.
        DiscardTooLarge,
        /// The replay edits the messages, and saves their originals in the queue that the finding names. Check the edit
        /// before you confirm or approve the plan.
        Edit,
        /// The edit can't be applied to some messages, which stay in the queue. The finding counts the messages for
        /// each reason. Correct the edit, or narrow the selection.
        EditNotApplicable,
        /// The edit sets a header whose name the broker does not accept, so the replay can't start. Use another name.
        InvalidHeaderName,
        /// The replay or discard keeps no copy of some messages, so it can't be undone for them. Either the pipeline has
        /// `replayPolicy.keepOriginals: false`, or the queue for the originals can't take them and messages that fail
        /// again provably return to the dead-letter queue. The finding has the reason and the remedy.
        NoCopyKept,
        /// The originals stay in the place and for the time that the finding names, so that `redrive undo` can bring
        /// them back. No action is needed.
        OriginalsKept,
        /// The queue that should keep the originals is missing, full, forbidden or unsafe, and a message could be lost
        /// without its copy. The replay waits until you repair that as the finding describes. On SQS, and if the queue is
        /// also the target, the replay is refused. `acceptLoss` does not override that.
        OriginalsQueue,
        /// This undo brings back messages that consumers have already received. If you replay them, or recovery does,
        /// consumers get them a second time.
        AlreadyDelivered,
        /// The undo leaves some originals, because their messages are dead letters again, or a later replay or discard
        /// has taken them. To bring those back, undo that later one.
        AlreadyBack,
        /// The replay that is to be undone is unknown, or none of its originals is left. Check its name with
        /// `redrive audit`. Originals expire after `replayPolicy.originalsRetention`.
        NothingToUndo,
    }

    "Plans, approvals and audit records" {
        /// The audit stream accepts no records. With `replayPolicy.audit: Required` the replay waits, and otherwise
        /// messages move without a durable audit record. Repair the stream before you replay.
        AuditStreamUnavailable,
        /// The plan does not list its messages, because there are too many or the operator can't store the list. It
        /// covers all matching messages that had failed when it was made, which is less precise. For an exact plan, set
        /// `select.limit` to at most 100,000, or let the operator create ConfigMaps.
        CutOff,
        /// `replayPolicy.auditHeaders` lists a header that can contain an error text, which plans and audit records
        /// never include. Read error texts with `redrive inspect`.
        ErrorTextOmitted,
        /// `replayPolicy.auditHeaders` lists a message key that is in the body, but the pipeline does not allow reading
        /// bodies. Audit records therefore omit the key. Set `replayPolicy.allowBody` to record it.
        KeyOmitted,
        /// Only in plans of earlier versions: the replay was created at about the time when its pipeline took over the
        /// queues, so it may have run before. It therefore needs an approval.
        MayHaveRun,
        // A plan with this finding has to stay exact.
        /// This automatic replay leaves out the messages that belong to other replays which are paused or await
        /// approval. If the plan is too large to leave out single messages, the replay is refused. In that case
        /// approve, resume or cancel the other replay.
        MessagesWithheld,
        /// The operator can't create the ConfigMap that lists the plan's messages. It keeps the list in memory, so a
        /// restart fails the replay, and it refuses the plan if too many lists are in memory. Check the operator's
        /// role, and the quota of its namespace.
        PlanNotStored,
        /// The requested rate is above the pipeline's `replayPolicy.maxRate`, so the replay runs at that maximum. Raise
        /// `maxRate` if the consumers can take more.
        RateCapped,
        /// At its rate, the replay can't move all selected messages before its deadline. The others stay in the queue.
        /// Set the longer deadline that the finding names, or raise the rate.
        DeadlineTooShort,
    }

    "Kafka: replays" {
        /// The selection takes a record, but leaves an earlier dead letter with the same key. Replaying the earlier
        /// record later could overwrite newer data. Select both records, or discard the earlier one.
        EarlierRecordLeft,
        /// The records return to the partitions in which they have failed, but no common partitioner puts their keys
        /// there now. If partitions were added, two consumers can process one key at the same time. Check that your
        /// consumers tolerate that.
        KeysMoved,
        /// Redrive can't use the ledger, the topic in which it records replayed and discarded offsets, so the replay
        /// can't start. Grant the ACLs that the finding names, or create or repair the ledger topic with
        /// `cleanup.policy=compact`.
        LedgerUnusable,
        /// Some dead letters differ from the records that have failed, for example because their writer has dropped a
        /// field or the key. The replay publishes the key and the value of the failed record. No action is needed.
        FailedRecordPublished,
        /// The work topic has a newer record with the same key as a selected record. The record moves only if
        /// `select.outdated` or `replayPolicy.messagesAre` asks for that.
        Outdated,
        /// Some selected records stay, because their key has or may have a newer record that a replay could overwrite.
        /// Set `replayPolicy.messagesAre` to `Events` if every record counts, and to `States` if only the last record
        /// of a key counts. For one replay, set `select.outdated` to `Include` or `Exclude`.
        OutdatedHeld,
        /// The replay excludes outdated records, but sends records to a topic other than their work topic. While a
        /// record waits there, a newer record with its key can arrive, and then be overwritten. If that matters, replay
        /// to the work topic.
        OutdatedInTarget,
        /// `select.outdated` or `replayPolicy.messagesAre` has left out records whose key has a newer record in the work
        /// topic. These records remain dead letters. Review or discard them with `select.outdated: Only`.
        OutdatedLeftOut,
        /// For some records, Redrive can't tell whether their key has a newer record, for example because it may not
        /// read the work topic. Neither `Exclude` nor `Only` in `select.outdated` selects these records.
        /// The finding lists the reasons to fix.
        OutdatedUnknown,
        /// The original partition of some records is unknown, so Redrive chooses one as the Java producer does. If your
        /// producers use another partitioner, as librdkafka does by default, two consumers can process one key at the
        /// same time. If a header has the partition, name that header in `frameworkHeaders.partition`.
        PartitionUnknown,
        /// Some selected dead letters are copies of the same original record, as after a consumer's crash. The replay
        /// publishes the record once, and enters all its copies in the ledger. No action is needed.
        RecordCopies,
        /// Some records exceed the target topic's `max.message.bytes`, and stay in the dead-letter topic. Raise that
        /// setting to the size in the finding.
        RecordsTooLarge,
        /// The selected records have failed in several consumer groups, so one group would get another group's
        /// failures. Select one group with `--consumer-group`, or with the pipeline's `broker.kafka.consumerGroup`.
        SeveralGroups,
        /// The target topic is compacted, so an old record could replace the newer value of its key. Leave such records
        /// out with `select.outdated: Exclude`, or replay to a topic that is not compacted. If no selected record can
        /// have a newer value, the finding is only a note.
        TargetCompacted,
        /// Redrive has found one consumer group that reads the target topic. Check that this group should get the
        /// records.
        TargetGroup,
        /// Redrive can't see all consumer groups, so unknown groups might process the replayed records again. Grant the
        /// ACL Describe on all groups, or replay to a topic that only the failed group reads.
        TargetGroupsUnknown,
        /// The consumer group in which the records have failed does not read the target topic, so only other groups
        /// would get them. Start that group, or name a topic that it reads.
        TargetOtherGroup,
        /// No consumer group has read the target topic, or the group has no committed offset in some partitions. A
        /// consumer that starts at the latest offset would skip the replayed records. Start the consumer before the
        /// replay, or with `auto.offset.reset=earliest`.
        TargetUnread,
    }

    "Kafka: topics and groups" {
        /// The configured consumer group has no members and no offsets on the work topic. Redrive does not count the
        /// dead letters of other groups, so a mistyped name hides failures. Start the consumer, or correct the group's
        /// name.
        ConsumerGroupMissing,
        /// Redrive can't tell whether the configured consumer group reads the work topic. Check the group's name, and
        /// grant the ACL Describe on the group.
        ConsumerGroupUnknown,
        /// The dead-letter topic is compacted, so it keeps only the last dead letter of each key, and refuses records
        /// without a key. Set its `cleanup.policy` to `delete`.
        DeadLetterTopicCompacted,
        /// Redrive's Kafka user may not read the dead-letter topic, so it can't show or replay dead letters. Grant the
        /// ACL Read on that topic.
        DeadLetterTopicForbidden,
        /// The dead-letter topic deletes its oldest records when a partition reaches `retention.bytes`. Set
        /// `retention.bytes` to -1.
        DeadLetterTopicLimited,
        /// The dead-letter topic does not exist. Create the topic, or correct its name.
        DeadLetterTopicMissing,
        /// The dead-letter topic has fewer partitions than the work topic. If your consumer writes each dead letter to
        /// the partition number in which it has failed, add partitions to the dead-letter topic.
        DeadLetterTopicPartitions,
        /// The dead-letter topic deletes records sooner than the work topic does. Check that its `retention.ms` leaves
        /// you enough time to fix a failure and replay.
        DeadLetterTopicRetention,
        /// Both topics have Kafka's default `max.message.bytes`, so a record near that size would not fit into the
        /// dead-letter topic together with a stack trace. If your records can be that large, raise the dead-letter
        /// topic's limit by 64 KiB.
        DeadLetterTopicSize,
        /// The work topic's largest records would not fit into the dead-letter topic together with a stack trace, and
        /// such a record blocks its partition. Set the dead-letter topic's `max.message.bytes` 64 KiB above the work
        /// topic's.
        DeadLetterTopicTooSmall,
        /// Redrive could not check whether the dead-letter topic is compacted, is too small or will soon delete
        /// records. Grant the ACL DescribeConfigs on the topic that the finding names, or check the setting with your
        /// provider's tools.
        DeadLetterTopicUnknown,
        /// The oldest dead letters have less than a fifth of their retention left. Replay or export them, or raise the
        /// topic's `retention.ms`.
        DeadLettersExpiring,
        /// Redrive can't compare the durability of its ledger or audit topic with that of the dead-letter topics. Grant
        /// the ACL DescribeConfigs on both topics, or check their replicas and `min.insync.replicas` yourself.
        DurabilityUnknown,
        /// Redrive's ledger or audit topic has fewer in-sync replicas than `min.insync.replicas`, and so accepts no
        /// records. Start the brokers that are down.
        TooFewReplicasInSync,
        /// Redrive's ledger or audit topic is less durable than a dead-letter topic, so a broker failure could lose the
        /// record of replays. Change the replicas, `min.insync.replicas` or `unclean.leader.election.enable`, as the
        /// finding says.
        TopicLessDurable,
    }

    "Amazon SQS" {
        /// Some messages of the FIFO queue were sent after the plan's time, and stay. Make another plan to move them.
        /// If the messages are in fact older, check the clock of the machine that runs Redrive.
        AfterCutOff,
        /// Some selected messages stay, because an earlier message of their FIFO group stays or has another target.
        /// Replay or discard the earlier message first.
        GroupBlocked,
        /// The discard may delete only a part of a FIFO group. A later restore would put the deleted messages behind
        /// the remaining ones, out of order. If you may need to undo the discard, discard whole groups.
        GroupPartlyDiscarded,
        /// The selection takes a message of a FIFO group without the earlier messages of that group, which would break
        /// their order. Select the earlier messages too, or discard them first.
        GroupSplit,
        /// The plan for a FIFO queue covers the listed message groups, each in its order and up to the time of the
        /// plan. Check that these are the groups that you meant.
        MessageGroups,
        /// The queue has no redrive policy, or the dead-letter queue in its policy was not found. A failing message is
        /// then redelivered until it expires. Set or correct the `RedrivePolicy`, unless the consumer stores failures
        /// itself.
        NoDeadLetterQueue,
        /// The messages move from a FIFO queue to a target that is not FIFO, so the messages of one group can be
        /// handled in any order. If order matters, choose a FIFO queue.
        OrderLost,
        /// The work queue's redrive policy leads to a queue other than the pipeline's dead-letter queue. Correct
        /// `deadLetter.name`, unless SNS, EventBridge or the consumer writes to the pipeline's queue.
        OtherDeadLetterQueue,
        /// Redrive could not check all settings of a queue, usually because a permission is missing. Allow the IAM
        /// action that the finding names, or check the settings yourself.
        QueueUnchecked,
        /// The dead-letter queue keeps messages no longer than the work queue does. A standard queue counts retention
        /// from the first send, so a dead letter can expire as it arrives. Make the dead-letter queue's
        /// `MessageRetentionPeriod` longer than the work queue's.
        ShortRetention,
        /// The work queue has a `maxReceiveCount` of 1, so one lost response or restarted consumer creates a dead
        /// letter. Raise the count, for example to 5.
        SingleReceive,
        /// The target is a FIFO queue, but the messages come from a standard queue, which keeps no order. Set their
        /// message group with the header that the finding names, or choose a standard queue.
        TargetIsFifo,
        /// The target is a Lambda function, which receives only a payload, but the replay would change headers. Remove
        /// the header edits and the idempotency header from the replay.
        TargetWithoutHeaders,
        /// A read of a FIFO queue sees at most ten messages of each group, so the plan's count is a lower bound. Unseen
        /// messages of the planned groups also move or are deleted if they match the selection. Set `select.limit` if
        /// you need an upper bound.
        UnseenMessages,
    }

    "NATS: replays" {
        /// Another stream is offline, so Redrive can't tell whether that stream sources the target and would get the
        /// replayed messages too. Bring the stream online, or check its sources yourself.
        StreamOffline,
        /// The target consumer does not acknowledge single messages, so a message that fails again is lost. Recreate
        /// the consumer with `ack_policy` set to `explicit`.
        TargetAckPolicy,
        /// The target stream has `allow_msg_counter`, so a replayed message would be added to its counter twice. Export
        /// the dead letters, and let the application handle them.
        TargetCounts,
        /// The target stream is a mirror, and accepts messages only from the stream that it mirrors. Export the dead
        /// letters, and let the application publish them.
        TargetIsMirror,
        /// The target consumer is paused, so the replay would wait. Resume the consumer, or wait until its pause ends.
        TargetPaused,
        /// The target stream is sealed, and accepts no messages. Export the dead letters, and let the application
        /// publish them to another stream.
        TargetSealed,
        /// The finding reports the subject with which the consumer gets the replayed messages. If they keep their
        /// original subjects, core NATS subscribers also get them again. To avoid that, set the pipeline's
        /// `broker.nats.replaySubject`.
        TargetSubject,
        /// The target stream's `subject_transform` could change the subject of a replayed message, so that the message
        /// misses its consumer. Set the pipeline's `broker.nats.replaySubject` to a subject that the transform does not
        /// match. Alternatively, export the messages, and let the application publish them.
        TargetTransforms,
        /// The target stream has `no_ack`, so Redrive can't confirm that a message has arrived before it deletes the
        /// dead letter. Export the dead letters, and let the application publish them.
        TargetUnconfirmed,
        /// The target is not a consumer to which these messages can be replayed, or its stream has settings that
        /// Redrive does not know. Correct the target as the finding says. For unknown settings, remove them or upgrade
        /// Redrive.
        TargetUnsupported,
    }

    "NATS: streams and consumers" {
        /// The account or server has no room for the streams that the pipeline needs. Raise the stream or storage limit
        /// that the finding names, or delete other streams.
        AccountLimit,
        /// The consumer does not acknowledge single messages, so Redrive can't collect its failures. Recreate the
        /// consumer with `ack_policy` set to `explicit`.
        AckPolicy,
        /// Another stream captures the advisories by which NATS reports the consumer's failures. That stream has
        /// workqueue retention or transforms subjects, so Redrive can't source the advisories from it. Remove the
        /// advisory subjects from that stream.
        AdvisoriesCaptured,
        /// The consumer's backlog is close to, or beyond, the limits of the stream in which `keepTerminated` keeps its
        /// copies. A message without a copy is lost if the consumer terminates it. Raise the limit that the finding
        /// names.
        BacklogOutrunsCopies,
        /// Redrive can't tell whether `keepTerminated` has a copy of every message in the consumer's backlog. Check
        /// that Redrive's NATS user can read both streams that the finding names.
        BacklogUnknown,
        /// Redrive could not collect the latest failures or read the settings of their stream, so the dead-letter queue
        /// may lack some. Fix the error that the finding quotes.
        CollectionUnknown,
        /// Redrive's streams are missing, or a condition of the pipeline reports a problem with them or with the
        /// application's stream. Apply the remedy that the finding names.
        CollectorUnhealthy,
        /// The dead-letter stream's settings were changed so that it could lose messages, and Redrive has stopped
        /// collecting failures. Apply the pipeline again to restore the settings.
        DeadLetterQueueDrift,
        /// The dead-letter stream is full, so new failures wait in the application's stream, or in the copies of
        /// `keepTerminated`, where they can expire. Replay or discard dead letters, or raise the limits of the stream
        /// or the account.
        DeadLetterQueueFull,
        /// Failed messages were deleted from the application's stream before Redrive could copy them, and are lost.
        /// Apply the remedies of the other findings about that stream.
        FailuresGone,
        /// Messages have used up their deliveries and are still in the application's stream, but Redrive got no advisory
        /// for them. Find their sequences in the consumer's log.
        FailuresMissed,
        /// NATS has reported failures that are not in the dead-letter queue yet. If their number does not fall, check
        /// that the operator runs.
        FailuresPending,
        /// Failed messages are too large for the dead-letter stream or have invalid headers, and remain in the
        /// application's stream. Read each with `nats stream get`.
        FailuresUncopyable,
        /// Redrive can't count all failures that are missing from the dead-letter queue. Remove the cause that the
        /// finding names.
        FailuresUncounted,
        /// One of Redrive's streams has a setting that NATS can't undo, such as `sealed` or memory storage. Export the
        /// dead letters, and delete that stream so that Redrive can create it again.
        ImmutableSetting,
        /// The stream has limits retention, and so keeps terminated messages itself. `keepTerminated` has no effect,
        /// and you can remove it.
        KeepTerminatedUnneeded,
        /// A stream with a name that Redrive needs belongs to another pipeline, or was not created by Redrive, so
        /// Redrive does not change it. Use only one pipeline for each consumer. If the stream belongs to no pipeline,
        /// save its messages and delete it.
        NotOwned,
        /// `keepTerminated` is set, but the application's stream does not republish its messages to Redrive, so
        /// terminated messages are still lost. Give the stream the `republish` setting that the finding shows.
        RepublishMissing,
        /// The consumer's first `backoff` is under 30 seconds, and replaces its `ack_wait`. A handler that takes longer
        /// gets the same message twice. Make the first `backoff` longer than your slowest handler.
        ShortBackOff,
        /// The application's stream or consumer does not exist, so there are no failures to collect. Create it, or
        /// correct its name.
        SourceNotFound,
        /// The application's stream has limits or memory storage, and can delete a message before it is delivered or
        /// collected. Use file storage, and limits that leave room for your longest outage.
        StreamLimits,
        /// One of Redrive's streams has no `max_bytes`, and can use up the account's storage. Apply the pipeline again
        /// to set a limit. If the stream is too large for a limit, replay dead letters first.
        StreamUnlimited,
        /// `keepTerminated` is in use, and keeps copies of recent messages so that terminated ones can be collected. A
        /// copy lasts at most an hour, and messages with a `Nats-Expected-*` or `Nats-Rollup` header get none, so let
        /// the consumer publish those to the dead-letter queue itself. After you turn the setting off, the copies stay
        /// until all waiting failures are collected.
        TerminatedMessagesKept,
        /// The stream can delete a terminated message, or in some replicated streams one that has used up its
        /// deliveries, before Redrive copies it. Set `keepTerminated` and the stream's `republish`, or let the consumer
        /// publish its own copy to the dead-letter queue. If the finding names server versions, upgrade NATS instead.
        TerminatedMessagesLost,
        /// The consumer redelivers without limit, so a failing message becomes a dead letter only if the application
        /// terminates it. Set `max_deliver`. Before NATS 2.15, choose a value above the delivery count of every message
        /// that is failing now.
        UnlimitedDeliveries,
    }

    "Codes that plans don't show" {
        /// A message that is rejected again reaches a queue that the replay watches. This is the normal case, so no
        /// plan reports it.
        FailuresKept,
        /// Replayed Kafka records can overwrite newer data with the same key. Plans count the affected records in
        /// `Outdated` instead, and only their hash contains this code.
        KeyOrder,
    }

    "Notes for consumers" {
        /// Describes the arguments with which an application may declare the work queue. RabbitMQ refuses other
        /// arguments with `PRECONDITION_FAILED`. Compare the note with your application's declaration.
        QueueDeclaration = "declaration",
        /// Shows the work queue's delivery limit, and how Redrive has calculated it. Check that the limit allows for
        /// the crashes and requeues that you expect.
        DeliveryLimit = "delivery-limit",
        /// Describes how a consumer reports a failure in the pipeline's retry mode, and where the message goes next.
        /// Check that your consumer does the same, or its messages may skip their retries.
        FailureReport = "failure",
        /// The retry mode is `Application` with jitter, so each delay has several retry queues. Your client must pick
        /// one of them for each retry.
        Jitter = "jitter",
        /// The work queue has a single active consumer, but later messages still overtake a message that waits for its
        /// retry. If you need strict order, don't use delayed retries.
        RetryOrder = "order",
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
        ReplayedFailure = "replay",
        /// Describes which requeues count towards the quorum queue's delivery limit. A requeued message returns without
        /// a delay, so don't requeue failed messages.
        Requeue = "requeue",
    }

    "Notes on queues and policies" {
        /// The pipeline sets its limits and retention as queue arguments, which can't be changed without new queues.
        /// Use policies if you expect to change these settings.
        QueueArguments = "arguments",
        /// Without `--broker`, the command assumes that the exchanges of your bindings exist. Add `--broker` to check
        /// that.
        ExchangesAssumed = "assumed",
        /// Some queues are classic queues, which can lose a dead letter during a restart or while an exchange is
        /// missing. Use quorum queues if you can't afford that.
        AtMostOnce = "at-most-once",
        /// A binding matches other messages than it seems to, such as a topic binding without a routing key. Correct
        /// the entry of `source.bindings` as the warning describes.
        BindingMismatch = "binding",
        /// Shows the sum of all retry delays, and warns above 15 minutes, which is half of the recommended 30 minutes
        /// for handling a message. If your messages must be handled sooner, shorten or remove delays.
        Delays = "delays",
        /// Your application declares the queue, and Redrive does not. As a warning, this topic reports that an existing
        /// queue differs in type from the spec, is not durable, or is a dead-letter queue with priorities. Correct the
        /// spec or the queue.
        ExternalQueue = "external",
        /// Another policy limits the length of one of the pipeline's queues. A full queue delays dead letters and
        /// refuses publishers. Check that publishers use confirms, or exclude the queue from that policy.
        ForeignLimit = "foreign-limit",
        /// The dead-letter queue has no retention, length limit or recovery, so it grows until you replay or discard
        /// messages. Monitor its depth.
        DlqGrowth = "growth",
        /// From RabbitMQ 4.3, classic queues don't support `source.queue.consumerTimeout`. Remove the field, or use a
        /// quorum queue.
        IneffectiveSetting = "ineffective",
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
        JitterPlugin = "plugin",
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

impl FindingCode {
    /// Whether the check could not read what it needs.
    pub const fn is_inconclusive(self) -> bool {
        matches!(
            self,
            Self::BacklogUnknown
                | Self::CollectionUnknown
                | Self::ConsumerGroupUnknown
                | Self::ConsumersUnknown
                | Self::DeadLetterTopicUnknown
                | Self::DurabilityUnknown
                | Self::FailuresPending
                | Self::FailuresUncounted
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
