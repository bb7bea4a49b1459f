apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    redrive.dev/has-run: eacb9a92-4364-4a6e-884d-b8b361c4c631/295530b39118e7e2
  creationTimestamp: "2027-01-01T23:35:28Z"
  generation: 1
  name: finished
  namespace: released-brokers
  resourceVersion: "705"
  uid: eacb9a92-4364-4a6e-884d-b8b361c4c631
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
  accepted: "2027-01-01T23:35:28Z"
  admission:
    by: NotRequired
    time: "2027-01-01T23:35:28Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"}}'
    time: "2027-01-01T23:35:28Z"
  conditions:
  - lastTransitionTime: "2027-01-01T23:35:29Z"
    message: 'selected messages were moved up to the limit of 1; whether some came
      back is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Succeeded
  - lastTransitionTime: "2027-01-01T23:35:29Z"
    message: 'selected messages were moved up to the limit of 1; whether some came
      back is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-01T23:35:28Z"
    message: no pause is requested
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-01T23:35:28Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-01T23:35:29Z"
    message: the replay has ended
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-01T23:35:28Z"
    message: not every message that has moved was written to an audit stream
    observedGeneration: 1
    reason: Completed
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-01T23:35:28Z"
    message: the pipeline requires no approval
    observedGeneration: 1
    reason: ApprovalNotRequired
    status: "True"
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 3
      id: mhrgxqkxsn
      since: "2027-01-01T23:35:22Z"
      summary: max_deliver
    - count: 2
      id: prhfskpnrx
      since: "2027-01-01T23:35:23Z"
      summary: error without a type
    collidingIds: 0
    exact:
      digest: 660e1cb92b2425cc9ae7f8235f254d03c80b93a03edc7722a22f95ee6bb87cd9
      first:
      - rmcqgpncsfhglsjb
      - kjgqrrnkrgdkqbfl
      - lbdknsfkshtbsfkj
      - pmccctbbtkblfqcm
      - frfgdrjtgftqrnlr
      messages: 5
    expectedDuration: 1s
    findings:
    - check: TargetSubject
      message: the messages keep their subjects, so core NATS subscribers get them
        again
      severity: Info
    - check: NoErrorTypes
      message: 'no message has an error type, so messages can''t be selected by it:
        docs/reference/nats.md#errors shows how a consumer reports one'
      severity: Info
    - check: StillFailing
      message: 'still failing: max_deliver (mhrgxqkxsn), error without a type (prhfskpnrx).
        Up to 1 of the selected messages may fail again'
      severity: Warning
    hash: 69c5ec6264006e6d0ad460552d305162c1d3a8a33dbedfd933419f815fd68f51
    histogram:
      ages:
      - count: 5
        value: under 1m
      origins:
      - count: 5
        value: orders.created
      reasons:
      - count: 3
        value: max_deliver
      - count: 2
        value: terminated
    inSource: 5
    made: "2027-01-01T23:35:28Z"
    matching: 5
    matchingBytes: 1061
    operation: Replay
    routeCount: 1
    routes:
    - ORDERS.billing
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
  progress:
    auditRecords: jFHLTsMwELzzFZXPdXFi5+Gc4YA4IBVO3Bx7nbikSWonFVXVf2fjAFeQLFnenfHMzl7JGXxwQ0+qZEv8jPeV9OoIYVQaSEU8dKACGFr74QOhZBvb2LGud6EFg5XZGSyA0rVUMqWC54IKlQMtS4HMsuZ5ooXOeUJuWzK6ETrXw/+lBm/W9yqUWcuVYIwyVTAqrDRU5jKhvIZCGCGkycwidG6HMCEeiacZ5uWnl/3D4/71vnYdOmiwcZjD5KzTaoohoAm9qJmNHfymUxP4zXdCiz6aDaqBp8XFkWEBQ2jAj971i5A/6lMz9jrYtunCoUaAh7FTl0jIQNagcpsaxg3XDBRL01yIos4wHwuIHrxrXNwBfOpW4d+rfT/MEyo9w+U3jZ32gPbioJPyDUx/0NbRdz+jIw27eogB76PLuMvJxUrK0oKyBM9byiueVancJaV8J7e7LwAAAP//AwA=
    beyondFence: 0
    duplicatesPossible: 0
    examined: 5
    failed: 0
    fence:
      count: 5
      time: "2027-01-01T23:35:29Z"
    inFlight: 0
    lastCheckpoint: "2027-01-01T23:35:29Z"
    matched: 1
    nacked: 0
    outcome:
      finished: "2027-01-01T23:35:29Z"
      message: 'selected messages were moved up to the limit of 1; whether some came
        back is unknown: guard.waitForReturns is 0s'
      result: Completed
    quarantined: 0
    replayed: 1
    skipped: 0
    started: "2027-01-01T23:35:29Z"
    state: Running
    stayedBecause:
    - count: 4
      reason: AboveLimit
    targetDepthBefore: 0
    underWay: 0
    unmovable: 0
    unroutable: 0
  summary:
    duplicatesPossible: 0
    failed: 0
    finished: "2027-01-01T23:35:29Z"
    matched: 1
    message: 'selected messages were moved up to the limit of 1; whether some came
      back is unknown: guard.waitForReturns is 0s'
    replayed: 1
    result: Completed
    selected: 5
    skipped: 0
    started: "2027-01-01T23:35:29Z"
    stayed: 4
    stayedBecause:
    - count: 4
      reason: AboveLimit
