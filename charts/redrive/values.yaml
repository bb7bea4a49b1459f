# The comment above a value is its description in README.md. A line with two ## is a heading there.
# After an edit run `make chart`, which generates that part of README.md.

## Names

# Replaces the chart's name in the names and labels of objects.
nameOverride: ""
# The prefix of object names. Empty: the release's name, followed by the chart's name if the release's name doesn't contain it.
fullnameOverride: ""
# Labels for all objects.
commonLabels: {}
# Annotations for all objects.
commonAnnotations: {}
global:
  # A registry for all charts of a parent chart. Overrides `image.registry`.
  imageRegistry: ""
  # Pull secrets for all charts of a parent chart, as names or as `{name: …}`. They are added to `imagePullSecrets`.
  imagePullSecrets: []

## CRDs

crds:
  # Whether the chart installs and upgrades the CRDs of RetryPipeline, DlqReplay, ReplayHistory, AuditRecordSet and CauseNoteSet. Only one release in a cluster may do so.
  enabled: true
  # Whether the CRDs, and with them all pipelines, replays, histories and notes, are kept when the release is uninstalled.
  keep: true

## Image

image:
  # The registry. The chart of a release names its image. In a checkout, the name is a placeholder: build the image, and name your own registry. Empty: the default registry of the container runtime.
  registry: ghcr.io
  # The name of the image in the registry.
  repository: redrive/redrive
  # The tag. Empty: the operator version that the chart is made for.
  tag: ""
  # The digest, as `sha256:…`. Overrides the tag.
  digest: ""
  # When Kubernetes pulls the image: `IfNotPresent`, `Always` or `Never`. `Always` and `Never` also apply to replay workers, unless `replays.image` is set. The placeholder is pulled only with `Always`, a digest or `image.trustPlaceholder`.
  pullPolicy: IfNotPresent
  # Whether the placeholder is pulled like any other image. Only a release from the repository of that name sets it.
  trustPlaceholder: false
# Pull secrets for the pods of the operator and the replay workers, as names or as `{name: …}`.
imagePullSecrets: []

## Namespaces and brokers

# The namespaces whose pipelines and replays the operator manages. Empty: all. With a list, the operator has Roles in these namespaces, and no ClusterRole except that of `rbac.readPolicies`.
watchNamespaces: []
# The cluster id in the ownership markers on the broker, and in the external ids of AWS roles. Empty: the UID of the namespace kube-system. Never change it while pipelines exist.
clusterId: ""
# How often the operator compares each pipeline with its broker.
pollInterval: 60s
# The share of each broker's time that polls and scans may take, in percent. Above this limit they run less often. 100 disables the limit.
brokerTimePercent: 5
# How long a deletion waits for a broker or a Secret that can't be reached. The operator then removes the finalizer, and lists the objects left on the broker in an event.
releaseAfter: 10m
# How long a queue may hold dead letters without passing one on, before the pipeline reports DeadLettersStuck.
stuckAfter: 5m
# The minimum time between two scans of a dead-letter queue, which report the causes of its messages. 0s disables these scans.
surveyInterval: 5m
# Allow brokers at loopback, link-local, metadata and API server addresses. For development only: every user who may write a Secret can then reach these addresses through the operator.
allowLocalBrokers: false
rabbitmqClusters:
  # Whether pipelines may refer to RabbitmqClusters. The operator then has the right to read them, and Services and Secrets in the same namespaces.
  enabled: true
  # The namespaces of the RabbitmqClusters. Empty: those in which the operator manages pipelines. With a list, the operator may read them only there. In namespaces that `watchNamespaces` doesn't list, it then detects a change at the next poll instead of immediately.
  namespaces: []
  # Ignore the annotation `redrive.dev/grants`: every namespace that a RabbitmqCluster lists in `rabbitmq.com/topology-allowed-namespaces` may use the whole cluster.
  clusterWideRights: false
brokerEvents:
  # Connection Secrets, as `NAMESPACE/NAME`, with which the operator reads RabbitMQ's events, to detect changes immediately. RabbitmqClusters need none. Never use a tenant's Secret: events show all vhosts.
  secrets: []
  # The vhost of the exchange `amq.rabbitmq.event` on these brokers.
  vhost: /
aws:
  # For pipelines on SQS or MSK, with IRSA: the IAM role of the service accounts of the operator, the replay workers and, with `console.awsRoles`, the team console. It needs only `sts:AssumeRole`. Every user who may create or enter pods in the release's namespace can use it. EKS Pod Identity needs no value here.
  roleArn: ""

## Replays

replays:
  # Where replay workers run: `job`, each in the pod of a Job, or `in-process`, inside the operator.
  runner: job
  # The full name of the replay workers' image. Empty: the operator's image.
  image: ""
  # The memory limit of a replay worker, in `Mi` or `Gi` and at least `64Mi`. Empty: `256Mi`.
  memory: ""
  # Run replay workers on the node's network, for clusters without a pod network.
  hostNetwork: false
  # A pod template that is merged into the pod of each replay worker, whose container is named `worker`. It starts with the operator's `nodeSelector`, `tolerations`, node affinity, `priorityClassName`, `podLabels`, `commonLabels` and `podAnnotations`. Labels and annotations here are added, and other fields replace the operator's.
  podTemplate: {}
  audit:
    # The vhost of the stream `redrive.audit`, which keeps a record of each moved message. Empty: each DlqReplay keeps its first records in its status.
    vhost: ""
    # Instead of `vhost`, with a Secret for Kafka: the topic that keeps these records, such as `redrive.audit`. With a Secret for NATS: the stream, such as `REDRIVE_AUDIT`.
    topic: ""
    # The connection Secret of the audit stream, in the namespace of the release.
    secret: ""
  # Accept approvals even if the admission policies that verify the approver are not in force. For development only.
  allowUnverifiedApproval: false
  serviceAccount:
    # Whether the chart creates the service account of the replay workers. Its name is always `redrive-replay-worker`, because the admission policies identify replay workers by this name.
    create: true
    # Annotations of the replay workers' service account.
    annotations: {}

## Rights

serviceAccount:
  # Whether the chart creates the operator's service account.
  create: true
  # The name of the operator's service account. Empty: the prefix of object names, or `default` if the chart doesn't create the account.
  name: ""
  # Annotations of the operator's service account.
  annotations: {}
rbac:
  # Whether the chart creates the roles and role bindings of the operator, its replay workers and the team console.
  create: true
  # Only with `watchNamespaces` or `console.enabled`: create a Role in the namespace `default`, with which the operator or the console reads the API server's address, to refuse it as a broker. Without the Role it uses the address in the pod's environment.
  apiServerAddress: true
  # Only with `watchNamespaces`: create a ClusterRole, with which the operator reads the admission policies by name. Without it a replay that needs an approval ends as ApprovalUnverifiable.
  readPolicies: false
  # Whether the operator may list and watch pods, wherever it manages pipelines. A pipeline's `consumerSelector` needs that. The right also shows the environment variables of those pods.
  watchPods: false
people:
  # Whether the chart creates the roles for users: redrive-pipeline-viewer, redrive-viewer, redrive-inspector, redrive-body-reader, redrive-restorer, redrive-requester, redrive-approver, redrive-pipeline-editor and redrive-pipeline-guard. They are ClusterRoles, and with `watchNamespaces` also Roles in these namespaces. A release with `watchNamespaces` and neither CRDs nor admission policies has only the Roles.
  create: true
  # Whether the built-in role view includes redrive-pipeline-viewer, and the built-in roles edit and admin also include redrive-requester and redrive-pipeline-editor. None of the three includes the verbs approve, guard, inspect and read-bodies.
  aggregate: true

## Admission policies

admission:
  # `Deny` refuses requests that violate the admission policies. `Warn` accepts them with a warning, and the operator then accepts no approvals. `Off` installs no policies.
  mode: Deny
  # The weakest `replayPolicy` that pipelines may have in namespaces without the annotation `redrive.dev/replay-floor`, such as `requireApproval=true`. Empty: no limit.
  clusterFloor: ""
  # Whether an admission policy fills in the requester's name if a replay omits it: `Auto` if the API server supports it (Kubernetes 1.36), `Always` or `Never`.
  stampRequester: Auto
  # Whether the policies accept user names from the team console of another release. `console.enabled` implies it.
  teamConsole: false

## Team console

console:
  # Whether the chart installs the team console: https://github.com/redrive/redrive/blob/main/docs/install/team-console.md. Its pod shares the operator's image, security contexts, `nodeSelector`, `tolerations`, node affinity, `priorityClassName`, `podLabels`, `podAnnotations`, `bindAddress` and `allowLocalBrokers`.
  enabled: false
  # The URL that users open, without a path, such as `https://redrive.example.com`.
  url: ""
  # The name of the cluster on each page. Empty: the host of `url`.
  clusterName: ""
  oidc:
    # The issuer URL of the OIDC provider.
    issuer: ""
    # The client id. The client's redirect URI is `url`, followed by `/auth/callback`.
    clientId: ""
    # The Secret with the key `clientSecret`, in the namespace of the release.
    secretName: ""
    # The Secret with the key `ca.crt`, if the provider has a private CA.
    caSecretName: ""
    # The scopes to request. Empty: `openid`, `email`, `profile`, and `groupsClaim` if the provider has such a scope. If the provider refuses these, the console retries with fewer.
    scopes: []
    # The claim with the user's name. With `approvals.names: SameAsCluster`, users must not be able to change it.
    usernameClaim: email
    # A prefix for that name, such as the one that the API server adds.
    usernamePrefix: ""
    # The claim with the user's groups.
    groupsClaim: groups
  # Seconds until a user has to pass through the provider again.
  sessionSeconds: 3600
  # The provider's groups whose members may sign in. Bind roles to them as `redrive:GROUP`.
  groups: []
  # The connection Secrets with which the console may read dead letters, by namespace, such as `{shop: [rabbit-replay]}`.
  secrets: {}
  # The roles of pipelines on SQS or MSK with which the console may read dead letters, by namespace, such as `{shop: ["arn:aws:iam::111122223333:role/orders"]}`.
  awsRoles: {}
  # Further namespaces to search for users who may not list pipelines cluster-wide, in addition to those of `secrets`, `awsRoles` and `watchNamespaces`.
  namespaces: []
  approvals:
    # How names in the console correspond to names in the cluster. `SameAsCluster`: claim and prefix give each user's name in the cluster. `ConsoleOnly`: no user of the console can also request or approve with kubectl. Empty: the console can't approve, and its requests can't be approved.
    names: ""
  # The port of the pod, for pages and probes. The Service has port 80.
  port: 8080
  # The memory for all scans of queues together, in MiB. One scan takes at most a quarter.
  scanMemoryMiB: 256
  # The minimum time between two scans of one queue, in seconds.
  minScanIntervalSeconds: 30
  # Resources of the console. The memory limit must be at least 256 MiB above `scanMemoryMiB`.
  resources:
    requests:
      cpu: 50m
      memory: 128Mi
    limits:
      memory: 512Mi
  # Run the console on the node's network. `port` must be free on the node.
  hostNetwork: false
  # Additional environment variables of the console's container.
  extraEnv: []
  ingress:
    # Whether the chart creates an Ingress for the host of `url`.
    enabled: false
    # The class of the Ingress. Empty: the cluster's default.
    className: ""
    # The Secret with the certificate. Empty: the ingress controller supplies it.
    tlsSecretName: ""
    # Annotations of the Ingress.
    annotations: {}
  httpRoute:
    # Whether the chart creates an HTTPRoute for the host of `url`. It needs the Gateway API.
    enabled: false
    # The HTTPS listeners of Gateways, as `parentRefs` in an HTTPRoute.
    parentRefs: []
    # The route's `timeouts.request`, which limits the duration of an export, or `Omit` for a gateway that refuses this field. Empty: `1h`, but `Omit` on GKE.
    requestTimeout: ""
  networkPolicy:
    # With `networkPolicy.enabled`: the clients that may connect, such as the ingress controller, as `from` in a NetworkPolicy. Empty: all.
    from: []
    provider:
      # Ports of the OIDC provider.
      ports:
        - 443
      # Addresses of the OIDC provider. Empty: all.
      to: []

## Pods

# Pods of the operator. One is the leader, the others are standbys. A standby needs little memory. When the leader's node is drained, a standby takes over within seconds, without waiting for a new pod.
replicas: 2
leaderElection:
  # Whether the pods elect a leader with a Lease. Without it `replicas` can be at most 1.
  enabled: true
  # The name of the Lease. Empty: the prefix of object names.
  leaseName: ""
# The update strategy of the Deployment. Empty: Kubernetes starts a new pod before it stops an old one. With `hostNetwork`, or without leader election, it stops the old one first.
strategy: {}
# Resources of the operator. https://github.com/redrive/redrive/blob/main/docs/reference/benchmarks.md has the measured needs of 100 and 1,000 pipelines.
resources:
  requests:
    cpu: 50m
    memory: 96Mi
  limits:
    memory: 256Mi
# Security context of the operator's pods. The defaults comply with the Pod Security Standard `restricted` and OpenShift's `restricted-v2`. The image's user is 65532.
podSecurityContext:
  runAsNonRoot: true
  seccompProfile:
    type: RuntimeDefault
# Security context of the operator's container.
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop:
      - ALL
podDisruptionBudget:
  # Whether the chart creates a PodDisruptionBudget if there are two or more replicas.
  enabled: true
  # How many pods may be unavailable, as a number or a percentage.
  maxUnavailable: 1
# The priority class of the operator's pods.
priorityClassName: ""
# How Kubernetes distributes the operator's pods. A constraint without a `labelSelector` gets that of these pods.
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
# Labels that a node must have to run the operator's pods.
nodeSelector:
  kubernetes.io/os: linux
# Affinity of the operator's pods.
affinity: {}
# Tolerations of the operator's pods.
tolerations: []
# Run the operator's pods on the node's network. `metrics.port` and `health.port` must be free on the node.
hostNetwork: false
# The DNS policy of the operator's pods. Empty: the default of Kubernetes, or ClusterFirstWithHostNet with `hostNetwork`.
dnsPolicy: ""
# Seconds that a pod has to finish its current work before Kubernetes kills it. The operator needs at most 20.
terminationGracePeriodSeconds: 30
# Labels of the operator's pods.
podLabels: {}
# Annotations of the operator's pods.
podAnnotations: {}
# The listen address for metrics and health probes. In a cluster with only IPv6 use `"[::]"`.
bindAddress: 0.0.0.0
health:
  # The port of `/livez` and `/readyz`.
  port: 8081
log:
  # The log filter, such as `info` or `redrive=debug,kube=warn`.
  filter: info
  # The log format: `json` or `text`.
  format: json

## Metrics, alerts, dashboards

metrics:
  # Whether the operator serves metrics. The chart then creates a Service for them.
  enabled: true
  # The port of `/metrics`.
  port: 8080
  service:
    # Annotations of the Service.
    annotations: {}

traces:
  # The URL of a collector that receives traces by OTLP over HTTP, such as `http://collector.observability:4318`. Empty: the operator sends no traces. Set headers, sampling and attributes in OpenTelemetry's own variables, with `extraEnv` or, from a Secret, with `extraEnvFrom`.
  endpoint: ""

serviceMonitor:
  # Whether the chart creates a ServiceMonitor. It needs the Prometheus operator.
  enabled: false
  # The namespace of the ServiceMonitor. Empty: that of the release.
  namespace: ""
  # Labels by which Prometheus selects the ServiceMonitor.
  labels: {}
  # How often Prometheus scrapes the metrics. Empty: the default of Prometheus.
  interval: ""
  # The timeout of a scrape. Empty: the default of Prometheus.
  scrapeTimeout: ""
  # Keep the labels of Redrive's metrics if Prometheus adds labels with the same names.
  honorLabels: true
  # Relabelings of targets.
  relabelings: []
  # Relabelings of series.
  metricRelabelings: []
prometheusRule:
  # Whether the chart creates a PrometheusRule with the alerts and recording rules in `rules/`. It needs the Prometheus operator.
  enabled: false
  # The namespace of the PrometheusRule. Empty: that of the release.
  namespace: ""
  # Labels by which Prometheus selects the PrometheusRule.
  labels: {}
  # Labels for all alerts.
  alertLabels: {}
  # The address of your copy of `docs/runbooks`. Each alert's `runbook_url` adds a page and an anchor, such as `/outage.md#redriveoutage`. Empty: the project's repository.
  runbookBaseUrl: ""
  # Which alerts the chart creates: `All`, or `Essential` for only those that page, report lost messages or need a decision. An entry in `alerts` adds its alert to the preset, and `disabled` removes alerts from it.
  preset: All
  # Names of alerts to omit.
  disabled: []
  # Changes to single alerts, by the alert's name: `enabled`, `severity`, `for`, `threshold` (the number that the alert's expression compares with last), `labels`, `annotations`. For example, `threshold` is 3600 seconds since the first failure for RedriveNewCause, 0.8 of the retention for RedriveDeadLettersExpiring, and 900 seconds to deliver the backlog for RedriveBacklogSlow.
  alerts: {}
  # Additional groups of rules.
  extraGroups: []
dashboards:
  # Whether the chart creates a ConfigMap for each dashboard, for Grafana's sidecar.
  enabled: false
  # The namespace of the ConfigMaps. Empty: that of the release.
  namespace: ""
  # The label by which the sidecar finds the ConfigMaps.
  label: grafana_dashboard
  # The value of that label.
  labelValue: "1"
  # The annotation that names the folder in Grafana.
  folderAnnotation: grafana_folder
  # The folder in Grafana. Empty: no annotation.
  folder: Redrive
  # Additional labels of the ConfigMaps.
  labels: {}
  # Additional annotations of the ConfigMaps.
  annotations: {}

## Network policies

networkPolicy:
  # Whether the chart creates NetworkPolicies for the pods of the operator, the replay workers and the team console. Off by default, because they would block a broker that uses an unusual port.
  enabled: false
  dns:
    # Ports of the DNS servers, for UDP and TCP. OpenShift's listen on 5353.
    ports:
      - 53
      - 5353
    # Addresses of the DNS servers, as `to` in a NetworkPolicy. Empty: all.
    to: []
  apiServer:
    # Ports of the API server, including the port behind its Service.
    ports:
      - 443
      - 6443
    # Addresses of the API server. Empty: all.
    to: []
  brokers:
    # Ports of the brokers: the management API and AMQP, each without and with TLS. Managed brokers serve the management API on 443, which SQS, STS and Lambda use too. NATS uses 4222. For Kafka, add the ports of its listener and of any schema registry.
    ports:
      - 443
      - 15672
      - 15671
      - 5672
      - 5671
      - 4222
    # Addresses of the brokers. Empty: all.
    to: []
  # Allow egress to the agent of EKS Pod Identity.
  podIdentity: false
  collector:
    # Ports of the pods behind `traces.endpoint`. They are used only if that is set.
    ports:
      - 4318
    # Addresses of the collector. Empty: all.
    to: []
  metrics:
    # Clients that may read the metrics, as `from` in a NetworkPolicy. Empty: all.
    from: []
  # Additional ingress rules for the operator's pods.
  extraIngress: []
  # Additional egress rules for the pods of the operator, the replay workers and the team console.
  extraEgress: []

## Extras

# Additional environment variables of the operator's container. They replace those of the chart with the same names.
extraEnv: []
# Additional sources of environment variables.
extraEnvFrom: []
# Additional arguments of `redrive controller`.
extraArgs: []
# Additional volumes of the operator's pods.
extraVolumes: []
# Where the operator's container mounts these volumes.
extraVolumeMounts: []
# Additional objects, each as an object or as a string with a Helm template.
extraObjects: []
