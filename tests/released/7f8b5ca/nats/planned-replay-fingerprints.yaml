apiVersion: v1
binaryData:
  fingerprints: isOjJHLzE2ZNNcaBI/SXJEDaiHSNFLZoUtXLHnfeBww=
kind: ConfigMap
metadata:
  creationTimestamp: "2027-01-08T15:25:47Z"
  labels:
    app.kubernetes.io/component: replay-plan
    app.kubernetes.io/name: redrive
    redrive.dev/replay-name: planned
    redrive.dev/replay-namespace: released-brokers
  name: redrive-plan-71ccfdeb-da21-4641-ac64-bed9fff8a5a0
  namespace: released-brokers
  resourceVersion: "647"
  uid: daa6b9ee-87ca-4f67-a761-d11f8cad46f8
