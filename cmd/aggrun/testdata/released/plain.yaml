# A further login. plain.json says how it is read.
kafka: {brokers: kafka.example.org:9092, tls: {}, sasl: {mechanism: PLAIN, username: {file: name}, password: {env: PASSWORD}}}
pipelines:
  smallest: {source: topic, window: 1s, operations: mean}
