# Pipelines on NATS, the only ones without source.queue.
case: on NATS, the minimal manifest
base: nats
manifest: {spec: {}}
---
case: on NATS, fields that apply
base: nats
manifest: {spec: {broker: {nats: {keepTerminated: true, replaySubject: orders.replay.billing}}, owner: {team: shop}, deadLetter: {survey: false}, deletionPolicy: DeleteIfEmpty, messageKey: {body: /id}, frameworkHeaders: {errorType: error}, replayPolicy: {preset: OnCall, allowEdit: false, secretRef: {name: other}}, suspend: true}}
---
case: on NATS, unusual and long names
base: nats
manifest: {spec: {broker: {nats: {stream: "shop:eu-1_ssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssssss", consumer: cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc}}}}
---
case: on NATS, names with separators
base: nats
manifest: {spec: {broker: {nats: {stream: ORDERS.eu, consumer: a/b}}}}
refused:
  - "spec: broker.nats.stream is not a name: write printable ASCII without spaces, dots, wildcards, slashes and braces"
  - "spec: broker.nats.consumer is not a name: write printable ASCII without spaces, dots, wildcards, slashes and braces"
---
case: on NATS, a backslash and a space
base: nats
manifest: {spec: {broker: {nats: {stream: 'a\b', consumer: a b}}}}
refused:
  - "spec: broker.nats.stream is not a name: write printable ASCII without spaces, dots, wildcards, slashes and braces"
  - "spec: broker.nats.consumer is not a name: write printable ASCII without spaces, dots, wildcards, slashes and braces"
---
case: on NATS, wildcards
base: nats
manifest: {spec: {broker: {nats: {consumer: "*", replaySubject: "orders.>"}}}}
refused:
  - "spec: broker.nats.consumer is not a name: write printable ASCII without spaces, dots, wildcards, slashes and braces"
  - "spec: broker.nats.replaySubject is not a subject to publish to: write printable ASCII without spaces, wildcards and a leading $, such as orders.replay.billing"
---
case: on NATS, a replay subject of the system
base: nats
manifest: {spec: {broker: {nats: {replaySubject: $JS.API.INFO}}}}
refused:
  - "spec: broker.nats.replaySubject is not a subject to publish to: write printable ASCII without spaces, wildcards and a leading $, such as orders.replay.billing"
---
case: on NATS, a stream of Redrive
base: nats
manifest: {spec: {broker: {nats: {stream: REDRIVE_DLQ_ORDERS_billing}}}}
refused:
  - "spec: the stream names amq, redrive and REDRIVE_* are reserved: name a stream of the application"
---
case: on NATS, a header for the work queue
base: nats
manifest: {spec: {frameworkHeaders: {errorType: error, workQueue: queue}}}
refused:
  - "spec: on NATS, each dead-letter queue belongs to one consumer: leave out frameworkHeaders.workQueue"
---
case: on NATS, recovery
base: nats
manifest: {spec: {recovery: {}}}
refused:
  - "spec: NATS has no recovery, because a consumer's counters don't tell handled messages from terminated ones, so nothing proves that an outage has ended: leave out recovery, and run redrive replay"
---
case: on NATS, deletion with messages
base: nats
manifest: {spec: {deletionPolicy: Delete}}
refused:
  - "spec: on NATS, Redrive deletes its streams only when they are empty: set deletionPolicy to DeleteIfEmpty or Retain"
---
case: on NATS, no ownership
base: nats
manifest: {spec: {source: {ownership: null}}}
refused:
  - "spec: on NATS the application owns its stream and consumer: set source.ownership to External"
---
case: on NATS, another target
base: nats
manifest: {spec: {replayPolicy: {allowedTargets: [Queue]}}}
refused:
  - "spec: on NATS, replayPolicy.allowedTargets can list only WorkQueue and Discard: remove the others"
---
case: on NATS, the preset alone
base: nats
manifest: {spec: {replayPolicy: {preset: OnCall}}}
---
case: on NATS, edits
base: nats
manifest: {spec: {replayPolicy: {preset: OnCall, allowEdit: true}}}
---
case: on NATS, a work queue
base: nats
manifest: {spec: {source: {queue: {name: orders}}}}
refused:
  - "spec: source.queue does not apply to NATS: leave it out"
---
case: on NATS, originals and header types
base: nats
manifest: {spec: {replayPolicy: {keepOriginals: true, originalsQueue: kept, stringHeaders: true}}}
refused:
  - "spec: replayPolicy.originalsQueue does not apply to NATS: leave it out"
  - "spec: replayPolicy.stringHeaders does not apply to NATS: leave it out"
---
case: on NATS, fields of RabbitMQ
base: nats
manifest: {spec: {vhost: /shop, retry: {mode: None}, driftPolicy: Report, adopt: true, deleteAdopted: true, mergePolicy: true, settings: {policy: {}}}}
refused:
  - "spec: vhost does not apply to NATS: leave it out"
  - "spec: retry does not apply to NATS: leave it out"
  - "spec: driftPolicy does not apply to NATS: leave it out"
  - "spec: adopt does not apply to NATS: leave it out"
  - "spec: deleteAdopted does not apply to NATS: leave it out"
  - "spec: mergePolicy does not apply to NATS: leave it out"
  - "spec: settings does not apply to NATS: leave it out"
---
case: on NATS, routes of the source
base: nats
manifest: {spec: {source: {exchange: {name: shop, type: topic}, bindings: [], exclusiveBindings: true, deliveryLimit: 3}}}
refused:
  - "spec: source.exchange does not apply to NATS: leave it out"
  - "spec: source.bindings does not apply to NATS: leave it out"
  - "spec: source.exclusiveBindings does not apply to NATS: leave it out"
  - "spec: source.deliveryLimit does not apply to NATS: leave it out"
---
case: on NATS, settings of the dead-letter queue
base: nats
manifest: {spec: {deadLetter: {name: dead, ownership: Managed, allowUnknownSettings: true, additionalQueues: [], retention: 1d, queueType: quorum, groupSize: 3, maxLength: 5, quarantine: [], parkingLot: true}}}
refused:
  - "spec: deadLetter.name does not apply to NATS: leave it out"
  - "spec: deadLetter.ownership does not apply to NATS: leave it out"
  - "spec: deadLetter.allowUnknownSettings does not apply to NATS: leave it out"
  - "spec: deadLetter.additionalQueues does not apply to NATS: leave it out"
  - "spec: deadLetter.retention does not apply to NATS: leave it out"
  - "spec: deadLetter.queueType does not apply to NATS: leave it out"
  - "spec: deadLetter.groupSize does not apply to NATS: leave it out"
  - "spec: deadLetter.maxLength does not apply to NATS: leave it out"
  - "spec: deadLetter.quarantine does not apply to NATS: leave it out"
  - "spec: deadLetter.parkingLot does not apply to NATS: leave it out"
---
case: on NATS, another Secret and other options
base: nats
updates:
  - {spec: {broker: {nats: {secretRef: {name: other}, keepTerminated: true, replaySubject: again}}}}
---
case: on NATS, another stream
base: nats
updates:
  - {spec: {broker: {nats: {stream: CARTS}}}}
refused:
  - "spec: broker.nats can't be added or removed, and its stream and consumer are immutable: create a new RetryPipeline"
---
case: on NATS, another consumer
base: nats
updates:
  - {spec: {broker: {nats: {consumer: shipping}}}}
refused:
  - "spec: broker.nats can't be added or removed, and its stream and consumer are immutable: create a new RetryPipeline"
---
case: on NATS, a change to RabbitMQ
base: nats
updates:
  - {spec: {broker: {nats: null, secretRef: {name: rabbit}}, source: {queue: {name: orders}}}}
refused:
  - "spec: broker.nats can't be added or removed, and its stream and consumer are immutable: create a new RetryPipeline"
---
case: on RabbitMQ, no work queue
base: nats
manifest: {spec: {broker: {nats: null, secretRef: {name: rabbit}}}}
refused:
  - "spec: source.queue is missing: name the work queue in source.queue.name"
---
case: on Kafka, no work queue
base: kafka
manifest: {spec: {source: {queue: null}}}
refused:
  - "spec: source.queue is missing: name the work queue in source.queue.name"
---
case: on SQS, the work queue is removed
base: sqs
updates:
  - {spec: {source: {queue: null}}}
refused:
  - "spec: source.queue is missing: name the work queue in source.queue.name"
---
case: on NATS, a retention of originals
base: nats
manifest: {spec: {replayPolicy: {originalsRetention: 1d}}}
---
case: on NATS, recent errors
base: nats
manifest: {spec: {recentErrors: true}}
refused:
  - "spec: recentErrors does not apply to NATS: leave it out"
