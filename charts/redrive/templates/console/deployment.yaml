{{- with include "redrive.console" . | fromYaml }}
{{- $context := dict "root" $ "console" . }}
{{- $config := include "redrive.consoleConfig" $context }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "redrive.consoleMetadata" $context | nindent 2 }}
data:
  console.yaml: |
    {{- $config | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "redrive.consoleMetadata" $context | nindent 2 }}
spec:
  # Sessions are in memory, so a second pod would not know them.
  replicas: 1
  strategy:
    type: Recreate
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      {{- toYaml .selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- mustMerge (dict) .selector $.Values.podLabels $.Values.commonLabels | toYaml | nindent 8 }}
      annotations:
        {{- set (omit ($.Values.podAnnotations | default dict) "prometheus.io/scrape") "checksum/config" (sha256sum $config) | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ .name }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- with include "redrive.pullSecrets" $ }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- if .hostNetwork }}
      hostNetwork: true
      dnsPolicy: {{ $.Values.dnsPolicy | default "ClusterFirstWithHostNet" }}
      {{- end }}
      {{- range $field, $value := set (pick $.Values "nodeSelector" "tolerations" "priorityClassName") "affinity" (pick ($.Values.affinity | default dict) "nodeAffinity") }}
      {{- if $value }}
      {{- dict $field $value | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      securityContext:
        {{- toYaml $.Values.podSecurityContext | nindent 8 }}
      containers:
        - name: console
          image: {{ include "redrive.image" $ | quote }}
          imagePullPolicy: {{ include "redrive.pullPolicy" $ }}
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - console
            - --team-config=/etc/redrive/console.yaml
          {{- with .extraEnv }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: http
              containerPort: {{ .port }}
              protocol: TCP
          livenessProbe:
            {{- include "redrive.probe" (list $.Values.bindAddress "/healthz" "http" .port) | nindent 12 }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            {{- include "redrive.probe" (list $.Values.bindAddress "/readyz" "http" .port) | nindent 12 }}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            {{- toYaml .resources | nindent 12 }}
          securityContext:
            {{- toYaml $.Values.securityContext | nindent 12 }}
          volumeMounts:
            - name: config
              mountPath: /etc/redrive
              readOnly: true
      volumes:
        - name: config
          projected:
            sources:
              - configMap:
                  name: {{ .name }}
              - secret:
                  name: {{ quote .oidc.secretName }}
                  items:
                    - {key: clientSecret, path: clientSecret}
              {{- with .oidc.caSecretName }}
              - secret:
                  name: {{ quote . }}
                  items:
                    - {key: ca.crt, path: ca.crt}
              {{- end }}
{{- end }}
