{{- with .Values.autoscaling }}
{{- if .enabled }}
{{- $kafka := include "aggrun.kafka" $ | fromJson }}
{{- $brokers := required "autoscaling.brokers: KEDA needs the addresses of the Kafka brokers to read the consumer lag" (.brokers | default $kafka.brokers) }}
{{- if and $kafka.sasl (not .authentication) (not .brokers) }}
{{- fail "autoscaling.authentication: the workers log in to Kafka, so KEDA needs a login too. Name a TriggerAuthentication, or set autoscaling.brokers to a listener without a login" }}
{{- end }}
{{- if and $kafka.tls (not .authentication) (not .brokers) (not (.metadata).tls) }}
{{- fail "autoscaling.metadata: the workers connect with TLS, so KEDA needs TLS too. Set {tls: enable}, or name a TriggerAuthentication with the certificates" }}
{{- end }}
{{- $pipelines := include "aggrun.pipelines" $ | fromJsonArray }}
{{- if not $pipelines }}
{{- fail "autoscaling.pipelines: list the pipelines whose consumer lag should drive scaling. The chart cannot read their names from CUE specs" }}
{{- end }}
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: {{ include "aggrun.name" $ | quote }}
  labels: {{- include "aggrun.labels" $ | nindent 4 }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: {{ include "aggrun.name" $ | quote }}
  minReplicaCount: {{ .minReplicas }}
  maxReplicaCount: {{ .maxReplicas }}
  triggers:
    {{- range $pipeline := $pipelines }}
    - type: kafka
      name: {{ $pipeline }}
      metadata:
        {{- /* A topic that was removed from the spec keeps its offsets, so its lag would grow forever. */}}
        {{- $own := dict "excludePersistentLag" "true" "bootstrapServers" $brokers "consumerGroup" (printf "%s.%s" $.Values.group $pipeline) "lagThreshold" (int64 $.Values.autoscaling.lag | toString) }}
        {{- merge (deepCopy ($.Values.autoscaling.metadata | default dict)) $own | toYaml | nindent 8 }}
      {{- with $.Values.autoscaling.authentication }}
      authenticationRef: {name: {{ . }}}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
