{{- if and .Values.redis.enabled (not .Values.witness) }}
{{- $name := printf "%s-redis" (include "federation.region" .) -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "federation.labels" . | nindent 4 }}
spec:
  replicas: 1
  # Two servers at the same time would each hand out the whole quotas.
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "federation.redisSelector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "federation.redisSelector" . | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      securityContext: {runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: redis
          image: {{ printf "%s:%s" .Values.redis.image.repository .Values.redis.image.tag | quote }}
          imagePullPolicy: {{ .Values.redis.image.pullPolicy }}
          command: [redis-server, --save, "", --appendonly, "no", --requirepass, "$(REDIS_PASSWORD)"]
          env:
            - {name: REDIS_PASSWORD, valueFrom: {secretKeyRef: {name: {{ include "federation.redisSecret" . | quote }}, key: password}}}
          ports:
            - {name: redis, containerPort: 6379}
          readinessProbe: {tcpSocket: {port: redis}, periodSeconds: 3, timeoutSeconds: {{ int .Values.probes.timeoutSeconds }}}
          resources: {{ toJson .Values.redis.resources }}
          securityContext: {{- include "federation.restricted" . | nindent 12 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "federation.labels" . | nindent 4 }}
spec:
  selector: {{- include "federation.redisSelector" . | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
---
# This Redis has no TLS, so only the region's pods may connect to it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "federation.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "federation.redisSelector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "federation.selector" . | nindent 14 }}
      ports: [{port: redis}]
{{- end }}
