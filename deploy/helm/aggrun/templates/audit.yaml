{{- /*
Runs aggrun audit on a schedule, with the specs, the group and the connections of the workers. For the reasons given in
vet.yaml, the pod lacks their selector labels, their sidecars, their annotations and their affinity to other pods.

The defaults of values.yaml are repeated here, because helm upgrade --reuse-values takes its defaults from the chart that
was installed before, which may have had no audit.
*/ -}}
{{- $audit := .Values.audit | default dict }}
{{- if $audit.enabled }}
{{- /* The name of a CronJob can have at most 52 characters. */}}
{{- $name := printf "%s-audit" (include "aggrun.name" . | trunc 46 | trimSuffix "-") }}
{{- $selector := dict "app.kubernetes.io/name" "aggrun-audit" "app.kubernetes.io/instance" .Release.Name }}
{{- $pod := dict "Chart" .Chart "Values" (include "aggrun.auditValues" . | fromJson) }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
spec:
  schedule: {{ $audit.schedule | default "0 3 * * *" | quote }}
  timeZone: {{ $audit.timeZone | default "Etc/UTC" | quote }}
  concurrencyPolicy: Forbid
  failedJobsHistoryLimit: 7 # The log of a failed Job is the report.
  jobTemplate:
    metadata:
      labels: {{- include "aggrun.overlay" (list .Values.commonLabels $selector) | nindent 8 }}
    spec:
      activeDeadlineSeconds: {{ $audit.activeDeadlineSeconds | default 21600 | int64 }}
      backoffLimit: 2
      podFailurePolicy:
        rules:
          - action: FailJob # The audit has finished, and another attempt would find the same.
            onExitCodes: {containerName: audit, operator: In, values: [2]}
      template:
        metadata:
          labels:
            {{- $noProxy := dict "sidecar.istio.io/inject" "false" }}
            {{- include "aggrun.overlay" (list .Values.commonLabels .Values.podLabels $noProxy $audit.podLabels $selector) | nindent 12 }}
          annotations:
            {{- merge (dict) ($audit.podAnnotations | default dict) (dict "linkerd.io/inject" "disabled") | toYaml | nindent 12 }}
        spec:
          restartPolicy: Never
          {{- include "aggrun.pod" $pod | nindent 10 }}
          {{- with (.Values.affinity | default dict).nodeAffinity }}
          affinity:
            nodeAffinity: {{- toYaml . | nindent 14 }}
          {{- end }}
          containers:
            - name: audit
              args:
                - audit
                - --spec=/etc/aggrun/pipelines
                - --group={{ .Values.group }}
                {{- range include "aggrun.auditArgs" . | fromJsonArray }}
                - {{ quote . }}
                {{- end }}
              {{- include "aggrun.container" $pod | nindent 14 }}
          volumes:
            - name: pipelines
              configMap: {name: {{ include "aggrun.specsName" . }}}
            {{- include "aggrun.volumes" $pod | nindent 12 }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy # An audit accepts no connections, and can reach what the workers can reach.
metadata:
  name: {{ $name }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  {{- if .Values.networkPolicy.egress }}
  policyTypes: [Ingress, Egress]
  egress: {{- include "aggrun.egress" . | nindent 4 }}
  {{- else }}
  policyTypes: [Ingress]
  {{- end }}
{{- end }}
{{- end }}
