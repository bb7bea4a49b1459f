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
  replicas: 1
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: redrive
      app.kubernetes.io/instance: redrive
      app.kubernetes.io/component: controller
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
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
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: controller
          image: "localhost/redrive:dev"
          imagePullPolicy: Never
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - controller
          env:
            - name: REDRIVE_ALLOW_LOCAL_BROKERS
              value: "true"
            - name: REDRIVE_BROKER_TIME_PERCENT
              value: "5"
            - name: REDRIVE_HEALTH_ADDRESS
              value: 127.0.0.1:19081
            - name: REDRIVE_LEADER_ELECT
              value: "true"
            - name: REDRIVE_LEASE_NAME
              value: redrive
            - name: REDRIVE_LOG
              value: info
            - name: REDRIVE_LOG_FORMAT
              value: json
            - name: REDRIVE_METRICS_ADDRESS
              value: 127.0.0.1:19080
            - name: REDRIVE_POLL_INTERVAL
              value: 60s
            - name: REDRIVE_RELEASE_AFTER
              value: 10m
            - name: REDRIVE_REPLAY_HOST_NETWORK
              value: "true"
            - name: REDRIVE_REPLAY_IMAGE
              value: localhost/redrive:dev
            - name: REDRIVE_REPLAY_POD_TEMPLATE
              value: '{"metadata":{"annotations":{},"labels":{}},"spec":{"containers":[{"imagePullPolicy":"Never","name":"worker"}],"nodeSelector":{"kubernetes.io/os":"linux"}}}'
            - name: REDRIVE_REPLAY_RUNNER
              value: job
            - name: REDRIVE_REPLAY_SERVICE_ACCOUNT
              value: redrive-replay-worker
            - name: REDRIVE_STUCK_AFTER
              value: 5m
            - name: REDRIVE_SURVEY_INTERVAL
              value: 5m
          ports:
            - name: metrics
              containerPort: 19080
              protocol: TCP
            - name: health
              containerPort: 19081
              protocol: TCP
          # Allows up to 60 seconds for the start before the liveness probe applies.
          startupProbe:
            exec:
              command: ["/redrive","probe","127.0.0.1:19081","/livez"]
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            exec:
              command: ["/redrive","probe","127.0.0.1:19081","/livez"]
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            exec:
              command: ["/redrive","probe","127.0.0.1:19081","/readyz"]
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
# Source: redrive/templates/service.yaml
apiVersion: v1
kind: Service
metadata:
  name: redrive-metrics
  namespace: redrive
  labels:
    app.kubernetes.io/component: metrics
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: redrive
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/component: controller
  ports:
    - name: metrics
      port: 19080
      targetPort: metrics
      protocol: TCP
---
---
# Source: redrive/templates/serviceaccounts.yaml
apiVersion: v1
kind: ServiceAccount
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
# The Deployment mounts the token explicitly. Other pods with this account don't get it by default.
automountServiceAccountToken: false
---
# not there: PodDisruptionBudget redrive/redrive
