# A further login. scram.json says how it is read.
kafka: {brokers: kafka.example.org:9092, tls: {}, sasl: {mechanism: SCRAM-SHA-256, username: reader, password: {env: PASSWORD}}}
pipelines:
  smallest: {source: topic, window: 1s, operations: mean}
