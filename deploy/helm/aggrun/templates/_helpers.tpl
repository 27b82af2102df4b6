{{/* The name of all objects: the release's, with "aggrun" in it. Kubernetes adds to it, so it is short. */}}
{{- define "aggrun.name" -}}
{{- $name := ternary .Release.Name (printf "%s-aggrun" .Release.Name) (contains "aggrun" .Release.Name) -}}
{{- $name | trunc 50 | trimSuffix "-" -}}
{{- end -}}

{{/* What selects the workers. It can never change. */}}
{{- define "aggrun.selector" -}}
app.kubernetes.io/name: aggrun
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "aggrun.labels" -}}
{{ include "aggrun.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "aggrun-%s" .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
{{- end -}}

{{- define "aggrun.image" -}}
{{- $repository := required "image.repository: say where you have pushed the image of the release, such as registry.example.org/aggrun" .Values.image.repository -}}
{{- $tag := required "image.tag: this chart is from a checkout and has no version, so say which version of the image to run" (.Values.image.tag | default .Chart.AppVersion) -}}
{{ $repository }}:{{ $tag }}
{{- end -}}

{{/* The ids of the pipelines whose lag is watched, as a JSON list. */}}
{{- define "aggrun.pipelines" -}}
{{- $names := .Values.autoscaling.pipelines -}}
{{- if not $names -}}
  {{- range $file, $text := .Values.specs -}}
    {{- if not (hasSuffix ".cue" $file) -}}
      {{- range $name, $pipeline := dig "pipelines" dict (fromYaml $text) -}}
        {{- $names = append $names (dig "id" $name (default dict $pipeline)) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- $names | uniq | sortAlpha | toJson -}}
{{- end -}}
