# Changes four alerts, disables two, and adds one.
prometheusRule:
  enabled: true
  namespace: monitoring
  alertLabels: {team: messaging}
  disabled: [RedriveDrift]
  alerts:
    RedriveDlqDeep:
      severity: critical
      for: 10m
      threshold: 1000
      labels: {page: "yes"}
      annotations: {runbook_url: https://runbooks.example.com/dlq}
    RedriveNewCause: {threshold: 1800}
    RedriveDeadLettersExpiring: {threshold: 0.5}
    RedriveBacklogSlow: {threshold: 7200}
    RedriveDlqGrowing:
      enabled: false
  extraGroups:
    - name: ours
      rules:
        - alert: NoPipelines
          expr: absent(redrive_pipeline_info)
