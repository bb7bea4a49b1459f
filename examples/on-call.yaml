# A pipeline that is prepared for an incident: docs/guides/prepare-for-an-incident.md explains the settings.
apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata: {name: orders}
spec:
  broker: {secretRef: {name: rabbit-connection}}
  source:
    ownership: Shared
    queue: {name: orders.queue}
    exchange: {name: orders.exchange, type: topic}
    bindings: [{exchange: orders.exchange, routingKey: orders.created}]
  retry: {delays: [5s, 30s, 2m, 10m]}
  recentErrors: true             # show the error while orders are still retrying
  consumerSelector:              # follow the rollouts of these pods; needs the chart value rbac.watchPods
    matchLabels: {app: orders}
  messageKey: {body: /orderId}   # find and list messages by their order
  replayPolicy:
    preset: OnCall               # allow search, export and edit
    auditHeaders: [/orderId]     # find an order after its original has expired
