# A pipeline with an export. acls-export-0.6.0.json is what that release printed for it, with the command in spec.yaml.
# acls-audit-export-0.7.0.json was printed both with --for audit and with --for explain.
databases: {main: {postgres: {env: DATABASE_URL}}}
pipelines:
  usage:
    source: {topics: MY-events, format: json}
    window: 1m
    aggregates: {calls: count()}
    updates: {every: 10s}
    sink: MY-usage
    dead_letter_topic: MY-usage-letters
    export: usage
