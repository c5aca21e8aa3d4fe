{{- $region := include "federation.region" . -}}
# Gives each pod its name. Pods need each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $region }}
  labels:
    {{- include "federation.labels" . | nindent 4 }}
    app.kubernetes.io/component: server
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "federation.selector" . | nindent 4 }}
  ports:
    - {name: metrics, port: 9464, targetPort: metrics}
{{- if not .Values.witness }}
---
# Where clients and operators in the cluster begin.
apiVersion: v1
kind: Service
metadata:
  name: {{ $region }}-bootstrap
  labels: {{- include "federation.labels" . | nindent 4 }}
spec:
  selector: {{- include "federation.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9093, targetPort: kafka}
    - {name: https, port: 8443, targetPort: https}
    - {name: grpc, port: 8084, targetPort: grpc}
{{- end }}
{{- if .Values.peers.domain }}
{{- range $n := untilStep 1 (int (add1 (include "federation.replicas" .))) 1 }}
---
# Where other regions reach one pod. Their control nodes use the gateway to test new tenants.
apiVersion: v1
kind: Service
metadata:
  name: {{ $region }}-{{ $n }}
  labels: {{- include "federation.labels" $ | nindent 4 }}
  annotations: {{- merge (dict "external-dns.alpha.kubernetes.io/hostname" (printf "%s-%d.%s" $region $n $.Values.peers.domain)) $.Values.peers.annotations | toYaml | nindent 4 }}
spec:
  type: {{ $.Values.peers.type }}
  {{- with $.Values.peers.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  publishNotReadyAddresses: true
  selector:
    {{- include "federation.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $region }}-{{ $n }}
  ports:
    - {name: control, port: 18082, targetPort: control}
    {{- if not $.Values.witness }}
    - {name: link, port: 18080, targetPort: link}
    - {name: kafka, port: 9093, targetPort: kafka}
    {{- end }}
    {{- if ne $.Values.external.type "None" }}
    - {name: external, port: 9094, targetPort: external}
    {{- end }}
{{- end }}
{{- end }}
