# Network policies with the default rules and additional ones.
networkPolicy:
  enabled: true
  podIdentity: true
  extraIngress:
    - ports: [{port: 9000}]
  extraEgress:
    - ports: [{port: 4317}]
traces:
  endpoint: http://collector.observability:4318
metrics:
  enabled: false
