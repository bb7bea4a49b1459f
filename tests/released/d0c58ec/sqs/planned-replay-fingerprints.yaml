apiVersion: v1
binaryData:
  fingerprints: jL0YZkRoYPe+jmW92/ZBDRSQxSfY+F9C
kind: ConfigMap
metadata:
  creationTimestamp: "2027-01-04T08:27:18Z"
  labels:
    app.kubernetes.io/component: replay-plan
    app.kubernetes.io/name: redrive
    redrive.dev/replay-name: planned
    redrive.dev/replay-namespace: released-brokers
  name: redrive-plan-2e70b2ee-7bde-4414-b707-079c87755889
  namespace: released-brokers
  resourceVersion: "444"
  uid: 4f86814b-7c17-4f91-909d-e8a2f5f22fdf
