# What cannot be in spec.yaml, since a spec has one login. token.json says how it is read.
kafka:
  brokers: cloud.example.org:9092
  tls: {}
  sasl: {mechanism: OAUTHBEARER, token: {file: token}, logical_cluster: lkc-abc123, identity_pool: pool-Ab1}
pipelines:
  smallest: {source: topic, window: 1s, operations: mean}
