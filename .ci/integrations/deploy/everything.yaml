# Every value of the chart.
image: {repository: registry.example.org/aggrun, tag: v1.2.3, digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", pullPolicy: Always}
imagePullSecrets: [{name: registry}]
specs:
  wind.yaml: |
    pipelines: {wind: {source: "wind-*", window: 10s, operations: [mean]}}
  more.json: '{"pipelines": {"dome": {"source": "dome", "window": "1s", "operations": ["mean"]}}}'
  rest.cue: |
    pipelines: rest: {source: "rest", window: "1s", operations: ["mean"]}
env:
  AGGRUN_BROKERS: kafka-1:9093,kafka-2:9093
  AGGRUN_TLS: true
  AGGRUN_SASL_PASSWORD_FILE: /etc/aggrun/secrets/kafka-password
secret: aggrun-logins
args: ["--log-format=json", "--only=wind,dome"]
group: plant-7
replicas: 3
autoscaling:
  enabled: true
  minReplicas: 1
  maxReplicas: 12
  lag: 2000000
  metadata: {tls: enable, sasl: scram_sha512}
  authentication: kafka
resources: {requests: {cpu: "1"}}
disruptionBudget: {enabled: true, maxUnavailable: 50%}
publicStatus: true
networkPolicy:
  enabled: true
  from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
  egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8}}], ports: [{port: 9093, protocol: TCP}]}]
podAnnotations: {example.org/team: telemetry}
podLabels: {team: telemetry}
serviceAccountName: telemetry
nodeSelector: {kubernetes.io/arch: arm64}
tolerations: [{key: dedicated, operator: Equal, value: kafka, effect: NoSchedule}]
affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: disk, operator: Exists}]}}]}}
enabled: true
vet: {enabled: true, resources: {limits: {memory: 200Mi}}, podAnnotations: {example.org/role: tables}}
audit:
  enabled: true
  schedule: "*/30 6 * * *"
  timeZone: Europe/Berlin
  args: [--from=2d, --to=latest, --only=wind]
  activeDeadlineSeconds: 1000000
  env: {AGGRUN_RACK: reports, AGGRUN_TLS: false}
  extraEnv: [{name: AGGRUN_BROKERS, valueFrom: {secretKeyRef: {name: auditor, key: brokers}}}]
  secret: auditor
  serviceAccountName: auditor
  resources: {limits: {memory: 600Mi}}
  podLabels: {sidecar.istio.io/inject: "true"}
  podAnnotations: {example.org/role: audit}
extraEnv: [{name: AGGRUN_RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}]
podMonitor: {enabled: true, labels: {release: monitoring}, interval: 30s}
prometheusRule: {enabled: true, labels: {release: monitoring}}
fullnameOverride: "" # chart.py sets a name, and otherwise relies on that of the release.
commonLabels: {team: platform, cost-centre: "0815"}
envFrom: [{secretRef: {name: kafka}}]
podSecurityContext: {runAsUser: 1000680000, supplementalGroups: [2000]}
priorityClassName: telemetry
topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}]
sidecars: [{name: proxy, image: registry.example.org/proxy}]
initContainers: [{name: tokens, image: registry.example.org/tokens, restartPolicy: Always, volumeMounts: [{name: tokens, mountPath: /tokens}]}]
extraVolumes: [{name: tokens, emptyDir: {medium: Memory}}]
extraVolumeMounts: [{name: tokens, mountPath: /run/tokens, readOnly: true}]
