# Source: redrive/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redrive
  namespace: redrive
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  replicas: 2
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: redrive
      app.kubernetes.io/instance: redrive
      app.kubernetes.io/component: controller
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/component: controller
        app.kubernetes.io/instance: redrive
        app.kubernetes.io/name: redrive
    spec:
      serviceAccountName: redrive
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: controller
          image: "ghcr.io/redrive/redrive:0.1.0"
          imagePullPolicy: Never
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - controller
          env:
            - name: OTEL_EXPORTER_OTLP_ENDPOINT
              value: http://collector.observability:4318
            - name: REDRIVE_BROKER_TIME_PERCENT
              value: "5"
            - name: REDRIVE_HEALTH_ADDRESS
              value: 0.0.0.0:8081
            - name: REDRIVE_LEADER_ELECT
              value: "true"
            - name: REDRIVE_LEASE_NAME
              value: redrive
            - name: REDRIVE_LOG
              value: info
            - name: REDRIVE_LOG_FORMAT
              value: json
            - name: REDRIVE_POLL_INTERVAL
              value: 60s
            - name: REDRIVE_RELEASE_AFTER
              value: 10m
            - name: REDRIVE_REPLAY_IMAGE
              value: ghcr.io/redrive/redrive:0.1.0
            - name: REDRIVE_REPLAY_POD_TEMPLATE
              value: '{"metadata":{"annotations":{},"labels":{}},"spec":{"nodeSelector":{"kubernetes.io/os":"linux"}}}'
            - name: REDRIVE_REPLAY_RUNNER
              value: job
            - name: REDRIVE_REPLAY_SERVICE_ACCOUNT
              value: redrive-replay-worker
            - name: REDRIVE_STUCK_AFTER
              value: 5m
            - name: REDRIVE_SURVEY_INTERVAL
              value: 5m
          ports:
            - name: health
              containerPort: 8081
              protocol: TCP
          # Allows up to 60 seconds for the start before the liveness probe applies.
          startupProbe:
            httpGet:
              path: /livez
              port: health
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /livez
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 96Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
      nodeSelector:
        kubernetes.io/os: linux
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: controller
              app.kubernetes.io/instance: redrive
              app.kubernetes.io/name: redrive
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
---
---
# Source: redrive/templates/networkpolicy.yaml
# The kubelet's probes need no rule: they come from the node, which a NetworkPolicy can't block.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: redrive
  namespace: redrive
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: redrive
      app.kubernetes.io/instance: redrive
      app.kubernetes.io/component: controller
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - ports:
      - port: 9000
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 5353
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 443
          protocol: TCP
        - port: 6443
          protocol: TCP
    - ports:
        - port: 443
          protocol: TCP
        - port: 15672
          protocol: TCP
        - port: 15671
          protocol: TCP
        - port: 5672
          protocol: TCP
        - port: 5671
          protocol: TCP
        - port: 4222
          protocol: TCP
    - ports:
        - port: 80
          protocol: TCP
      to:
        - ipBlock: {cidr: 169.254.170.23/32}
        - ipBlock: {cidr: "fd00:ec2::23/128"}
    - ports:
      - port: 4317
    - ports:
        - port: 4318
          protocol: TCP
---
# Source: redrive/templates/networkpolicy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: redrive-replay-worker
  namespace: redrive
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: redrive
      app.kubernetes.io/component: replay-worker
  policyTypes:
    - Ingress
    - Egress
  ingress: []
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 5353
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 443
          protocol: TCP
        - port: 6443
          protocol: TCP
    - ports:
        - port: 443
          protocol: TCP
        - port: 15672
          protocol: TCP
        - port: 15671
          protocol: TCP
        - port: 5672
          protocol: TCP
        - port: 5671
          protocol: TCP
        - port: 4222
          protocol: TCP
    - ports:
        - port: 80
          protocol: TCP
      to:
        - ipBlock: {cidr: 169.254.170.23/32}
        - ipBlock: {cidr: "fd00:ec2::23/128"}
    - ports:
      - port: 4317
---
# Source: redrive/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redrive
  namespace: redrive
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  maxUnavailable: 1
  # Pods that aren't ready can always be evicted, so that they don't block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: redrive
      app.kubernetes.io/instance: redrive
      app.kubernetes.io/component: controller
---
# not there: Service redrive/redrive-metrics
