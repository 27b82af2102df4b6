# A further login. msk.json says how it is read.
kafka: {brokers: kafka.example.org:9092, tls: {}, sasl: {mechanism: AWS_MSK_IAM, region: eu-west-1}}
pipelines:
  smallest: {source: topic, window: 1s, operations: mean}
