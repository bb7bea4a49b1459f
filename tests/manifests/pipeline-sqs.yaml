# Pipelines on Amazon SQS.
case: on SQS, fields that apply
base: sqs
manifest: {spec: {broker: {sqs: {replayTargets: [repairs, "function:repair:live"]}}, owner: {team: shop}, deadLetter: {survey: false}, messageKey: {body: /id}, frameworkHeaders: {errorType: error}, replayPolicy: {preset: OnCall, allowedTargets: [Queue], originalsQueue: originals, secretRef: {name: other}}, suspend: true}}
---
case: on SQS, kept originals without a queue
base: sqs
manifest: {spec: {replayPolicy: {keepOriginals: true}}}
---
case: on SQS, FIFO queues with a Secret
base: sqs
manifest: {spec: {broker: {sqs: {region: us-gov-west-1, roleArn: null, secretRef: {name: aws}}}, source: {queue: {name: orders.fifo}}, deadLetter: {name: orders-dlq.fifo}}}
---
case: on SQS, a function as the source
base: sqs
manifest: {spec: {source: {queue: {name: "function:resize"}}, deadLetter: {name: resize-failures}}}
---
case: on SQS, no identity
base: sqs
manifest: {spec: {broker: {sqs: {roleArn: null}}}}
refused:
  - "spec: a pipeline never uses the operator's rights on AWS: set exactly one of broker.sqs.roleArn and broker.sqs.secretRef"
---
case: on SQS, two identities
base: sqs
manifest: {spec: {broker: {sqs: {secretRef: {name: aws}}}}}
refused:
  - "spec: a pipeline never uses the operator's rights on AWS: set exactly one of broker.sqs.roleArn and broker.sqs.secretRef"
---
case: on SQS, a survey
base: sqs
manifest: {spec: {deadLetter: {survey: true}}}
refused:
  - "spec: SQS has no periodic scans, because each read hides messages, counts as a receive and can clear your alarms: leave out deadLetter.survey, and run redrive inspect"
---
case: on SQS, recovery
base: sqs
manifest: {spec: {recovery: {}}}
refused:
  - "spec: SQS has no recovery, because each read hides messages, counts as a receive and can clear your alarms: leave out recovery, and run redrive replay"
---
case: on SQS, targets that no replay may use
base: sqs
manifest: {spec: {broker: {sqs: {replayTargets: [repairs]}}}}
refused:
  - "spec: broker.sqs.replayTargets has no effect without Queue in replayPolicy.allowedTargets: add it, or leave out the list"
---
case: on SQS, a host as the region
base: sqs
manifest: {spec: {broker: {sqs: {region: eu-west-1.example.com/}}}}
refused:
  - "spec: broker.sqs.region is not a region: write its code, such as eu-west-1"
---
case: on SQS, a user as the role
base: sqs
manifest: {spec: {broker: {sqs: {roleArn: "arn:aws:iam::111122223333:user/ann"}}}}
refused:
  - "spec: broker.sqs.roleArn is not the ARN of a role: write arn:aws:iam::ACCOUNT:role/NAME"
---
case: on SQS, the default name of the dead-letter queue
base: sqs
manifest: {spec: {deadLetter: {name: null}}}
refused:
  - "spec: deadLetter.name needs the name of a queue, without URL or ARN: write at most 80 ASCII letters, digits, hyphens and underscores, including any suffix .fifo"
---
case: on SQS, URLs and ARNs as names
base: sqs
manifest: {spec: {broker: {sqs: {replayTargets: ["function:arn:aws:lambda:eu-west-1:444455556666:function:pay"]}}, source: {queue: {name: "https://example.com/1/orders"}}, deadLetter: {name: failed}, replayPolicy: {allowedTargets: [Queue], originalsQueue: "function:keep"}}}
refused:
  - "spec: source.queue.name names no queue or Lambda function: write the queue's name without URL or ARN, function:NAME or function:NAME:ALIAS"
  - "spec: replayPolicy.originalsQueue needs the name of a queue, without URL or ARN: write at most 80 ASCII letters, digits, hyphens and underscores, including any suffix .fifo"
  - "spec: broker.sqs.replayTargets names no queue or Lambda function: write the queue's name without URL or ARN, function:NAME or function:NAME:ALIAS"
---
case: on SQS, another role
base: sqs
updates:
  - {spec: {broker: {sqs: {roleArn: "arn:aws:iam::111122223333:role/other"}}}}
---
case: on SQS, another region
base: sqs
updates:
  - {spec: {broker: {sqs: {region: us-east-1}}}}
refused:
  - "spec: broker.sqs can't be added or removed, and its region is immutable: create a new RetryPipeline"
---
case: on SQS, a change to RabbitMQ
base: sqs
updates:
  - {spec: {broker: {sqs: null, secretRef: {name: rabbit}}}}
refused:
  - "spec: broker.sqs can't be added or removed, and its region is immutable: create a new RetryPipeline"
---
case: on SQS, nested fields of RabbitMQ
base: sqs
manifest: {spec: {source: {queue: {type: quorum}}, deadLetter: {parkingLot: true}, replayPolicy: {stringHeaders: true}}}
refused:
  - "spec: deadLetter.parkingLot does not apply to SQS: leave it out"
  - "spec: replayPolicy.stringHeaders does not apply to SQS: leave it out"
  - "spec: source.queue.type does not apply to SQS: leave it out"
---
case: on SQS, fields of RabbitMQ
base: sqs
manifest: {spec: {vhost: /shop, retry: {mode: None}, deletionPolicy: Delete, driftPolicy: Report}}
refused:
  - "spec: deletionPolicy does not apply to SQS: leave it out"
  - "spec: driftPolicy does not apply to SQS: leave it out"
  - "spec: retry does not apply to SQS: leave it out"
  - "spec: vhost does not apply to SQS: leave it out"
---
case: on SQS, a switch of RabbitMQ that is off
base: sqs
manifest: {spec: {adopt: false}}
refused:
  - "spec: adopt does not apply to SQS: leave it out"
---
case: on SQS, no ownership
base: sqs
manifest: {spec: {source: {ownership: null}, deadLetter: {ownership: null}}}
refused:
  - "spec: on SQS the application owns its queues: set source.ownership and deadLetter.ownership to External"
---
case: on SQS, a target of RabbitMQ
base: sqs
manifest: {spec: {replayPolicy: {allowedTargets: [Exchange]}}}
refused:
  - "spec: on SQS, replayPolicy.allowedTargets can list only WorkQueue, Queue and Discard: remove the others"
---
case: on SQS, the preset alone
base: sqs
manifest: {spec: {replayPolicy: {preset: OnCall}}}
---
case: on SQS, edits without a queue for originals
base: sqs
manifest: {spec: {replayPolicy: {preset: OnCall, allowEdit: true}}}
---
case: on SQS, settings of a dead-letter queue
base: sqs
manifest: {spec: {deadLetter: {additionalQueues: [], allowUnknownSettings: true, groupSize: 3, maxLength: 9, quarantine: [], queueType: quorum, retention: 1d}}}
refused:
  - "spec: Redrive does not change an External dead-letter queue: leave out retention, groupSize, maxLength and quarantine"
  - "spec: deadLetter.additionalQueues does not apply to SQS: leave it out"
  - "spec: deadLetter.allowUnknownSettings does not apply to SQS: leave it out"
  - "spec: deadLetter.groupSize does not apply to SQS: leave it out"
  - "spec: deadLetter.maxLength does not apply to SQS: leave it out"
  - "spec: deadLetter.quarantine does not apply to SQS: leave it out"
  - "spec: deadLetter.queueType does not apply to SQS: leave it out"
  - "spec: deadLetter.retention does not apply to SQS: leave it out"
---
case: on SQS, settings of a work queue
base: sqs
manifest: {spec: {source: {bindings: [], deliveryLimit: 5, exchange: {name: shop, type: topic}, exclusiveBindings: true, queue: {consumerTimeout: 1h, groupSize: 3, maxLength: 9, maxLengthBytes: 9, maxPriority: 5, messageTTL: 1h, singleActiveConsumer: false}}}}
refused:
  - "spec: quorum queues have priorities without an argument: leave out source.queue.maxPriority, or make the queue classic"
  - "spec: an application declares a Shared or External queue without these: leave out singleActiveConsumer and groupSize, or use ownership Managed"
  - "spec: with an External dead-letter queue Redrive does not change the work queue: keep only ownership, queue.name and queue.type in source"
  - "spec: source.bindings does not apply to SQS: leave it out"
  - "spec: source.deliveryLimit does not apply to SQS: leave it out"
  - "spec: source.exchange does not apply to SQS: leave it out"
  - "spec: source.exclusiveBindings does not apply to SQS: leave it out"
  - "spec: source.queue.consumerTimeout does not apply to SQS: leave it out"
  - "spec: source.queue.groupSize does not apply to SQS: leave it out"
  - "spec: source.queue.maxLength does not apply to SQS: leave it out"
  - "spec: source.queue.maxLengthBytes does not apply to SQS: leave it out"
  - "spec: source.queue.maxPriority does not apply to SQS: leave it out"
  - "spec: source.queue.messageTTL does not apply to SQS: leave it out"
  - "spec: source.queue.singleActiveConsumer does not apply to SQS: leave it out"
---
case: on SQS, policies and adoption
base: sqs
manifest: {spec: {deleteAdopted: false, mergePolicy: true, settings: {policy: {}}}}
refused:
  - "spec: with an External dead-letter queue Redrive writes no policy and adopts nothing: leave out settings, mergePolicy and adopt"
  - "spec: deleteAdopted does not apply to SQS: leave it out"
  - "spec: mergePolicy does not apply to SQS: leave it out"
  - "spec: settings does not apply to SQS: leave it out"
---
case: on SQS, a retention of originals
base: sqs
manifest: {spec: {replayPolicy: {originalsRetention: 1d}}}
refused:
  - "spec: replayPolicy.originalsRetention does not apply to SQS: leave it out"
---
case: on SQS, recent errors
base: sqs
manifest: {spec: {recentErrors: true}}
refused:
  - "spec: recentErrors does not apply to SQS: leave it out"
  - "spec: recentErrors explains the messages in the retry queues of the modes Broker and Application: leave it out, or use one of these modes"
