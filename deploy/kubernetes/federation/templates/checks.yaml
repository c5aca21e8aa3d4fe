{{- /* Mistakes that concern several values, which values.schema.json cannot describe with a clear message. */ -}}
{{- $region := include "federation.region" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,27}[a-z0-9])?$" $region) }}
{{- fail (printf "region is missing, and the release's name %s is no region's name: write 1 to 29 of a-z, 0-9 and '-', beginning with a letter" $region) }}
{{- end }}

{{- range $name, $image := dict "image" .Values.image "redis.image" .Values.redis.image }}
{{- if regexMatch ":[^/]*$" $image.repository }}
{{- fail (printf "%s.repository ends with a tag: write the tag in %s.tag" $name $name) }}
{{- end }}
{{- end }}

{{- $votes := dict }}
{{- $total := 0 }}
{{- range .Values.controlNodes }}
{{- if hasKey $votes .region }}
{{- fail (printf "controlNodes names %s twice" .region) }}
{{- end }}
{{- $_ := set $votes .region (int (.votes | default 3)) }}
{{- $total = add $total (get $votes .region) }}
{{- $domain := .domain | default (printf "%s.%s" .region (include "federation.namespaceDomain" $)) }}
{{- if and (eq .region $region) (ne $domain (include "federation.peerDomain" $)) }}
{{- fail (printf "controlNodes has the domain %s for %s, but its pods are in %s: write the same as in peers.domain" $domain $region (include "federation.peerDomain" $)) }}
{{- end }}
{{- end }}
{{- if and $votes (not (has (int $total) (list 3 5 7 9))) }}
{{- fail (printf "controlNodes has %d votes, but needs 3, 5, 7 or 9: two regions need a witness with `votes: 1`" $total) }}
{{- end }}
{{- range $name, $count := $votes }}
{{- if and (gt (len $votes) 1) (gt (mul $count 2) $total) }}
{{- fail (printf "controlNodes gives %s most of the votes, so the others could not continue without it" $name) }}
{{- end }}
{{- end }}

{{- $hasStore := or (dig "quota" "store" "" .Values.config) (hasKey .Values.secretVariables "FED_QUOTA_STORE") }}
{{- if .Values.witness }}
{{- if ne (toString (get $votes $region)) "1" }}
{{- fail (printf "controlNodes must name the witness %s, with `votes: 1`" $region) }}
{{- end }}
{{- if ne .Values.external.type "None" }}
{{- fail "external.type must be None for a witness, which has no clients" }}
{{- end }}
{{- else if and .Values.redis.enabled $hasStore }}
{{- fail "redis.enabled must be false if the quotas have a store of your own" }}
{{- else if not (or .Values.redis.enabled $hasStore) }}
{{- fail "redis.enabled is false, so name the Redis that the gateways share in config.quota.store or secretVariables.FED_QUOTA_STORE" }}
{{- end }}
{{- if regexMatch "(?i)password=|@" (toString (dig "quota" "store" "" .Values.config)) }}
{{- fail "config.quota.store has a password, which would be in a ConfigMap: use secretVariables.FED_QUOTA_STORE" }}
{{- end }}
{{- if dig "broker" "tiering" "secret-key" "" .Values.config }}
{{- fail "config.broker.tiering.secret-key would be in a ConfigMap: use secretVariables.FED_BROKER_TIERING_SECRET_KEY, or secret-key-file with secretFiles" }}
{{- end }}
{{- if dig "broker" "tiering" "folder" "" .Values.config }}
{{- fail "config.broker.tiering.folder needs a volume that all pods share, and the chart has none: use a bucket" }}
{{- end }}
{{- if and .Values.config.kafka (or .Values.config.broker .Values.witness) }}
{{- fail "config.kafka is for a region without brokers of its own: it excludes config.broker and witness" }}
{{- end }}
{{- if dig "kafka" "password" "" .Values.config }}
{{- fail "config.kafka.password would be in a ConfigMap: use secretVariables.FED_KAFKA_PASSWORD" }}
{{- end }}
{{- if dig "events" "rabbitmq" "" .Values.config }}
{{- fail "config.events.rabbitmq is a secret, which would be in a ConfigMap: use secretVariables.FED_EVENTS_RABBITMQ" }}
{{- end }}

{{- if and .Values.serviceMonitor.enabled (include "federation.metricsNeedToken" .) (not .Values.serviceMonitor.tokenSecret) }}
{{- fail "serviceMonitor.tokenSecret is missing: metrics name all tenants, so they need a token of `fed operator prometheus --role viewer`. Name a Secret that has it under the key `token`" }}
{{- end }}

{{- with .Values.external }}
{{- if ne (ne .type "None") (not (empty .domain)) }}
{{- fail "external.type and external.domain belong together: set both, or neither" }}
{{- end }}
{{- if and (eq .type "None") (or .proxyProtocol .tlsSecret) }}
{{- fail "external.proxyProtocol and external.tlsSecret have no effect without external.type" }}
{{- end }}
{{- if and .domain (eq .domain $.Values.peers.domain) }}
{{- fail "external.domain must differ from peers.domain, because their names lead to different Services" }}
{{- end }}
{{- if and (eq .type "NodePort") (or (ne (mod .port 10) 0) (gt (int $.Values.replicas) 9)) }}
{{- fail "external.port must be a multiple of 10 for NodePort, as 31090, and the region can have at most 9 replicas" }}
{{- end }}
{{- if ne (eq .type "TLSRoute") (not (empty .parentRefs)) }}
{{- fail "external.parentRefs names the Gateway for the type TLSRoute: set both, or neither" }}
{{- end }}
{{- if and .sourceRanges (ne .type "LoadBalancer") }}
{{- fail "external.sourceRanges has an effect only with the type LoadBalancer" }}
{{- end }}
{{- if and .proxyNetworks (not .proxyProtocol) }}
{{- fail "external.proxyNetworks has no effect without external.proxyProtocol" }}
{{- end }}
{{- if and .proxyProtocol (not .proxyNetworks) }}
{{- fail "external.proxyNetworks is empty, so every client could choose the address that ACLs see: name the networks of the load balancers" }}
{{- end }}
{{- range $network := .proxyNetworks }}
{{- if not (contains ":" $network) }}
{{- $parts := regexSplit "[./]" $network -1 }}
{{- $address := 0 }}
{{- range initial $parts }}{{ $address = add (mul $address 256) (atoi .) }}{{ end }}
{{- $size := 1 }}
{{- range until (int (sub 32 (atoi (last $parts)))) }}{{ $size = mul $size 2 }}{{ end }}
{{- if ne (mod $address $size) 0 }}
{{- fail (printf "external.proxyNetworks has %s: write the network's first address, as 10.0.0.0/8" $network) }}
{{- end }}
{{- end }}
{{- end }}
{{- if regexMatch "^[0-9.]+$" (ternary "" .domain (eq .type "NodePort")) }}
{{- fail "external.domain can be an IP address only for the type NodePort, because the other types give each pod a name in it" }}
{{- end }}
{{- end }}
{{- if and .Values.peers.sourceRanges (or (not .Values.peers.domain) (ne .Values.peers.type "LoadBalancer")) }}
{{- fail "peers.sourceRanges has an effect only with peers.domain and the type LoadBalancer" }}
{{- end }}
