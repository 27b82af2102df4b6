apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "aggrun.name" . | quote }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "aggrun.name" . | quote }}
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ .Values.replicas }}
  {{- end }}
  podManagementPolicy: Parallel # Workers can start in any order.
  selector:
    matchLabels: {{- include "aggrun.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "aggrun.overlay" (list (include "aggrun.labels" . | fromYaml) .Values.podLabels) | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "aggrun.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 60
      containers:
        - name: aggrun
          args:
            - run
            - --spec=/etc/aggrun/pipelines
            - --instance=$(POD_NAME)
            - --group={{ .Values.group }}
            - --listen=0.0.0.0:9090
            - --on-stop=continue # Restarting the pod would interrupt the other pipelines.
            {{- if .Values.publicStatus }}
            - --public-status
            {{- end }}
            {{- with .Values.args }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: http, containerPort: 9090}
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe: # /readyz is unsuitable here, because one bad topic would stop a rollout halfway.
            httpGet: {path: /startedz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- include "aggrun.container" . | nindent 10 }}
        {{- with .Values.sidecars }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: pipelines
          configMap: {name: {{ include "aggrun.specsName" . }}}
        {{- include "aggrun.volumes" . | nindent 8 }}
      topologySpreadConstraints: # Spread the workers out, so that a failure affects as few as possible.
        {{- $overNodes := dict "maxSkew" 1 "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "ScheduleAnyway" }}
        {{- $ofWorkers := dict "labelSelector" (dict "matchLabels" (include "aggrun.selector" . | fromYaml)) }}
        {{- range .Values.topologySpreadConstraints | default (list $overNodes) }}
        - {{- include "aggrun.overlay" (list $ofWorkers .) | nindent 10 }}
        {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
