# What a pipeline may say.
case: a pipeline needs a broker and a work queue
base: pipeline
---
case: every field of a managed quorum pipeline
base: pipeline
manifest:
  spec:
    owner: {team: checkout, contact: "#checkout-oncall", runbook: https://runbooks.example.com/orders}
    broker: {secretRef: null, clusterRef: {name: rmq, namespace: messaging}}
    vhost: /shop
    source:
      ownership: Managed
      queue: {name: orders.queue, type: quorum, maxLength: 100000, messageTTL: 7d, consumerTimeout: 30m, singleActiveConsumer: true, groupSize: 3}
      exchange: {name: orders.exchange, type: topic}
      bindings: [{exchange: orders.exchange, routingKey: orders.created}]
      exclusiveBindings: true
      deliveryLimit: 20
    retry:
      mode: Broker
      delays: [5s, 30s, 2m, 10m]
      jitter: {percent: 10, shards: 3}
      naming: {template: "{queue}.retry.{attempt}", numberFrom: 0}
      queueType: quorum
      groupSize: 3
    deadLetter:
      name: "{queue}.dlq"
      retention: 14d
      queueType: quorum
      groupSize: 3
      maxLength: 1000000
      quarantine:
        - {category: poison, reasons: [delivery_limit]}
        - {category: schema, headers: {x-opt-category: schema}}
      parkingLot: true
    settings: {policy: {priority: 10}}
    replayPolicy:
      requireApproval: true
      messagesWithoutApproval: 50
      maxRate: 200
      allowedTargets: [WorkQueue, Quarantine, ParkingLot]
      allowBody: false
      auditHeaders: [x-error-type, x-tenant-id]
      audit: BestEffort
      secretRef: {name: rabbit-replay}
    driftPolicy: Correct
    deletionPolicy: Retain
    adopt: true
    deleteAdopted: true
    suspend: false
---
case: a delay in every unit, and combined
base: pipeline
manifest: {spec: {retry: {delays: [1ms, 5s, 2m, 1h30m, 14d, 1d12h30m15s250ms]}}}
---
case: a backoff without a longest delay
base: pipeline
manifest: {spec: {retry: {backoff: {initial: 5s, factor: 4, steps: 4}}}}
---
case: thirty-two delays
base: pipeline
manifest: {spec: {retry: {delays: [1s, 2s, 3s, 4s, 5s, 6s, 7s, 8s, 9s, 10s, 11s, 12s, 13s, 14s, 15s, 16s, 17s, 18s, 19s, 20s, 21s, 22s, 23s, 24s, 25s, 26s, 27s, 28s, 29s, 30s, 31s, 32s]}}}
---
case: retries times shards of exactly 64
base: pipeline
manifest: {spec: {retry: {jitter: {percent: 50, shards: 16}}}}
---
case: names of other client libraries
base: pipeline
manifest: {spec: {retry: {naming: {template: "{queue}_delay_{delay}"}}, deadLetter: {name: "{queue}_error"}}}
---
case: a binding may come from an exchange of the broker
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: amq.topic, routingKey: "#.orders.#"}, {exchange: amq.fanout}]}}}
---
case: one exchange with two keys
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: shop, routingKey: a}, {exchange: shop, routingKey: b}]}}}
---
case: a hash inside a word is no wildcard
base: pipeline
manifest: {spec: {source: {bindings: [{exchange: shop, routingKey: "a#.b#.c#.#d"}]}}}
---
case: mode Native
base: pipeline
manifest: {spec: {retry: {mode: Native, native: {min: 5s, max: 10m, attempts: 8}}}}
---
case: mode None
base: pipeline
manifest: {spec: {retry: {mode: None}}}
---
case: a client that never retries
base: pipeline
manifest: {spec: {retry: {mode: Application, delays: []}}}
---
case: a single retry queue without a number in its name
base: pipeline
manifest: {spec: {retry: {delays: [30s], naming: {template: "{queue}.retry"}}}}
---
case: mode Application with classic queues
base: pipeline
manifest: {spec: {source: {queue: {type: classic}}, retry: {mode: Application, queueType: classic, naming: {numberFrom: 1}}, deadLetter: {queueType: classic}}}
---
case: an External queue, its own policy merged
base: pipeline
manifest: {spec: {source: {ownership: External}, mergePolicy: true, settings: {policy: {}}}}
---
case: settings in arguments
base: pipeline
manifest: {spec: {settings: {arguments: {}}}}
---
case: a name of exactly 255 bytes
base: pipeline
manifest: {spec: {source: {queue: {name: éééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééééx}}}}
---
case: a name of 63 characters for the resource
base: pipeline
manifest: {metadata: {name: nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn}}
---
case: a name for the single retry queue of a backoff
base: pipeline
manifest: {spec: {retry: {backoff: {initial: 5s, factor: 2, steps: 1}, naming: {template: "{queue}.retry"}}}}
---
case: bindings that differ in their arguments, and a priority queue with a size limit
base: pipeline
manifest:
  spec:
    source:
      queue: {type: classic, maxPriority: 10, maxLengthBytes: 1000000}
      bindings:
        - {exchange: amq.headers, arguments: {format: pdf, pages: 2, draft: false}}
        - {exchange: amq.headers, arguments: {x-match: any, format: csv}}
---
case: edits, visible headers and a trace link
base: pipeline
manifest: {spec: {deadLetter: {parkingLot: true}, replayPolicy: {allowEdit: true, visibleHeaders: [version], traceUrl: "https://traces.example.com:8443/?id={traceId}&x=1"}}}
---
case: the headers of a framework
base: pipeline
manifest: {spec: {frameworkHeaders: {errorType: a, errorMessage: b, stackTrace: c, workQueue: d, failureTime: e, retryCount: f}}}
---
case: a key in the body
base: pipeline
manifest: {spec: {messageKey: {body: /order/0/a~1b}}}
---
case: a key in a header
base: pipeline
manifest: {spec: {messageKey: {header: order-id}}}
