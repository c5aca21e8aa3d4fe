{{- /* A Service for each gateway, and one with the number 0 for the first connection of a client. */ -}}
{{- $region := include "federation.region" . }}
{{- $external := .Values.external }}
{{- if ne $external.type "None" }}
{{- range $n := until (int (add1 .Values.replicas)) }}
{{- $target := ternary (printf "%s-%d" $region $n) "bootstrap" (gt $n 0) }}
{{- $name := printf "%s-external-%s" $region (trimPrefix (printf "%s-" $region) $target) }}
{{- $host := printf "%s.%s" $target $external.domain }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "federation.labels" $ | nindent 4 }}
  {{- $dns := ternary (dict "external-dns.alpha.kubernetes.io/hostname" $host) (dict) (eq $external.type "LoadBalancer") }}
  annotations: {{- merge $dns $external.annotations | toYaml | nindent 4 }}
spec:
  type: {{ ternary "ClusterIP" $external.type (eq $external.type "TLSRoute") }}
  {{- if eq $external.type "LoadBalancer" }}
  # Keeps the addresses of clients, unless the load balancer is a proxy.
  externalTrafficPolicy: Local
  {{- end }}
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  # Clients are sent to a gateway while the broker in its pod still catches up.
  publishNotReadyAddresses: {{ gt $n 0 }}
  selector:
    {{- include "federation.selector" $ | nindent 4 }}
    {{- if gt $n 0 }}
    statefulset.kubernetes.io/pod-name: {{ $target }}
    {{- end }}
  ports:
    - name: kafka
      port: {{ int $external.port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.port $n }}
      {{- end }}
{{- if eq $external.type "TLSRoute" }}
---
apiVersion: gateway.networking.k8s.io/{{ ternary "v1" "v1alpha2" ($.Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/TLSRoute") }}
kind: TLSRoute
metadata:
  name: {{ $name }}
  labels: {{- include "federation.labels" $ | nindent 4 }}
spec:
  parentRefs: {{ toJson $external.parentRefs }}
  hostnames: [{{ $host }}]
  rules:
    - backendRefs: [{name: {{ $name }}, port: {{ int $external.port }}}]
{{- end }}
{{- end }}
{{- end }}
