apiVersion: v1
binaryData:
  fingerprints: symSCLDp3wfHyrm2XQ/OHPXPoHBYLeFogr2ieivrWPY=
kind: ConfigMap
metadata:
  creationTimestamp: "2027-01-04T08:27:37Z"
  labels:
    app.kubernetes.io/component: replay-plan
    app.kubernetes.io/name: redrive
    redrive.dev/replay-name: planned
    redrive.dev/replay-namespace: released-brokers
  name: redrive-plan-bc91da5e-f40b-4c1e-a5b5-34e90100cdfb
  namespace: released-brokers
  resourceVersion: "505"
  uid: 4167a922-1aca-4122-bdc2-264d00061ab4
