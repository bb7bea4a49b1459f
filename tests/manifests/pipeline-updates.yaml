# What may change in a pipeline, and what never does.
case: nothing changes
base: pipeline
updates:
  - {}
---
case: everything that may change
base: pipeline
manifest: {spec: {retry: {delays: [5s]}, deadLetter: {retention: 14d}}}
updates:
  - {spec: {source: {queue: {maxLength: 10, messageTTL: 1d, consumerTimeout: 1h}, deliveryLimit: 5, bindings: [{exchange: shop}]}, retry: {delays: [1m]}, deadLetter: {retention: 7d, parkingLot: true}, suspend: true, driftPolicy: Report, deletionPolicy: Delete}}
---
case: another Secret
base: pipeline
updates:
  - {spec: {broker: {secretRef: {name: other}}}}
---
case: a cluster instead of a Secret
base: pipeline
updates:
  - {spec: {broker: {secretRef: null, clusterRef: {name: rmq}}}}
refused:
  - 'spec: broker.clusterRef is immutable: create a new RetryPipeline for another broker'
---
case: another cluster
base: pipeline
manifest: {spec: {broker: {secretRef: null, clusterRef: {name: rmq}}}}
updates:
  - {spec: {broker: {clusterRef: {name: other}}}}
refused:
  - 'spec: broker.clusterRef is immutable: create a new RetryPipeline for another broker'
---
case: another vhost
base: pipeline
manifest: {spec: {vhost: /shop}}
updates:
  - {spec: {vhost: /other}}
refused:
  - 'spec: vhost is immutable: create a new RetryPipeline in the other vhost'
---
case: a vhost is added
base: pipeline
updates:
  - {spec: {vhost: /shop}}
refused:
  - 'spec: vhost is immutable: create a new RetryPipeline in the other vhost'
---
case: a vhost is removed
base: pipeline
manifest: {spec: {vhost: /shop}}
updates:
  - {spec: {vhost: null}}
refused:
  - 'spec: vhost is immutable: create a new RetryPipeline in the other vhost'
---
case: the default vhost is written out
base: pipeline
updates:
  - {spec: {vhost: /}}
---
case: the default vhost is left out
base: pipeline
manifest: {spec: {vhost: /}}
updates:
  - {spec: {vhost: null}}
---
case: another work queue
base: pipeline
updates:
  - {spec: {source: {queue: {name: other}}}}
refused:
  - 'spec: source.queue.name is immutable: create a new RetryPipeline for another queue'
---
case: another kind of queue
base: pipeline
manifest: {spec: {source: {queue: {type: quorum}}}}
updates:
  - {spec: {source: {queue: {type: classic}}}}
refused:
  - 'spec: source.queue.type is immutable: create a new RetryPipeline with another queue name. If the queue already has the new type, keep its name: delete this RetryPipeline with deletionPolicy Retain (the default), and apply it again'
---
case: a kind is added
base: pipeline
updates:
  - {spec: {source: {queue: {type: classic}}}}
refused:
  - 'spec: source.queue.type is immutable: create a new RetryPipeline with another queue name. If the queue already has the new type, keep its name: delete this RetryPipeline with deletionPolicy Retain (the default), and apply it again'
---
case: a kind is removed
base: pipeline
manifest: {spec: {source: {queue: {type: classic}}}}
updates:
  - {spec: {source: {queue: {type: null}}}}
refused:
  - 'spec: source.queue.type is immutable: create a new RetryPipeline with another queue name. If the queue already has the new type, keep its name: delete this RetryPipeline with deletionPolicy Retain (the default), and apply it again'
---
case: the default kind is written out
base: pipeline
updates:
  - {spec: {source: {queue: {type: quorum}}}}
---
case: the default kind is left out
base: pipeline
manifest: {spec: {source: {queue: {type: quorum}}}}
updates:
  - {spec: {source: {queue: {type: null}}}}
---
case: a single active consumer is added
base: pipeline
updates:
  - {spec: {source: {queue: {singleActiveConsumer: true}}}}
refused:
  - 'spec: source.queue.singleActiveConsumer is fixed once declared: create a new RetryPipeline with another queue name'
---
case: a single active consumer is removed
base: pipeline
manifest: {spec: {source: {queue: {singleActiveConsumer: true}}}}
updates:
  - {spec: {source: {queue: {singleActiveConsumer: null}}}}
refused:
  - 'spec: source.queue.singleActiveConsumer is fixed once declared: create a new RetryPipeline with another queue name'
---
case: the default for single active consumer is written out
base: pipeline
updates:
  - {spec: {source: {queue: {singleActiveConsumer: false}}}}
---
case: replicas are added
base: pipeline
updates:
  - {spec: {source: {queue: {groupSize: 3}}}}
refused:
  - 'spec: source.queue.groupSize is fixed once declared: create a new RetryPipeline with another queue name'
---
case: replicas are removed
base: pipeline
manifest: {spec: {source: {queue: {groupSize: 3}}}}
updates:
  - {spec: {source: {queue: {groupSize: null}}}}
refused:
  - 'spec: source.queue.groupSize is fixed once declared: create a new RetryPipeline with another queue name'
---
case: the number of replicas changes
base: pipeline
manifest: {spec: {source: {queue: {groupSize: 3}}}}
updates:
  - {spec: {source: {queue: {groupSize: 5}}}}
refused:
  - 'spec: source.queue.groupSize is fixed once declared: create a new RetryPipeline with another queue name'
