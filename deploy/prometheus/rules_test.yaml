# These tests show when each alert fires. Run them with `promtool test rules rules_test.yaml`. Samples are a minute apart.
rule_files: [rules.yaml]
evaluation_interval: 1m

tests:
  # One of two workers is killed after 5 minutes, and the other after 20.
  - name: processes
    interval: 1m
    input_series:
      - {series: 'aggrun_build_info{job="a", instance="w1"}', values: '1x5 stale'}
      - {series: 'aggrun_build_info{job="a", instance="w2"}', values: '1x20 stale'}
      - {series: 'up{job="a", instance="w1"}', values: '1x5 0x60'}
      - {series: 'up{job="a", instance="w2"}', values: '1x20 0x60'}
      - {series: 'up{job="another", instance="x"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunProcessAway", alertstate="firing", severity="warning", job="a", instance="w1"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunAway", alertstate="firing", severity="critical", job="a"}', value: 1}

  # All pods share one job. Production disappears after 5 minutes, while the test installation keeps running.
  # Pipeline p is only being read in the test namespace.
  - name: namespaces
    interval: 1m
    input_series:
      - {series: 'aggrun_build_info{job="pods", namespace="production", instance="w1"}', values: '1x5 stale'}
      - {series: 'aggrun_build_info{job="pods", namespace="test", instance="w2"}', values: '1x30'}
      - {series: 'aggrun_pipeline_state{job="pods", namespace="test", instance="w2", pipeline="p", state="reading"}', values: '1x30'}
      - {series: 'aggrun_pipeline_state{job="pods", namespace="staging", instance="w3", pipeline="p", state="reading"}', values: '0x30'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunAway", alertstate="firing", severity="critical", namespace="production", job="pods"}', value: 1}
          - {labels: 'ALERTS{alertname="AggrunPipelineNotRead", alertstate="firing", severity="critical", namespace="staging", job="pods", pipeline="p"}', value: 1}

  # Pipeline p has stopped, q is waiting for a registry, r has a standby worker, and a sink of s is rejecting results.
  - name: states
    interval: 1m
    input_series:
      - {series: 'aggrun_pipeline_state{job="a", instance="w1", pipeline="p", state="reading"}', values: '0x30'}
      - {series: 'aggrun_pipeline_state{job="a", instance="w1", pipeline="p", state="stopped"}', values: '1x30'}
      - {series: 'aggrun_pipeline_state{job="a", instance="w1", pipeline="q", state="reading"}', values: '0x30'}
      - {series: 'aggrun_pipeline_state{job="a", instance="w1", pipeline="q", state="stopped"}', values: '0x30'}
      - {series: 'aggrun_pipeline_state{job="a", instance="w1", pipeline="r", state="reading"}', values: '0x30'}
      - {series: 'aggrun_pipeline_state{job="a", instance="w2", pipeline="r", state="reading"}', values: '1x30'}
      - {series: 'aggrun_shard_state{job="a", instance="w2", pipeline="r", state="stopped"}', values: '0x30'}
      - {series: 'aggrun_shard_state{job="a", instance="w2", pipeline="s", sink="x", shard="x", state="stopped"}', values: '0x30'}
      - {series: 'aggrun_shard_state{job="a", instance="w2", pipeline="s", sink="y", shard="y", state="stopped"}', values: '1x30'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunPipelineStopped", alertstate="firing", severity="critical", job="a", pipeline="p"}', value: 1}
          - {labels: 'ALERTS{alertname="AggrunPipelineNotRead", alertstate="firing", severity="critical", job="a", pipeline="q"}', value: 1}
          - {labels: 'ALERTS{alertname="AggrunSinkRefuses", alertstate="firing", severity="critical", job="a", pipeline="s"}', value: 1}

  # The pipeline "stuck" has had an overdue window since minute 0. "backlog" is making progress through old records, and
  # "quiet" has no records, so nothing is due. "topics" has separate series for its sinks, one of which is stuck.
  - name: event time
    interval: 1m
    input_series:
      - {series: 'aggrun_shard_overdue_seconds{job="a", instance="w", pipeline="stuck"}', values: '0+60x30'}
      - {series: 'aggrun_shard_watermark_timestamp_seconds{job="a", instance="w", pipeline="stuck"}', values: '1000x30'}
      - {series: 'aggrun_shard_overdue_seconds{job="a", instance="w", pipeline="backlog"}', values: '90000-60x30'}
      - {series: 'aggrun_shard_watermark_timestamp_seconds{job="a", instance="w", pipeline="backlog"}', values: '1000+120x30'}
      - {series: 'aggrun_shard_overdue_seconds{job="a", instance="w", pipeline="quiet"}', values: '0x30'}
      - {series: 'aggrun_shard_watermark_timestamp_seconds{job="a", instance="w", pipeline="quiet"}', values: '1000x30'}
      - {series: 'aggrun_shard_overdue_seconds{job="a", instance="w", pipeline="topics", sink="x", shard="x"}', values: '0+60x30'}
      - {series: 'aggrun_shard_watermark_timestamp_seconds{job="a", instance="w", pipeline="topics", sink="x", shard="x"}', values: '1000x30'}
      - {series: 'aggrun_shard_overdue_seconds{job="a", instance="w", pipeline="topics", sink="y", shard="y"}', values: '1x30'}
      - {series: 'aggrun_shard_watermark_timestamp_seconds{job="a", instance="w", pipeline="topics", sink="y", shard="y"}', values: '1000+60x30'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunWatermarkStuck", alertstate="firing", severity="critical", job="a", pipeline="stuck"}', value: 1}
          - {labels: 'ALERTS{alertname="AggrunWatermarkStuck", alertstate="firing", severity="critical", job="a", pipeline="topics"}', value: 1}

  # The default waits raise no alert. "empty" begins a backlog, and has no watermark while it waits for an empty partition.
  # "quiet" waits for a partition without new records, and again after a rebalance. "second" follows a first stage.
  - name: default waits
    interval: 15s
    input_series:
      - {series: 'aggrun_shard_overdue_seconds{job="a", instance="w", pipeline="empty"}', values: '90000+15x12 80000-1000x27'}
      - {series: 'aggrun_shard_watermark_timestamp_seconds{job="a", instance="w", pipeline="empty"}', values: '_x13 1000+1000x27'}
      - {series: 'aggrun_shard_overdue_seconds{job="a", instance="w", pipeline="quiet"}', values: '90000+15x17 80000-1000x22'}
      - {series: 'aggrun_shard_watermark_timestamp_seconds{job="a", instance="w", pipeline="quiet"}', values: '1000x17 2000+1000x22'}
      - {series: 'aggrun_shard_overdue_seconds{job="a", instance="w", pipeline="second"}', values: '120+15x8 120x31'}
      - {series: 'aggrun_shard_watermark_timestamp_seconds{job="a", instance="w", pipeline="second"}', values: '1000x8 1135+15x31'}
    promql_expr_test:
      - {expr: 'last_over_time(ALERTS{alertstate="firing"}[10m])', eval_time: 10m}

  # Both pipelines read 100 records per second. "behind" receives 50 more than that, while "late" is catching up and
  # has a separate series for each partition.
  - name: lag
    interval: 1m
    input_series:
      - {series: 'aggrun_offsets_committed_total{job="a", instance="w", pipeline="behind"}', values: '0+6000x60'}
      - {series: 'aggrun_partition_lag_records{job="a", instance="w", pipeline="behind"}', values: '0+3000x60'}
      - {series: 'aggrun_offsets_committed_total{job="a", instance="w", pipeline="late", topic="t", partition="0"}', values: '0+3000x60'}
      - {series: 'aggrun_offsets_committed_total{job="a", instance="w", pipeline="late", topic="t", partition="1"}', values: '0+3000x60'}
      - {series: 'aggrun_partition_lag_records{job="a", instance="w", pipeline="late", topic="t", partition="0"}', values: '900000-3000x60'}
      - {series: 'aggrun_partition_lag_records{job="a", instance="w", pipeline="late", topic="t", partition="1"}', values: '900000-3000x60'}
    alert_rule_test:
      - {alertname: AggrunLagGrows, eval_time: 20m}
      - alertname: AggrunLagGrows
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, job: a, pipeline: behind}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunlaggrows
              summary: >-
                Pipeline behind is falling behind. Its consumer lag is 150k records and growing.
              description: >-
                Give the workers more CPU, or start another worker with the same --group. Workers divide a pipeline by sink
                topic, so a pipeline with a single sink needs `shard: partition` to use more than one worker.

  # In pipeline p, 3 out of 100 records a minute are late, and a bad record arrives after 30 minutes. A restart resets
  # the counters to 0.
  - name: lost records
    interval: 1m
    input_series:
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="p", fate="aggregated"}', values: '0+97x40 0+97x40'}
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="p", fate="late"}', values: '0+3x40 0+3x40'}
      - {series: 'aggrun_records_total{job="a", instance="w", pipeline="p", fate="dead_letter"}', values: '0x29 1x10 0x40'}
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="well", fate="aggregated"}', values: '0+100x80'}
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="well", fate="late"}', values: '0x80'}
      - {series: 'aggrun_records_total{job="a", instance="w", pipeline="well", fate="dead_letter"}', values: '0x80'}
    alert_rule_test:
      - {alertname: AggrunDeadLetters, eval_time: 29m}
      - alertname: AggrunDeadLetters
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: a, pipeline: p}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrundeadletters
              summary: >-
                Pipeline p sent 1 record to its dead-letter topic in the last 15 minutes.
              description: >-
                Dead-lettered records are missing from the results. Each has the reason in its headers, and the topic is
                p-dead-letter unless the spec names another. Check the worker's log for the reason, and fix the producer or
                the spec.
      - {alertname: AggrunDeadLetters, eval_time: 70m}
      - alertname: AggrunLateRecords
        eval_time: 70m
        exp_alerts:
          - exp_labels: {severity: warning, job: a, pipeline: p}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunlaterecords
              summary: >-
                3% of the records of pipeline p arrived after their window had closed.
              description: >-
                Late records are missing from the results. Change window.grace or set updates.revise, as the status page
                or `aggrun status` suggests. To keep late records in the dead-letter topic, set `late: dead_letter`.
                The `aggrun audit` command on that page shows which results lack them.

  # Each pipeline has one late record among thousands, but that of "revised" is counted later.
  - name: one late record
    interval: 1m
    input_series:
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="p", fate="aggregated"}', values: '0+1000x40'}
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="p", fate="late"}', values: '0x5 1x35'}
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="revised", fate="aggregated"}', values: '0+1000x40'}
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="revised", fate="late"}', values: '0x5 1x35'}
      - {series: 'aggrun_updates_total{job="a", instance="w", pipeline="revised", status="revised"}', values: '0x6 1x34'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunLateRecords", alertstate="firing", severity="warning", job="a", pipeline="p"}', value: 1}

  # Records of p and q are late for 30 minutes. Only the worker of p reports that as a problem.
  - name: lateness pages once
    interval: 1m
    input_series:
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="p", fate="aggregated"}', values: '0+95x120'}
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="p", fate="late"}', values: '0+5x30 150x90'}
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="q", fate="aggregated"}', values: '0+95x120'}
      - {series: 'aggrun_rows_total{job="a", instance="w", pipeline="q", fate="late"}', values: '0+5x30 150x90'}
      - {series: 'aggrun_problems{job="a", instance="w", pipeline="p", code="late-records", severity="warning"}', values: '1x35 stale'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunProblem", alertstate="firing", severity="warning", job="a", pipeline="p", code="late-records"}', value: 1}
          - {labels: 'ALERTS{alertname="AggrunLateRecords", alertstate="firing", severity="warning", job="a", pipeline="q"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 60m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunLateRecords", alertstate="firing", severity="warning", job="a", pipeline="q"}', value: 1}
      - {expr: ALERTS, eval_time: 100m}

  # After 10 minutes, records of p and of empty are late because a partition was idle. Two workers of p have seen it.
  - name: an idle partition
    interval: 1m
    input_series:
      - {series: 'aggrun_records_late_idle_total{namespace="n", job="a", instance="w", pipeline="p"}', values: '0x9 600x80'}
      - {series: 'aggrun_records_total{namespace="n", job="a", instance="w", pipeline="p", fate="late"}', values: '0x9 600x80'}
      - {series: 'aggrun_rows_total{namespace="n", job="a", instance="w", pipeline="p", fate="late"}', values: '0x9 600x80'}
      - {series: 'aggrun_rows_total{namespace="n", job="a", instance="w", pipeline="p", fate="aggregated"}', values: '0+100x90'}
      - {series: 'aggrun_idle_needed_seconds{namespace="n", job="a", instance="w", pipeline="p"}', values: '0x9 480x5 0x70'}
      - {series: 'aggrun_repair_from_timestamp_seconds{namespace="n", job="a", instance="w", pipeline="p"}', values: '0x9 1767225660x5 0x70'}
      - {series: 'aggrun_repair_to_timestamp_seconds{namespace="n", job="a", instance="w", pipeline="p"}', values: '0x9 1767225960x5 0x70'}
      - {series: 'aggrun_repair_from_timestamp_seconds{namespace="n", job="a", instance="v", pipeline="p"}', values: '_x10 1767225600x80'}
      - {series: 'aggrun_problems{namespace="n", job="a", instance="w", pipeline="p", code="late-after-idle", severity="warning"}', values: '_x10 1x55 stale'}
      - {series: 'aggrun_problem_info{namespace="n", job="a", instance="w", pipeline="p", code="late-after-idle", title="Idle", subject="topic dome, partition 1", action="Raise idle."}', values: '_x10 1x55 stale'}
      - {series: 'aggrun_records_late_idle_total{job="a", instance="w", pipeline="empty"}', values: '0x9 5x80'}
      - {series: 'aggrun_idle_needed_seconds{job="a", instance="w", pipeline="empty"}', values: '_x10 Inf'}
      - {series: 'aggrun_repair_from_timestamp_seconds{job="a", instance="w", pipeline="empty"}', values: '_x10 60x80'}
      - {series: 'aggrun_repair_to_timestamp_seconds{job="a", instance="w", pipeline="empty"}', values: '_x10 120x80'}
      - {series: 'aggrun_records_late_idle_total{job="a", instance="w", pipeline="well"}', values: '0x90'}
    alert_rule_test:
      - {alertname: AggrunLateAfterIdle, eval_time: 9m}
      - alertname: AggrunLateAfterIdle
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: "n", job: a, pipeline: p}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunlateafteridle
              summary: >-
                Pipeline p closed windows while a partition was idle, and missed 600 records that arrived later. To prevent
                this, set `idle: 480s` in its spec.
              description: >-
                This affects topic dome, partition 1. `aggrun audit` shows which results lack these records.
                To repair the windows, run this command with the path of your spec in
                place of SPEC: `aggrun backfill -f SPEC --only p --from 2026-01-01T00:00:00Z --to 2026-01-01T00:06:00Z
                --overwrite`
          - exp_labels: {severity: warning, job: a, pipeline: empty}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunlateafteridle
              summary: >-
                Pipeline empty closed windows while a partition was idle, and missed 5 records that arrived later. To
                prevent this, follow the advice in its status, since a producer's clock may be wrong.
              description: >-
                `aggrun audit` shows which results lack these records.
                To repair the windows, run this command with the path of your spec in place of SPEC: `aggrun backfill -f
                SPEC --only empty --from 1970-01-01T00:01:00Z --to 1970-01-01T00:02:00Z --overwrite`
      - {alertname: AggrunLateRecords, eval_time: 40m} # grace would not help
      - {alertname: AggrunLateAfterIdle, eval_time: 75m}
      - {alertname: AggrunProblem, eval_time: 60m} # AggrunLateAfterIdle covers it

  # From minute 5 to 15, two workers of p report a changed field type. p also has an error without a subject, which is
  # not left to AggrunSinkRefuses because no shard has stopped. The description of q's problem is missing, and the problem
  # of brief lasts for a single scrape.
  - name: problems
    interval: 1m
    input_series:
      - {series: 'aggrun_problems{job="a", instance="w2:9090", pipeline="p", code="field-type-changed", severity="warning"}', values: '_x5 1x10 stale'}
      - {series: 'aggrun_problem_info{job="a", instance="w2:9090", pipeline="p", code="field-type-changed", title="A field is no longer a number", subject="topic mast, field wind", action="Change the type back."}', values: '_x5 1x10 stale'}
      - {series: 'aggrun_problems{job="a", instance="w1:9090", pipeline="p", code="field-type-changed", severity="warning"}', values: '_x5 2x10 stale'}
      - {series: 'aggrun_problem_info{job="a", instance="w1:9090", pipeline="p", code="field-type-changed", title="A field is no longer a number", subject="topic dome, field temperature", action="Change the type back."}', values: '_x5 1x10 stale'}
      - {series: 'aggrun_problems{job="a", instance="w1:9090", pipeline="p", code="sink-blocked", severity="error"}', values: '_x5 1x10 stale'}
      - {series: 'aggrun_problem_info{job="a", instance="w1:9090", pipeline="p", code="sink-blocked", title="Results cannot be written", subject="", action=""}', values: '_x5 1x10 stale'}
      - {series: 'aggrun_problems{job="a", instance="w1:9090", pipeline="q", code="future-records", severity="warning"}', values: '_x5 1x10 stale'}
      - {series: 'aggrun_problems{job="a", instance="w1:9090", pipeline="brief", code="pipeline-waiting", severity="warning"}', values: '_x5 1 stale'}
    alert_rule_test:
      - {alertname: AggrunProblem, eval_time: 5m}
      - alertname: AggrunProblem
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: a, pipeline: p, code: field-type-changed}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunproblem
              summary: >-
                Pipeline p: A field is no longer a number (topic dome, field temperature).
              description: >-
                The workers report 3 cases of this problem. Change the type back. For details, search
                the log of worker w1:9090 for field-type-changed.
          - exp_labels: {severity: critical, job: a, pipeline: p, code: sink-blocked}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunproblem
              summary: >-
                Pipeline p: Results cannot be written.
              description: >-
                For details, search the log of worker w1:9090 for sink-blocked.
          - exp_labels: {severity: warning, job: a, pipeline: q, code: future-records}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunproblem
              summary: >-
                Pipeline q reports the problem future-records.
              description: >-
                Open the status page of the workers, or search their logs for future-records, to see what to do.
      - {alertname: AggrunProblem, eval_time: 16m}

  # AggrunTopicUnusable is only about the excluded topic, so it must not hide the paused shard.
  - name: a paused shard beside an excluded topic
    interval: 1m
    input_series:
      - {series: 'aggrun_problems{job="a", instance="w1:9090", pipeline="p", code="topics-unusable", severity="error"}', values: '1x30'}
      - {series: 'aggrun_unusable_topics{job="a", instance="w1:9090", pipeline="p"}', values: '1x30'}
      - {series: 'aggrun_shard_state{job="a", instance="w1:9090", pipeline="p", state="paused"}', values: '1x30'}
    alert_rule_test:
      - alertname: AggrunProblem
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: a, pipeline: p, code: topics-unusable}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunproblem
              summary: Pipeline p reports the problem topics-unusable.
              description: Open the status page of the workers, or search their logs for topics-unusable, to see what to do.

  # These problems have alerts of their own, which quote them. The worker of old is a release that reports no problems.
  - name: problems that page only once
    interval: 1m
    input_series:
      - {series: 'aggrun_problems{job="a", instance="w1:9090", pipeline="p", code="pipeline-stopped", severity="error"}', values: '1x30'}
      - {series: 'aggrun_problem_info{job="a", instance="w1:9090", pipeline="p", code="pipeline-stopped", title="Stopped", subject="", action="Restart the worker."}', values: '1x30'}
      - {series: 'aggrun_problems{job="a", instance="w1:9090", pipeline="p", code="topics-unusable", severity="error"}', values: '1x30'}
      - {series: 'aggrun_problem_info{job="a", instance="w1:9090", pipeline="p", code="topics-unusable", title="Unusable", subject="topic mast", action="Exclude the topic."}', values: '1x30'}
      - {series: 'aggrun_problems{job="a", instance="w1:9090", pipeline="p", code="sink-blocked", severity="error"}', values: '1x30'}
      - {series: 'aggrun_problem_info{job="a", instance="w1:9090", pipeline="p", code="sink-blocked", title="Blocked", subject="topic dome-1m", action="Grant Write."}', values: '1x30'}
      - {series: 'aggrun_problems{job="a", instance="w1:9090", pipeline="p", code="bad-records", severity="warning"}', values: '_x15 1x15'}
      - {series: 'aggrun_problem_info{job="a", instance="w1:9090", pipeline="p", code="bad-records", title="Bad", subject="topic dome", action="Fix the producer."}', values: '_x15 1x15'}
      - {series: 'aggrun_records_total{job="a", instance="w1:9090", pipeline="p", fate="dead_letter"}', values: '0x14 1x15'}
      - {series: 'aggrun_pipeline_state{job="a", instance="w1:9090", pipeline="p", state="stopped"}', values: '1x30'}
      - {series: 'aggrun_unusable_topics{job="a", instance="w1:9090", pipeline="p"}', values: '1x30'}
      - {series: 'aggrun_shard_state{job="a", instance="w1:9090", pipeline="p", state="stopped"}', values: '1x30'}
      - {series: 'aggrun_pipeline_state{job="a", instance="w1:9090", pipeline="old", state="stopped"}', values: '1x30'}
      - {series: 'aggrun_unusable_topics{job="a", instance="w1:9090", pipeline="old"}', values: '1x30'}
      - {series: 'aggrun_shard_state{job="a", instance="w1:9090", pipeline="old", state="stopped"}', values: '1x30'}
    alert_rule_test:
      - {alertname: AggrunProblem, eval_time: 20m}
      - alertname: AggrunPipelineStopped
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: a, pipeline: p}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunpipelinestopped
              summary: >-
                Pipeline p has stopped after an error.
              description: >-
                Nothing is lost as long as Kafka retains the source records, and the other pipelines keep running. Restart
                the worker. For details, search the log of worker w1:9090 for pipeline-stopped.
          - exp_labels: {severity: critical, job: a, pipeline: old}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunpipelinestopped
              summary: >-
                Pipeline old has stopped after an error.
              description: >-
                Nothing is lost as long as Kafka retains the source records, and the other pipelines keep running. Fix the
                error that the worker's log shows, and restart the worker.
      - alertname: AggrunTopicUnusable
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: a, pipeline: p}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggruntopicunusable
              summary: >-
                Pipeline p cannot read some of its source topics.
              description: >-
                These topics get no results, while the others are processed as usual. This affects topic mast. Exclude the
                topic. For details, search the log of worker w1:9090 for topics-unusable.
          - exp_labels: {severity: warning, job: a, pipeline: old}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggruntopicunusable
              summary: >-
                Pipeline old cannot read some of its source topics.
              description: >-
                These topics get no results, while the others are processed as usual. Fix the cause that the worker's
                log shows, or exclude the topics from the source.
      - alertname: AggrunSinkRefuses
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: a, pipeline: p}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunsinkrefuses
              summary: >-
                Pipeline p cannot write its results to a sink topic.
              description: >-
                The results are kept and retried until the topic accepts them. This affects topic dome-1m. Grant Write. For
                details, search the log of worker w1:9090 for sink-blocked.
          - exp_labels: {severity: critical, job: a, pipeline: old}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunsinkrefuses
              summary: >-
                Pipeline old cannot write its results to a sink topic.
              description: >-
                The results are kept and retried until the topic accepts them. The worker's log shows the topic and the
                reason. Usually an ACL is missing, and the acls command lists those that are needed.
      - alertname: AggrunDeadLetters
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: a, pipeline: p}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrundeadletters
              summary: >-
                Pipeline p sent 1 record to its dead-letter topic in the last 15 minutes.
              description: >-
                Dead-lettered records are missing from the results. Each has the reason in its headers, and the topic is
                p-dead-letter unless the spec names another. This affects topic dome. Fix the producer. For details, search
                the log of worker w1:9090 for bad-records.

  # Brokers are down, so the table of p falls behind, and the export of q cannot join its group. The databases work.
  - name: exports during an outage
    interval: 1m
    input_series:
      - {series: 'aggrun_export_blocked{job="a", instance="w1", pipeline="p"}', values: '0x30'}
      - {series: 'aggrun_export_behind_seconds{job="a", instance="w1", pipeline="p"}', values: '0+60x30'}
      - {series: 'aggrun_problems{job="a", instance="w1", pipeline="p", code="brokers-down", severity="error"}', values: '1x30'}
      - {series: 'aggrun_partitions{job="a", instance="w1", pipeline="q", state="reading"}', values: '3x30'}
      - {series: 'aggrun_export_sinks{job="a", instance="w1", pipeline="q"}', values: '0x30'}
      - {series: 'aggrun_problems{job="a", instance="w1", pipeline="q", code="brokers-down", severity="error"}', values: '1x30'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunProblem", alertstate="firing", severity="critical", job="a", pipeline="p", code="brokers-down"}', value: 1}
          - {labels: 'ALERTS{alertname="AggrunProblem", alertstate="firing", severity="critical", job="a", pipeline="q", code="brokers-down"}', value: 1}

  # The database of p is down for good, and that of q for three minutes. The table of r is slow, and that of s keeps up
  # on a worker without partitions. Nobody exports t. The export of u cannot even join its group.
  - name: exports
    interval: 1m
    input_series:
      - {series: 'aggrun_export_blocked{job="a", instance="w1", pipeline="p"}', values: '1x30'}
      - {series: 'aggrun_export_behind_seconds{job="a", instance="w1", pipeline="p"}', values: '0+60x30'}
      - {series: 'aggrun_problems{job="a", instance="w1", pipeline="p", code="export-blocked", severity="error"}', values: '1x30'}
      - {series: 'aggrun_problem_info{job="a", instance="w1", pipeline="p", code="export-blocked", subject="usage"}', values: '1x30'}
      - {series: 'aggrun_export_blocked{job="a", instance="w1", pipeline="q"}', values: '1x3 0x27'}
      - {series: 'aggrun_export_behind_seconds{job="a", instance="w1", pipeline="q"}', values: '0+60x3 0x27'}
      - {series: 'aggrun_problems{job="a", instance="w1", pipeline="q", code="export-blocked", severity="error"}', values: '1x3 stale'}
      - {series: 'aggrun_export_blocked{job="a", instance="w1", pipeline="r", table="x", sink="x"}', values: '0x30'}
      - {series: 'aggrun_export_behind_seconds{job="a", instance="w1", pipeline="r", table="x", sink="x"}', values: '0+60x30'}
      - {series: 'aggrun_export_behind_seconds{job="a", instance="w2", pipeline="r", table="y", sink="y"}', values: '0x30'}
      - {series: 'aggrun_partitions{job="a", instance="w1", pipeline="s", state="reading"}', values: '3x30'}
      - {series: 'aggrun_export_sinks{job="a", instance="w1", pipeline="s"}', values: '0x30'}
      - {series: 'aggrun_export_sinks{job="a", instance="w2", pipeline="s"}', values: '1x30'}
      - {series: 'aggrun_export_behind_seconds{job="a", instance="w2", pipeline="s"}', values: '2x30'}
      - {series: 'aggrun_partitions{job="a", instance="w1", pipeline="t", state="idle"}', values: '3x30'}
      - {series: 'aggrun_export_sinks{job="a", instance="w1", pipeline="t"}', values: '0x30'}
      - {series: 'aggrun_partitions{job="a", instance="w1", pipeline="u", state="reading"}', values: '3x30'}
      - {series: 'aggrun_export_sinks{job="a", instance="w1", pipeline="u"}', values: '0x30'}
      - {series: 'aggrun_problems{job="a", instance="w1", pipeline="u", code="export-blocked", severity="error"}', values: '1x30'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunProblem", alertstate="firing", severity="critical", job="a", pipeline="u", code="export-blocked"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunExportBlocked", alertstate="firing", severity="critical", job="a", pipeline="p"}', value: 1}
          - {labels: 'ALERTS{alertname="AggrunExportBehind", alertstate="firing", severity="warning", job="a", pipeline="r"}', value: 1}
          - {labels: 'ALERTS{alertname="AggrunExportNotRunning", alertstate="firing", severity="critical", job="a", pipeline="t"}', value: 1}
          - {labels: 'ALERTS{alertname="AggrunProblem", alertstate="firing", severity="critical", job="a", pipeline="u", code="export-blocked"}', value: 1}
    alert_rule_test:
      - alertname: AggrunExportBlocked
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: a, pipeline: p}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunexportblocked
              summary: Pipeline p cannot write its results to a database table.
              description: >-
                Results still arrive in Kafka, and nothing is lost as long as the sink retains them. This affects usage.
                For the cause, search the log of worker w1 for export-blocked.
      - alertname: AggrunExportBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: a, pipeline: r}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunexportbehind
              summary: A table of pipeline r is 20m 0s behind its results.
              description: >-
                The results are in Kafka, but the database is not taking them fast enough. Open the status page of the workers to
                see which table is behind, and check the load, the locks and the triggers of that table.

  - name: a rejected reload pages once, however many pipelines report it
    interval: 1m
    input_series:
      - {series: 'aggrun_last_reload_successful{job="a", instance="w1"}', values: 0x5 1x5}
      - {series: 'aggrun_problems{job="a", instance="w1", pipeline="p", code="reload-rejected", severity="error"}', values: 1x5 stale}
      - {series: 'aggrun_problems{job="a", instance="w1", pipeline="q", code="reload-rejected", severity="error"}', values: 1x5 stale}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
        exp_samples:
          - {labels: 'ALERTS{alertname="AggrunReloadRejected", alertstate="firing", severity="critical", job="a"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples: []
    alert_rule_test:
      - alertname: AggrunReloadRejected
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: a}
            exp_annotations:
              runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunreloadrejected
              summary: A reload of the specs was rejected.
              description: >-
                The pipelines still run with their previous specs and lookup tables. The status page and the log of the workers
                have the error. Fix it, or undo the change, and reload again.
