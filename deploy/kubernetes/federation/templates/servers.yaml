{{- $region := include "federation.region" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ quote $region }}
  labels: {{- include "federation.labels" . | nindent 4 }}
data:
  region.yaml: |
    {{- include "federation.config" . | nindent 4 }}
  {{- if not .Values.witness }}
  # Without a tenants file, every client could use the schemas of the tenant demo without a credential.
  registry-tenants.json: '{ "tenants": [ { "name": "demo" } ] }'
  {{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $region }}
  labels: {{- include "federation.labels" . | nindent 4 }}
spec:
  serviceName: {{ quote $region }}
  replicas: {{ include "federation.replicas" . }}
  ordinals: {start: 1}
  # A new cluster starts when all its controllers run. An upgrade still restarts one pod at a time, and waits until it is ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "federation.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "federation.selector" . | nindent 8 }}
        {{- with .Values.pod.labels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations: {{- merge (dict "checksum/config" (include "federation.config" . | sha256sum)) .Values.pod.annotations | toYaml | nindent 8 }}
    spec: {{- mustMergeOverwrite (include "federation.pod" . | fromYaml) (deepCopy .Values.pod.spec) | toYaml | nindent 6 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
{{- if not .Values.witness }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote $region }}
  labels: {{- include "federation.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "federation.selector" . | nindent 6 }}
{{- end }}
