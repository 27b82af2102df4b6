# A further login. kerberos.json says how it is read.
kafka: {brokers: kafka.example.org:9092, tls: {}, sasl: {mechanism: GSSAPI, username: aggrun@EXAMPLE.ORG, keytab: aggrun.keytab, service_name: broker, krb5_conf: krb5.conf}}
pipelines:
  smallest: {source: topic, window: 1s, operations: mean}
