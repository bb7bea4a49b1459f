# Pipelines on Kafka.
case: on Kafka, the smallest pipeline
base: kafka
manifest: {spec: {deadLetter: {name: null}}}
---
case: on Kafka, fields that apply
base: kafka
manifest: {spec: {broker: {kafka: {consumerGroup: billing, replayTopic: Orders_retry, ledgerTopic: shop.ledger}}, owner: {team: shop}, deadLetter: {survey: false}, messageKey: {body: /id}, frameworkHeaders: {errorType: error}, replayPolicy: {preset: OnCall, originalsQueue: originals, secretRef: {name: other}}, recovery: {delays: [1m], select: {newerThan: 1h}}, suspend: true}}
---
case: on Kafka, kept originals without a topic
base: kafka
manifest: {spec: {replayPolicy: {keepOriginals: true}}}
---
case: on Kafka, a preset without edits
base: kafka
manifest: {spec: {replayPolicy: {preset: OnCall, allowEdit: false, allowedTargets: [WorkQueue, Queue, Discard]}}}
---
case: on Kafka, fields of RabbitMQ
base: kafka
manifest: {spec: {vhost: /shop, retry: {mode: None}, deletionPolicy: Delete, driftPolicy: Report}}
refused:
  - "spec: deletionPolicy does not apply to Kafka: leave it out"
  - "spec: driftPolicy does not apply to Kafka: leave it out"
  - "spec: retry does not apply to Kafka: leave it out"
  - "spec: vhost does not apply to Kafka: leave it out"
---
case: on Kafka, nested fields of RabbitMQ
base: kafka
manifest: {spec: {source: {queue: {type: quorum}}, deadLetter: {parkingLot: true}, recovery: {select: {reasons: [expired]}}}}
refused:
  - "spec: deadLetter.parkingLot does not apply to Kafka: leave it out"
  - "spec: recovery.select.reasons does not apply to Kafka: leave it out"
  - "spec: source.queue.type does not apply to Kafka: leave it out"
---
case: on Kafka, a switch of RabbitMQ that is off
base: kafka
manifest: {spec: {adopt: false}}
refused:
  - "spec: adopt does not apply to Kafka: leave it out"
---
case: on Kafka, no ownership
base: kafka
manifest: {spec: {source: {ownership: null}, deadLetter: null}}
refused:
  - "spec: on Kafka the application owns its topics: set source.ownership and deadLetter.ownership to External"
---
case: on Kafka, a target of RabbitMQ
base: kafka
manifest: {spec: {replayPolicy: {allowedTargets: [Exchange]}}}
refused:
  - "spec: on Kafka, replayPolicy.allowedTargets can list only WorkQueue, Queue and Discard: remove the others"
---
case: on Kafka, the preset alone
base: kafka
manifest: {spec: {replayPolicy: {preset: OnCall}}}
---
case: on Kafka, edits without a topic for originals
base: kafka
manifest: {spec: {replayPolicy: {preset: OnCall, allowEdit: true}}}
---
case: on Kafka, a space in a topic
base: kafka
manifest: {spec: {deadLetter: {name: dead letters}}}
refused:
  - "spec: deadLetter.name is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don't start with two underscores"
---
case: on Kafka, an internal topic
base: kafka
manifest: {spec: {broker: {kafka: {ledgerTopic: __consumer_offsets}}}}
refused:
  - "spec: broker.kafka.ledgerTopic is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don't start with two underscores"
---
case: on Kafka, replays to the dead-letter topic
base: kafka
manifest: {spec: {broker: {kafka: {replayTopic: orders-dlt}}}}
refused:
  - "spec: the work topic, dead-letter topic, replayTopic, ledger and originalsQueue must differ: give each its own name"
---
case: on Kafka, originals in the default ledger
base: kafka
manifest: {spec: {replayPolicy: {originalsQueue: orders-dlt.redrive}}}
refused:
  - "spec: the work topic, dead-letter topic, replayTopic, ledger and originalsQueue must differ: give each its own name"
---
case: on Kafka, no room for the suffix of the ledger
base: kafka
manifest: {spec: {deadLetter: {name: dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd}}}
refused:
  - "spec: the ledger's default name would be longer than 249 characters: set broker.kafka.ledgerTopic"
---
case: on Kafka, another Secret and replay topic
base: kafka
updates:
  - {spec: {broker: {kafka: {secretRef: {name: other}, replayTopic: orders-retry}}}}
---
case: on Kafka, another ledger
base: kafka
updates:
  - {spec: {broker: {kafka: {ledgerTopic: other}}}}
refused:
  - "spec: broker.kafka.ledgerTopic is immutable, because replays would repeat the records of the old ledger: create a new RetryPipeline"
---
case: on Kafka, another group
base: kafka
updates:
  - {spec: {broker: {kafka: {consumerGroup: other}}}}
refused:
  - "spec: broker.kafka.consumerGroup is immutable: create a new RetryPipeline for another group"
---
case: on Kafka, a change to RabbitMQ
base: kafka
updates:
  - {spec: {broker: {kafka: null, secretRef: {name: rabbit}}}}
refused:
  - "spec: broker.kafka can't be added or removed: create a new RetryPipeline for another broker"
---
case: on Kafka, settings of a dead-letter queue
base: kafka
manifest: {spec: {deadLetter: {additionalQueues: [], allowUnknownSettings: true, groupSize: 3, maxLength: 9, quarantine: [], queueType: quorum, retention: 1d}}}
refused:
  - "spec: Redrive does not change an External dead-letter queue: leave out retention, groupSize, maxLength and quarantine"
  - "spec: deadLetter.additionalQueues does not apply to Kafka: leave it out"
  - "spec: deadLetter.allowUnknownSettings does not apply to Kafka: leave it out"
  - "spec: deadLetter.groupSize does not apply to Kafka: leave it out"
  - "spec: deadLetter.maxLength does not apply to Kafka: leave it out"
  - "spec: deadLetter.quarantine does not apply to Kafka: leave it out"
  - "spec: deadLetter.queueType does not apply to Kafka: leave it out"
  - "spec: deadLetter.retention does not apply to Kafka: leave it out"
---
case: on Kafka, settings of a work queue
base: kafka
manifest: {spec: {source: {bindings: [], deliveryLimit: 5, exchange: {name: shop, type: topic}, exclusiveBindings: true, queue: {consumerTimeout: 1h, groupSize: 3, maxLength: 9, maxLengthBytes: 9, maxPriority: 5, messageTTL: 1h, singleActiveConsumer: false}}}}
refused:
  - "spec: quorum queues have priorities without an argument: leave out source.queue.maxPriority, or make the queue classic"
  - "spec: an application declares a Shared or External queue without these: leave out singleActiveConsumer and groupSize, or use ownership Managed"
  - "spec: with an External dead-letter queue Redrive does not change the work queue: keep only ownership, queue.name and queue.type in source"
  - "spec: source.bindings does not apply to Kafka: leave it out"
  - "spec: source.deliveryLimit does not apply to Kafka: leave it out"
  - "spec: source.exchange does not apply to Kafka: leave it out"
  - "spec: source.exclusiveBindings does not apply to Kafka: leave it out"
  - "spec: source.queue.consumerTimeout does not apply to Kafka: leave it out"
  - "spec: source.queue.groupSize does not apply to Kafka: leave it out"
  - "spec: source.queue.maxLength does not apply to Kafka: leave it out"
  - "spec: source.queue.maxLengthBytes does not apply to Kafka: leave it out"
  - "spec: source.queue.maxPriority does not apply to Kafka: leave it out"
  - "spec: source.queue.messageTTL does not apply to Kafka: leave it out"
  - "spec: source.queue.singleActiveConsumer does not apply to Kafka: leave it out"
---
case: on Kafka, policies and adoption
base: kafka
manifest: {spec: {deleteAdopted: false, mergePolicy: true, settings: {policy: {}}}}
refused:
  - "spec: with an External dead-letter queue Redrive writes no policy and adopts nothing: leave out settings, mergePolicy and adopt"
  - "spec: deleteAdopted does not apply to Kafka: leave it out"
  - "spec: mergePolicy does not apply to Kafka: leave it out"
  - "spec: settings does not apply to Kafka: leave it out"
---
case: on Kafka, settings of replays on RabbitMQ
base: kafka
manifest: {spec: {replayPolicy: {stringHeaders: true}, recovery: {circuitBreaker: {}, includeUnknownAge: true, select: {firstDeathQueues: [orders], routingKeys: [created]}}}}
refused:
  - "spec: the circuit breaker pauses the retry queues of mode Broker: leave out recovery.circuitBreaker, or use that mode"
  - "spec: recovery.circuitBreaker does not apply to Kafka: leave it out"
  - "spec: recovery.includeUnknownAge does not apply to Kafka: leave it out"
  - "spec: recovery.select.firstDeathQueues does not apply to Kafka: leave it out"
  - "spec: recovery.select.routingKeys does not apply to Kafka: leave it out"
  - "spec: replayPolicy.stringHeaders does not apply to Kafka: leave it out"
---
case: on Kafka, invalid names of the other topics
base: kafka
manifest: {spec: {broker: {kafka: {replayTopic: a/b}}, source: {queue: {name: a/c}}, deadLetter: {name: failed}, replayPolicy: {originalsQueue: a/d}}}
refused:
  - "spec: source.queue.name is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don't start with two underscores"
  - "spec: broker.kafka.replayTopic is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don't start with two underscores"
  - "spec: replayPolicy.originalsQueue is not a topic name: write at most 249 ASCII letters, digits, dots, hyphens and underscores, and don't start with two underscores"
---
case: a header for the partition without Kafka
base: pipeline
manifest: {spec: {frameworkHeaders: {errorType: error, partition: part}}}
refused:
  - "spec: frameworkHeaders.partition applies only to Kafka: leave it out"
---
case: a header for the offset without Kafka
base: pipeline
manifest: {spec: {frameworkHeaders: {errorType: error, offset: position}}}
refused:
  - "spec: frameworkHeaders.offset applies only to Kafka: leave it out"
---
case: a selector for outdated records without Kafka
base: pipeline
manifest: {spec: {recovery: {select: {outdated: Exclude}}, replayPolicy: {messagesAre: States}}}
refused:
  - "spec: replayPolicy.messagesAre applies only to Kafka and SQS: leave it out"
  - "spec: recovery.select.outdated applies only to Kafka: leave it out"
---
case: on Kafka, a retention of originals
base: kafka
manifest: {spec: {replayPolicy: {originalsRetention: 1d}}}
refused:
  - "spec: replayPolicy.originalsRetention does not apply to Kafka: leave it out"
---
case: on Kafka, recent errors
base: kafka
manifest: {spec: {recentErrors: true}}
refused:
  - "spec: recentErrors does not apply to Kafka: leave it out"
  - "spec: recentErrors explains the messages in the retry queues of the modes Broker and Application: leave it out, or use one of these modes"
