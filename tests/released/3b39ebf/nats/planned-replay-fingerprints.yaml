apiVersion: v1
binaryData:
  fingerprints: dkzdp9QnwDiAJ6435fDjdrkRHwD3CDwZPTQtb0P82o0=
kind: ConfigMap
metadata:
  creationTimestamp: "2027-01-01T23:35:30Z"
  labels:
    app.kubernetes.io/component: replay-plan
    app.kubernetes.io/name: redrive
    redrive.dev/replay-name: planned
    redrive.dev/replay-namespace: released-brokers
  name: redrive-plan-d0f6dd65-5ce0-40e6-a71a-ae47330bd4be
  namespace: released-brokers
  resourceVersion: "710"
  uid: eec3ab54-678a-4f17-ac2a-a57fb50c68ff
