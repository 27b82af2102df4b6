# What a small cluster would set. .ci/integrations/deploy/check adds the image and the connections.
specs:
  example.yaml: |
    pipelines:
      example:
        source: "example-*"
        window: {size: 1s, grace: 1s}
        operations: [mean, "max"]
  site.cue: |
    package specs
    _site: string @tag(site)
    pipelines: site: {source: _site, window: "1s", operations: ["mean"]}
args: [-t, "site=never-created-*", --log-level=info, --session-timeout, 12s] # a pipeline without a topic must not keep the pod from being ready
env:
  TZ: Asia/Tokyo
  AGGRUN_MEMORY_LIMIT: 900MiB # Only workers know this variable and --session-timeout, which must not disturb the audit.
audit: {enabled: true, args: [--from=earliest, --to=latest, --only=example]}
