{{- /*
Checks the new specs with the new image before an upgrade changes anything. An invalid spec would otherwise cost a
worker, and leave the rollout stuck. The pod does not have the workers' labels: their Service and disruption budget must
not count it.

The pod has the workers' init containers, because one of them may fetch a lookup table. It does not have their sidecars
and annotations, which can add a container that never ends. Nor does it have their affinity to other pods, which could
leave it without a node.
*/ -}}
{{- if dig "enabled" true (.Values.vet | default dict) }}
{{- $name := printf "%s-vet" (include "aggrun.name" .) }}
{{- $values := omit .Values "resources" }}
{{- $_ := set $values "resources" ((.Values.vet).resources | default .Values.resources) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    {{- with include "aggrun.largeSpecs" . }}
    {{- . | nindent 4 }}
    {{- end }}
data: {{- toYaml .Values.specs | nindent 2 }}
{{- if and .Values.initContainers .Values.networkPolicy.enabled .Values.networkPolicy.egress }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy # The init containers can reach what they can reach in a worker's pod.
metadata:
  name: {{ $name }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: aggrun-vet
      app.kubernetes.io/instance: {{ .Release.Name }}
  policyTypes: [Egress]
  egress: {{- include "aggrun.egress" . | nindent 4 }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded # Keep a failed Job so that you can read its log.
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- $own := dict "app.kubernetes.io/name" "aggrun-vet" "app.kubernetes.io/instance" .Release.Name }}
        {{- /* A proxy would keep the Job from finishing. */}}
        {{- $noProxy := dict "sidecar.istio.io/inject" "false" }}
        {{- include "aggrun.overlay" (list .Values.commonLabels .Values.podLabels $noProxy $own) | nindent 8 }}
      annotations:
        {{- merge (dict) (dig "podAnnotations" dict (.Values.vet | default dict) | default dict) (dict "linkerd.io/inject" "disabled") | toYaml | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "aggrun.pod" . | nindent 6 }}
      {{- with (.Values.affinity | default dict).nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      containers:
        - name: vet
          args:
            - vet
            - --spec=/etc/aggrun/pipelines
            {{- range include "aggrun.specArgs" . | fromJsonArray }}
            - {{ quote . }}
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          {{- include "aggrun.container" (dict "Chart" .Chart "Values" $values) | nindent 10 }}
      volumes:
        - name: pipelines
          configMap: {name: {{ $name }}}
        {{- include "aggrun.volumes" . | nindent 8 }}
{{- end }}
