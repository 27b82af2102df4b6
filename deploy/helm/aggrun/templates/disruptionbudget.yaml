{{- if .Values.disruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "aggrun.name" . | quote }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.disruptionBudget.maxUnavailable }}
  unhealthyPodEvictionPolicy: AlwaysAllow # An unready worker should never block a node drain.
  selector:
    matchLabels: {{- include "aggrun.selector" . | nindent 6 }}
{{- end }}
