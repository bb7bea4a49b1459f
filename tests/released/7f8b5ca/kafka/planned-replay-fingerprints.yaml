apiVersion: v1
binaryData:
  fingerprints: nPpK6QbBDzMJNsG0d7ahahIEdtutaCwH
kind: ConfigMap
metadata:
  creationTimestamp: "2027-01-08T15:23:53Z"
  labels:
    app.kubernetes.io/component: replay-plan
    app.kubernetes.io/name: redrive
    redrive.dev/replay-name: planned
    redrive.dev/replay-namespace: released-brokers
  name: redrive-plan-ba61d05c-c3de-4cb5-afa3-1c921d3d542b
  namespace: released-brokers
  resourceVersion: "440"
  uid: 7447354f-222b-4905-9d4b-427caf8d084c
