# Alerts for aggrun. They need no configuration, because they find the workers by their metrics, with or without
# --partition-metrics. An installation is identified by its namespace and job. Outside Kubernetes, the namespace is empty.
#
# The rules need Prometheus 2.26 or later. Prometheus refuses a whole file for a single function that it does not
# know, so TestDeployedFunctions lists the ones that may be used.
#
# Annotations look up the subject of a problem and the action to take in aggrun_problem_info. These are not labels of the
# alert, since it would then fire again whenever they change. Older workers lack that metric, so each text has a fallback.
#
# rules_test.yaml shows when each alert fires and what it says, and its runbook_url links to what to do about it.
groups:
  - name: aggrun
    rules:
      - alert: AggrunAway
        # An installation is expected to have a worker if it had one during the last day.
        expr: |
          group by (namespace, job) (last_over_time(aggrun_build_info[1d]))
            unless on (namespace, job) group by (namespace, job) (aggrun_build_info)
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunaway
          summary: >-
            No aggrun worker of job {{ $labels.job }}{{ with $labels.namespace }} in namespace {{ . }}{{ end }} is responding.
          description: >-
            No results are written until a worker runs again, but nothing is lost as long as Kafka retains the source records.
            Check the end of the last worker's log to see why it stopped, and start it again.

      - alert: AggrunProcessAway
        expr: |
          up == 0
            and on (namespace, job, instance) last_over_time(aggrun_build_info[1d])
            and on (namespace, job) aggrun_build_info
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunprocessaway
          summary: The aggrun worker at {{ $labels.instance }} is not responding.
          description: >-
            The other workers of job {{ $labels.job }} take over its partitions if they have the same --group.
            Check the end of its log to see why it stopped, and start it again.

      - alert: AggrunProblem
        # Each "unless" leaves a problem to one of the alerts below, but only while the condition of that alert holds.
        # Most faults therefore page once, and no problem is left without an alert.
        expr: |
          sum by (namespace, job, pipeline, code, severity) (
            aggrun_problems > 0
              unless (aggrun_problems{code="pipeline-stopped"}
                and on (namespace, job, pipeline) aggrun_pipeline_state{state="stopped"} == 1)
              unless (aggrun_problems{code="topics-unusable"}
                and on (namespace, job, pipeline) aggrun_unusable_topics > 0
                unless on (namespace, job, pipeline) aggrun_shard_state{state="paused"} == 1)
              unless (aggrun_problems{code="sink-blocked"}
                and on (namespace, job, pipeline) aggrun_shard_state{state="stopped"} == 1)
              unless (aggrun_problems{code="export-blocked"}
                and on (namespace, job, pipeline) aggrun_export_blocked == 1)
              unless (aggrun_problems{code="reload-rejected"}
                and on (namespace, job, instance) aggrun_last_reload_successful == 0)
              unless (aggrun_problems{code="bad-records", severity="warning"}
                and on (namespace, job, pipeline) increase(aggrun_records_total{fate="dead_letter"}[15m]) > 0)
              unless (aggrun_problems{code="late-after-idle"}
                and on (namespace, job, pipeline) increase(aggrun_records_late_idle_total[1h]) > 0)
          )
        for: 1m
        labels:
          severity: '{{ if eq $labels.severity "error" }}critical{{ else }}warning{{ end }}'
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunproblem
          summary: >-
            {{- $problem := printf "{namespace=%q, job=%q, pipeline=%q, code=%q}" $labels.namespace $labels.job $labels.pipeline $labels.code -}}
            {{ with printf "aggrun_problem_info%s" $problem | query | sortByLabel "instance" }}{{ $info := (first .).Labels -}}
            Pipeline {{ $labels.pipeline }}: {{ $info.title }}{{ with $info.subject }} ({{ . }}){{ end }}.
            {{- else -}}
            Pipeline {{ $labels.pipeline }} reports the problem {{ $labels.code }}.
            {{- end }}
          description: >-
            {{- $problem := printf "{namespace=%q, job=%q, pipeline=%q, code=%q}" $labels.namespace $labels.job $labels.pipeline $labels.code -}}
            {{ if gt $value 1.0 }}The workers report {{ $value | printf "%.0f" }} cases of this problem. {{ end -}}
            {{ with printf "aggrun_problem_info%s" $problem | query | sortByLabel "instance" }}{{ $info := (first .).Labels -}}
            {{ with $info.action }}{{ . }} {{ end -}}
            For details, search the log of worker {{ $info.instance }} for {{ $labels.code }}.
            {{- else -}}
            Open the status page of the workers, or search their logs for {{ $labels.code }}, to see what to do.
            {{- end }}

      - alert: AggrunPipelineStopped
        expr: max by (namespace, job, pipeline) (aggrun_pipeline_state{state="stopped"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunpipelinestopped
          summary: Pipeline {{ $labels.pipeline }} has stopped after an error.
          description: >-
            {{- $problem := printf "{namespace=%q, job=%q, pipeline=%q, code=%q}" $labels.namespace $labels.job $labels.pipeline "pipeline-stopped" -}}
            Nothing is lost as long as Kafka retains the source records, and the other pipelines keep running.
            {{ with printf "aggrun_problem_info%s" $problem | query | sortByLabel "instance" }}{{ $info := (first .).Labels -}}
            {{ with $info.subject }}This affects {{ . }}. {{ end }}{{ with $info.action }}{{ . }} {{ end -}}
            For details, search the log of worker {{ $info.instance }} for pipeline-stopped.
            {{- else -}}
            Fix the error that the worker's log shows, and restart the worker.
            {{- end }}

      - alert: AggrunReloadRejected
        # Every pipeline of the worker reports this problem, but it takes only one repair.
        expr: count by (namespace, job) (aggrun_last_reload_successful == 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunreloadrejected
          summary: A reload of the specs was rejected.
          description: >-
            The pipelines still run with their previous specs and lookup tables. The status page and the log of the workers
            have the error. Fix it, or undo the change, and reload again.

      - alert: AggrunPipelineNotRead
        expr: |
          max by (namespace, job, pipeline) (aggrun_pipeline_state{state=~"reading|finished"}) == 0
            unless on (namespace, job, pipeline) aggrun_pipeline_state{state="stopped"} == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunpipelinenotread
          summary: No worker has been reading pipeline {{ $labels.pipeline }} for 10 minutes.
          description: >-
            Usually the brokers or a schema registry are unreachable, or a topic does not exist. Read the log
            of a worker to see what the pipeline is waiting for. It resumes automatically once that is fixed.

      - alert: AggrunTopicUnusable
        expr: max by (namespace, job, pipeline) (aggrun_unusable_topics) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggruntopicunusable
          summary: Pipeline {{ $labels.pipeline }} cannot read some of its source topics.
          description: >-
            {{- $problem := printf "{namespace=%q, job=%q, pipeline=%q, code=%q}" $labels.namespace $labels.job $labels.pipeline "topics-unusable" -}}
            These topics get no results, while the others are processed as usual.
            {{ with printf "aggrun_problem_info%s" $problem | query | sortByLabel "instance" }}{{ $info := (first .).Labels -}}
            {{ with $info.subject }}This affects {{ . }}. {{ end }}{{ with $info.action }}{{ . }} {{ end -}}
            For details, search the log of worker {{ $info.instance }} for topics-unusable.
            {{- else -}}
            Fix the cause that the worker's log shows, or exclude the topics from the source.
            {{- end }}

      - alert: AggrunSinkRefuses
        expr: max by (namespace, job, pipeline) (aggrun_shard_state{state="stopped"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunsinkrefuses
          summary: Pipeline {{ $labels.pipeline }} cannot write its results to a sink topic.
          description: >-
            {{- $problem := printf "{namespace=%q, job=%q, pipeline=%q, code=%q}" $labels.namespace $labels.job $labels.pipeline "sink-blocked" -}}
            The results are kept and retried until the topic accepts them.
            {{ with printf "aggrun_problem_info%s" $problem | query | sortByLabel "instance" }}{{ $info := (first .).Labels -}}
            {{ with $info.subject }}This affects {{ . }}. {{ end }}{{ with $info.action }}{{ . }} {{ end -}}
            For details, search the log of worker {{ $info.instance }} for sink-blocked.
            {{- else -}}
            The worker's log shows the topic and the reason. Usually an ACL is missing, and the acls command lists those
            that are needed.
            {{- end }}

      - alert: AggrunExportBlocked
        # The delay lets a database restart or fail over without paging anyone.
        expr: max by (namespace, job, pipeline) (aggrun_export_blocked) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunexportblocked
          summary: Pipeline {{ $labels.pipeline }} cannot write its results to a database table.
          description: >-
            {{- $problem := printf "{namespace=%q, job=%q, pipeline=%q, code=%q}" $labels.namespace $labels.job $labels.pipeline "export-blocked" -}}
            Results still arrive in Kafka, and nothing is lost as long as the sink retains them.
            {{ with printf "aggrun_problem_info%s" $problem | query | sortByLabel "instance" }}{{ $info := (first .).Labels -}}
            {{ with $info.subject }}This affects {{ . }}. {{ end -}}
            For the cause, search the log of worker {{ $info.instance }} for export-blocked.
            {{- else -}}
            Search the logs of the workers for export-blocked to see the cause.
            {{- end }}

      - alert: AggrunExportBehind
        # A blocked export falls behind too, and so does one whose brokers are down, but these have their own alerts.
        expr: |
          max by (namespace, job, pipeline) (aggrun_export_behind_seconds) > 300
            unless on (namespace, job, pipeline)
          ALERTS{alertname="AggrunExportBlocked", alertstate="firing"}
            unless on (namespace, job, pipeline) aggrun_problems{code="brokers-down"}
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunexportbehind
          summary: A table of pipeline {{ $labels.pipeline }} is {{ $value | humanizeDuration }} behind its results.
          description: >-
            The results are in Kafka, but the database is not taking them fast enough. Open the status page of the workers to
            see which table is behind, and check the load, the locks and the triggers of that table.

      - alert: AggrunExportNotRunning
        # Only the worker that exports a sink reports how far it is behind, so the two alerts above cannot see this case.
        expr: |
          sum by (namespace, job, pipeline) (aggrun_export_sinks) == 0
            and on (namespace, job, pipeline) aggrun_partitions > 0
            unless on (namespace, job, pipeline) aggrun_problems{code=~"export-blocked|brokers-down"}
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunexportnotrunning
          summary: No worker has been exporting the results of pipeline {{ $labels.pipeline }} for 10 minutes.
          description: >-
            The pipeline is running, but none of the workers that Prometheus scrapes has been assigned its export. Check the
            members of the pipeline's consumer group whose name ends in .export.

      - alert: AggrunWatermarkStuck
        # The windows of a backlog are long overdue, and wait two minutes for an empty partition. The delay covers that.
        expr: |
          max by (namespace, job, pipeline) (
            aggrun_shard_overdue_seconds > 600
              unless changes(aggrun_shard_watermark_timestamp_seconds[10m]) > 0
          )
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunwatermarkstuck
          summary: >-
            Pipeline {{ $labels.pipeline }} is stuck. A window should have been written {{ $value | humanizeDuration }} ago.
          description: >-
            Open the status page of the workers to see what the window is waiting for. If it is waiting for a partition that
            receives no records, restart the producer of that partition, or set a shorter idle timeout in the spec, such as
            `idle: 2m`.

      - alert: AggrunLagGrows
        # The lag is more than five minutes of work, and is larger than it was 15 minutes ago.
        expr: |
          sum by (namespace, job, pipeline) (aggrun_partition_lag_records)
            > 300 * sum by (namespace, job, pipeline) (rate(aggrun_offsets_committed_total[15m]))
          and
          sum by (namespace, job, pipeline) (aggrun_partition_lag_records)
            > sum by (namespace, job, pipeline) (aggrun_partition_lag_records offset 15m)
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunlaggrows
          summary: >-
            Pipeline {{ $labels.pipeline }} is falling behind. Its consumer lag is {{ $value | humanize }} records and growing.
          description: >-
            Give the workers more CPU, or start another worker with the same --group. Workers divide a pipeline by sink topic,
            so a pipeline with a single sink needs `shard: partition` to use more than one worker.

      - alert: AggrunDeadLetters
        expr: sum by (namespace, job, pipeline) (increase(aggrun_records_total{fate="dead_letter"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrundeadletters
          summary: >-
            {{- $count := printf "%.0f" $value -}}
            Pipeline {{ $labels.pipeline }} sent {{ $count }} record{{ if ne $count "1" }}s{{ end }} to its dead-letter topic
            in the last 15 minutes.
          description: >-
            {{- $problem := printf "{namespace=%q, job=%q, pipeline=%q, code=%q}" $labels.namespace $labels.job $labels.pipeline "bad-records" -}}
            Dead-lettered records are missing from the results. Each has the reason in its headers, and the topic is
            {{ $labels.pipeline }}-dead-letter unless the spec names another.
            {{ with printf "aggrun_problem_info%s" $problem | query | sortByLabel "instance" }}{{ $info := (first .).Labels -}}
            {{ with $info.subject }}This affects {{ . }}. {{ end }}{{ with $info.action }}{{ . }} {{ end -}}
            For details, search the log of worker {{ $info.instance }} for bad-records.
            {{- else -}}
            Check the worker's log for the reason, and fix the producer or the spec.
            {{- end }}

      - alert: AggrunLateRecords
        # AggrunProblem reports late records sooner, and for each topic. This alert stays silent only if that one has
        # actually fired during the hour that is measured here. It leaves out pipelines with updates, whose late records
        # may be revised.
        expr: |
          sum by (namespace, job, pipeline) (increase(aggrun_rows_total{fate="late"}[1h]))
            / sum by (namespace, job, pipeline) (increase(aggrun_rows_total{fate=~"aggregated|late"}[1h]))
          > 0
          unless on (namespace, job, pipeline)
          last_over_time(aggrun_updates_total[1h])
          unless
          sum by (namespace, job, pipeline) (increase(aggrun_records_late_idle_total[1h]))
            > sum by (namespace, job, pipeline) (increase(aggrun_records_total{fate="late"}[1h])) / 2
          unless on (namespace, job, pipeline)
          last_over_time(ALERTS{alertname="AggrunProblem", alertstate="firing", code="late-records"}[1h])
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunlaterecords
          summary: >-
            {{ $value | humanizePercentage }} of the records of pipeline {{ $labels.pipeline }} arrived after their window
            had closed.
          description: >-
            Late records are missing from the results. Change window.grace or set updates.revise, as the status page
            or `aggrun status` suggests. To keep late records in the dead-letter topic, set `late: dead_letter`.
            The `aggrun audit` command on that page shows which results lack them.

      - alert: AggrunLateAfterIdle
        expr: sum by (namespace, job, pipeline) (increase(aggrun_records_late_idle_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/aggrun/aggrun/blob/main/docs/operations/alerts.md#aggrunlateafteridle
          # The queries look back an hour, so that the advice survives a restart of the worker with another idle timeout.
          summary: >-
            {{- $of := printf "{namespace=%q, job=%q, pipeline=%q}" $labels.namespace $labels.job $labels.pipeline -}}
            {{- $count := printf "%.0f" $value -}}
            Pipeline {{ $labels.pipeline }} closed windows while a partition was idle, and missed
            {{ $count }} record{{ if ne $count "1" }}s{{ end }} that arrived later. To prevent this,
            {{ with printf "max(last_over_time((aggrun_idle_needed_seconds%s != 0)[1h:1m])) < Inf" $of | query -}}
            set `idle: {{ first . | value | printf "%.0f" }}s` in its spec
            {{- else }}follow the advice in its status, since a producer's clock may be wrong{{ end }}.
          description: >-
            {{- $of := printf "{namespace=%q, job=%q, pipeline=%q}" $labels.namespace $labels.job $labels.pipeline -}}
            {{- $problem := printf "{namespace=%q, job=%q, pipeline=%q, code=%q}" $labels.namespace $labels.job $labels.pipeline "late-after-idle" -}}
            {{ with printf "aggrun_problem_info%s" $problem | query | sortByLabel "instance" }}{{ $info := (first .).Labels -}}
            {{ with $info.subject }}This affects {{ . }}. {{ end }}{{ end -}}
            `aggrun audit` shows which results lack these records.
            To repair the windows, run this command with the path of your spec in place of SPEC:
            `aggrun backfill -f SPEC --only {{ $labels.pipeline }}
            {{- range printf "min(last_over_time((aggrun_repair_from_timestamp_seconds%s != 0)[1h:1m]))" $of | query }}
            --from {{ humanizeTimestamp .Value | reReplaceAll "^(.{10}) (.{8}).*" "${1}T${2}Z" }}{{ end }}
            {{- range printf "max(last_over_time((aggrun_repair_to_timestamp_seconds%s != 0)[1h:1m]))" $of | query }}
            --to {{ humanizeTimestamp .Value | reReplaceAll "^(.{10}) (.{8}).*" "${1}T${2}Z" }}{{ end }}
            --overwrite`
