apiVersion: v1
binaryData:
  fingerprints: NmM2bm7jU0VItKF/ufoudLvizZwAdcjW
kind: ConfigMap
metadata:
  creationTimestamp: "2027-01-04T08:27:02Z"
  labels:
    app.kubernetes.io/component: replay-plan
    app.kubernetes.io/name: redrive
    redrive.dev/replay-name: planned
    redrive.dev/replay-namespace: released-brokers
  name: redrive-plan-8cdc862b-e2fe-4ce6-8b11-8c110e270ad8
  namespace: released-brokers
  resourceVersion: "385"
  uid: cc6bf6c8-544b-497e-800c-133b5d387c22
