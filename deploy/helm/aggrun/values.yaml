# See docs/operations/deploying.md for an example. `helm lint` and `helm install` reject keys that are not in this file.
# To make aggrun an optional subchart, write `condition: aggrun.enabled` in the Chart.yaml of the parent.

image:
  # The repository to which you pushed the aggrun image.
  repository: ""
  # Defaults to the version of the chart.
  tag: ""
  # A digest, such as sha256:9f86..., is used in place of the tag.
  digest: ""
  pullPolicy: IfNotPresent
# Credentials for a private registry, such as [{name: registry}].
imagePullSecrets: []

# The name of the StatefulSet, with which the names of all other objects begin. Defaults to RELEASE-aggrun.
# Changing it later replaces all workers at once.
fullnameOverride: ""
# Labels for all objects and pods. They are not added to selectors, so you can change them at any time.
commonLabels: {}

# Your specs, as a map from file name to content. To load one from a file, use `--set-file 'specs.wind\.yaml=wind.yaml'`.
# Schema files (.proto, .avsc) and UTF-8 lookup tables (.csv, .tsv, .jsonl) also go here, but mount tables larger than
# about 200 KiB with extraVolumes. When these files change, the workers are replaced one at a time, and the new version
# takes over at the end of a window.
# Each version of these files has its own ConfigMap, so that an old worker keeps its specs during a rollout. If you
# correct a stuck upgrade without rolling it back, Helm leaves one behind. You can delete any that the StatefulSet does
# not name.
specs: {}

# Check the new specs with `aggrun vet` before each upgrade. If the check fails, Helm changes nothing.
# The Job has the workers' variables, volumes and init containers. To see the log of a failed init container, run
# `kubectl logs job/aggrun-vet --all-containers`. The Job has no sidecars, because it could never finish with them, so if
# a sidecar provides a lookup table, move it to initContainers, with restartPolicy: Always and a startup probe.
vet:
  # If the Job cannot start, the upgrade waits until it times out. Turn the check off, and run `aggrun vet` yourself, if
  # a ResourceQuota has no room for any further pod.
  enabled: true
  # The check has the workers' init containers and volumes, but not their podAnnotations. List any that those need.
  podAnnotations: {}
  # These replace the workers' resources if you set them, for example to fit the check into a ResourceQuota.
  # The check needs enough memory for your lookup tables, but none for windows.
  resources: {}

# Run `aggrun audit` as a CronJob, with the specs, the group and the connections of the workers.
# It also has their variables, their volumes, and those of their args that choose pipelines and connections. Like the
# check above, it has their init containers but not their sidecars.
# An audit that does not pass fails the Job at once. One that cannot finish, for example because the database is down, is
# tried twice more. If the specs change during an audit, it continues, but a second attempt cannot start, so delete its Job.
audit:
  enabled: false
  # Choose a time at which all of yesterday's windows have closed.
  schedule: "0 3 * * *"
  # The time zone of the schedule. The days in args are those of window.timezone in the specs, or of UTC.
  timeZone: Etc/UTC
  # The flags of `aggrun audit`. An audit fails if a window size has no window in the range. If a rollup is longer than
  # the range, choose a shorter size, as in --window=1d, and use --only to leave out pipelines with longer windows.
  # If your pipelines have different time zones, give the range as ages, such as [--from=3d, --to=1d].
  args: [--from=yesterday, --to=today]
  # End an audit after this time, so that one that hangs does not hold up the next.
  activeDeadlineSeconds: 21600
  # These variables are added to those of the workers, and replace any with the same name. Flags override
  # variables, so if the workers' args have a user name, override it in the args above.
  env: {}
  extraEnv: []
  # These replace the workers' values if you set them, for example to give the audit a read-only login.
  secret: ""
  serviceAccountName: ""
  resources: {}
  # The audit has the workers' podLabels in addition to these, but not their podAnnotations. The proxies of Istio and
  # Linkerd are turned off in its pod, unless you turn them on here.
  podLabels: {}
  podAnnotations: {}

# Environment variables for the workers, such as AGGRUN_BROKERS: kafka:9092. `aggrun help run` lists them.
env: {}
# Additional variables in Kubernetes syntax, which lets you use valueFrom.
extraEnv: []
# Secrets and ConfigMaps whose keys all become variables, such as [{secretRef: {name: kafka}}].
envFrom: []

# The name of a Secret to mount at /etc/aggrun/secrets. Refer to its files in specs or variables, as in
# AGGRUN_SASL_PASSWORD_FILE: /etc/aggrun/secrets/kafka-password. You can rotate them without a restart.
secret: ""

# Additional flags for `aggrun run`, such as [--only=wind].
args: []
# Workers in the same group share the pipelines. This overrides kafka.group in the specs.
group: aggrun
# One worker can handle the load of most clusters. The second is there to take over if it fails.
replicas: 2

# Scale the number of workers with the consumer lag. This requires KEDA. By default, each sink topic is handled by one
# worker, so there is no benefit in having more workers than sinks.
autoscaling:
  enabled: false
  minReplicas: 2
  maxReplicas: 6
  # The target consumer lag of a pipeline, in records per worker.
  lag: 500000
  # The pipelines to watch, by id, or by name if they have no id. Defaults to all those in YAML and JSON specs.
  pipelines: []
  # The broker addresses that KEDA uses from its own namespace. Defaults to the workers' brokers.
  brokers: ""
  # Additional settings for KEDA's Kafka trigger, such as {tls: enable, sasl: scram_sha512}.
  metadata: {}
  # The name of the TriggerAuthentication with KEDA's credentials. Required if the workers log in to Kafka.
  # The chart reports an error if this or the TLS setting is missing, but it cannot see settings that come from envFrom.
  authentication: ""

# See docs/operations/sizing.md to estimate what your pipelines need.
resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 1Gi}

# Limit how many workers can be evicted at once when nodes are drained.
disruptionBudget:
  enabled: true
  maxUnavailable: 1

# Show the status page, with its results and specs, to everyone whom networkPolicy lets in, such as an ingress with a login.
# Otherwise other pods get only the metrics and health checks, and you open the page with kubectl port-forward.
publicStatus: false

# Only allow incoming traffic to the port that serves the status page, metrics and health checks.
networkPolicy:
  enabled: true
  # Who may connect, such as [{namespaceSelector: {matchLabels: {name: monitoring}}}]. An empty list allows everyone.
  from: []
  # If you list any rules here, workers can only reach those destinations and DNS.
  egress: []

# Create a PodMonitor for the Prometheus Operator, which ignores scrape annotations.
podMonitor:
  enabled: false
  # The labels that your Prometheus selects, such as {release: kube-prometheus-stack}.
  labels: {}
  # Defaults to Prometheus's own scrape interval.
  interval: ""

# Create a PrometheusRule with aggrun's alerts. They cover all workers that Prometheus scrapes, so one release is enough.
prometheusRule:
  enabled: false
  # The labels that your Prometheus selects, such as {release: kube-prometheus-stack}.
  labels: {}

# These annotations let Prometheus discover the workers if you do not use the Operator.
podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "9090"
podLabels: {}
# Set this to use an IAM role with Amazon MSK, for example. aggrun does not call the Kubernetes API.
serviceAccountName: ""
# Any keys that you add here go into the securityContext of all pods. By default, it has runAsNonRoot: true, the seccomp
# profile RuntimeDefault, and the id 65532 as runAsUser, runAsGroup and fsGroup. The pods meet the Pod Security level
# "restricted", provided that your sidecars, initContainers and extraVolumes do.
podSecurityContext:
  # Set this to false on OpenShift. It leaves out the three ids, and keeps everything else.
  enabled: true

# Additional containers for each worker's pod.
sidecars: []
# Init containers also run before the check of the specs, so they can fetch a lookup table into one of extraVolumes.
# An init container with restartPolicy: Always is a sidecar that starts before the worker and stops after it.
initContainers: []
# Additional volumes for the pod, such as a directory in which a sidecar stores tokens.
extraVolumes: []
# Additional volume mounts for the worker's container.
extraVolumeMounts: []

nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
# These replace the default, which prefers a different node for each worker. If a constraint has no labelSelector, it gets
# one that selects the workers.
topologySpreadConstraints: []
