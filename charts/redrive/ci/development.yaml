# Settings that are only for development clusters.
allowLocalBrokers: true
pollInterval: 5s
releaseAfter: 1m
replays:
  runner: in-process
  memory: 128Mi
  allowUnverifiedApproval: true
admission:
  mode: "Off"
log:
  filter: redrive=debug,kube=warn
  format: text
