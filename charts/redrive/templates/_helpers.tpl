{{- define "redrive.name" -}}
{{- .Values.nameOverride | default .Chart.Name | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{/* The prefix of object names. It has at most 50 characters, to leave room for suffixes. */}}
{{- define "redrive.fullname" -}}
{{- $name := include "redrive.name" . -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 50 | trimSuffix "-" -}}
{{- else if contains $name .Release.Name -}}
{{- .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 50 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{/* Selects the operator's pods. Replay workers can have the same app.kubernetes.io/name, but another component. */}}
{{- define "redrive.selector" -}}
app.kubernetes.io/name: {{ include "redrive.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: controller
{{- end -}}

{{/* Selects the pods of replay workers by the labels that the operator sets. */}}
{{- define "redrive.workerSelector" -}}
app.kubernetes.io/name: redrive
app.kubernetes.io/component: replay-worker
{{- end -}}

{{- define "redrive.labels" -}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
app.kubernetes.io/name: {{ include "redrive.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/part-of: redrive
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/*
The metadata of an object. Parameters: root, name; namespace (omitted for a cluster-wide object); labels and
annotations in addition to the common ones.
*/}}
{{- define "redrive.metadata" -}}
name: {{ .name }}
{{- with .namespace }}
namespace: {{ . }}
{{- end }}
labels:
  {{- mustMerge (include "redrive.labels" .root | fromYaml) (.labels | default dict) .root.Values.commonLabels | toYaml | nindent 2 }}
{{- with mustMerge (dict) (.annotations | default dict) .root.Values.commonAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "redrive.image" -}}
{{- $image := .Values.image -}}
{{- $registry := .Values.global.imageRegistry | default $image.registry -}}
{{- if $registry }}{{ $registry }}/{{ end -}}
{{- $image.repository -}}
{{- if $image.digest }}@{{ $image.digest }}{{ else }}:{{ $image.tag | default .Chart.AppVersion }}{{ end -}}
{{- end -}}

{{/*
The pull policy that the values ask for, if any. IfNotPresent is in every copy of the default values, so it is no
consent to pull the placeholder.
*/}}
{{- define "redrive.chosenPullPolicy" -}}
{{- $image := .Values.image -}}
{{- if and $image.pullPolicy (ne $image.pullPolicy "IfNotPresent") -}}
{{- $image.pullPolicy -}}
{{- else if and $image.trustPlaceholder (hasPrefix "ghcr.io/" (include "redrive.image" .)) -}}
IfNotPresent
{{- end -}}
{{- end -}}

{{/*
The image of a checkout has a placeholder as its name, and the owner of that account could supply any binary. By
default it therefore runs only if it is on the node. The operator has the same rule for replay workers.
*/}}
{{- define "redrive.pullPolicy" -}}
{{- $isPlaceholder := regexMatch "^(ghcr\\.io/)?redrive/redrive:[^@]*$" (include "redrive.image" .) -}}
{{- include "redrive.chosenPullPolicy" . | default ($isPlaceholder | ternary "Never" "IfNotPresent") -}}
{{- end -}}

{{/* All pull secrets, including the global ones, as objects and without duplicates. */}}
{{- define "redrive.pullSecrets" -}}
{{- $secrets := list -}}
{{- range concat .Values.imagePullSecrets .Values.global.imagePullSecrets -}}
{{- $secrets = append $secrets (kindIs "map" . | ternary . (dict "name" .)) -}}
{{- end -}}
{{- if $secrets -}}
imagePullSecrets:
  {{- $secrets | uniq | toYaml | nindent 2 }}
{{- end -}}
{{- end -}}

{{- define "redrive.account" -}}
{{- $fallback := .Values.serviceAccount.create | ternary (include "redrive.fullname" .) "default" -}}
{{- .Values.serviceAccount.name | default $fallback -}}
{{- end -}}

{{/* The admission policies identify replay workers by this name. */}}
{{- define "redrive.workerAccount" -}}redrive-replay-worker{{- end -}}

{{/* A probe, from bindAddress, a path, and a port's name and number. The kubelet uses the pod's address, which bindAddress
can exclude, and Pod Security forbids another host. */}}
{{- define "redrive.probe" -}}
{{- if has (first .) (list "0.0.0.0" "[::]") -}}
httpGet:
  path: {{ index . 1 }}
  port: {{ index . 2 }}
{{- else -}}
exec:
  command: {{ list "/redrive" "probe" (printf "%s:%v" (first .) (index . 3)) (index . 1) | toJson }}
{{- end -}}
{{- end -}}

{{/* The annotation of a service account for IRSA, as YAML. */}}
{{- define "redrive.awsAnnotations" -}}
{{- with (.Values.aws).roleArn -}}
eks.amazonaws.com/role-arn: {{ quote . }}
{{- end -}}
{{- end -}}
