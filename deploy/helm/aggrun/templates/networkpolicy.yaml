{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "aggrun.name" . | quote }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "aggrun.selector" . | nindent 6 }}
  policyTypes:
    - Ingress
    {{- if .Values.networkPolicy.egress }}
    - Egress
    {{- end }}
  ingress:
    - ports:
        - {protocol: TCP, port: http}
      {{- with .Values.networkPolicy.from }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
  {{- if .Values.networkPolicy.egress }}
  egress: {{- include "aggrun.egress" . | nindent 4 }}
  {{- end }}
{{- end }}
