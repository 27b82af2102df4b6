# docs/operations/deploying.md has an example. `helm lint` and `helm install` refuse names that are not in this file.

image:
  repository: ""              # where you have pushed the image of the release
  tag: ""                     # by default the version of the chart
  pullPolicy: IfNotPresent
imagePullSecrets: []          # such as [{name: registry}]

# The specs: names of files, and their content. Schema files (.proto, .avsc) and lookup tables in UTF-8 (.csv, .tsv,
# .jsonl) go here too. Put tables of more than about 500 KiB on a volume instead, with extraVolumes.
# `--set-file 'specs.wind\.yaml=wind.yaml'` takes a file. When they change, the workers are replaced one after the
# other, and the new version takes over at the end of a window.
specs: {}

# Before an upgrade, a Job runs `aggrun vet` on the new specs. If it fails, nothing is changed.
vet:
  enabled: true

# The connections, and whatever else `aggrun help run` lists in [$...], such as AGGRUN_BROKERS: kafka:9092.
env: {}
extraEnv: []                  # variables as a container has them, such as those with valueFrom

# A Secret whose keys become files in /etc/aggrun/secrets. Specs and variables name them, such as
# AGGRUN_SASL_PASSWORD_FILE: /etc/aggrun/secrets/kafka-password. They may be renewed at any time.
secret: ""

args: []                      # more flags of `aggrun run`, such as [--only=wind]
group: aggrun                 # workers of one group share the pipelines; overrides kafka.group of the specs
replicas: 2                   # workers replace one another; one alone is enough for the work of most clusters

# The number of workers follows how many records wait. This needs KEDA. More workers than sink topics have nothing to do.
autoscaling:
  enabled: false
  minReplicas: 2
  maxReplicas: 6
  lag: 500000                 # records of a pipeline that may wait for each worker
  pipelines: []               # their ids or, without one, names; by default those of all specs in YAML and JSON
  brokers: ""                 # as KEDA reaches them from its namespace; by default those of the workers
  metadata: {}                # more settings of KEDA's trigger kafka, such as {tls: enable, sasl: scram_sha512}
  authentication: ""          # the TriggerAuthentication with KEDA's login; needed if the workers log in

resources:                    # docs/operations/sizing.md says what pipelines need
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 1Gi}

disruptionBudget:             # a drained node takes only one worker at a time
  enabled: true
  maxUnavailable: 1

# Only the port of the page, metrics and health can be reached.
networkPolicy:
  enabled: true
  from: []                    # who may reach it, such as [{namespaceSelector: {matchLabels: {name: monitoring}}}]; by default everybody
  egress: []                  # if given, workers reach only these, and DNS

podMonitor:                   # for the Prometheus Operator, which ignores annotations
  enabled: false
  labels: {}                  # by which your Prometheus selects it, such as {release: kube-prometheus-stack}
  interval: ""                # by default that of Prometheus

podAnnotations:               # other installations of Prometheus find the workers by these
  prometheus.io/scrape: "true"
  prometheus.io/port: "9090"
podLabels: {}
serviceAccountName: ""        # such as one with an IAM role, for Amazon MSK; aggrun does not talk to Kubernetes

sidecars: []                  # more containers in each worker's pod
initContainers: []            # with restartPolicy: Always, a sidecar that starts before the worker and ends after it
extraVolumes: []              # of the pod, such as a folder that a sidecar writes tokens to
extraVolumeMounts: []         # of the worker's container

nodeSelector: {}
tolerations: []
affinity: {}
