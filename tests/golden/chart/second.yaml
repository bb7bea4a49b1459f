# Source: redrive/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redrive-staging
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
      serviceAccountName: redrive-staging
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
            - name: REDRIVE_BROKER_TIME_PERCENT
              value: "5"
            - name: REDRIVE_HEALTH_ADDRESS
              value: 0.0.0.0:8081
            - name: REDRIVE_LEADER_ELECT
              value: "true"
            - name: REDRIVE_LEASE_NAME
              value: redrive-staging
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
              value: staging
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
---
# Source: redrive/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redrive-staging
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
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-staging-api-server-address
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
  name: redrive-staging-cluster-id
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
  name: redrive-staging-workers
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
    - batch
    resources:
    - jobs
    verbs:
    - get
    - list
    - watch
    - create
    - delete
  - apiGroups:
    - batch
    resources:
    - jobs/finalizers
    verbs:
    - update
  - apiGroups:
    - ""
    resources:
    - secrets
    verbs:
    - get
    - create
    - patch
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
    - ""
    resources:
    - serviceaccounts
    verbs:
    - get
  - apiGroups:
    - ""
    resources:
    - pods
    - events
    verbs:
    - list
  - apiGroups:
    - ""
    resources:
    - pods
    verbs:
    - patch
  - apiGroups:
    - coordination.k8s.io
    resources:
    - leases
    verbs:
    - get
    - create
    - update
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-staging-clusters
  namespace: staging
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
    - list
    - watch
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
  name: redrive-staging-operator
  namespace: staging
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
# Source: redrive/templates/worker-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-staging-replay-worker
  namespace: staging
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
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-staging-api-server-address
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
  name: redrive-staging-api-server-address
subjects:
  - kind: ServiceAccount
    name: redrive-staging
    namespace: redrive
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-staging-cluster-id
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
  name: redrive-staging-cluster-id
subjects:
  - kind: ServiceAccount
    name: redrive-staging
    namespace: redrive
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-staging-workers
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
  name: redrive-staging-workers
subjects:
  - kind: ServiceAccount
    name: redrive-staging
    namespace: redrive
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-staging-clusters
  namespace: staging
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
  name: redrive-staging-clusters
subjects:
  - kind: ServiceAccount
    name: redrive-staging
    namespace: redrive
---
# Source: redrive/templates/operator-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-staging-operator
  namespace: staging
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
  name: redrive-staging-operator
subjects:
  - kind: ServiceAccount
    name: redrive-staging
    namespace: redrive
---
# Source: redrive/templates/worker-rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-staging-replay-worker
  namespace: staging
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
  name: redrive-staging-replay-worker
subjects:
  - kind: ServiceAccount
    name: redrive-replay-worker
    namespace: redrive
---
# Source: redrive/templates/service.yaml
apiVersion: v1
kind: Service
metadata:
  name: redrive-staging-metrics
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
      port: 8080
      targetPort: metrics
      protocol: TCP
---
# Source: redrive/templates/serviceaccounts.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: redrive-staging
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
# not there: ClusterRole redrive-approver
# not there: ClusterRole redrive-body-reader
# not there: ClusterRole redrive-clusters
# not there: ClusterRole redrive-inspector
# not there: ClusterRole redrive-operator
# not there: ClusterRole redrive-pipeline-editor
# not there: ClusterRole redrive-pipeline-guard
# not there: ClusterRole redrive-replay-worker
# not there: ClusterRole redrive-requester
# not there: ClusterRole redrive-restorer
# not there: ClusterRole redrive-viewer
# not there: ClusterRoleBinding redrive-clusters
# not there: ClusterRoleBinding redrive-operator
# not there: ClusterRoleBinding redrive-replay-worker
# not there: CustomResourceDefinition causenotesets.redrive.dev
# not there: CustomResourceDefinition dlqreplays.redrive.dev
# not there: CustomResourceDefinition replayhistories.redrive.dev
# not there: CustomResourceDefinition retrypipelines.redrive.dev
# not there: Deployment redrive/redrive
# not there: PodDisruptionBudget redrive/redrive
# not there: Role redrive/redrive-workers
# not there: RoleBinding redrive/redrive-workers
# not there: Service redrive/redrive-metrics
# not there: ServiceAccount redrive/redrive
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
