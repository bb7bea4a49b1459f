# The broker, the work queue, and who owns what.
case: no broker
base: pipeline
manifest: {spec: {broker: {secretRef: null}}}
refused:
  - 'spec.broker: set exactly one of clusterRef, kafka, nats, secretRef, sqs'
---
case: two brokers
base: pipeline
manifest: {spec: {broker: {clusterRef: {name: rmq}}}}
refused:
  - 'spec.broker: set exactly one of clusterRef, kafka, nats, secretRef, sqs'
---
case: a broker nobody knows
base: pipeline
manifest: {spec: {broker: {secretRef: null, uri: "http://rabbit:15672"}}}
refused:
  - 'spec.broker: set exactly one of clusterRef, kafka, nats, secretRef, sqs'
---
case: settings in two places
base: pipeline
manifest: {spec: {settings: {policy: {priority: 10}, arguments: {}}}}
refused:
  - 'spec.settings: set exactly one of arguments, policy'
---
case: settings nowhere
base: pipeline
manifest: {spec: {settings: {}}}
refused:
  - 'spec.settings: set exactly one of arguments, policy'
---
case: a work queue without a name
base: pipeline
manifest: {spec: {source: {queue: {name: null}}}}
refused:
  - 'spec.source.queue.name: Required value'
---
case: a stream as a work queue
base: pipeline
manifest: {spec: {source: {queue: {type: stream}}}}
refused:
  - 'spec.source.queue.type: Unsupported value: "stream": supported values: "quorum", "classic"'
---
case: a delivery limit on a classic queue
base: pipeline
manifest: {spec: {source: {queue: {type: classic}, deliveryLimit: 20}}}
refused:
  - 'spec: classic queues have no delivery limit: leave out source.deliveryLimit, or make the queue quorum'
---
case: no limit of deliveries
base: pipeline
manifest: {spec: {source: {deliveryLimit: -1}}}
refused:
  - 'spec.source.deliveryLimit: spec.source.deliveryLimit in body should be greater than or equal to 1'
---
case: replicas of a classic queue
base: pipeline
manifest: {spec: {source: {queue: {type: classic, groupSize: 3}}}}
refused:
  - 'spec: classic queues have no replicas: leave out source.queue.groupSize, or make the queue quorum'
---
case: an External queue with arguments
base: pipeline
manifest: {spec: {source: {ownership: External}, settings: {arguments: {}}}}
refused:
  - 'spec: the arguments of a Shared or External queue belong to its application: use settings.policy'
---
case: an External queue with replicas
base: pipeline
manifest: {spec: {source: {ownership: External, queue: {groupSize: 3}}}}
refused:
  - 'spec: an application declares a Shared or External queue without these: leave out singleActiveConsumer and groupSize, or use ownership Managed'
---
case: an External queue with a single active consumer
base: pipeline
manifest: {spec: {source: {ownership: External, queue: {singleActiveConsumer: true}}}}
refused:
  - 'spec: an application declares a Shared or External queue without these: leave out singleActiveConsumer and groupSize, or use ownership Managed'
---
case: merging a policy of a queue that is ours
base: pipeline
manifest: {spec: {mergePolicy: true}}
refused:
  - 'spec: mergePolicy is for an External source: leave it out'
---
case: deleting adopted objects without adopting
base: pipeline
manifest: {spec: {deleteAdopted: true}}
refused:
  - 'spec: deleteAdopted has no effect without adopt: set adopt as well, or leave it out'
---
case: a binding listed twice
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: shop, routingKey: a}, {exchange: shop, routingKey: a}]}}}
refused:
  - 'spec.source.bindings: a binding is listed twice: remove one'
---
case: a binding listed twice, once with its default
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: shop}, {exchange: shop, routingKey: ""}]}}}
refused:
  - 'spec.source.bindings: a binding is listed twice: remove one'
---
case: an unknown way to match headers
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: shop, arguments: {x-match: some}}]}}}
refused:
  - 'spec.source.bindings[0].arguments.x-match: Unsupported value: "some": supported values: "all", "any", "all-with-x", "any-with-x"'
---
case: a binding that RabbitMQ can't list
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: shop, routingKey: a~b, arguments: {format: pdf}}]}}}
refused:
  - "spec.source.bindings: RabbitMQ can't list a binding that has arguments and a ~ in its routing key: remove one of them"
---
case: priorities of a quorum queue
base: pipeline
manifest: {spec: {source: {queue: {maxPriority: 5}}}}
refused:
  - 'spec: quorum queues have priorities without an argument: leave out source.queue.maxPriority, or make the queue classic'
---
case: a target listed twice
base: pipeline
manifest: {spec: {replayPolicy: {allowedTargets: [WorkQueue, WorkQueue]}}}
refused:
  - 'spec.replayPolicy.allowedTargets[1]: Duplicate value: "WorkQueue"'
---
case: a rate of zero
base: pipeline
manifest: {spec: {replayPolicy: {maxRate: 0}}}
refused:
  - 'spec.replayPolicy.maxRate: spec.replayPolicy.maxRate in body should be greater than or equal to 1'
---
# The broker would refuse it, after all else is declared.
case: a binding of the default exchange
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: amq.default, routingKey: orders.queue}]}}}
refused:
  - 'spec.source.bindings[0].exchange: the default exchange leads to every queue by its name and takes no other binding: leave this one out, or bind another exchange'
---
case: a binding of an exchange of Redrive itself
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: redrive.owner}]}}}
refused:
  - 'spec.source.bindings[0].exchange: exchanges that start with redrive. carry no messages: bind another one'
---
case: a binding of an exchange that no path can hold
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: ..}]}}}
refused:
  - 'spec.source.bindings[0].exchange: the management API can''t address . and ..: choose another name'
---
# All of them are created, listed and removed over HTTP.
case: routing keys that need care in a path
base: pipeline
manifest: {spec: {source: {bindings: [
  {exchange: shop, routingKey: "."}, {exchange: shop, routingKey: ".."}, {exchange: shop, routingKey: "~"},
  {exchange: shop, routingKey: "a~b"}, {exchange: shop, routingKey: "a/.."}, {exchange: shop, routingKey: "%2E"},
  {exchange: amq.default.mine}]}}}
