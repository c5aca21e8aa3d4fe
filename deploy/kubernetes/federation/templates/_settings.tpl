{{/* The configuration that all pods share. It does not depend on their number, so adding a pod restarts no other one. */}}
{{- define "federation.config" -}}
{{ mustMergeOverwrite (include "federation.ownSettings" . | fromYaml) (deepCopy .Values.config) | toYaml }}
{{- end }}

{{- define "federation.ownSettings" -}}
{{- $region := include "federation.region" . }}
bind: "*"
data: /data
metrics: "*:9464"
tls: {certificate: /etc/federation/tls/tls.crt, key: /etc/federation/tls/tls.key, authority: /etc/federation/tls/ca.crt}
control-nodes:
  {{- range $entry := .Values.controlNodes | default (list (dict "region" $region "domain" .Values.peers.domain)) }}
  {{- range $n := untilStep 1 (int (add1 ($entry.votes | default 3))) 1 }}
  {{ $entry.region }}-{{ $n }}: {{ $entry.region }}-{{ $n }}.{{ $entry.domain | default (printf "%s.%s" $entry.region (include "federation.namespaceDomain" $)) }}
  {{- end }}
  {{- end }}
{{- if .Values.witness }}
region: {{ $region }}-1
roles: [witness]
{{- else }}
region: {{ $region | quote }}
{{- if .Values.config.kafka }}
cluster: kafka
{{- else }}
broker:
  controllers:
    {{- range $n := list 1 2 3 }}
    - {{ $n }}@{{ $region }}-{{ $n }}.{{ include "federation.podDomain" $ }}:19092
    {{- end }}
  listeners: {internal: {security: mtls}}
{{- end }}
control:
  # All pods are alike: the ledger says which one is the active control node.
  standby: true
  operators: /etc/federation/operators/operators
  listeners: {api: {security: mtls}}
registry: {tenants: /etc/federation/config/registry-tenants.json, listeners: {registry: {security: mtls}}}
quota: {listeners: {quota: {security: mtls}}}
# The address without TLS is only for `kubectl port-forward`, so tenants get the one with TLS.
http: {listeners: {https: {}, grpc: {security: tls}, http: {bind: "127.0.0.1:8080"}}}
gateway:
  listeners:
    internal: {bind: "*:9093", security: sasl}
    {{- if ne .Values.external.type "None" }}
    # The client configurations that `fed` prints have the first listener by name.
    external:
      bind: "*:9094"
      security: sasl
      {{- if .Values.external.tlsSecret }}
      certificate: /etc/federation/external/tls.crt
      key: /etc/federation/external/tls.key
      {{- end }}
      {{- if .Values.external.proxyProtocol }}
      proxy-protocol: true
      proxy-networks: {{ toJson .Values.external.proxyNetworks }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}

{{/* Empty if all pods of the cluster may read the metrics. Those of a witness name no tenant. */}}
{{- define "federation.metricsNeedToken" -}}
{{- if and (not .Values.witness) (ne (toString .Values.metricsSecurity) "open") }}true{{ end }}
{{- end }}

{{/* The settings that differ between the pods, and the secret ones. */}}
{{- define "federation.env" -}}
{{- $peer := printf "$(POD_NAME).%s" (include "federation.peerDomain" .) -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: POD_INDEX, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
- {name: HOME, value: /tmp}
- {name: FED_HOST, value: "$(POD_NAME).{{ include "federation.podDomain" . }}"}
- {name: FED_CONTROL_LISTENERS_PEERS_ADVERTISE, value: {{ quote $peer }}}
{{- if not .Values.witness }}
- {name: FED_NODE, value: "$(POD_NAME)"}
{{- /* Not in the ConfigMap: during an upgrade, pods of the previous image would refuse the setting. */}}
{{- if include "federation.metricsNeedToken" . }}
- {name: FED_METRICS_SECURITY, value: operators}
{{- end }}
{{- if not .Values.config.kafka }}
- {name: FED_BROKER_ID, value: "$(POD_INDEX)"}
{{- end }}
- {name: FED_GATEWAY_NUMBER, value: "$(POD_INDEX)"}
- {name: FED_LINK_LISTENERS_LINK_ADVERTISE, value: {{ quote $peer }}}
- {name: FED_GATEWAY_LISTENERS_INTERNAL_ADVERTISE_INSIDE, value: {{ quote $peer }}}
{{- $variables := keys .Values.secretVariables }}
{{- range .Values.env }}{{ $variables = append $variables .name }}{{ end }}
{{- /* A process does not start with a rack that differs from its zone. */}}
{{- if not (or (dig "broker" "rack" "" .Values.config) (has "FED_BROKER_RACK" $variables) (has "FED_ZONE" $variables)) }}
{{- /* Only some clusters copy the zone from the node to the pod. Otherwise the variable is empty, and counts as not set. */}}
- {name: FED_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
{{- end }}
{{- with .Values.external }}
{{- if eq .type "NodePort" }}
- {name: FED_GATEWAY_LISTENERS_EXTERNAL_ADVERTISE, value: "{{ .domain }}:{{ div .port 10 }}$(POD_INDEX)"}
{{- else if ne .type "None" }}
- {name: FED_GATEWAY_LISTENERS_EXTERNAL_ADVERTISE, value: "$(POD_NAME).{{ .domain }}:{{ int .port }}"}
{{- end }}
{{- if ne .type "None" }}
- {name: FED_GATEWAY_LISTENERS_EXTERNAL_ADVERTISE_INSIDE, value: {{ quote $peer }}}
{{- end }}
{{- end }}
{{- if .Values.redis.enabled }}
- {name: REDIS_PASSWORD, valueFrom: {secretKeyRef: {name: {{ include "federation.redisSecret" . | quote }}, key: password}}}
- {name: FED_QUOTA_STORE, value: "{{ include "federation.region" . }}-redis.{{ include "federation.namespaceDomain" . }}:6379,password=$(REDIS_PASSWORD)"}
{{- end }}
{{- end }}
{{- range $name, $source := .Values.secretVariables }}
- {name: {{ $name }}, valueFrom: {secretKeyRef: {{ toJson $source }}}}
{{- end }}
{{- range .Values.env }}
- {{ toJson . }}
{{- end }}
{{- end }}
