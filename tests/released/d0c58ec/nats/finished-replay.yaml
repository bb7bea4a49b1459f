apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    redrive.dev/has-run: ce56eb43-5b00-4a14-9744-99b17283c5e9/295530b39118e7e2
  creationTimestamp: "2027-01-04T08:27:37Z"
  generation: 1
  name: finished
  namespace: released-brokers
  resourceVersion: "499"
  uid: ce56eb43-5b00-4a14-9744-99b17283c5e9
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
  accepted: "2027-01-04T08:27:37Z"
  admission:
    by: NotRequired
    time: "2027-01-04T08:27:37Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"}}'
    time: "2027-01-04T08:27:37Z"
  conditions:
  - lastTransitionTime: "2027-01-04T08:27:37Z"
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Succeeded
  - lastTransitionTime: "2027-01-04T08:27:37Z"
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-04T08:27:37Z"
    message: no pause is requested
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-04T08:27:37Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-04T08:27:37Z"
    message: the replay has ended
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-04T08:27:37Z"
    message: not every message that has moved was written to an audit stream
    observedGeneration: 1
    reason: Completed
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-04T08:27:37Z"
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
      since: "2027-01-04T08:27:31Z"
      summary: max_deliver
    - count: 2
      id: prhfskpnrx
      since: "2027-01-04T08:27:32Z"
      summary: error without a type
    collidingIds: 0
    exact:
      digest: b8e9c06afa2b4f0212f1cc611ae29ca18464d9b99fc88031dfce5fac437f554e
      first:
      - qrjdltjlpgjlrbql
      - pfdmmdblpbsmrtbk
      - qkqnpmpjhrbtqscq
      - thqtnbkbhldrscjl
      - ldprndkndpsphltj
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
      message: 'failed as recently as 2027-01-04T08:27:35Z: max_deliver (mhrgxqkxsn),
        error without a type (prhfskpnrx). Up to 1 of the selected messages may fail
        again, unless the cause is fixed'
      severity: Warning
    hash: d48dddd91968f7bb082edf9138d6d4af8d019c5e60db94c684d5e8157e2d4c91
    histogram:
      ages:
      - count: 5
        value: under 1m
      headers:
      - name: /order
        values: []
      origins:
      - count: 5
        value: orders.created
      reasons:
      - count: 3
        value: max_deliver
      - count: 2
        value: terminated
    inSource: 5
    made: "2027-01-04T08:27:37Z"
    matching: 5
    matchingBytes: 1071
    operation: Replay
    routeCount: 1
    routes:
    - ORDERS.billing
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
  progress:
    auditRecords: jFKxjtswDN37FYHmKJVkW3YCdGuHokOB9KZbCsmiHOUUy6HlwwWH+/dSTg8dOrSLBPGRfI+PemXPgHNIIzvILcOF7lc2mgvMk+mBHRhCBDOD4xbTE6Wy7QoT4sMY5hM4iizBUaCHRoOtK95YIXhtZM33bU3H3spWdVXfwJ69bdkUJohhhP+nSuju7zuRcLJqpa+4E1LxWgrHOw+e75XVplOgBUAhej6lOVM+FV4XWEqn78fPX44/PtoQScFAwHmZc/ChN3k1gUT0hc1tfMJNNBlw89uhwk9iZzPA16LiIihAJgyAE4axEF3x7GI+x2k4R7TXSAkIUzS3taDWBpwW2puq8kor26m6rbSrfCM7q4Gyn+D2Pu6n0h4QEz7cpiL9Yl5+OjKO5BRiEyKUrkqolgvJRf0guoNqD5V8JDxhGMK6TXjpT4ZU3o3AtGTS/O0P0bzrEWhQVyzLBgfI/yi7m7h7N5HKCO3TuqrjOu/6K3JYI38LbHd10z6ytw+/AAAA//8DAA==
    beyondFence: 0
    duplicatesPossible: 0
    examined: 5
    failed: 0
    fence:
      count: 5
      time: "2027-01-04T08:27:37Z"
    inFlight: 0
    lastCheckpoint: "2027-01-04T08:27:37Z"
    matched: 1
    nacked: 0
    outcome:
      finished: "2027-01-04T08:27:37Z"
      message: 'selected messages were moved up to the limit of 1; whether some failed
        again is unknown: guard.waitForReturns is 0s'
      result: Completed
    quarantined: 0
    replayed: 1
    skipped: 0
    started: "2027-01-04T08:27:37Z"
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
    finished: "2027-01-04T08:27:37Z"
    matched: 1
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    replayed: 1
    result: Completed
    selected: 5
    skipped: 0
    started: "2027-01-04T08:27:37Z"
    stayed: 4
    stayedBecause:
    - count: 4
      reason: AboveLimit
