apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "aggrun.name" . }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
data:
  {{- required "specs: at least one spec is required. Add one with, for example, --set-file 'specs.wind\\.yaml=wind.yaml'" .Values.specs | toYaml | nindent 2 }}
