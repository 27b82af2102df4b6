{{/* Returns the values for the templates of _pod.tpl as JSON, with the audit's settings in place of the workers'. */}}
{{- define "aggrun.auditValues" -}}
{{- $audit := .Values.audit -}}
{{- $values := omit .Values "specs" -}}
{{- range list "secret" "serviceAccountName" "resources" -}}
  {{- $_ := set $values . (get $audit . | default (get $values .)) -}}
{{- end -}}

{{- /* A large audit keeps results in a temporary file, and the root file system is read-only. */ -}}
{{- $tmp := "/var/tmp/audit" -}}
{{- $_ := set $values "extraVolumes" (append (.Values.extraVolumes | default list) (dict "name" "audit-tmp" "emptyDir" dict)) -}}
{{- $_ = set $values "extraVolumeMounts" (append (.Values.extraVolumeMounts | default list) (dict "name" "audit-tmp" "mountPath" $tmp)) -}}

{{- /* A variable that the audit replaces has to go, because a server-side apply refuses two with the same name. */ -}}
{{- $env := deepCopy (.Values.env | default dict) -}}
{{- $_ = set $env "TMPDIR" $tmp -}}
{{- $replaced := list "TMPDIR" -}}
{{- range $name, $value := $audit.env -}}
  {{- $_ = set $env $name $value -}}
  {{- $replaced = append $replaced $name -}}
{{- end -}}
{{- range $audit.extraEnv -}}
  {{- $_ = unset $env .name -}}
  {{- $replaced = append $replaced .name -}}
{{- end -}}
{{- $kept := list -}}
{{- range .Values.extraEnv -}}
  {{- if not (has .name $replaced) -}}
    {{- $kept = append $kept . -}}
  {{- end -}}
{{- end -}}
{{- $_ = set $values "env" $env -}}
{{- $_ = set $values "extraEnv" (concat $kept ($audit.extraEnv | default list)) -}}
{{- toJson $values -}}
{{- end -}}

{{/*
Returns those args of the workers that also apply to an audit, followed by its own, as a JSON list. A flag's value may be
a separate item. Repeated --only flags add up, so the workers' are left out if the audit has one.
*/}}
{{- define "aggrun.auditArgs" -}}
{{- $own := .Values.audit.args | default (list "--from=yesterday" "--to=today") -}}
{{- $shared := "^(-[ft]|--(spec|tag|exclude|group|log-|brokers|bootstrap-server|tls|sasl-|client-id|rack|source-registry|sink-registry))" -}}
{{- $only := "(^| )--(only|pipeline)" -}}
{{- $hasOwnOnly := regexMatch $only (join " " $own) -}}
{{- $kept := list -}}
{{- $keeps := false -}}
{{- range .Values.args -}}
  {{- if hasPrefix "-" . -}}
    {{- $keeps = or (regexMatch $shared .) (and (regexMatch $only .) (not $hasOwnOnly)) -}}
  {{- end -}}
  {{- if $keeps -}}
    {{- $kept = append $kept . -}}
  {{- end -}}
{{- end -}}
{{- concat $kept $own | toJson -}}
{{- end -}}
