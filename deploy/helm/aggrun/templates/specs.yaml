{{- $bytes := 0 -}}
{{- range $file, $text := .Values.specs -}}
  {{- $bytes = add $bytes (len $text) -}}
  {{- /* Helm would replace the bytes that are not UTF-8, and keys with such letters would no longer match. */ -}}
  {{- if and (regexMatch "[.](csv|tsv|txt|jsonl|ndjson)$" $file) (regexMatch "\\x{FFFD}" $text) -}}
    {{- fail (printf "specs: %s is not in UTF-8, which a ConfigMap needs. Save it as UTF-8" $file) -}}
  {{- end -}}
{{- end -}}
{{- if gt $bytes 1048576 -}}
  {{- fail "specs: the files are larger than the 1 MiB that a ConfigMap can hold. Put large lookup tables on a volume, with extraVolumes and extraVolumeMounts" -}}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "aggrun.specsName" . }}
  labels: {{- include "aggrun.labels" . | nindent 4 }}
  {{- with include "aggrun.largeSpecs" . }}
  annotations: {{- . | nindent 4 }}
  {{- end }}
data:
  {{- required "specs: at least one spec is required. Add one with, for example, --set-file 'specs.wind\\.yaml=wind.yaml'" .Values.specs | toYaml | nindent 2 }}
