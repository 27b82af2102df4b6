# The two-stage recipe of 0.4.0. Each JSON file is what the release in its name printed for
#   aggrun acls -f spec.yaml --group MY-group --principal User:aggrun --format json
# acls-only-* were printed with --only whole, and acls-backfill-* with --for backfill --only whole.
# acls-audit-0.7.0.json was printed with --only whole, both with --for audit and with --for explain.
# 0.5.0 printed the same permissions as 0.4.0 without --only, and 0.6.0 the same as 0.5.0 without --for.
pipelines:
  parts:
    source: {topics: MY-clicks, format: json}
    group_by: $partition
    shard: partition
    window: 10s
    aggregates: {n: count(ms), total: sum(ms), worst: max(ms)}
    sink: MY-parts
    dead_letter_topic: MY-parts-letters
  whole:
    source: {topics: MY-parts, format: json}
    window: {size: 10s, grace: 2m}
    aggregates: {clicks: sum(n), mean_ms: sum(total) / sum(n), worst_ms: max(worst)}
    sink: MY-whole
    dead_letter_topic: MY-whole-letters
