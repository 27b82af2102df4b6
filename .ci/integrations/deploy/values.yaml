# What a small cluster would set. .ci/integrations/deploy/check adds the image and the connections.
specs:
  example.yaml: |
    pipelines:
      example:
        source: "example-*"
        window: 1s
        operations: [mean, "max"]
  site.cue: |
    package specs
    _site: string @tag(site)
    pipelines: site: {source: _site, window: "1s", operations: ["mean"]}
args: [-t, "site=never-created-*", --log-level=info] # a pipeline without a topic must not keep the pod from being ready
env:
  TZ: Asia/Tokyo
