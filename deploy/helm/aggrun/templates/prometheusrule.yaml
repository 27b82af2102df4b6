{{- /*
files/rules.yaml is a copy of deploy/prometheus/rules.yaml, which promtool tests. The rules are not rendered as a template,
because the braces in their annotations are meant for Prometheus.
*/ -}}
{{- with .Values.prometheusRule }}
{{- if .enabled }}
{{- $rules := $.Files.Get "files/rules.yaml" | fromYaml }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "aggrun.name" $ | quote }}
  labels: {{- include "aggrun.overlay" (list (include "aggrun.labels" $ | fromYaml) .labels) | nindent 4 }}
spec: {{- toYaml $rules | nindent 2 }}
{{- end }}
{{- end }}
