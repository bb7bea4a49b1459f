apiVersion: v1
binaryData:
  fingerprints: qpJyyIvkPRhKoD1I83lQhWFoNKMSpeP7
kind: ConfigMap
metadata:
  creationTimestamp: "2027-01-01T23:34:26Z"
  labels:
    app.kubernetes.io/component: replay-plan
    app.kubernetes.io/name: redrive
    redrive.dev/replay-name: planned
    redrive.dev/replay-namespace: released-brokers
  name: redrive-plan-0369659c-4b18-4617-b286-19f40ed009bf
  namespace: released-brokers
  resourceVersion: "639"
  uid: 0de245c8-3186-4ccf-b151-1c9a3df6b2c0
