apiVersion: v1
binaryData:
  fingerprints: L67egHvB2mKFKuwSFgEyBqN6XDdR0W/C
kind: ConfigMap
metadata:
  creationTimestamp: "2027-01-01T23:35:44Z"
  labels:
    app.kubernetes.io/component: replay-plan
    app.kubernetes.io/name: redrive
    redrive.dev/replay-name: planned
    redrive.dev/replay-namespace: released-brokers
  name: redrive-plan-3c965137-04bc-4040-856d-cf1f2701f4d5
  namespace: released-brokers
  resourceVersion: "773"
  uid: a2b1f47c-fa3c-4a63-803c-b73819aaa80e
