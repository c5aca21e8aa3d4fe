{{/* The `spec` of the pods of a region or a witness. */}}
{{- define "federation.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
# Time to send clients to other gateways, to hand partitions over, and to write the logs to disk.
terminationGracePeriodSeconds: 120
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  # Otherwise every start changes the owner of every segment.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- if not .Values.witness }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (eq .Values.spread.zones "required") }}
    labelSelector:
      matchLabels: {{- include "federation.selector" . | nindent 8 }}
affinity:
  podAntiAffinity:
    {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "federation.selector" . | fromYaml)) }}
    {{- if eq .Values.spread.nodes "required" }}
    requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $term }}}]
    {{- end }}
{{- end }}
containers:
  - name: federation
    image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    {{- if .Values.maintenance }}
    # The first process of a container ignores SIGTERM unless it has a handler.
    command: [sh, -c, "trap exit TERM; sleep infinity & wait"]
    {{- else }}
    args: [run, --config, /etc/federation/config/region.yaml]
    {{- end }}
    env: {{- include "federation.env" . | nindent 6 }}
    ports:
      - {name: metrics, containerPort: 9464}
      - {name: control, containerPort: 18082}
      {{- if not .Values.witness }}
      - {name: link, containerPort: 18080}
      {{- if not .Values.config.kafka }}
      - {name: broker, containerPort: 19092}
      {{- end }}
      - {name: kafka, containerPort: 9093}
      - {name: https, containerPort: 8443}
      - {name: grpc, containerPort: 8084}
      {{- end }}
      {{- if ne .Values.external.type "None" }}
      - {name: external, containerPort: 9094}
      {{- end }}
    {{- if not .Values.maintenance }}
    # This port opens first, also while the broker recovers its logs or waits for other pods. So no startup probe is needed.
    livenessProbe:
      httpGet: {path: /health/live, port: metrics}
      periodSeconds: 10
      timeoutSeconds: {{ int .Values.probes.timeoutSeconds }}
      failureThreshold: {{ div .Values.probes.deadAfterSeconds 10 }}
    {{- end }}
    # A pod is ready when its broker has joined its ISRs again.
    readinessProbe:
      httpGet: {path: /health/ready, port: metrics}
      initialDelaySeconds: {{ int .Values.probes.readyAfterSeconds }}
      periodSeconds: 3
      timeoutSeconds: {{ int .Values.probes.timeoutSeconds }}
      failureThreshold: 3
    # Services send new connections to a pod for a moment after its deletion.
    lifecycle: {preStop: {sleep: {seconds: 5}}}
    terminationMessagePolicy: FallbackToLogsOnError
    resources: {{ include "federation.resources" . }}
    securityContext: {{- include "federation.restricted" . | nindent 6 }}
    volumeMounts:
      - {name: data, mountPath: /data}
      - {name: tmp, mountPath: /tmp}
      - {name: config, mountPath: /etc/federation/config, readOnly: true}
      {{- range include "federation.secretFolders" . | fromYamlArray }}
      - {name: {{ .volume }}, mountPath: "/etc/federation/{{ .folder }}", readOnly: true}
      {{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  - {name: config, configMap: {name: {{ include "federation.region" . | quote }}}}
  {{- range include "federation.secretFolders" . | fromYamlArray }}
  - {name: {{ .volume }}, secret: {secretName: {{ quote .secret }}, defaultMode: 0440}}
  {{- end }}
{{- end }}

{{/* The default memory limit follows the request, because Kubernetes refuses a limit below it. */}}
{{- define "federation.resources" -}}
{{- $request := dig "requests" "memory" "2Gi" .Values.resources | toString }}
{{- $unit := regexFind "[A-Za-z]*$" $request }}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $twice := divf (mulf (trimSuffix $unit $request) (get $units $unit) 2) 1048576 | ceil }}
{{- mustMergeOverwrite (dict "limits" (dict "memory" (printf "%dMi" (max 2048 $twice)))) (deepCopy .Values.resources) | toJson }}
{{- end }}

{{/* The Secrets that are mounted below /etc/federation. */}}
{{- define "federation.secretFolders" -}}
- {volume: tls, folder: tls, secret: {{ include "federation.tlsSecret" . | quote }}}
{{- if not .Values.witness }}
- {volume: operators, folder: operators, secret: {{ quote .Values.operators.secret }}}
{{- end }}
{{- with .Values.external.tlsSecret }}
- {volume: external, folder: external, secret: {{ quote . }}}
{{- end }}
{{- range $i, $name := .Values.secretFiles }}
- {volume: secret-{{ $i }}, folder: secrets/{{ $name }}, secret: {{ quote $name }}}
{{- end }}
{{- end }}
