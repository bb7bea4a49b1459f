# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-policies
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - admissionregistration.k8s.io
    resourceNames:
    - replay-identity.redrive.dev
    - replay-after-approval.redrive.dev
    - replay-worker-status.redrive.dev
    - pipeline-floor.redrive.dev
    - pipeline-recovery.redrive.dev
    resources:
    - validatingadmissionpolicies
    - validatingadmissionpolicybindings
    verbs:
    - get
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: redrive-policies
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: redrive-policies
subjects:
  - kind: ServiceAccount
    name: redrive
    namespace: redrive
---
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
            - name: REDRIVE_AUDIT_SECRET
              value: audit-connection
            - name: REDRIVE_AUDIT_VHOST
              value: audit
            - name: REDRIVE_BROKER_TIME_PERCENT
              value: "5"
            - name: REDRIVE_EVENTS_SECRET
              value: messaging/events-a,messaging/events-b,shop/events
            - name: REDRIVE_EVENTS_VHOST
              value: events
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
            - name: REDRIVE_METRICS_ADDRESS
              value: 0.0.0.0:8080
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
            - name: REDRIVE_WATCH_NAMESPACES
              value: shop,billing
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
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-approver
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    verbs:
    - get
    - list
    - watch
    - update
    - patch
    - approve
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - list
    - watch
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-body-reader
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
    - inspect
    - read-bodies
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    verbs:
    - get
    - list
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - causenotesets
    verbs:
    - get
    - list
    - create
    - update
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - list
    - watch
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-inspector
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
    - inspect
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    verbs:
    - get
    - list
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - causenotesets
    verbs:
    - get
    - list
    - create
    - update
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - list
    - watch
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-operator
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
    - patch
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    verbs:
    - get
    - list
    - watch
    - create
    - patch
    - delete
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines/status
    - dlqreplays/status
    verbs:
    - patch
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - create
    - update
  - apiGroups:
    - ""
    resources:
    - secrets
    verbs:
    - get
  - apiGroups:
    - events.k8s.io
    resources:
    - events
    verbs:
    - create
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-pipeline-editor
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
    - create
    - update
    - patch
    - delete
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-pipeline-guard
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
    - create
    - update
    - patch
    - delete
    - guard
---
# Source: redrive/templates/worker-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-replay-worker
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    - retrypipelines
    verbs:
    - get
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays/status
    verbs:
    - patch
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-requester
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    verbs:
    - get
    - list
    - watch
    - create
    - update
    - patch
    - delete
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - list
    - watch
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-restorer
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - restore
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-viewer
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    - dlqreplays
    verbs:
    - get
    - list
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - list
    - watch
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-api-server-address
  namespace: default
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
    resourceNames:
    - kubernetes
    resources:
    - services
    verbs:
    - get
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-cluster-id
  namespace: kube-system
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
    resourceNames:
    - kube-system
    resources:
    - namespaces
    verbs:
    - get
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-clusters
  namespace: messaging
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - rabbitmq.com
    resources:
    - rabbitmqclusters
    verbs:
    - get
  - apiGroups:
    - ""
    resources:
    - services
    - secrets
    verbs:
    - get
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-secrets
  namespace: messaging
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
    resourceNames:
    - events-a
    - events-b
    resources:
    - secrets
    verbs:
    - get
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-secrets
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
    resourceNames:
    - audit-connection
    resources:
    - secrets
    verbs:
    - get
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-approver
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    verbs:
    - get
    - list
    - watch
    - update
    - patch
    - approve
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - list
    - watch
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-body-reader
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
    - inspect
    - read-bodies
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    verbs:
    - get
    - list
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - causenotesets
    verbs:
    - get
    - list
    - create
    - update
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - list
    - watch
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-inspector
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
    - inspect
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    verbs:
    - get
    - list
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - causenotesets
    verbs:
    - get
    - list
    - create
    - update
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - list
    - watch
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-operator
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
    - patch
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    verbs:
    - get
    - list
    - watch
    - create
    - patch
    - delete
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines/status
    - dlqreplays/status
    verbs:
    - patch
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - create
    - update
  - apiGroups:
    - ""
    resources:
    - secrets
    verbs:
    - get
  - apiGroups:
    - events.k8s.io
    resources:
    - events
    verbs:
    - create
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-pipeline-editor
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
    - create
    - update
    - patch
    - delete
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-pipeline-guard
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
    - create
    - update
    - patch
    - delete
    - guard
---
# Source: redrive/templates/worker-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-replay-worker
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    - retrypipelines
    verbs:
    - get
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays/status
    verbs:
    - patch
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-requester
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - get
    - list
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - dlqreplays
    verbs:
    - get
    - list
    - watch
    - create
    - update
    - patch
    - delete
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - list
    - watch
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-restorer
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    verbs:
    - restore
---
# Source: redrive/templates/people.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-viewer
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups:
    - redrive.dev
    resources:
    - retrypipelines
    - dlqreplays
    verbs:
    - get
    - list
    - watch
  - apiGroups:
    - redrive.dev
    resources:
    - replayhistories
    verbs:
    - get
    - list
    - watch
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-operator
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: redrive-operator
subjects:
  - kind: ServiceAccount
    name: redrive
    namespace: redrive
---
# Source: redrive/templates/worker-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-replay-worker
  namespace: billing
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: redrive-replay-worker
subjects:
  - kind: ServiceAccount
    name: redrive-replay-worker
    namespace: redrive
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-api-server-address
  namespace: default
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: redrive-api-server-address
subjects:
  - kind: ServiceAccount
    name: redrive
    namespace: redrive
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-cluster-id
  namespace: kube-system
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: redrive-cluster-id
subjects:
  - kind: ServiceAccount
    name: redrive
    namespace: redrive
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-clusters
  namespace: messaging
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: redrive-clusters
subjects:
  - kind: ServiceAccount
    name: redrive
    namespace: redrive
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-secrets
  namespace: messaging
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: redrive-secrets
subjects:
  - kind: ServiceAccount
    name: redrive
    namespace: redrive
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-secrets
  namespace: redrive
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: redrive-secrets
subjects:
  - kind: ServiceAccount
    name: redrive
    namespace: redrive
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-operator
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: redrive-operator
subjects:
  - kind: ServiceAccount
    name: redrive
    namespace: redrive
---
# Source: redrive/templates/worker-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-replay-worker
  namespace: shop
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: redrive-replay-worker
subjects:
  - kind: ServiceAccount
    name: redrive-replay-worker
    namespace: redrive
---
# not there: ClusterRole redrive-clusters
# not there: ClusterRole redrive-operator
# not there: ClusterRole redrive-replay-worker
# not there: ClusterRoleBinding redrive-clusters
# not there: ClusterRoleBinding redrive-operator
# not there: ClusterRoleBinding redrive-replay-worker
