apiVersion: v1
binaryData:
  fingerprints: FC3bIsgnhgWfW4od6/NMu8n9LDxMg7LC
kind: ConfigMap
metadata:
  creationTimestamp: "2027-01-08T15:24:15Z"
  labels:
    app.kubernetes.io/component: replay-plan
    app.kubernetes.io/name: redrive
    redrive.dev/replay-name: planned
    redrive.dev/replay-namespace: released-brokers
  name: redrive-plan-ba0eb89e-4b4c-4f11-8c5b-37c8abecc25a
  namespace: released-brokers
  resourceVersion: "509"
  uid: 91597285-5b31-4f20-90dc-0f7fe849b490
