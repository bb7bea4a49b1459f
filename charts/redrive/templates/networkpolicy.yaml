{{- if .Values.networkPolicy.enabled }}
{{- $policy := .Values.networkPolicy }}
{{- $name := include "redrive.fullname" . }}
---
# The kubelet's probes need no rule: they come from the node, which a NetworkPolicy can't block.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "redrive.metadata" (dict "root" . "name" $name "namespace" .Release.Namespace) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "redrive.selector" . | nindent 6 }}
  policyTypes:
    - Ingress
    - Egress
  {{- if or .Values.metrics.enabled $policy.extraIngress }}
  ingress:
    {{- if .Values.metrics.enabled }}
    - ports:
        - port: {{ .Values.metrics.port }}
          protocol: TCP
      {{- with $policy.metrics.from }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- with $policy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- else }}
  ingress: []
  {{- end }}
  egress:
    {{- include "redrive.egress" . | nindent 4 }}
    {{- if .Values.traces.endpoint }}
    {{- include "redrive.way" (dict "place" $policy.collector "protocols" (list "TCP")) | nindent 4 }}
    {{- end }}
{{- if eq .Values.replays.runner "job" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "redrive.metadata" (dict "root" . "name" (printf "%s-replay-worker" $name) "namespace" .Release.Namespace) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "redrive.workerSelector" . | nindent 6 }}
  policyTypes:
    - Ingress
    - Egress
  ingress: []
  egress:
    {{- include "redrive.egress" . | nindent 4 }}
{{- end }}
{{- end }}

{{- /* The egress rules that the operator and the replay workers share. */}}
{{- define "redrive.egress" -}}
{{- $policy := .Values.networkPolicy -}}
{{- include "redrive.way" (dict "place" $policy.dns "protocols" (list "UDP" "TCP")) }}
{{ include "redrive.way" (dict "place" $policy.apiServer "protocols" (list "TCP")) }}
{{ include "redrive.way" (dict "place" $policy.brokers "protocols" (list "TCP")) }}
{{- if $policy.podIdentity }}
- ports:
    - port: 80
      protocol: TCP
  to:
    - ipBlock: {cidr: 169.254.170.23/32}
    - ipBlock: {cidr: "fd00:ec2::23/128"}
{{- end }}
{{- with $policy.extraEgress }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "redrive.way" -}}
- ports:
    {{- range $protocol := .protocols }}
    {{- range $.place.ports }}
    - port: {{ . }}
      protocol: {{ $protocol }}
    {{- end }}
    {{- end }}
  {{- with .place.to }}
  to:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
