apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    redrive.dev/has-run: b80a6e67-2ed6-4637-8de1-6279bc31defa/73720664e2518cab
  creationTimestamp: "2027-01-08T15:29:56Z"
  generation: 1
  name: edited
  namespace: released-brokers
  resourceVersion: "1249"
  uid: b80a6e67-2ed6-4637-8de1-6279bc31defa
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  to:
    edited:
      patch: '[{"op": "replace", "path": "/order", "value": 7}]'
status:
  accepted: "2027-01-08T15:29:56Z"
  admission:
    by: NotRequired
    time: "2027-01-08T15:29:56Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"}}'
    time: "2027-01-08T15:29:56Z"
  conditions:
  - lastTransitionTime: "2027-01-08T15:29:57Z"
    message: 'every selected message was moved; whether some failed again is unknown:
      guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Succeeded
  - lastTransitionTime: "2027-01-08T15:29:57Z"
    message: 'every selected message was moved; whether some failed again is unknown:
      guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-08T15:29:56Z"
    message: no pause is requested
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-08T15:29:56Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:29:57Z"
    message: the replay has ended
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-08T15:29:56Z"
    message: not every message that has moved was written to an audit stream
    observedGeneration: 1
    reason: Completed
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-08T15:29:56Z"
    message: the pipeline requires no approval
    observedGeneration: 1
    reason: ApprovalNotRequired
    status: "True"
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 1
      id: lsqkdtcgxq
      since: "2027-01-15T08:00:00Z"
      summary: no error recorded
    collidingIds: 0
    edit: true
    exact:
      digest: 454c2dc77bbd751a7559ddbfd9026de94ea6c539e40657ef47825bed81ddb8fc
      first:
      - dbcjkdptdkqktgqm
      messages: 1
    expectedDuration: 1s
    findings:
    - check: Edit
      message: the messages are edited, and "orders.dlq.parking" keeps their originals
      severity: Info
    - check: NoErrorTypes
      message: 'no message has an error type, so messages can''t be selected by it:
        docs/guides/frameworks.md shows how a consumer reports one'
      severity: Info
    hash: f4dad4024bb88a178d728a106f89199d1cf3eb7caa87f83f5ea182ae001398a0
    histogram:
      ages:
      - count: 1
        value: under 1m
      origins:
      - count: 1
        value: unknown origin
    inSource: 1
    made: "2027-01-08T15:29:56Z"
    matching: 1
    matchingBytes: 118
    operation: Replay
    routeCount: 1
    routes:
    - orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
  progress:
    auditRecords: jFE7b9swEN77KwzNpiGS4stjt6JTH1O3I+9oM5IlmZKCGkH+eyklaGskQyaC9/juezxVj5SnNPTVke+rvJT3qerhQtMIgapjlakjmAiZz0NbRqv91i4dwjQTlv+SsHy9rUGTNkwQatZoaZhF4kwL43yQHClC9byvxjRSl3r6+KEh48v/5ZDDxnoLwDw1nDXcA3MSOPNKB2EDovB6PfR4Hqb5feDrQss/5AN211J8WKY5xRRg3uwoe2Ht4y4OedfBTHn36tUKUYhPcKIvK6MLL4WY+hPlMad+PYo+PLQ4zthe2/l0vZSBTGMHt23BNMpqxzXqpgEuovNEQkutRfFQhVimh5xOaUuDfoczFOyyt6IMy1wufaXbPf8ieIZ8ovlDK+t4qYZhM/j7xmzLcg11RbhXc762ffZtuExTH3zMf/lB93nA248zCKVX1UZzKUT0wkUrlSmqjHUUGg6CwApUQngKMXI0dQTURpWpRpXYeIxBvhIgvEPloMhbp5SPUXkvXV38UoEDNRIccqccoudCOCWUMdIa5QP4mtdKRgD9H9vp25vkDyPktqjdHEybH6IWhtWc1fYnV0fhjsocaqN+Vc+f/gAAAP//AwA=
    beyondFence: 0
    duplicatesPossible: 0
    examined: 1
    failed: 0
    fence:
      count: 1
      time: "2027-01-08T15:29:56Z"
    inFlight: 0
    lastCheckpoint: "2027-01-08T15:29:57Z"
    matched: 1
    nacked: 0
    outcome:
      finished: "2027-01-08T15:29:57Z"
      message: 'every selected message was moved; whether some failed again is unknown:
        guard.waitForReturns is 0s'
      result: Completed
    quarantined: 0
    replayed: 1
    skipped: 0
    started: "2027-01-08T15:29:57Z"
    state: Running
    targetDepthBefore: 0
    underWay: 0
    unmovable: 0
    unroutable: 0
  summary:
    duplicatesPossible: 0
    failed: 0
    finished: "2027-01-08T15:29:57Z"
    matched: 1
    message: 'every selected message was moved; whether some failed again is unknown:
      guard.waitForReturns is 0s'
    replayed: 1
    result: Completed
    selected: 1
    skipped: 0
    started: "2027-01-08T15:29:57Z"
    stayed: 0
