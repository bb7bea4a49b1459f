# Scheduling, update strategy and resources of the operator's pods, and what replay workers inherit.
replicas: 3
priorityClassName: system-cluster-critical
podDisruptionBudget:
  maxUnavailable: 34%
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {team: messaging}
nodeSelector:
  node-role.kubernetes.io/infra: ""
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 1
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {app.kubernetes.io/component: controller}
tolerations:
  - key: node-role.kubernetes.io/infra
    effect: NoSchedule
    operator: Exists
strategy:
  type: Recreate
resources:
  limits:
    memory: 1Gi
    cpu: "1"
terminationGracePeriodSeconds: 60
replays:
  podTemplate:
    metadata:
      annotations: {linkerd.io/inject: disabled}
    spec:
      priorityClassName: ""
      containers:
        - name: worker
          resources:
            limits: {cpu: 1}
