# Generated from the types in crates/resources/src: UPDATE_CRDS=1 cargo test --test fast crds::
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dlqreplays.redrive.dev
spec:
  group: redrive.dev
  names:
    categories:
    - redrive
    kind: DlqReplay
    plural: dlqreplays
    shortNames:
    - dr
    singular: dlqreplay
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: The phase of the replay
      jsonPath: .status.conditions[?(@.type=="Succeeded")].reason
      name: Phase
      type: string
    - description: Replay, SetAside, Discard or Undo
      jsonPath: .status.plan.operation
      name: Operation
      type: string
    - description: Messages that the plan selects, before any limit
      jsonPath: .status.plan.matching
      name: Selected
      type: integer
    - description: Messages replayed, set aside or deleted
      jsonPath: .status.progress.replayed
      name: Moved
      type: integer
    - description: Why the replay moves no messages at present
      jsonPath: .status.waitsFor
      name: Waits-For
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: Whether the replay edits its messages
      jsonPath: .status.plan.edit
      name: Edit
      priority: 1
      type: boolean
    - jsonPath: .spec.pipelineRef.name
      name: Pipeline
      priority: 1
      type: string
    - description: Selected messages that were still in the queue at the end
      jsonPath: .status.summary.stayed
      name: Stayed
      priority: 1
      type: integer
    - description: Replayed messages that are dead letters again
      jsonPath: .status.progress.returned
      name: Failed-Again
      priority: 1
      type: integer
    - description: Time left at the present rate
      jsonPath: .status.progress.eta
      name: ETA
      priority: 1
      type: string
    - jsonPath: .spec.requestedBy
      name: Requested-By
      priority: 1
      type: string
    - jsonPath: .spec.approval.approvedBy
      name: Approved-By
      priority: 1
      type: string
    - description: Messages per second
      jsonPath: .status.progress.rate
      name: Rate
      priority: 1
      type: string
    - jsonPath: .spec.justification
      name: Justification
      priority: 1
      type: string
    - jsonPath: .status.plan.made
      name: Plan-Age
      priority: 1
      type: date
    - jsonPath: .spec.dryRun
      name: Dry-Run
      priority: 1
      type: boolean
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: One audited, throttled, loss-free replay of dead letters. It runs once.
        properties:
          spec:
            description: One run that moves dead letters. Everything but suspend, cancel, pace, guard and approval is immutable.
            properties:
              acceptLoss:
                description: 'The risks of loss in the target that you accept. The replay neither waits nor is refused for them. Default: none.'
                items:
                  description: A way in which a replay can lose messages.
                  enum:
                  - Rejection
                  - Expiry
                  - Overflow
                  - QueueDeletion
                  - DlqOverflow
                  type: string
                maxItems: 5
                type: array
                x-kubernetes-list-type: set
              adaptivePace:
                description: Test each cause with a few messages, speed up while they succeed, and slow down when they fail again. A cause whose messages all fail stays in the queue. The pace is the upper limit. Replaces the replay guard's failure check. Default false. Not on SQS.
                type: boolean
              afterRelease:
                description: 'The release with the fix. The replay makes its plan when every pod of the pipeline''s consumerSelector has it. Default: none.'
                properties:
                  image:
                    description: Its image, such as orders:2.4.1, with or without the registry. Or only its tag or digest, such as "2.4.1".
                    maxLength: 512
                    minLength: 1
                    pattern: ^[A-Za-z0-9][A-Za-z0-9._:/@-]*$
                    type: string
                  timeout:
                    description: How long after its creation the replay ends as DeadlineExceeded, if the release has not come. Default 24h.
                    format: duration
                    maxLength: 32
                    minLength: 2
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration of zero has no meaning here: write 1ms or more'
                      rule: self >= duration('1ms')
                required:
                - image
                type: object
              allowFanout:
                description: Allow a target that routes to more than one queue, or that several consumer groups or NATS consumers read. Default false. Not on SQS.
                type: boolean
              allowIncompatible:
                description: Also move the messages of the finding Incompatible, which their consumer may refuse or lose. Default false.
                type: boolean
              approval:
                description: Another user's approval of the plan. It can't be set at creation or changed later, and is valid for 24 hours.
                properties:
                  approvedBy:
                    description: The user who approves, who must not be the requester.
                    maxLength: 253
                    minLength: 1
                    type: string
                  approverAccount:
                    description: The approver's account, which must not be the requester's. Only the team console sets it.
                    properties:
                      issuer:
                        description: The claim iss of the ID token.
                        maxLength: 1024
                        minLength: 1
                        type: string
                      subject:
                        description: The claim sub of the ID token.
                        maxLength: 1024
                        minLength: 1
                        type: string
                    required:
                    - issuer
                    - subject
                    type: object
                  comment:
                    description: A comment by the approver.
                    maxLength: 1024
                    type: string
                  maxMessages:
                    description: The maximum number of messages to move.
                    format: int64
                    minimum: 1.0
                    type: integer
                  planHash:
                    description: The hash of the plan, from the status.
                    maxLength: 64
                    minLength: 1
                    type: string
                required:
                - approvedBy
                - maxMessages
                - planHash
                type: object
              cancel:
                description: Stop the replay permanently. Default false.
                type: boolean
              cancelReason:
                description: Why the replay is cancelled, or its request rejected. Set it together with cancel.
                maxLength: 512
                minLength: 1
                type: string
              deadline:
                description: 'The maximum duration, counted from the first message. Default: twice the expected duration of the plan, rounded up to whole hours.'
                format: duration
                maxLength: 32
                minLength: 2
                pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                type: string
                x-kubernetes-validations:
                - message: 'a duration of zero has no meaning here: write 1ms or more'
                  rule: self >= duration('1ms')
              dryRun:
                description: Only make the plan; move no messages. Default false.
                type: boolean
              expiration:
                description: 'What happens to a message''s own expiration, including that of its framework: Drop (default) or, on RabbitMQ, Keep.'
                enum:
                - Drop
                - Keep
                type: string
              from:
                description: 'The queue to read from. Default: the dead-letter queue.'
                properties:
                  deadLetter:
                    description: The pipeline's dead-letter queue.
                    type: object
                  originals:
                    description: The kept originals of an earlier replay or discard. They move back to the dead-letter queue, which undoes it. Leave out to.
                    properties:
                      of:
                        description: The name of its DlqReplay, which need not exist any more.
                        maxLength: 63
                        minLength: 1
                        type: string
                    required:
                    - of
                    type: object
                  parkingLot:
                    description: Its parking lot. Only on RabbitMQ.
                    type: object
                  quarantine:
                    description: One of its quarantine queues. Only on RabbitMQ.
                    properties:
                      category:
                        description: The category, or replay-limit for messages that were replayed too often.
                        maxLength: 40
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: a category consists of lower case letters, digits and hyphens, and starts with a letter or digit
                          rule: self.matches('^[a-z0-9][a-z0-9-]{0,39}$')
                    required:
                    - category
                    type: object
                  queue:
                    description: A queue of dead letters that the pipeline's status.queues lists, including one that was removed from its spec.
                    properties:
                      name:
                        description: Its name. It must exist, on RabbitMQ in the pipeline's vhost.
                        maxLength: 255
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                          rule: size(bytes(self)) <= 255
                        - message: 'the name contains a control character: remove it'
                          rule: '!self.matches(''\\p{Cc}'')'
                        - message: 'the name starts or ends with whitespace: remove it'
                          rule: self == self.trim()
                        - message: 'the management API can''t address . and ..: choose another name'
                          rule: self != '.' && self != '..'
                        - message: 'names that start with amq. or redrive. are reserved: choose another name'
                          rule: '!self.startsWith(''amq.'') && !self.startsWith(''redrive.'')'
                    required:
                    - name
                    type: object
                type: object
                x-kubernetes-validations:
                - message: set exactly one of deadLetter, originals, parkingLot, quarantine, queue
                  rule: '[has(self.deadLetter), has(self.originals), has(self.parkingLot), has(self.quarantine), has(self.queue)].filter(set, set).size() == 1'
              guard:
                description: The replay guard, which pauses and stops the replay. Can change while the replay runs.
                properties:
                  canary:
                    description: Test messages (canary), which check after a pause whether the failures are over.
                    properties:
                      after:
                        description: How long to wait before each test. Default 5m.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      messages:
                        description: Messages per test, 1 to 1000. Default 5.
                        format: int32
                        maximum: 1000.0
                        minimum: 1.0
                        type: integer
                      tries:
                        description: Failed tests after which the replay stops permanently, 1 to 100. Default 3.
                        format: int32
                        maximum: 100.0
                        minimum: 1.0
                        type: integer
                    type: object
                  maxUnroutable:
                    description: Stop when the target has routed this many messages to no queue, 1 to 100000. Default 1. Not on SQS or NATS.
                    format: int32
                    maximum: 100000.0
                    minimum: 1.0
                    type: integer
                  minReturns:
                    description: Messages that must have failed again before the percentage applies, 1 to 100000. Default 10.
                    format: int32
                    maximum: 100000.0
                    minimum: 1.0
                    type: integer
                  pauseAboveTargetDepth:
                    description: 'Pause while the target has more messages than this. Default: no limit.'
                    format: int64
                    minimum: 1.0
                    type: integer
                  requireConsumers:
                    description: 'Move only while the target has a consumer. On SQS, the test waits instead while the target is deeper than before. Default: true, but false for a quarantine and the parking lot, which have no consumers.'
                    type: boolean
                  sample:
                    description: The number of recently moved messages over which the percentage is calculated, 1 to 100000. Default 50.
                    format: int32
                    maximum: 100000.0
                    minimum: 1.0
                    type: integer
                  stopOnReturnPercent:
                    description: Pause when this percentage of the last `sample` messages has failed again, 1 to 100. Default 20.
                    format: int32
                    maximum: 100.0
                    minimum: 1.0
                    type: integer
                  waitForReturns:
                    description: How long to wait after the last message before counting those that failed again, at most 5m. With 0s they are not counted. Default 1s, but 0s for a quarantine, the parking lot and discarded messages.
                    format: duration
                    maxLength: 32
                    minLength: 2
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                    x-kubernetes-validations:
                    - message: 'is too long: write at most 5m'
                      rule: self <= duration('5m')
                type: object
              idempotency:
                description: 'A header by which consumers detect duplicates. Default: none.'
                properties:
                  generate:
                    description: Add the header to messages without it. Default false.
                    type: boolean
                  header:
                    description: The header's name.
                    maxLength: 127
                    minLength: 1
                    type: string
                required:
                - header
                type: object
              justification:
                description: The reason for this replay, at least 5 characters.
                maxLength: 1024
                type: string
                x-kubernetes-validations:
                - message: give the reason for the replay in 5 characters or more, such as a ticket or the deployed fix
                  rule: self.trim().size() >= 5
              maxReplaysPerMessage:
                description: How many times a message may be replayed, 1 to 100. After that it goes to the quarantine queue replay-limit if the pipeline has quarantine queues, otherwise it stays. Setting aside and discarding have no such limit. Test messages and the replays of recovery don't count. Default 3.
                format: int32
                maximum: 100.0
                minimum: 1.0
                type: integer
              notBefore:
                description: 'The earliest start. Default: immediately.'
                format: date-time
                maxLength: 64
                type: string
              onFailure:
                description: 'What happens to a moved message that fails again: DeadLetter (default) returns it to the dead-letter queue immediately, so that the replay guard counts it; Retry retries it first. On SQS and NATS the target''s own retries always apply, and DeadLetter is refused.'
                enum:
                - DeadLetter
                - Retry
                type: string
              pace:
                description: The speed. Can change while the replay runs.
                properties:
                  batch:
                    description: 'Messages between two pauses, 1 to 100000. Default: a tenth of the rate, from 50 to 2000; with a pause, 50.'
                    format: int32
                    maximum: 100000.0
                    minimum: 1.0
                    type: integer
                  messagesPerSecond:
                    description: The maximum number of messages per second, 1 to 100000. Default 10.
                    format: int32
                    maximum: 100000.0
                    minimum: 1.0
                    type: integer
                  pauseBetweenBatches:
                    description: 'How long to pause after each batch. Default: no pause.'
                    format: duration
                    maxLength: 32
                    minLength: 2
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration of zero has no meaning here: write 1ms or more'
                      rule: self >= duration('1ms')
                  ramp:
                    description: 'Start slowly. Default: at full speed.'
                    properties:
                      every:
                        description: How long each step lasts.
                        format: duration
                        maxLength: 32
                        minLength: 2
                        pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                        type: string
                        x-kubernetes-validations:
                        - message: 'a duration of zero has no meaning here: write 1ms or more'
                          rule: self >= duration('1ms')
                      factor:
                        description: The factor by which each step increases the rate, 2 to 100.
                        format: int32
                        maximum: 100.0
                        minimum: 2.0
                        type: integer
                      from:
                        description: Messages per second at the start, 1 to 100000.
                        format: int32
                        maximum: 100000.0
                        minimum: 1.0
                        type: integer
                    required:
                    - every
                    - factor
                    - from
                    type: object
                  window:
                    description: 'Messages in flight, 1 to 10000; a crash duplicates at most that many. Default: a tenth of the rate, from 500 to 1000.'
                    format: int32
                    maximum: 10000.0
                    minimum: 1.0
                    type: integer
                type: object
              pipelineRef:
                description: The pipeline whose dead letters move, in this namespace.
                properties:
                  name:
                    description: Its name.
                    maxLength: 63
                    minLength: 1
                    type: string
                required:
                - name
                type: object
              planExpiresAfter:
                description: 'Cancels the replay if it is still suspended this long after its plan, and has not started. A plan that needs an approval lasts at least as long as an approval. Default: never.'
                format: duration
                maxLength: 32
                minLength: 2
                pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                type: string
                x-kubernetes-validations:
                - message: 'a duration of zero has no meaning here: write 1ms or more'
                  rule: self >= duration('1ms')
              recovery:
                description: Marks an automatic replay, which moves only the messages that are due. Only the operator sets it.
                properties:
                  afterRollout:
                    description: The end of a rollout. Waiting and given-up messages that were last replayed before it are due once more.
                    format: date-time
                    maxLength: 64
                    type: string
                  defaultLimit:
                    description: The limit that follows from the pipeline's traffic, in messages per second. Without a ramp, the replay starts at no more than a quarter of it, however high its pace is.
                    format: int32
                    minimum: 1.0
                    type: integer
                  delays:
                    description: The pipeline's recovery.delays.
                    items:
                      format: duration
                      maxLength: 32
                      minLength: 2
                      pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                      type: string
                      x-kubernetes-validations:
                      - message: 'a duration of zero has no meaning here: write 1ms or more'
                        rule: self >= duration('1ms')
                    maxItems: 10
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  excusedSince:
                    description: Set if messages may use their early repeat, because others have just succeeded. A last attempt is repeated only if it was at this time or later.
                    format: date-time
                    maxLength: 64
                    type: string
                  includeUnknownAge:
                    description: The pipeline's recovery.includeUnknownAge.
                    type: boolean
                  othersSucceed:
                    description: Whether consumers succeeded with other messages when the replay was created. Only then does a failure suggest poison.
                    type: boolean
                  recentSuccesses:
                    description: The successes just before this replay. They permit its first early repeats.
                    format: int64
                    minimum: 1.0
                    type: integer
                  searchesAll:
                    description: Whether the replay continues with a cause whose test messages fail, to find the good messages among them.
                    type: boolean
                required:
                - delays
                - othersSucceed
                type: object
              requestedBy:
                description: The user who creates this resource. Redrive's admission policy sets it if the cluster supports that.
                maxLength: 253
                minLength: 1
                type: string
              requesterAccount:
                description: The requester's account, which can't approve this replay under any name. Only the team console sets it.
                properties:
                  issuer:
                    description: The claim iss of the ID token.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  subject:
                    description: The claim sub of the ID token.
                    maxLength: 1024
                    minLength: 1
                    type: string
                required:
                - issuer
                - subject
                type: object
              select:
                description: 'Selects the messages to move: all given conditions must match. Default: all messages.'
                properties:
                  causes:
                    description: 'The id of the message''s cause or variant, as `redrive inspect` shows it: any of these, at most 64.'
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 64
                    nullable: true
                    type: array
                    x-kubernetes-list-type: atomic
                  expression:
                    description: A CEL expression over headers, properties and, where the pipeline allows it, body; at most 1024 bytes.
                    maxLength: 1024
                    minLength: 1
                    nullable: true
                    type: string
                  failedAfter:
                    description: Dead-lettered at this time or later, such as 2026-11-29T22:00:00Z. On a standard queue of SQS, a message of a redrive policy matches a time only if its time of sending proves it.
                    format: date-time
                    maxLength: 64
                    nullable: true
                    type: string
                  failedBefore:
                    description: Dead-lettered before this time.
                    format: date-time
                    maxLength: 64
                    nullable: true
                    type: string
                  fingerprints:
                    description: Fingerprints from `redrive inspect` or `redrive export`, at most 10000. Each entry selects one message, so list a fingerprint twice for two equal messages.
                    items:
                      maxLength: 32
                      type: string
                    maxItems: 10000
                    nullable: true
                    type: array
                    x-kubernetes-list-type: atomic
                  firstDeathQueues:
                    description: 'The queue that first dead-lettered the message: any of these, at most 64.'
                    items:
                      maxLength: 255
                      minLength: 1
                      type: string
                    maxItems: 64
                    nullable: true
                    type: array
                    x-kubernetes-list-type: atomic
                  headers:
                    additionalProperties:
                      maxLength: 255
                      nullable: true
                      type: string
                    description: Headers and the exact value that each must have, at most 16.
                    maxProperties: 16
                    nullable: true
                    type: object
                    x-kubernetes-validations:
                    - message: a header's name has 1 to 127 characters
                      rule: self.all(name, name.size() > 0 && name.size() <= 127)
                    - message: 'x-match isn''t a header but sets how headers are matched: remove it (all of them must match)'
                      rule: '!(''x-match'' in self)'
                  limit:
                    description: 'The maximum number of messages to move, in queue order. Default: no limit.'
                    format: int64
                    minimum: 1.0
                    nullable: true
                    type: integer
                  messageIds:
                    description: 'The message id, on Kafka PARTITION:OFFSET: any of these, at most 500.'
                    items:
                      maxLength: 255
                      minLength: 1
                      type: string
                    maxItems: 500
                    nullable: true
                    type: array
                    x-kubernetes-list-type: atomic
                  newerThan:
                    description: Dead-lettered more recently than this when the plan is made.
                    format: duration
                    maxLength: 32
                    minLength: 2
                    nullable: true
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration of zero has no meaning here: write 1ms or more'
                      rule: self >= duration('1ms')
                  olderThan:
                    description: Dead-lettered longer ago than this when the plan is made.
                    format: duration
                    maxLength: 32
                    minLength: 2
                    nullable: true
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                    x-kubernetes-validations:
                    - message: 'a duration of zero has no meaning here: write 1ms or more'
                      rule: self >= duration('1ms')
                  outdated:
                    description: 'On Kafka: records whose key has a newer record in the work topic that has not failed. Include selects them like all others, Exclude leaves them out, and Only selects no others. Exclude and Only also leave out the records for which that is unknown. Default: a replay follows replayPolicy.messagesAre, and a discard includes them. On SQS, Include moves the groups of a FIFO queue, which otherwise stay.'
                    enum:
                    - Include
                    - Exclude
                    - Only
                    nullable: true
                    type: string
                  reasons:
                    description: 'Why the message was last dead-lettered: any of rejected, expired, maxlen, delivery_limit. Only on RabbitMQ.'
                    items:
                      description: Why the broker dead-lettered a message.
                      enum:
                      - rejected
                      - expired
                      - maxlen
                      - delivery_limit
                      type: string
                    maxItems: 4
                    nullable: true
                    type: array
                    x-kubernetes-list-type: atomic
                  routingKeys:
                    description: 'The routing key: any of these topic patterns, at most 64. On SQS: any of these message group ids, exactly. On NATS: subjects, with * and >. Not on Kafka.'
                    items:
                      maxLength: 255
                      type: string
                    maxItems: 64
                    nullable: true
                    type: array
                    x-kubernetes-list-type: atomic
                  scanLimit:
                    description: The maximum number of messages to read, in queue order. Default 1000000.
                    format: int64
                    minimum: 1.0
                    nullable: true
                    type: integer
                type: object
                x-kubernetes-validations:
                - message: 'nothing is both older than olderThan and newer than newerThan: make newerThan the longer one'
                  rule: '!has(self.olderThan) || !has(self.newerThan) || self.olderThan < self.newerThan'
                - message: 'the id of a cause has ten letters, and a variant adds a hyphen and six: copy it from `redrive inspect`'
                  rule: '!has(self.causes) || self.causes.all(id, id.matches(''^[bcdfghjklmnpqrstvwxz]{10}(-[bcdfghjklmnpqrstvwxz]{6})?$''))'
                - message: 'a fingerprint has 16 letters: copy it from `redrive inspect` or `redrive export`'
                  rule: '!has(self.fingerprints) || self.fingerprints.all(one, one.matches(''^[bcdfghj-np-t]{16}$''))'
                - message: 'no message fails after failedAfter and before failedBefore: make failedBefore the later time'
                  rule: '!has(self.failedAfter) || !has(self.failedBefore) || self.failedAfter < self.failedBefore'
              stringHeaders:
                description: Write all of Redrive's headers as strings, for consumers that accept no other type. Messages of Watermill, and of a pipeline with replayPolicy.stringHeaders, always get strings. Default false.
                type: boolean
              suspend:
                description: Pause the replay. No message stays unacknowledged. Default false.
                type: boolean
              to:
                description: 'Where messages move to. Default: the work queue, or with from.originals the dead-letter queue.'
                properties:
                  deadLetter:
                    description: The pipeline's dead-letter queue. Only with from.originals, whose default it is.
                    type: object
                  discard:
                    description: 'No target: the messages are deleted, or on Kafka hidden by the ledger, and each is recorded. Always needs approval.'
                    type: object
                  edited:
                    description: Changes the headers or the JSON body of each message, and then replays it. Needs the pipeline's replayPolicy.allowEdit. All users who can read this resource see these values.
                    properties:
                      patch:
                        description: A JSON Patch (RFC 6902) for the body, with at most 100 operations. It is a string, because the API server would round large numbers. Needs the pipeline's replayPolicy.allowBody.
                        maxLength: 32768
                        minLength: 1
                        type: string
                      removeHeaders:
                        description: Headers to remove, at most 16.
                        items:
                          maxLength: 127
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: a header's name has 1 to 127 bytes, and no control characters
                            rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                          - message: 'Redrive or the broker manages this header: leave it out'
                            rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                        maxItems: 16
                        type: array
                        x-kubernetes-list-type: set
                      setHeaders:
                        description: Headers to add or replace, at most 16.
                        items:
                          description: A header with its new value.
                          properties:
                            name:
                              description: The header's name.
                              maxLength: 127
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: a header's name has 1 to 127 bytes, and no control characters
                                rule: size(bytes(self)) <= 127 && !self.matches('\\p{Cc}')
                              - message: 'Redrive or the broker manages this header: leave it out'
                                rule: '!self.matches(''^(B?CC|x-(cc|death|delay|delivery-count|acquired-count|deduplication-header|received-from|(redrive-|opt-|first-death-|last-death-|stream-|amqp-|shovelled).*))$'')'
                            value:
                              description: The value. A new header is a string, and an existing header keeps its type.
                              maxLength: 1024
                              type: string
                          required:
                          - name
                          - value
                          type: object
                        maxItems: 16
                        type: array
                        x-kubernetes-list-type: atomic
                      target:
                        description: 'Where the edited messages move to. Default: the work queue.'
                        properties:
                          exchange:
                            description: An exchange by name. Only on RabbitMQ.
                            properties:
                              name:
                                description: Its name. It must exist, on RabbitMQ in the pipeline's vhost.
                                maxLength: 255
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                                  rule: size(bytes(self)) <= 255
                                - message: 'the name contains a control character: remove it'
                                  rule: '!self.matches(''\\p{Cc}'')'
                                - message: 'the name starts or ends with whitespace: remove it'
                                  rule: self == self.trim()
                                - message: 'the management API can''t address . and ..: choose another name'
                                  rule: self != '.' && self != '..'
                              routingKey:
                                description: 'The routing key. Default: empty.'
                                maxLength: 255
                                type: string
                                x-kubernetes-validations:
                                - message: 'the routing key is longer than 255 bytes, the broker''s limit: shorten it'
                                  rule: size(bytes(self)) <= 255
                                - message: 'the routing key contains a control character: remove it'
                                  rule: '!self.matches(''\\p{Cc}'')'
                            required:
                            - name
                            type: object
                          origin:
                            description: The exchange and routing key that each message was first published with. Only on RabbitMQ.
                            type: object
                          queue:
                            description: 'A queue by name: on Kafka a topic, on SQS also function:NAME. Not on NATS.'
                            properties:
                              name:
                                description: Its name. It must exist, on RabbitMQ in the pipeline's vhost.
                                maxLength: 255
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                                  rule: size(bytes(self)) <= 255
                                - message: 'the name contains a control character: remove it'
                                  rule: '!self.matches(''\\p{Cc}'')'
                                - message: 'the name starts or ends with whitespace: remove it'
                                  rule: self == self.trim()
                                - message: 'the management API can''t address . and ..: choose another name'
                                  rule: self != '.' && self != '..'
                                - message: 'names that start with amq. or redrive. are reserved: choose another name'
                                  rule: '!self.startsWith(''amq.'') && !self.startsWith(''redrive.'')'
                            required:
                            - name
                            type: object
                          workQueue:
                            description: The pipeline's work queue.
                            type: object
                        type: object
                        x-kubernetes-validations:
                        - message: set exactly one of exchange, origin, queue, workQueue
                          rule: '[has(self.exchange), has(self.origin), has(self.queue), has(self.workQueue)].filter(set, set).size() == 1'
                    type: object
                    x-kubernetes-validations:
                    - message: 'the edit changes nothing: write setHeaders, removeHeaders or patch'
                      rule: has(self.patch) || has(self.setHeaders) && self.setHeaders.size() > 0 || has(self.removeHeaders) && self.removeHeaders.size() > 0
                    - message: 'a header is set or removed twice: name it once'
                      rule: '!has(self.setHeaders) || self.setHeaders.all(one, self.setHeaders.exists_one(other, other.name == one.name) && !(has(self.removeHeaders) && one.name in self.removeHeaders))'
                  exchange:
                    description: An exchange by name. Only on RabbitMQ.
                    properties:
                      name:
                        description: Its name. It must exist, on RabbitMQ in the pipeline's vhost.
                        maxLength: 255
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                          rule: size(bytes(self)) <= 255
                        - message: 'the name contains a control character: remove it'
                          rule: '!self.matches(''\\p{Cc}'')'
                        - message: 'the name starts or ends with whitespace: remove it'
                          rule: self == self.trim()
                        - message: 'the management API can''t address . and ..: choose another name'
                          rule: self != '.' && self != '..'
                      routingKey:
                        description: 'The routing key. Default: empty.'
                        maxLength: 255
                        type: string
                        x-kubernetes-validations:
                        - message: 'the routing key is longer than 255 bytes, the broker''s limit: shorten it'
                          rule: size(bytes(self)) <= 255
                        - message: 'the routing key contains a control character: remove it'
                          rule: '!self.matches(''\\p{Cc}'')'
                    required:
                    - name
                    type: object
                  origin:
                    description: The exchange and routing key that each message was first published with. Only on RabbitMQ.
                    type: object
                  parkingLot:
                    description: The pipeline's parking lot. Only on RabbitMQ.
                    type: object
                  quarantine:
                    description: One of the pipeline's quarantine queues. Only on RabbitMQ.
                    properties:
                      category:
                        description: The category, or replay-limit for messages that were replayed too often.
                        maxLength: 40
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: a category consists of lower case letters, digits and hyphens, and starts with a letter or digit
                          rule: self.matches('^[a-z0-9][a-z0-9-]{0,39}$')
                    required:
                    - category
                    type: object
                  queue:
                    description: 'A queue by name: on Kafka a topic, on SQS also function:NAME. Not on NATS.'
                    properties:
                      name:
                        description: Its name. It must exist, on RabbitMQ in the pipeline's vhost.
                        maxLength: 255
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'the name is longer than 255 bytes, the broker''s limit: shorten it'
                          rule: size(bytes(self)) <= 255
                        - message: 'the name contains a control character: remove it'
                          rule: '!self.matches(''\\p{Cc}'')'
                        - message: 'the name starts or ends with whitespace: remove it'
                          rule: self == self.trim()
                        - message: 'the management API can''t address . and ..: choose another name'
                          rule: self != '.' && self != '..'
                        - message: 'names that start with amq. or redrive. are reserved: choose another name'
                          rule: '!self.startsWith(''amq.'') && !self.startsWith(''redrive.'')'
                    required:
                    - name
                    type: object
                  workQueue:
                    description: The pipeline's work queue.
                    type: object
                type: object
                x-kubernetes-validations:
                - message: set exactly one of deadLetter, discard, edited, exchange, origin, parkingLot, quarantine, queue, workQueue
                  rule: '[has(self.deadLetter), has(self.discard), has(self.edited), has(self.exchange), has(self.origin), has(self.parkingLot), has(self.quarantine), has(self.queue), has(self.workQueue)].filter(set, set).size() == 1'
              ttlAfterFinished:
                description: 'How long this resource is kept after the replay ends. Default: never.'
                format: duration
                maxLength: 32
                minLength: 2
                pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                type: string
                x-kubernetes-validations:
                - message: 'a duration of zero has no meaning here: write 1ms or more'
                  rule: self >= duration('1ms')
            required:
            - justification
            - pipelineRef
            type: object
            x-kubernetes-validations:
            - message: 'only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
              rule: 'self.pipelineRef == oldSelf.pipelineRef && (has(self.from) ? has(oldSelf.from) && self.from == oldSelf.from : !has(oldSelf.from)) && (has(self.to) ? has(oldSelf.to) && self.to == oldSelf.to : !has(oldSelf.to)) && (has(self.select) ? has(oldSelf.select) && self.select == oldSelf.select : !has(oldSelf.select)) && (has(self.adaptivePace) ? has(oldSelf.adaptivePace) && self.adaptivePace == oldSelf.adaptivePace : !has(oldSelf.adaptivePace)) && (has(self.onFailure) ? has(oldSelf.onFailure) && self.onFailure == oldSelf.onFailure : !has(oldSelf.onFailure)) && (has(self.expiration) ? has(oldSelf.expiration) && self.expiration == oldSelf.expiration : !has(oldSelf.expiration)) && (has(self.maxReplaysPerMessage) ? has(oldSelf.maxReplaysPerMessage) && self.maxReplaysPerMessage == oldSelf.maxReplaysPerMessage : !has(oldSelf.maxReplaysPerMessage)) && (has(self.idempotency) ? has(oldSelf.idempotency) && self.idempotency == oldSelf.idempotency : !has(oldSelf.idempotency)) && (has(self.allowFanout) ? has(oldSelf.allowFanout) && self.allowFanout == oldSelf.allowFanout : !has(oldSelf.allowFanout)) && (has(self.allowIncompatible) ? has(oldSelf.allowIncompatible) && self.allowIncompatible == oldSelf.allowIncompatible : !has(oldSelf.allowIncompatible)) && (has(self.acceptLoss) ? has(oldSelf.acceptLoss) && self.acceptLoss == oldSelf.acceptLoss : !has(oldSelf.acceptLoss)) && (has(self.stringHeaders) ? has(oldSelf.stringHeaders) && self.stringHeaders == oldSelf.stringHeaders : !has(oldSelf.stringHeaders)) && (has(self.dryRun) ? has(oldSelf.dryRun) && self.dryRun == oldSelf.dryRun : !has(oldSelf.dryRun)) && (has(self.requestedBy) ? has(oldSelf.requestedBy) && self.requestedBy == oldSelf.requestedBy : !has(oldSelf.requestedBy)) && (has(self.requesterAccount) ? has(oldSelf.requesterAccount) && self.requesterAccount == oldSelf.requesterAccount : !has(oldSelf.requesterAccount)) && (has(self.notBefore) ? has(oldSelf.notBefore) && self.notBefore == oldSelf.notBefore : !has(oldSelf.notBefore)) && (has(self.afterRelease) ? has(oldSelf.afterRelease) && self.afterRelease == oldSelf.afterRelease : !has(oldSelf.afterRelease)) && (has(self.planExpiresAfter) ? has(oldSelf.planExpiresAfter) && self.planExpiresAfter == oldSelf.planExpiresAfter : !has(oldSelf.planExpiresAfter)) && (has(self.deadline) ? has(oldSelf.deadline) && self.deadline == oldSelf.deadline : !has(oldSelf.deadline)) && (has(self.ttlAfterFinished) ? has(oldSelf.ttlAfterFinished) && self.ttlAfterFinished == oldSelf.ttlAfterFinished : !has(oldSelf.ttlAfterFinished)) && (has(self.recovery) ? has(oldSelf.recovery) && self.recovery == oldSelf.recovery : !has(oldSelf.recovery)) && (has(self.justification) ? has(oldSelf.justification) && self.justification == oldSelf.justification : !has(oldSelf.justification))'
            - message: 'a DlqReplay can''t be created with its approval: leave it out, and let another user add it to the plan'
              optionalOldSelf: true
              rule: oldSelf.hasValue() || !has(self.approval)
            - message: 'an approval never changes once set: set cancel, and create a new DlqReplay'
              rule: '!has(oldSelf.approval) || (has(self.approval) && self.approval == oldSelf.approval)'
            - message: 'the requester may not approve their own replay: let another user approve'
              rule: '!has(self.approval) || !has(self.requestedBy) || self.approval.approvedBy != self.requestedBy'
            - message: 'the approver''s account has requested this replay: let another user approve'
              rule: '!has(self.approval) || !has(self.approval.approverAccount) || !has(self.requesterAccount) || self.approval.approverAccount.issuer != self.requesterAccount.issuer || self.approval.approverAccount.subject != self.requesterAccount.subject'
            - message: 'a cancelled replay never runs again: create a new DlqReplay'
              rule: '!has(oldSelf.cancel) || !oldSelf.cancel || (has(self.cancel) && self.cancel)'
            - message: 'cancelReason explains a cancellation: set cancel too, or leave it out'
              rule: '!has(self.cancelReason) || (has(self.cancel) && self.cancel)'
            - message: the replay is already cancelled, and its cancelReason never changes
              rule: '!has(oldSelf.cancel) || !oldSelf.cancel || (has(self.cancelReason) ? has(oldSelf.cancelReason) && self.cancelReason == oldSelf.cancelReason : !has(oldSelf.cancelReason))'
            - message: 'from and to are the same queue: choose another target'
              rule: '!(has(self.from) && has(self.to)) || !(has(self.from.parkingLot) && has(self.to.parkingLot))'
            - message: 'from and to are the same queue: choose another target'
              rule: '!(has(self.from) && has(self.to)) || !(has(self.from.quarantine) && has(self.to.quarantine)) || self.from.quarantine.category != self.to.quarantine.category'
            - message: 'adaptivePace replaces the failure check of the replay guard: leave out guard.stopOnReturnPercent, guard.sample, guard.minReturns and guard.canary'
              rule: '!(has(self.adaptivePace) && self.adaptivePace && has(self.guard)) || !(has(self.guard.stopOnReturnPercent) || has(self.guard.sample) || has(self.guard.minReturns) || has(self.guard.canary))'
            - message: 'adaptivePace needs a target with consumers: leave it out to set aside or discard'
              rule: '!(has(self.adaptivePace) && self.adaptivePace && has(self.to)) || !(has(self.to.quarantine) || has(self.to.parkingLot) || has(self.to.discard))'
            - message: 'adaptivePace needs a target with consumers: leave it out to set aside or discard'
              rule: '!(has(self.adaptivePace) && self.adaptivePace && has(self.from) && has(self.from.originals))'
            - message: 'only an undo moves messages to the dead-letter queue, and it has no other target: write from.originals, and leave out to'
              rule: '!has(self.to) || has(self.to.deadLetter) == (has(self.from) && has(self.from.originals))'
          status:
            default:
              observedGeneration: -1
            description: The status of a replay, written by the operator and the replay worker.
            nullable: true
            properties:
              accepted:
                description: When the pipeline first accepted the replay. From then on the replay waits if the pipeline is not Ready.
                format: date-time
                maxLength: 64
                type: string
              admission:
                description: Why the replay may move messages, and how many. Set when it starts.
                properties:
                  by:
                    description: Approval, Budget, NotRequired or Recovery.
                    enum:
                    - Approval
                    - Budget
                    - NotRequired
                    - Recovery
                    type: string
                  maxMessages:
                    description: The maximum number of messages to move; absent if there is no limit.
                    format: int64
                    minimum: 0.0
                    type: integer
                  time:
                    description: When the replay was permitted.
                    format: date-time
                    maxLength: 64
                    type: string
                required:
                - by
                - time
                type: object
              changes:
                description: 'The users who set suspend, cancel, pace and guard: at creation, and in the last 19 changes.'
                items:
                  description: A change of suspend, cancel, pace or guard.
                  properties:
                    by:
                      description: 'The user who made the change, if known: the command `redrive` and the admission policies of Kubernetes 1.36 record it.'
                      maxLength: 512
                      type: string
                    generation:
                      description: The generation of the spec.
                      format: int64
                      type: integer
                    settings:
                      description: suspend, cancel, pace and guard as JSON, without default values.
                      maxLength: 1024
                      type: string
                    time:
                      description: When the operator saw it.
                      format: date-time
                      maxLength: 64
                      type: string
                  required:
                  - generation
                  - settings
                  - time
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              conditions:
                description: Succeeded, Approved, Running, Suspended, Stalled, Reconciling, Audited.
                items:
                  description: Condition contains details for one aspect of the current state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition transitioned from one status to another. This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation that the condition was set based upon. For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date with respect to the current state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating the reason for the condition's last transition. Producers of specific condition types may define expected values and meanings for this field, and whether the values are considered a guaranteed API. The value should be a CamelCase string. This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              killedGeneration:
                description: The generation of the spec whose worker was killed twice for the same reason. The replay is paused until the spec changes.
                format: int64
                type: integer
              observedGeneration:
                description: The generation of the spec that this status describes. A new resource has -1.
                format: int64
                type: integer
              operatorKills:
                description: How often the operator was killed while a worker inside it moved messages. The second time pauses the replay.
                format: int64
                type: integer
              plan:
                description: 'The plan: what the replay would do. It is made before an approval.'
                properties:
                  causes:
                    description: The 20 largest causes of the matching messages, the largest first.
                    items:
                      description: A group of dead letters that have failed for the same reason. `redrive inspect` shows its error message.
                      properties:
                        count:
                          description: The number of messages.
                          format: int64
                          type: integer
                        id:
                          description: The id for select.causes.
                          maxLength: 10
                          type: string
                        since:
                          description: 'In a plan: the first failure with this cause, before any retries. In status.deadLetters: when its first dead letter failed for good, or without a timestamp, when the operator first found it.'
                          format: date-time
                          maxLength: 64
                          type: string
                        summary:
                          description: The error type, or else why the broker dead-lettered the messages.
                          maxLength: 128
                          type: string
                      required:
                      - count
                      - id
                      - summary
                      type: object
                    maxItems: 20
                    type: array
                    x-kubernetes-list-type: atomic
                  collidingIds:
                    description: Messages that can't be told apart by their replay id.
                    format: int64
                    type: integer
                  cutOff:
                    description: Present if the plan is not exact. The replay selects among the messages that have failed up to this time.
                    format: date-time
                    maxLength: 64
                    type: string
                  edit:
                    description: Whether the replay edits its messages.
                    type: boolean
                  endOffsets:
                    description: Present for a topic. The replay touches no record that has arrived later, regardless of its timestamp.
                    properties:
                      ledgerId:
                        description: The id of the ledger topic. The replay fails if it changes.
                        maxLength: 64
                        type: string
                      offsets:
                        description: The last stable offset of each partition, beginning with partition 0.
                        items:
                          format: int64
                          type: integer
                        maxItems: 10000
                        type: array
                        x-kubernetes-list-type: atomic
                      topicId:
                        description: The id of the topic. The replay fails if it changes.
                        maxLength: 64
                        type: string
                    required:
                    - offsets
                    - topicId
                    type: object
                  exact:
                    description: Present if the plan names each of its messages. The replay touches no other message.
                    properties:
                      digest:
                        description: The SHA-256 of the list.
                        maxLength: 64
                        type: string
                      first:
                        description: The first 10 fingerprints, with which commands and the console list the messages of a small plan.
                        items:
                          maxLength: 16
                          type: string
                        maxItems: 10
                        type: array
                        x-kubernetes-list-type: atomic
                      messages:
                        description: The number of fingerprints.
                        format: int64
                        type: integer
                    required:
                    - digest
                    - messages
                    type: object
                  expectedDuration:
                    description: The expected duration at the configured pace.
                    format: duration
                    maxLength: 32
                    minLength: 2
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                  facts:
                    description: What the worker compares with the broker and the pipeline. The hash does not cover it.
                    properties:
                      compactedTarget:
                        description: 'On Kafka: whether the target is compacted, so that the replay moves only records that are not outdated.'
                        type: boolean
                      groupsDigest:
                        description: 'For a FIFO queue: the SHA-256 of the list of planned message groups.'
                        maxLength: 64
                        type: string
                      originals:
                        description: Where the originals are kept. The replay fails if that changes.
                        properties:
                          queue:
                            description: The queue that keeps them.
                            maxLength: 255
                            type: string
                          required:
                            description: Whether a message could be lost without its copy, so that the replay waits until the queue takes copies.
                            type: boolean
                          retention:
                            description: How long each copy is kept. Absent if the queue is your own.
                            format: duration
                            maxLength: 32
                            minLength: 2
                            pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                            type: string
                        required:
                        - queue
                        type: object
                      routes:
                        description: 'On RabbitMQ and SQS: the routes that the plan has checked. The replay pauses before it takes another route.'
                        properties:
                          alternateExchange:
                            description: Whether selected messages take an alternate exchange.
                            type: boolean
                          incomplete:
                            description: Whether the target may reach queues that the plan does not name.
                            type: boolean
                          withoutReturns:
                            description: The reached queues whose failures are dropped, or go to a queue that the replay does not watch.
                            items:
                              maxLength: 255
                              type: string
                            maxItems: 64
                            type: array
                            x-kubernetes-list-type: atomic
                          withoutRoute:
                            description: The reached queues that have no dead-letter exchange or redrive policy.
                            items:
                              maxLength: 255
                              type: string
                            maxItems: 64
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      subject:
                        description: 'On NATS: the subject with which the consumer gets the messages. The replay fails if it changes.'
                        properties:
                          replacement:
                            description: The subject of all messages, after the stream's transform. Absent if each message keeps its own subject.
                            maxLength: 1024
                            type: string
                        type: object
                      unmatched:
                        description: The first 64 causes, ids and fingerprints of the selection that have matched no message.
                        items:
                          maxLength: 255
                          type: string
                        maxItems: 64
                        type: array
                        x-kubernetes-list-type: atomic
                    type: object
                  findings:
                    description: What the checks found.
                    items:
                      description: What a check before the start found.
                      properties:
                        check:
                          description: Which check, such as `TargetDropsHead`.
                          maxLength: 64
                          type: string
                        message:
                          description: What it found, and what to do.
                          maxLength: 1024
                          type: string
                        severity:
                          description: Info, Warning, or Error (the replay can't start).
                          enum:
                          - Info
                          - Warning
                          - Error
                          type: string
                      required:
                      - check
                      - message
                      - severity
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  forReview:
                    description: Whether the replay was suspended when it was planned. Such a plan is not made again when the replay starts.
                    type: boolean
                  frameworkHash:
                    description: A hash of the pipeline's frameworkHeaders. No worker starts if they have changed.
                    maxLength: 64
                    type: string
                  hash:
                    description: The hash that an approval names. It covers the planned messages, the immutable spec, pace, guard, routes and findings.
                    maxLength: 64
                    type: string
                  histogram:
                    description: Statistics of the matching messages.
                    properties:
                      ages:
                        description: By the time since the last dead-lettering.
                        items:
                          description: How often a value occurs.
                          properties:
                            count:
                              description: The number of messages with this value.
                              format: int64
                              type: integer
                            value:
                              description: The value, shortened to 255 characters.
                              maxLength: 255
                              type: string
                          required:
                          - count
                          - value
                          type: object
                        maxItems: 21
                        type: array
                        x-kubernetes-list-type: atomic
                      errorTypes:
                        description: By error type, where clients add one.
                        items:
                          description: How often a value occurs.
                          properties:
                            count:
                              description: The number of messages with this value.
                              format: int64
                              type: integer
                            value:
                              description: The value, shortened to 255 characters.
                              maxLength: 255
                              type: string
                          required:
                          - count
                          - value
                          type: object
                        maxItems: 21
                        type: array
                        x-kubernetes-list-type: atomic
                      headers:
                        description: By the headers that the pipeline allows to be shown.
                        items:
                          description: The values of one header, with their frequency.
                          properties:
                            name:
                              description: The header's name.
                              maxLength: 127
                              type: string
                            values:
                              description: Its values.
                              items:
                                description: How often a value occurs.
                                properties:
                                  count:
                                    description: The number of messages with this value.
                                    format: int64
                                    type: integer
                                  value:
                                    description: The value, shortened to 255 characters.
                                    maxLength: 255
                                    type: string
                                required:
                                - count
                                - value
                                type: object
                              maxItems: 21
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - name
                          - values
                          type: object
                        maxItems: 32
                        type: array
                        x-kubernetes-list-type: atomic
                      origins:
                        description: By original exchange and routing key.
                        items:
                          description: How often a value occurs.
                          properties:
                            count:
                              description: The number of messages with this value.
                              format: int64
                              type: integer
                            value:
                              description: The value, shortened to 255 characters.
                              maxLength: 255
                              type: string
                          required:
                          - count
                          - value
                          type: object
                        maxItems: 21
                        type: array
                        x-kubernetes-list-type: atomic
                      reasons:
                        description: By the reason of the last dead-lettering.
                        items:
                          description: How often a value occurs.
                          properties:
                            count:
                              description: The number of messages with this value.
                              format: int64
                              type: integer
                            value:
                              description: The value, shortened to 255 characters.
                              maxLength: 255
                              type: string
                          required:
                          - count
                          - value
                          type: object
                        maxItems: 21
                        type: array
                        x-kubernetes-list-type: atomic
                    type: object
                  inSource:
                    description: Messages in the queue it reads from.
                    format: int64
                    type: integer
                  keys:
                    description: 'On Kafka: what the work topic shows about the keys of the matching records.'
                    properties:
                      copies:
                        description: Further dead letters of a matching record. Consumers get that record once.
                        format: int64
                        type: integer
                      differing:
                        description: Dead letters that differ from the record that has failed.
                        format: int64
                        type: integer
                      following:
                        description: Records that move after another matching record with their key.
                        format: int64
                        type: integer
                      keyed:
                        description: Records with a key.
                        format: int64
                        type: integer
                      outdated:
                        description: Records whose key has a newer record that has not failed.
                        format: int64
                        type: integer
                      traced:
                        description: Records whose first position was read from the work topic, because their writer has dropped a replay's headers.
                        format: int64
                        type: integer
                      unknown:
                        description: Records for which that is unknown. The findings have the reasons.
                        format: int64
                        type: integer
                    required:
                    - following
                    - outdated
                    - traced
                    - unknown
                    type: object
                  made:
                    description: When the read of the queue began. Ages count from this time.
                    format: date-time
                    maxLength: 64
                    type: string
                  matching:
                    description: Messages that match the selection.
                    format: int64
                    type: integer
                  matchingBytes:
                    description: The size of the matching messages in bytes, with headers.
                    format: int64
                    type: integer
                  operation:
                    description: Replay, SetAside, Discard or Undo.
                    enum:
                    - Replay
                    - SetAside
                    - Discard
                    - Undo
                    type: string
                  routeCount:
                    description: How many queues the target reaches.
                    format: int64
                    type: integer
                  routes:
                    description: The queues that the target reaches, at most 64 of them named.
                    items:
                      maxLength: 255
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  settingsHash:
                    description: A hash over the pace and guard of the plan. If they change before the approval, the operator makes a new plan.
                    maxLength: 64
                    type: string
                  staying:
                    description: How many of them stay in the queue, such as after too many replays. The findings have the reasons.
                    format: int64
                    type: integer
                  variants:
                    description: The 5 largest variants of each of these causes that has several.
                    items:
                      description: One of the different faults within a cause. `redrive inspect` describes it.
                      properties:
                        count:
                          description: The number of messages.
                          format: int64
                          type: integer
                        id:
                          description: The id for select.causes. It begins with the id of the cause.
                          maxLength: 17
                          type: string
                        innerType:
                          description: The type of the innermost exception, if the error wraps another one.
                          maxLength: 128
                          type: string
                      required:
                      - count
                      - id
                      type: object
                    maxItems: 100
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - collidingIds
                - hash
                - inSource
                - made
                - matching
                - routeCount
                type: object
              progress:
                description: The progress, written by the replay worker.
                properties:
                  auditError:
                    description: Why the audit stream or the API server accepted no records.
                    maxLength: 1024
                    type: string
                  auditRecords:
                    description: 'Only from earlier versions: audit records, compressed. `redrive audit` prints them.'
                    format: byte
                    maxLength: 349528
                    type: string
                  audited:
                    description: Audit records that the audit stream has confirmed; absent without a stream.
                    format: int64
                    type: integer
                  beyondFence:
                    description: Messages that arrived after the end marker and may have moved with an unfinished batch at a crash.
                    format: int64
                    type: integer
                  causes:
                    description: The moved messages by their cause in the plan, and at the end their results. Absent if the replay does not wait for results.
                    items:
                      description: The moved messages of one cause. The result of those that no other field counts is not known.
                      properties:
                        committed:
                          description: Messages that a consumer group has committed, and that were not found among the dead letters. A client that commits automatically can still fail them.
                          format: int64
                          type: integer
                        errors:
                          description: The 3 largest causes with which they have failed again.
                          items:
                            description: A group of dead letters that have failed for the same reason. `redrive inspect` shows its error message.
                            properties:
                              count:
                                description: The number of messages.
                                format: int64
                                type: integer
                              id:
                                description: The id for select.causes.
                                maxLength: 10
                                type: string
                              since:
                                description: 'In a plan: the first failure with this cause, before any retries. In status.deadLetters: when its first dead letter failed for good, or without a timestamp, when the operator first found it.'
                                format: date-time
                                maxLength: 64
                                type: string
                              summary:
                                description: The error type, or else why the broker dead-lettered the messages.
                                maxLength: 128
                                type: string
                            required:
                            - count
                            - id
                            - summary
                            type: object
                          maxItems: 3
                          type: array
                          x-kubernetes-list-type: atomic
                        failedAgain:
                          description: Messages that are dead letters again.
                          format: int64
                          type: integer
                        id:
                          description: The id of a cause in the plan. Absent for all causes that the plan does not list.
                          maxLength: 10
                          type: string
                        replayed:
                          description: Messages moved.
                          format: int64
                          type: integer
                        succeeded:
                          description: Messages that consumers have certainly finished without a failure.
                          format: int64
                          type: integer
                      required:
                      - committed
                      - failedAgain
                      - replayed
                      - succeeded
                      type: object
                    maxItems: 21
                    type: array
                    x-kubernetes-list-type: atomic
                  checkpoint:
                    description: What a worker needs in order to continue the replay. Its fields can change in any version.
                    properties:
                      fence:
                        description: The end marker of the replay.
                        properties:
                          count:
                            description: Messages ready at the start.
                            format: int64
                            type: integer
                          time:
                            description: The time of the start.
                            format: date-time
                            maxLength: 64
                            type: string
                        required:
                        - count
                        - time
                        type: object
                      heartbeat:
                        description: When the worker last reported. It does so at least every 20 seconds, unless the replay is suspended. The operator replaces a worker that is silent for a minute.
                        format: date-time
                        maxLength: 64
                        type: string
                      inFlight:
                        description: The maximum number of messages that may have been published without being settled.
                        format: int64
                        type: integer
                      lastCheckpoint:
                        description: When the counts were last saved.
                        format: date-time
                        maxLength: 64
                        type: string
                      movedPositions:
                        description: A compressed bit for each message of an exact plan, set if it has moved.
                        format: byte
                        maxLength: 20000
                        type: string
                      targetDepthBefore:
                        description: Messages in the target and its retry queues before the first message moved.
                        format: int64
                        type: integer
                      underWay:
                        description: The maximum number of messages that may have moved since the last checkpoint without being counted.
                        format: int64
                        type: integer
                      worker:
                        description: The random name of the worker that has written the progress. A worker that finds another name has been replaced.
                        maxLength: 16
                        type: string
                    type: object
                  disappeared:
                    description: 'Planned messages that are no longer in the queue: taken by another replay or client, purged, or expired.'
                    format: int64
                    type: integer
                  droppingExit:
                    description: Why the target began to drop messages after the first one had moved.
                    maxLength: 1024
                    type: string
                  duplicatesPossible:
                    description: Messages that may have been published twice.
                    format: int64
                    type: integer
                  eta:
                    description: The remaining time at the current rate.
                    format: duration
                    maxLength: 32
                    minLength: 2
                    pattern: ^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$
                    type: string
                  examined:
                    description: Messages read.
                    format: int64
                    type: integer
                  failed:
                    description: 'Selected messages that stayed: unroutable, refused or unmovable.'
                    format: int64
                    type: integer
                  fence:
                    description: 'Only from earlier versions: see checkpoint.fence.'
                    properties:
                      count:
                        description: Messages ready at the start.
                        format: int64
                        type: integer
                      time:
                        description: The time of the start.
                        format: date-time
                        maxLength: 64
                        type: string
                    required:
                    - count
                    - time
                    type: object
                  harmfulRate:
                    description: The rate at which an adaptive replay has made messages fail, in messages per second. It stays at half of that.
                    format: int32
                    type: integer
                  hasMoreToMove:
                    description: Set with the state Running and a released queue, if the replay only waits for its consumers before it moves further messages.
                    type: boolean
                  headersDropped:
                    description: Whether an adaptive replay has seen a message return without Redrive's headers, which count its replays.
                    type: boolean
                  heartbeat:
                    description: 'Only from earlier versions: see checkpoint.heartbeat.'
                    format: date-time
                    maxLength: 64
                    type: string
                  inFlight:
                    description: 'Only from earlier versions: see checkpoint.inFlight.'
                    format: int64
                    type: integer
                  lastCheckpoint:
                    description: 'Only from earlier versions: see checkpoint.lastCheckpoint.'
                    format: date-time
                    maxLength: 64
                    type: string
                  matched:
                    description: Messages selected.
                    format: int64
                    type: integer
                  message:
                    description: What it waits for, or why it is paused.
                    maxLength: 1024
                    type: string
                  movedPositions:
                    description: 'Only from earlier versions: see checkpoint.movedPositions.'
                    format: byte
                    maxLength: 20000
                    type: string
                  nacked:
                    description: Publishes that the broker refused; the messages stayed.
                    format: int64
                    type: integer
                  nextTest:
                    description: When the next test messages move, if the replay guard has paused the replay. `redrive resume` sends them immediately.
                    format: date-time
                    maxLength: 64
                    type: string
                  originalsError:
                    description: Why their originals could not be kept.
                    maxLength: 1024
                    type: string
                  outcome:
                    description: The result that the replay worker reports. The replay never starts again after that.
                    properties:
                      finished:
                        description: When it ended.
                        format: date-time
                        maxLength: 64
                        type: string
                      message:
                        description: What happened, in one sentence.
                        maxLength: 1024
                        type: string
                      result:
                        description: The reason that the condition Succeeded gets.
                        maxLength: 64
                        type: string
                    required:
                    - finished
                    - message
                    - result
                    type: object
                  quarantined:
                    description: Messages that went to the quarantine replay-limit.
                    format: int64
                    type: integer
                  queueReleased:
                    description: 'Whether the replay has released its queue, so that other replays and inspections can read it: during a pause, or with the state Running after its last move.'
                    type: boolean
                  rate:
                    description: Messages per second at present, with one decimal, such as "19.8".
                    maxLength: 16
                    type: string
                  recorded:
                    description: The records in AuditRecordSets, which keep those that no audit stream has accepted.
                    format: int64
                    type: integer
                  replayed:
                    description: 'Messages moved: confirmed by the broker and settled.'
                    format: int64
                    type: integer
                  replayedOutdated:
                    description: 'On Kafka: records that became outdated between the last check and their move. Not counted if the replay includes outdated records.'
                    format: int64
                    type: integer
                  returned:
                    description: Moved messages that were dead-lettered again, counted at each pause of the replay guard, after each round of an adaptive pace, and at the end.
                    format: int64
                    type: integer
                  skipped:
                    description: 'Messages that were skipped on purpose: an unknown origin, or too many replays.'
                    format: int64
                    type: integer
                  started:
                    description: When the worker began to read; the deadline counts from then.
                    format: date-time
                    maxLength: 64
                    type: string
                  state:
                    description: Running, Paused or Canary. After the end, the last of these.
                    enum:
                    - Running
                    - Paused
                    - Canary
                    type: string
                  stayedBecause:
                    description: Why planned messages have stayed. Only an exact plan has this list, once the replay has ended.
                    items:
                      description: Planned messages that have stayed for the same reason.
                      properties:
                        count:
                          description: The number of messages.
                          format: int64
                          type: integer
                        reason:
                          description: Why they have stayed.
                          enum:
                          - AboveLimit
                          - TooManyReplays
                          - UnknownOrigin
                          - Incompatible
                          - Unmovable
                          - Unroutable
                          - HeldBack
                          - NotReached
                          - Unchecked
                          - Outdated
                          - MayOverwrite
                          type: string
                      required:
                      - count
                      - reason
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  targetDepthBefore:
                    description: 'Only from earlier versions: see checkpoint.targetDepthBefore.'
                    format: int64
                    type: integer
                  unaudited:
                    description: Messages that moved although the audit stream accepted no record of them.
                    format: int64
                    type: integer
                  uncounted:
                    description: Messages that left the queue while a worker was killed or had lost its connection. The worker moved them, unless the queue was purged or consumed at that time.
                    format: int64
                    type: integer
                  underWay:
                    description: 'Only from earlier versions: see checkpoint.underWay.'
                    format: int64
                    type: integer
                  unfinished:
                    description: Moved messages whose result is not known, because they may still fail. An upper bound.
                    format: int64
                    type: integer
                  unmovable:
                    description: Messages that can't be published any more; they stayed.
                    format: int64
                    type: integer
                  unmovableMessages:
                    description: The first 10 unmovable messages, by message id or position.
                    items:
                      maxLength: 255
                      type: string
                    maxItems: 10
                    type: array
                    x-kubernetes-list-type: atomic
                  unroutable:
                    description: Messages that the target routed to no queue; they stayed.
                    format: int64
                    type: integer
                  unverifiedExits:
                    description: The ways in which the target may have lost moved messages unseen.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 4
                    type: array
                    x-kubernetes-list-type: atomic
                  withoutOriginal:
                    description: Messages that have moved although their originals could not be kept.
                    format: int64
                    type: integer
                required:
                - beyondFence
                - duplicatesPossible
                - examined
                - failed
                - matched
                - nacked
                - quarantined
                - replayed
                - skipped
                - unmovable
                - unroutable
                type: object
              reverified:
                description: When the operator found the request still unapproved, after the admission policies were installed again.
                format: date-time
                maxLength: 64
                type: string
              summary:
                description: How it ended.
                properties:
                  audited:
                    description: Audit records that the audit stream has confirmed; absent without a stream.
                    format: int64
                    type: integer
                  disappeared:
                    description: 'Planned messages that are no longer in the queue: taken by another replay or client, purged, or expired.'
                    format: int64
                    type: integer
                  duplicatesPossible:
                    description: Messages that may have been published twice.
                    format: int64
                    type: integer
                  failed:
                    description: Selected messages that stayed because they can't be moved.
                    format: int64
                    type: integer
                  finished:
                    description: When it ended.
                    format: date-time
                    maxLength: 64
                    type: string
                  matched:
                    description: Messages that the replay has read and found to match.
                    format: int64
                    type: integer
                  message:
                    description: What happened, in one sentence.
                    maxLength: 1024
                    type: string
                  quarantined:
                    description: Messages that went to the quarantine replay-limit.
                    format: int64
                    type: integer
                  replayed:
                    description: Messages replayed, set aside or deleted.
                    format: int64
                    type: integer
                  result:
                    description: The reason of the condition Succeeded.
                    maxLength: 64
                    type: string
                  returned:
                    description: Moved messages that were dead-lettered again before the replay ended.
                    format: int64
                    type: integer
                  selected:
                    description: 'Messages that the replay selected: the sum of replayed, quarantined, stayed, disappeared and uncounted. Absent if it never began to read.'
                    format: int64
                    type: integer
                  skipped:
                    description: Messages that were skipped on purpose.
                    format: int64
                    type: integer
                  started:
                    description: When the first message moved; absent if none did.
                    format: date-time
                    maxLength: 64
                    type: string
                  stayed:
                    description: 'Selected messages that are still in the queue: failed, skipped, above a limit, or not reached.'
                    format: int64
                    type: integer
                  stayedBecause:
                    description: Why planned messages have stayed. Only an exact plan has this list, once the replay has ended.
                    items:
                      description: Planned messages that have stayed for the same reason.
                      properties:
                        count:
                          description: The number of messages.
                          format: int64
                          type: integer
                        reason:
                          description: Why they have stayed.
                          enum:
                          - AboveLimit
                          - TooManyReplays
                          - UnknownOrigin
                          - Incompatible
                          - Unmovable
                          - Unroutable
                          - HeldBack
                          - NotReached
                          - Unchecked
                          - Outdated
                          - MayOverwrite
                          type: string
                      required:
                      - count
                      - reason
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  unaudited:
                    description: Messages that moved although the audit stream accepted no record of them.
                    format: int64
                    type: integer
                  uncounted:
                    description: Messages that left the queue while a worker was killed or had lost its connection. The worker moved them, unless the queue was purged or consumed at that time.
                    format: int64
                    type: integer
                required:
                - duplicatesPossible
                - failed
                - finished
                - matched
                - message
                - replayed
                - result
                - skipped
                type: object
              waitsFor:
                description: Why the replay moves no messages at present, in a few words. The condition Succeeded has the details.
                maxLength: 64
                type: string
            type: object
        required:
        - spec
        title: DlqReplay
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name is longer than 63 characters: shorten it'
          rule: self.metadata.name.size() <= 63
    served: true
    storage: true
    subresources:
      status: {}
