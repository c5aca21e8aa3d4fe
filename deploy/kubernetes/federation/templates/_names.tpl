{{- define "federation.region" -}}
{{ .Values.region | default .Release.Name }}
{{- end }}

{{- define "federation.replicas" -}}
{{ ternary 1 (int .Values.replicas) .Values.witness }}
{{- end }}

{{/* The domain of the cluster's Services in this namespace. */}}
{{- define "federation.namespaceDomain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The domain in which the region's own processes find its pods. */}}
{{- define "federation.podDomain" -}}
{{ include "federation.region" . }}.{{ include "federation.namespaceDomain" . }}
{{- end }}

{{/* The domain in which other regions find its pods. */}}
{{- define "federation.peerDomain" -}}
{{ .Values.peers.domain | default (include "federation.podDomain" .) }}
{{- end }}

{{- define "federation.bootstrapHost" -}}
{{ include "federation.region" . }}-bootstrap.{{ include "federation.namespaceDomain" . }}
{{- end }}

{{- define "federation.externalBootstrapHost" -}}
{{ if ne .Values.external.type "NodePort" }}bootstrap.{{ end }}{{ .Values.external.domain }}
{{- end }}

{{- define "federation.tlsSecret" -}}
{{ .Values.tls.secret | default (printf "%s-tls" (include "federation.region" .)) }}
{{- end }}

{{- define "federation.redisSecret" -}}
{{ .Values.redis.secret | default (printf "%s-redis" (include "federation.region" .)) }}
{{- end }}

{{/* The names for which the region's certificate must be valid, separated by spaces. With wildcards, more pods need no other certificate. */}}
{{- define "federation.certificateNames" -}}
*.{{ include "federation.podDomain" . }}
{{- with .Values.peers.domain }} *.{{ . }}{{ end }}
{{- if not .Values.witness }} {{ include "federation.bootstrapHost" . }}{{ end }}
{{- if and (ne .Values.external.type "None") (not .Values.external.tlsSecret) }} {{ if ne .Values.external.type "NodePort" }}*.{{ end }}{{ .Values.external.domain }}{{ end }}
{{- end }}

{{/* Labels that never change: Kubernetes refuses an upgrade that changes a selector. */}}
{{- define "federation.selector" -}}
app.kubernetes.io/name: federation
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: server
{{- end }}

{{- define "federation.redisSelector" -}}
app.kubernetes.io/name: federation
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: redis
{{- end }}

{{- define "federation.labels" -}}
app.kubernetes.io/name: federation
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{/* What the Pod Security Standard `restricted` asks of a container. */}}
{{- define "federation.restricted" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
