{{- with .Values.podMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "aggrun.name" $ | quote }}
  labels: {{- include "aggrun.overlay" (list (include "aggrun.labels" $ | fromYaml) .labels) | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "aggrun.selector" $ | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      {{- with .interval }}
      interval: {{ . }}
      {{- end }}
{{- end }}
{{- end }}
