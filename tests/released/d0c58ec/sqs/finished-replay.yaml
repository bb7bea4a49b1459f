apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    redrive.dev/has-run: e53a26aa-c796-488e-9280-e00953846cc3/295530b39118e7e2
  creationTimestamp: "2027-01-04T08:27:14Z"
  generation: 1
  name: finished
  namespace: released-brokers
  resourceVersion: "439"
  uid: e53a26aa-c796-488e-9280-e00953846cc3
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  select:
    limit: 1
status:
  accepted: "2027-01-04T08:27:14Z"
  admission:
    by: NotRequired
    time: "2027-01-04T08:27:15Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"}}'
    time: "2027-01-04T08:27:14Z"
  conditions:
  - lastTransitionTime: "2027-01-04T08:27:16Z"
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Succeeded
  - lastTransitionTime: "2027-01-04T08:27:16Z"
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-04T08:27:14Z"
    message: no pause is requested
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-04T08:27:14Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-04T08:27:16Z"
    message: the replay has ended
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-04T08:27:14Z"
    message: not every message that has moved was written to an audit stream
    observedGeneration: 1
    reason: Completed
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-04T08:27:15Z"
    message: the pipeline requires no approval
    observedGeneration: 1
    reason: ApprovalNotRequired
    status: "True"
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 4
      id: pwnhpspwbc
      since: "2027-01-04T08:27:09Z"
      summary: maxReceiveCount
    collidingIds: 0
    exact:
      digest: 16a9e6f2ab7dbbd21c3eb34cd607fd95d00184c022d3cefb691f57c92d17f842
      first:
      - knmjkdhqcqpdpnbg
      - pslsjhprrptjgcbr
      - lqprcljjggjljbtk
      - cgmbqhdkrltlhtgd
      messages: 4
    expectedDuration: 1s
    findings:
    - check: ConsumersUncounted
      message: 'the consumers of "orders" can''t be counted: check that one is running'
      severity: Info
    - check: NoErrorTypes
      message: 'no message has an error type, so messages can''t be selected by it:
        docs/guides/frameworks.md shows how a consumer reports one'
      severity: Info
    - check: StillFailing
      message: 'failed as recently as 2027-01-04T08:27:09Z: maxReceiveCount (pwnhpspwbc).
        Up to 1 of the selected messages may fail again, unless the cause is fixed'
      severity: Warning
    hash: 3e7ceea08216dbfdb2ce15ae7b2954800b1e94ca9cbc8750e247eca78f00865a
    histogram:
      ages:
      - count: 4
        value: under 1m
      headers:
      - name: /order
        values: []
      origins:
      - count: 4
        value: orders
      reasons:
      - count: 4
        value: maxReceiveCount
    inSource: 4
    made: "2027-01-04T08:27:14Z"
    matching: 4
    matchingBytes: 1328
    operation: Replay
    routeCount: 1
    routes:
    - orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
  progress:
    auditRecords: jFI9b8IwEN37K5BnXNmOEztInTpV3apO3fxxDoYQBydBIMR/7yW0YmVJ5Hfv7r179pWcIA8xdWTD1yRP+L+Szhxg6I0DsiEZWjADeGpz2iOVrJcyVkLs4rAFj8gUPQJQFkZUxlCn6opKrYHWQjMKjNVloWXlXEFua9LHHtrYwfNSKfv7+S5UMF4qW1tqS3BUKh+orauaelkwBzo4aeUsdNqmYUQ+Nh4nmB6TqG+PCO6mYYwhOjMuAaABN9f9KqS8as0IefWXzqyNRgfTwMfsgFdMWBsU9cxLKiV+NAR0oAQvvfdM8IAtGFEDuc+xm23su8Nu77dHd+x939kGCRn61lyWkaHywI3CnFQIvDDKlsFqHkA4GYTWyN7D5X+FN4FnyDnl70s/L3Yw5y9wEE/wniaUWyMvNnG5Tzi7rUEn9yhymkb09fkYds8DAxtNbmB8qmWmI+rSckFfyx7LWxjjgggmFGWcMvnN9EaoDS9fq1L8kNvLLwAAAP//AwA=
    beyondFence: 0
    duplicatesPossible: 0
    examined: 4
    failed: 0
    fence:
      count: 4
      time: "2027-01-04T08:27:15Z"
    inFlight: 0
    lastCheckpoint: "2027-01-04T08:27:16Z"
    matched: 1
    nacked: 0
    outcome:
      finished: "2027-01-04T08:27:16Z"
      message: 'selected messages were moved up to the limit of 1; whether some failed
        again is unknown: guard.waitForReturns is 0s'
      result: Completed
    quarantined: 0
    replayed: 1
    skipped: 0
    started: "2027-01-04T08:27:15Z"
    state: Running
    stayedBecause:
    - count: 3
      reason: AboveLimit
    targetDepthBefore: 1
    underWay: 0
    unmovable: 0
    unroutable: 0
  summary:
    duplicatesPossible: 0
    failed: 0
    finished: "2027-01-04T08:27:16Z"
    matched: 1
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    replayed: 1
    result: Completed
    selected: 4
    skipped: 0
    started: "2027-01-04T08:27:15Z"
    stayed: 3
    stayedBecause:
    - count: 3
      reason: AboveLimit
