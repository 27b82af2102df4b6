# The short form of export from 782457ec, which needs a spec with only one database. export-name.json says how it is read.
kafka: {brokers: localhost:9092}
databases: {billing: {postgres: {env: DATABASE_URL}}}
pipelines:
  usage: {source: events, window: 1m, aggregates: {calls: count()}, export: usage}
