{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "federation.region" . | quote }}
  labels: {{- merge (deepCopy .Values.serviceMonitor.labels) (include "federation.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  # The rules in deploy/observe expect the job `federation`.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "federation.selector" . | nindent 6 }}
  endpoints:
    - port: metrics
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- with .Values.serviceMonitor.tokenSecret }}
      authorization: {credentials: {name: {{ quote . }}, key: token}}
      {{- end }}
{{- end }}
