# The values that a company sets in all of its charts. The check adds the image, the specs and a priority class.
fullnameOverride: "no" # YAML takes this name for a boolean unless it is quoted.
commonLabels: {team: telemetry, cost-centre: "0815", app.kubernetes.io/name: other}
podLabels: {team: wind}
env: {}
envFrom: [{configMapRef: {name: connections}}]
topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}]
vet: {resources: {limits: {memory: 256Mi}}}
audit: {enabled: true}
podMonitor: {enabled: true}
