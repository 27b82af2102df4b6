# docs/install.md has an example. `helm lint` and `helm install` refuse names that are not in this file.

image:
  repository: ""              # where you have pushed the image of the release
  tag: ""                     # by default the version of the chart
  pullPolicy: IfNotPresent
imagePullSecrets: []          # such as [{name: registry}]

# The specs: names of files, and their texts. `--set-file 'specs.wind\.yaml=wind.yaml'` takes a file. When they change, the
# workers are replaced one after the other, and the new version takes over at the end of a window.
specs: {}

# The connections, and whatever else `aggrun help run` lists in [$...], such as AGGRUN_BROKERS: kafka:9092.
env: {}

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
  brokers: ""                 # by default AGGRUN_BROKERS of env
  metadata: {}                # more settings of KEDA's trigger kafka, such as {tls: enable, sasl: scram_sha512}
  authentication: ""          # the TriggerAuthentication with KEDA's login

resources:                    # docs/reference/benchmarks.md tells what pipelines take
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

podAnnotations:               # Prometheus finds the workers by these
  prometheus.io/scrape: "true"
  prometheus.io/port: "9090"
podLabels: {}
serviceAccountName: ""        # aggrun does not talk to Kubernetes
nodeSelector: {}
tolerations: []
affinity: {}
