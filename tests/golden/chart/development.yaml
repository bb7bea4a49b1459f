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
            - name: REDRIVE_ALLOW_LOCAL_BROKERS
              value: "true"
            - name: REDRIVE_ALLOW_UNVERIFIED_APPROVAL
              value: "true"
            - name: REDRIVE_BROKER_TIME_PERCENT
              value: "5"
            - name: REDRIVE_HEALTH_ADDRESS
              value: 0.0.0.0:8081
            - name: REDRIVE_LEADER_ELECT
              value: "true"
            - name: REDRIVE_LEASE_NAME
              value: redrive
            - name: REDRIVE_LOG
              value: redrive=debug,kube=warn
            - name: REDRIVE_LOG_FORMAT
              value: text
            - name: REDRIVE_METRICS_ADDRESS
              value: 0.0.0.0:8080
            - name: REDRIVE_POLL_INTERVAL
              value: 5s
            - name: REDRIVE_RELEASE_AFTER
              value: 1m
            - name: REDRIVE_REPLAY_IMAGE
              value: ghcr.io/redrive/redrive:0.1.0
            - name: REDRIVE_REPLAY_MEMORY
              value: 128Mi
            - name: REDRIVE_REPLAY_POD_TEMPLATE
              value: '{"metadata":{"annotations":{},"labels":{}},"spec":{"nodeSelector":{"kubernetes.io/os":"linux"}}}'
            - name: REDRIVE_REPLAY_RUNNER
              value: in-process
            - name: REDRIVE_REPLAY_SERVICE_ACCOUNT
              value: redrive-replay-worker
            - name: REDRIVE_STUCK_AFTER
              value: 5m
            - name: REDRIVE_SURVEY_INTERVAL
              value: 5m
          ports:
            - name: metrics
              containerPort: 8080
              protocol: TCP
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
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-workers
  namespace: redrive
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - ""
    resources:
    - configmaps
    verbs:
    - get
    - create
    - update
    - delete
  - apiGroups:
    - coordination.k8s.io
    resources:
    - leases
    verbs:
    - get
    - create
    - update
---
# not there: ClusterRole redrive-replay-worker
# not there: ClusterRoleBinding redrive-replay-worker
# not there: ServiceAccount redrive/redrive-replay-worker
# not there: ValidatingAdmissionPolicy pipeline-floor.redrive.dev
# not there: ValidatingAdmissionPolicy pipeline-recovery.redrive.dev
# not there: ValidatingAdmissionPolicy replay-after-approval.redrive.dev
# not there: ValidatingAdmissionPolicy replay-changed-by.redrive.dev
# not there: ValidatingAdmissionPolicy replay-identity.redrive.dev
# not there: ValidatingAdmissionPolicy replay-worker-status.redrive.dev
# not there: ValidatingAdmissionPolicyBinding pipeline-floor.redrive.dev
# not there: ValidatingAdmissionPolicyBinding pipeline-recovery.redrive.dev
# not there: ValidatingAdmissionPolicyBinding replay-after-approval.redrive.dev
# not there: ValidatingAdmissionPolicyBinding replay-changed-by.redrive.dev
# not there: ValidatingAdmissionPolicyBinding replay-identity.redrive.dev
# not there: ValidatingAdmissionPolicyBinding replay-worker-status.redrive.dev
