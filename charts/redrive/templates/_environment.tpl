{{/* The environment variables of `redrive controller`. Empty ones, and those that extraEnv sets, are omitted. */}}
{{- define "redrive.environment" -}}
{{- $names := include "redrive.fullname" . -}}
{{- $on := dict
  "REDRIVE_WATCH_NAMESPACES" (.Values.watchNamespaces | uniq | join ",")
  "REDRIVE_CLUSTER_ID" .Values.clusterId
  "REDRIVE_POLL_INTERVAL" .Values.pollInterval
  "REDRIVE_BROKER_TIME_PERCENT" (.Values.brokerTimePercent | default "" | toString)
  "REDRIVE_RELEASE_AFTER" .Values.releaseAfter
  "REDRIVE_STUCK_AFTER" .Values.stuckAfter
  "REDRIVE_SURVEY_INTERVAL" .Values.surveyInterval
  "REDRIVE_ALLOW_LOCAL_BROKERS" (.Values.allowLocalBrokers | ternary "true" "")
  "REDRIVE_CLUSTER_WIDE_RIGHTS" (.Values.rabbitmqClusters.clusterWideRights | ternary "true" "")
  "REDRIVE_EVENTS_SECRET" (.Values.brokerEvents.secrets | join ",")
  "REDRIVE_EVENTS_VHOST" (.Values.brokerEvents.secrets | empty | ternary "" .Values.brokerEvents.vhost)
  "REDRIVE_HEALTH_ADDRESS" (printf "%s:%v" .Values.bindAddress .Values.health.port)
  "REDRIVE_METRICS_ADDRESS" (.Values.metrics.enabled | ternary (printf "%s:%v" .Values.bindAddress .Values.metrics.port) "")
  "REDRIVE_LEADER_ELECT" (.Values.leaderElection.enabled | ternary "true" "")
  "REDRIVE_LEASE_NAME" (.Values.leaderElection.enabled | ternary (.Values.leaderElection.leaseName | default $names) "")
  "REDRIVE_REPLAY_RUNNER" .Values.replays.runner
  "REDRIVE_REPLAY_IMAGE" (.Values.replays.image | default (include "redrive.image" .))
  "REDRIVE_REPLAY_MEMORY" (.Values.replays.memory | default "")
  "REDRIVE_REPLAY_SERVICE_ACCOUNT" (include "redrive.workerAccount" .)
  "REDRIVE_REPLAY_HOST_NETWORK" (.Values.replays.hostNetwork | ternary "true" "")
  "REDRIVE_REPLAY_POD_TEMPLATE" (include "redrive.workerPod" .)
  "REDRIVE_AUDIT_VHOST" (.Values.replays.audit.topic | default .Values.replays.audit.vhost)
  "REDRIVE_AUDIT_SECRET" .Values.replays.audit.secret
  "REDRIVE_ALLOW_UNVERIFIED_APPROVAL" (.Values.replays.allowUnverifiedApproval | ternary "true" "")
  "REDRIVE_LOG" .Values.log.filter
  "REDRIVE_LOG_FORMAT" .Values.log.format
  "OTEL_EXPORTER_OTLP_ENDPOINT" .Values.traces.endpoint
-}}
{{- $others := list -}}
{{- range .Values.extraEnv -}}
{{- $others = append $others .name -}}
{{- end -}}
{{- $variables := list -}}
{{- range $name, $value := $on -}}
{{- if and $value (not (has $name $others)) -}}
{{- $variables = append $variables (dict "name" $name "value" $value) -}}
{{- end -}}
{{- end -}}
{{- concat $variables .Values.extraEnv | toYaml -}}
{{- end -}}

{{/*
The pod template of replay workers, as JSON. Of the operator's affinity they get only the part about nodes: a rule that
separates the operator's pods could leave no node for a worker.
*/}}
{{- define "redrive.workerPod" -}}
{{- $labels := omit (mustMerge (dict) .Values.podLabels .Values.commonLabels) "app.kubernetes.io/name" "app.kubernetes.io/component" -}}
{{- /* Workers serve no metrics. */ -}}
{{- $annotations := omit (.Values.podAnnotations | default dict) "prometheus.io/scrape" -}}
{{- $inherited := dict
  "nodeSelector" .Values.nodeSelector
  "tolerations" .Values.tolerations
  "affinity" (pick (.Values.affinity | default dict) "nodeAffinity")
  "priorityClassName" .Values.priorityClassName
-}}
{{- $template := deepCopy (.Values.replays.podTemplate | default dict) -}}
{{- $spec := $template.spec | default dict -}}
{{- if not .Values.replays.image -}}
{{- /* The chart's own service account has the pull secrets already. */ -}}
{{- if not .Values.replays.serviceAccount.create -}}
{{- $inherited = mustMerge $inherited (include "redrive.pullSecrets" . | fromYaml) -}}
{{- end -}}
{{- with include "redrive.chosenPullPolicy" . -}}
{{- $worker := dict "name" "worker" "imagePullPolicy" . -}}
{{- $sidecars := list -}}
{{- range $spec.containers -}}
{{- if eq .name "worker" -}}
{{- $worker = mustMerge . $worker -}}
{{- else -}}
{{- $sidecars = append $sidecars . -}}
{{- end -}}
{{- end -}}
{{- $_ := set $spec "containers" (prepend $sidecars $worker) -}}
{{- end -}}
{{- end -}}
{{- range $field, $value := $inherited -}}
{{- if and $value (not (hasKey $spec $field)) -}}
{{- $_ := set $spec $field $value -}}
{{- end -}}
{{- end -}}
{{- $metadata := mustMerge ($template.metadata | default dict) (dict "labels" $labels "annotations" $annotations) -}}
{{- /* Kubernetes would expand $(NAME) in the variable. */ -}}
{{- set (set $template "metadata" $metadata) "spec" $spec | toJson | replace "$" "\\u0024" -}}
{{- end -}}

{{/* Refuses values that contradict each other. The JSON schema can't express these rules. */}}
{{- define "redrive.refuse" -}}
{{- if and (gt (int .Values.replicas) 1) (not .Values.leaderElection.enabled) -}}
{{- fail "replicas: more than one operator needs leaderElection.enabled, or all of them would write" -}}
{{- end -}}
{{- if and .Values.replays.audit.vhost .Values.replays.audit.topic -}}
{{- fail "replays.audit: set vhost for RabbitMQ or topic for Kafka, not both" -}}
{{- end -}}
{{- if ne (empty (or .Values.replays.audit.vhost .Values.replays.audit.topic)) (empty .Values.replays.audit.secret) -}}
{{- fail "replays.audit: the stream needs both vhost and secret, or on Kafka topic and secret" -}}
{{- end -}}
{{- if and .Values.metrics.enabled (eq (int .Values.metrics.port) (int .Values.health.port)) -}}
{{- fail "health.port: has to be another one than metrics.port" -}}
{{- end -}}
{{- if and .Values.serviceMonitor.enabled (not .Values.metrics.enabled) -}}
{{- fail "serviceMonitor.enabled: there is nothing to scrape without metrics.enabled" -}}
{{- end -}}
{{- if and (.Values.aws).roleArn (not (or .Values.serviceAccount.create .Values.replays.serviceAccount.create (.Values.console).awsRoles)) -}}
{{- fail "aws.roleArn: the chart creates no service account for it; annotate your own accounts instead" -}}
{{- end -}}
{{- if and .Values.rbac.readPolicies (not .Values.watchNamespaces) -}}
{{- fail "rbac.readPolicies: is only for watchNamespaces; an operator that watches all namespaces has that right" -}}
{{- end -}}
{{- end -}}
