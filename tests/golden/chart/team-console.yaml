# Source: redrive/templates/console/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-console
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
rules:
  - apiGroups: [""]
    resources: [users]
    resourceNames: ["redrive:console"]
    verbs: [impersonate]
  - apiGroups: [""]
    resources: [groups]
    resourceNames:
      - "redrive:oncall"
      - "redrive:leads"
    verbs: [impersonate]
  - apiGroups: [authentication.k8s.io]
    resources: [userextras/redrive.dev/user]
    verbs: [impersonate]
  - apiGroups: [authentication.k8s.io]
    resources: [userextras/redrive.dev/names]
    resourceNames: [SameAsCluster]
    verbs: [impersonate]
---
# Source: redrive/templates/console/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: redrive-console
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
  name: redrive-console
subjects:
  - kind: ServiceAccount
    name: redrive-console
    namespace: redrive
---
# Source: redrive/templates/console/deployment.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: console
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive-console
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
  name: redrive-console
  namespace: redrive
data:
  console.yaml: |
    approvals:
      names: SameAsCluster
    groups:
    - oncall
    - leads
    minScanIntervalSeconds: 30
    scanMemoryMiB: 256
    secrets:
      shop:
      - rabbit-replay
    sessionSeconds: 3600
    url: https://redrive.example.com
    allowLocalBrokers: false
    clusterName: redrive.example.com
    listen: 0.0.0.0:8080
    namespaces:
    - shop
    oidc:
      caFile: /etc/redrive/ca.crt
      clientId: redrive
      clientSecretFile: /etc/redrive/clientSecret
      groupsClaim: groups
      issuer: https://id.example.com
      scopes: []
      usernameClaim: email
      usernamePrefix: ""
---
# Source: redrive/templates/console/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/component: console
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive-console
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
  name: redrive-console
  namespace: redrive
spec:
  # Sessions are in memory, so a second pod would not know them.
  replicas: 1
  strategy:
    type: Recreate
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/component: console
      app.kubernetes.io/instance: redrive
      app.kubernetes.io/name: redrive-console
  template:
    metadata:
      labels:
        app.kubernetes.io/component: console
        app.kubernetes.io/instance: redrive
        app.kubernetes.io/name: redrive-console
      annotations:
        checksum/config: 7115187c55f04accb121672488d46953b88d189b63608664378942d407db93a9
    spec:
      serviceAccountName: redrive-console
      automountServiceAccountToken: true
      enableServiceLinks: false
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: console
          image: "ghcr.io/redrive/redrive:0.1.0"
          imagePullPolicy: Never
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - console
            - --team-config=/etc/redrive/console.yaml
          ports:
            - name: http
              containerPort: 8080
              protocol: TCP
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 50m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: config
              mountPath: /etc/redrive
              readOnly: true
      volumes:
        - name: config
          projected:
            sources:
              - configMap:
                  name: redrive-console
              - secret:
                  name: "redrive-oidc"
                  items:
                    - {key: clientSecret, path: clientSecret}
              - secret:
                  name: "company-ca"
                  items:
                    - {key: ca.crt, path: ca.crt}
---
# Source: redrive/templates/console/network.yaml
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  labels:
    app.kubernetes.io/component: console
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive-console
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
  name: redrive-console
  namespace: redrive
spec:
  ingressClassName: "internal"
  tls:
    - hosts: ["redrive.example.com"]
      secretName: "redrive-tls"
  rules:
    - host: "redrive.example.com"
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: redrive-console
                port:
                  name: http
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
---
---
# Source: redrive/templates/console/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: console
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive-console
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
  name: redrive-console
  namespace: redrive
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: console
      app.kubernetes.io/instance: redrive
      app.kubernetes.io/name: redrive-console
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
              kubernetes.io/metadata.name: ingress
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
        - port: 443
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
# Source: redrive/templates/console/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-console-api-server-address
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
# Source: redrive/templates/console/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: redrive-console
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
    - ""
    resourceNames:
    - rabbit-replay
    resources:
    - secrets
    verbs:
    - get
---
# Source: redrive/templates/console/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-console-api-server-address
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
  name: redrive-console-api-server-address
subjects:
  - kind: ServiceAccount
    name: redrive-console
    namespace: redrive
---
# Source: redrive/templates/console/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: redrive-console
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
  name: redrive-console
subjects:
  - kind: ServiceAccount
    name: redrive-console
    namespace: redrive
---
# Source: redrive/templates/console/network.yaml
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: console
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive-console
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
  name: redrive-console
  namespace: redrive
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/component: console
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/name: redrive-console
  ports:
    - name: http
      port: 80
      targetPort: http
      protocol: TCP
---
# Source: redrive/templates/console/rights.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: console
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive-console
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
  name: redrive-console
  namespace: redrive
automountServiceAccountToken: false
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: replay-changed-by.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: object.metadata.?annotations[?'redrive.dev/changed-by'].orValue('')
      != oldObject.metadata.?annotations[?'redrive.dev/changed-by'].orValue('')
    name: the-annotation-changes
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - redrive.dev
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - dlqreplays
      scope: '*'
  validations:
  - expression: '!variables.changedBy.startsWith(variables.ofThisReplay) || object.spec
      != oldObject.spec && variables.changedBy == variables.ofThisChange'
    message: 'the redrive.dev/changed-by annotation names another user or another change:
      leave it out'
  variables:
  - expression: 'request.userInfo.username != ''redrive:console'' ? request.userInfo.username
      : request.userInfo.extra[''redrive.dev/user''][0] + (''redrive.dev/names'' in
      request.userInfo.extra ? '''' : '' (team console)'')'
    name: caller
  - expression: object.metadata.?annotations[?'redrive.dev/changed-by'].orValue('')
    name: changedBy
  - expression: oldObject.metadata.uid + '/'
    name: ofThisReplay
  - expression: variables.ofThisReplay + string(oldObject.metadata.generation + 1) +
      ' ' + variables.caller
    name: ofThisChange
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: replay-identity.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.operation == 'CREATE' || object.spec != oldObject.spec
    name: the-spec-changes
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - redrive.dev
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - dlqreplays
      scope: '*'
  validations:
  - expression: request.operation != 'CREATE' || variables.requester == variables.caller
    message: 'spec.requestedBy must be the user who creates the replay: set it to your
      own user name'
    messageExpression: 'variables.caller == ''redrive:console'' ? ''the admission policies
      ignore the team console: set admission.teamConsole in the release that installs
      them'' : (variables.requester == '''' ? ''spec.requestedBy is missing'' : ''spec.requestedBy
      is '' + variables.requester + '', which is not your user name'') + '': set it
      to '' + variables.caller + '', the user who creates the replay'''
  - expression: request.operation != 'CREATE' || !has(object.spec.approval)
    message: 'a DlqReplay can''t be created with its approval: leave it out, and let
      another user add it to the plan'
  - expression: request.operation != 'UPDATE' || variables.requester == oldObject.spec.?requestedBy.orValue('')
    message: 'spec.requestedBy never changes: create a new DlqReplay'
  - expression: '!variables.isApproved || variables.requester != '''''
    message: 'this replay has no requester: create a new DlqReplay, with spec.requestedBy'
  - expression: '!variables.isApproved || variables.approver == variables.caller'
    message: 'spec.approval.approvedBy must be the user who approves the replay: set
      it to your own user name'
    messageExpression: '''spec.approval.approvedBy is '' + variables.approver + '',
      which is not your user name: set it to '' + variables.caller + '', the user who
      approves'''
  - expression: '!variables.isApproved || variables.approver != variables.requester'
    message: 'the requester may not approve their own replay: let another user approve'
  - expression: '!variables.isApproved || authorizer.group(''redrive.dev'').resource(''dlqreplays'')
      .namespace(object.metadata.namespace).name(object.metadata.name).check(''approve'').allowed()'
    message: 'you may not approve replays in this namespace: ask an administrator to
      bind the ClusterRole redrive-approver to you'
    messageExpression: 'variables.caller + '' may not approve replays in namespace ''
      + object.metadata.namespace + '': ask a user who may, or let the redrive-approver
      role be bound to '' + variables.caller'
  - expression: request.operation != 'UPDATE' || !has(oldObject.spec.approval) || has(object.spec.approval)
      && object.spec.approval == oldObject.spec.approval
    message: 'an approval never changes once set: set cancel, and create a new DlqReplay'
  - expression: request.userInfo.username != 'redrive:console' || request.userInfo.extra['redrive.dev/user'].map(name,
      name != '') == [true]
    message: the team console must name exactly one user in the extra field redrive.dev/user
  - expression: '!variables.isApproved || !variables.approver.endsWith('' (team console)'')'
    message: 'approval in the team console is off: use redrive approve, or set the chart
      value console.approvals.names'
  - expression: '!variables.isApproved || !variables.requester.endsWith('' (team console)'')'
    message: 'this replay was requested in the team console while console.approvals.names
      was not set, so any approver could be its requester: request it again with redrive
      replay'
  - expression: '!variables.isApproved || !variables.approver.matches(r''(?i)^\Q'' +
      variables.requester.replace(r''\E'', r''\e'') + r''\E$'')'
    message: 'the names of requester and approver differ only in letter case: let another
      user approve'
  - expression: request.operation != 'CREATE' || !has(object.spec.requesterAccount)
      || request.userInfo.username == 'redrive:console'
    message: 'only the team console sets spec.requesterAccount: leave it out'
  - expression: request.operation != 'UPDATE' || object.spec.?requesterAccount == oldObject.spec.?requesterAccount
    message: 'spec.requesterAccount never changes: create a new DlqReplay'
  - expression: '!variables.isApproved || !has(object.spec.approval.approverAccount)
      || request.userInfo.username == ''redrive:console'''
    message: 'only the team console sets spec.approval.approverAccount: leave it out'
  - expression: '!variables.isApproved || !has(object.spec.requesterAccount) || has(object.spec.approval.approverAccount)
      || request.userInfo.username != ''redrive:console'''
    message: 'this team console does not report the approver''s account: upgrade it,
      or use redrive approve'
  - expression: '!variables.isApproved || !has(object.spec.requesterAccount) || object.spec.approval.?approverAccount
      != object.spec.?requesterAccount'
    message: 'the approver''s account has requested this replay: let another user approve'
  variables:
  - expression: 'request.userInfo.username != ''redrive:console'' ? request.userInfo.username
      : request.userInfo.extra[''redrive.dev/user''][0] + (''redrive.dev/names'' in
      request.userInfo.extra ? '''' : '' (team console)'')'
    name: caller
  - expression: object.spec.?requestedBy.orValue('')
    name: requester
  - expression: object.spec.?approval.?approvedBy.orValue('')
    name: approver
  - expression: request.operation == 'UPDATE' && has(object.spec.approval) && !has(oldObject.spec.approval)
    name: isApproved
---
