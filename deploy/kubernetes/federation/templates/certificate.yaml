{{- if .Values.tls.issuer }}
{{- $names := list }}
{{- $addresses := list }}
{{- range include "federation.certificateNames" . | splitList " " }}
{{- if regexMatch "^[0-9.]+$" . }}
{{- $addresses = append $addresses . }}
{{- else }}
{{- $names = append $names . }}
{{- end }}
{{- end -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "federation.region" . | quote }}
  labels: {{- include "federation.labels" . | nindent 4 }}
spec:
  secretName: {{ include "federation.tlsSecret" . | quote }}
  issuerRef: {{ toJson .Values.tls.issuer }}
  subject: {organizationalUnits: [{{ include "federation.region" . | quote }}]}
  dnsNames: {{ toJson $names }}
  {{- with $addresses }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always}
{{- end }}
