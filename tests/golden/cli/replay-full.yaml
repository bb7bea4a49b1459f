apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  name: orders-1
  namespace: shop
spec:
  allowFanout: true
  allowIncompatible: true
  deadline: 2h
  dryRun: true
  expiration: Keep
  from:
    quarantine:
      category: poison
  guard:
    canary:
      after: 1m
      messages: 1
      tries: 2
    maxUnroutable: 4
    minReturns: 2
    pauseAboveTargetDepth: 9
    requireConsumers: false
    sample: 20
    stopOnReturnPercent: 5
  idempotency:
    generate: true
    header: x-key
  justification: fix for ORD-1123 deployed in 4.2.1
  maxReplaysPerMessage: 7
  notBefore: 2026-11-29T22:00:00Z
  onFailure: Retry
  pace:
    batch: 5
    messagesPerSecond: 20
    pauseBetweenBatches: 10s
    ramp:
      every: 1m
      factor: 3
      from: 1
    window: 50
  pipelineRef:
    name: orders
  select:
    expression: headers["x-tenant-id"] == "42"
    failedAfter: 2026-11-28T22:00:00Z
    failedBefore: 2026-11-29T10:00:01Z
    fingerprints:
    - bbbbbbbbbbbbbbbb
    - cccccccccccccccc
    - bbbbbbbbbbbbbbbb
    firstDeathQueues:
    - q1
    - q2
    headers:
      a: b=c
      x-tenant-id: '42'
    limit: 500
    messageIds:
    - m1
    - m2
    newerThan: 2d
    olderThan: 10m
    reasons:
    - rejected
    - expired
    - maxlen
    routingKeys:
    - orders.*
    scanLimit: 1000
  stringHeaders: true
  suspend: true
  to:
    exchange:
      name: shop.events
      routingKey: a.b
  ttlAfterFinished: 30d
