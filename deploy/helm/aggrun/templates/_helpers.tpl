{{/* Objects are named after the release and "aggrun". The name is kept short because Kubernetes adds suffixes. */}}
{{- define "aggrun.name" -}}
{{- $name := ternary .Release.Name (printf "%s-aggrun" .Release.Name) (contains "aggrun" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 50 | trimSuffix "-" -}}
{{- end -}}

{{/*
Each version of the specs has a ConfigMap of its own. A mounted ConfigMap changes in all pods at once, so with a shared one,
an old worker that restarts during a stuck rollout would read the specs that the new worker cannot start with.

Helm deletes the previous ConfigMap, and the kubelet leaves its files to the pods that have mounted it. Do not keep it with
helm.sh/resource-policy, because Helm 3 cannot roll back to an object that exists outside of the current revision.
*/}}
{{- define "aggrun.specsName" -}}
{{ include "aggrun.name" . }}-{{ toJson .Values.specs | sha256sum | trunc 10 }}
{{- end -}}

{{/* These labels select the workers. They must never change, because selectors are immutable. */}}
{{- define "aggrun.selector" -}}
app.kubernetes.io/name: aggrun
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{/* The chart's own labels take precedence over commonLabels, or the selectors would no longer match the workers. */}}
{{- define "aggrun.labels" -}}
{{- $own := include "aggrun.selector" . | fromYaml -}}
{{- $_ := set $own "app.kubernetes.io/managed-by" .Release.Service -}}
{{- $_ = set $own "helm.sh/chart" (printf "aggrun-%s" .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-") -}}
{{- include "aggrun.overlay" (list .Values.commonLabels $own) -}}
{{- end -}}

{{/* Returns a list of maps as one map in YAML. If several have a key, the last one counts, even if its value is empty. */}}
{{- define "aggrun.overlay" -}}
{{- $all := dict -}}
{{- range $map := . -}}
  {{- range $key, $value := $map -}}
    {{- $_ := set $all $key $value -}}
  {{- end -}}
{{- end -}}
{{- toYaml $all -}}
{{- end -}}

{{- define "aggrun.image" -}}
{{- $repository := required "image.repository: set this to the repository that you pushed the aggrun image to, such as registry.example.org/aggrun" .Values.image.repository -}}
{{- if .Values.image.digest -}}
{{ $repository }}@{{ .Values.image.digest }}
{{- else -}}
{{- $tag := required "image.tag: this chart is from a checkout and has no version, so set this to the version of the image that you want to run" (.Values.image.tag | default .Chart.AppVersion) -}}
{{ $repository }}:{{ $tag }}
{{- end -}}
{{- end -}}

{{/* The ids of the pipelines whose lag is watched, as a JSON list. */}}
{{- define "aggrun.pipelines" -}}
{{- $names := .Values.autoscaling.pipelines -}}
{{- if not $names -}}
  {{- range $file, $text := .Values.specs -}}
    {{- if regexMatch "[.](ya?ml|json)$" $file -}}
      {{- range $name, $pipeline := dig "pipelines" dict (fromYaml $text) -}}
        {{- $names = append $names (dig "id" $name (default dict $pipeline)) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- $names | uniq | sortAlpha | toJson -}}
{{- end -}}

{{/*
Returns the workers' brokers, tls and sasl settings as JSON, based on the variables, args, and YAML and JSON specs.
KEDA connects from its own namespace, so the release's namespace is appended to a bare Service name.
*/}}
{{- define "aggrun.kafka" -}}
{{- $kafka := dict -}}
{{- range $file, $text := .Values.specs -}}
  {{- if regexMatch "[.](ya?ml|json)$" $file -}}
    {{- $kafka = merge $kafka ((fromYaml $text).kafka | default dict) -}}
  {{- end -}}
{{- end -}}
{{- $env := deepCopy (.Values.env | default dict) -}}
{{- range .Values.extraEnv -}}
  {{- /* If a value comes from elsewhere, the chart only knows that it is set. */ -}}
  {{- if or .value (and .valueFrom (regexMatch "^AGGRUN_(TLS_|SASL_)" .name)) -}}
    {{- $_ := set $env .name (.value | default "given") -}}
  {{- end -}}
{{- end -}}
{{- range .Values.args -}}
  {{- if regexMatch "^--(tls|sasl-mechanism)" . -}}
    {{- $flag := splitn "=" 2 . -}}
    {{- $_ := set $env (printf "AGGRUN_%s" (trimPrefix "--" $flag._0 | upper | replace "-" "_")) ($flag._1 | default "true") -}}
  {{- end -}}
{{- end -}}
{{- $brokers := list -}}
{{- range $env.AGGRUN_BROKERS | default $env.KAFKA_BROKER_URL | default $kafka.brokers | default list | toStrings | join "," | nospace | splitList "," | compact -}}
  {{- $brokers = append $brokers (regexReplaceAll "^([A-Za-z0-9-]+)(:[0-9]+)?$" . (printf "${1}.%s.svc${2}" $.Release.Namespace)) -}}
{{- end -}}
{{- $tls := or (hasKey $kafka "tls") $env.AGGRUN_TLS_CA $env.AGGRUN_TLS_CERT $env.AGGRUN_TLS_SERVER_NAME -}}
{{- $switch := dig "AGGRUN_TLS" "" $env | toString | lower -}}
{{- if $switch -}}
  {{- $tls = has $switch (list "true" "t" "1") -}}
{{- end -}}
{{- dict "brokers" (join "," $brokers) "tls" $tls "sasl" (or $kafka.sasl $env.AGGRUN_SASL_MECHANISM) | toJson -}}
{{- end -}}
