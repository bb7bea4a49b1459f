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
          image: "ghcr.io/redrive/redrive@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - controller
          env:
            - name: REDRIVE_BROKER_TIME_PERCENT
              value: "5"
            - name: REDRIVE_CLUSTER_ID
              value: 7f3f2a7e-4a4e-4f61-9f0c-0d7c4b1d0c11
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
              value: ghcr.io/redrive/redrive@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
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
              value: shop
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
        - port: 8080
          protocol: TCP
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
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
      to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
    - ports:
        - port: 6443
          protocol: TCP
      to:
        - ipBlock:
            cidr: 10.0.0.0/24
    - ports:
        - port: 15671
          protocol: TCP
        - port: 5671
          protocol: TCP
      to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: messaging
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
      to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
    - ports:
        - port: 6443
          protocol: TCP
      to:
        - ipBlock:
            cidr: 10.0.0.0/24
    - ports:
        - port: 15671
          protocol: TCP
        - port: 5671
          protocol: TCP
      to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: messaging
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
