{{- $aws := include "redrive.awsAnnotations" . | fromYaml }}
{{- if .Values.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "redrive.metadata" (dict "root" . "name" (include "redrive.account" .) "namespace" .Release.Namespace "annotations" (mustMerge (dict) (.Values.serviceAccount.annotations | default dict) $aws)) | nindent 2 }}
# The Deployment mounts the token explicitly. Other pods with this account don't get it by default.
automountServiceAccountToken: false
{{- end }}
{{- if and .Values.replays.serviceAccount.create (eq .Values.replays.runner "job") }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "redrive.metadata" (dict "root" . "name" (include "redrive.workerAccount" .) "namespace" .Release.Namespace "annotations" (mustMerge (dict) (.Values.replays.serviceAccount.annotations | default dict) $aws)) | nindent 2 }}
{{- /* The operator creates the pods of replay workers, so their pull secrets are set here. */}}
{{- with include "redrive.pullSecrets" . }}
{{ . }}
{{- end }}
{{- end }}
