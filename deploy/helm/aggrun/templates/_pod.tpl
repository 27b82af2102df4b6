{{/* These settings are shared by the worker pods, the Job that checks specs before an upgrade, and the audit. */}}
{{- define "aggrun.pod" -}}
automountServiceAccountToken: false
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ . }}
{{- end }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
securityContext: {{- include "aggrun.podSecurityContext" . | nindent 2 }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.initContainers }}
initContainers: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/*
The default ids are here and not in values.yaml, because helm upgrade --reuse-values takes its defaults from the chart that
was installed before, which may have had no podSecurityContext. A key that is null is left out, but Helm does not always
pass a null on to a subchart, so enabled: false is the dependable way to remove the ids.
*/}}
{{- define "aggrun.podSecurityContext" -}}
{{- $given := .Values.podSecurityContext | default dict -}}
{{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 -}}
{{- range $key, $value := omit $given "enabled" -}}
  {{- if kindIs "invalid" $value -}}
    {{- $_ := unset $context $key -}}
  {{- else -}}
    {{- $_ := set $context $key $value -}}
  {{- end -}}
{{- end -}}
{{- if eq (toString $given.enabled) "false" -}}
  {{- $context = omit $context "runAsUser" "runAsGroup" "fsGroup" -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}

{{- define "aggrun.container" -}}
image: {{ include "aggrun.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
env:
  - name: POD_NAME
    valueFrom: {fieldRef: {fieldPath: metadata.name}}
  {{- range $name, $value := .Values.env }}
  - name: {{ $name }}
    value: {{ toString $value | quote }}
  {{- end }}
  {{- with .Values.extraEnv }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with .Values.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
resources: {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: pipelines, mountPath: /etc/aggrun/pipelines, readOnly: true}
  {{- if .Values.secret }}
  - {name: secrets, mountPath: /etc/aggrun/secrets, readOnly: true}
  {{- end }}
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}

{{/* Returns all volumes except the one that holds the specs. */}}
{{- define "aggrun.volumes" -}}
{{- with .Values.secret -}}
- name: secrets
  secret: {secretName: {{ . }}, defaultMode: 0440}
{{ end -}}
{{- with .Values.extraVolumes }}{{ toYaml . }}{{ end -}}
{{- end -}}

{{/* Returns the args that control how specs are loaded, as a JSON list. A flag's value may be a separate item. */}}
{{- define "aggrun.specArgs" -}}
{{- $kept := list -}}
{{- $isValue := false -}}
{{- range .Values.args -}}
  {{- if or $isValue (regexMatch "^(-[ft]|--(spec|tag|exclude)(=|$))" .) -}}
    {{- $kept = append $kept . -}}
  {{- end -}}
  {{- $isValue = has . (list "-f" "-t" "--spec" "--tag" "--exclude") -}}
{{- end -}}
{{- toJson $kept -}}
{{- end -}}

{{/* Returns the egress rules of a NetworkPolicy. */}}
{{- define "aggrun.egress" -}}
- ports:
    - {protocol: UDP, port: 53}
    - {protocol: TCP, port: 53}
{{ toYaml .Values.networkPolicy.egress }}
{{- end -}}

{{/*
Returns an annotation for the ConfigMaps with the specs, if they are large. A client-side apply stores the whole object as
JSON in an annotation, and Kubernetes limits annotations to 256 KiB. The comment reaches those who read the manifest.
*/}}
{{- define "aggrun.largeSpecs" -}}
{{- if gt (len (toJson .Values.specs)) 256000 -}}
argocd.argoproj.io/sync-options: ServerSideApply=true # These files are too large for kubectl apply without --server-side.
{{- end -}}
{{- end -}}
