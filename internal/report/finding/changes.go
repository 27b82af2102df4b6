package finding

// The codes of what aggrun plan finds in changes and recent records. Running pipelines report a few of them too.
const (
	PipelineRenamed   Code = "pipeline-renamed"
	PipelineRemoved   Code = "pipeline-removed"
	RollupRemoved     Code = "rollup-removed"
	ClusterChanged    Code = "cluster-changed"
	TopicsAdded       Code = "topics-added"
	TopicsDropped     Code = "topics-dropped"
	PatternUnused     Code = "pattern-unused"
	SourceMirrored    Code = "source-mirrored"
	TooFewBrokers     Code = "too-few-brokers"
	SinkChanged       Code = "sink-changed"
	SinkCompacted     Code = "sink-compacted"
	DeadLettersMoved  Code = "dead-letters-moved"
	UpdatesStopped    Code = "updates-stopped"
	StartInFuture     Code = "start-in-future"
	FormatChanged     Code = "format-changed"
	SchemaChanged     Code = "schema-changed"
	SinkTimeChanged   Code = "sink-time-changed"
	WindowChanged     Code = "window-changed"
	GroupsChanged     Code = "groups-changed"
	FieldRemoved      Code = "field-removed"
	FieldInUse        Code = "field-in-use"
	StageResized      Code = "stage-resized"
	MaxGapDefault     Code = "max-gap-default"
	SliceSplitsGroups Code = "slice-splits-groups"
	TopInSlice        Code = "top-in-slice"
	StageGrace        Code = "stage-grace"
	StageIdleOff      Code = "stage-idle-off"
	SinkInUse         Code = "sink-in-use"
	ValuesChanged     Code = "values-changed"
	SeriesReset       Code = "series-reset"
	SeriesMerged      Code = "series-merged"
	StateUnread       Code = "state-unread"
	HeldValuesLost    Code = "held-values-lost"
	LimitTightened    Code = "limit-tightened"
	SettingIgnored    Code = "setting-ignored"
	OnlyBadRecords    Code = "only-bad-records"
	BadRecords        Code = "bad-records"
	LateRecords       Code = "late-records"
	SessionsChanged   Code = "sessions-changed"
	AlwaysNull        Code = "always-null"
	WouldStop         Code = "would-stop"
	NoSchemaFile      Code = "no-schema-file"
	BaseUnusable      Code = "base-unusable"
)

const (
	allow      = "If that is intended, accept the finding with `--allow`."
	newVersion = "Add a second pipeline with its own sink, switch the consumers to that sink, and then remove the original pipeline. Alternatively, accept the finding with `--allow`."
)

var changes = []Kind{
	{PipelineRenamed, Error, "A renamed pipeline would start over", "A pipeline has a different name or `id`, and therefore a new consumer group. It would write its windows again.", "Add the `id` suggested in the message."},
	{PipelineRemoved, Warning, "A pipeline is removed", "A pipeline is no longer in the specs, so its sinks will no longer receive results.", allow},
	{RollupRemoved, Warning, "A rollup is removed", "A rollup is no longer in the spec. Its sinks will no longer receive results, and its open windows will never be written.", allow},
	{ClusterChanged, Warning, "The brokers or registries change", "The brokers or registries in the spec differ from those in the `--base` version.", "If it is the same service at a new address, accept the finding with `--allow`."},
	{TopicsAdded, Warning, "The pipeline reads additional topics", "The pipeline reads topics that it did not read before.", allow},
	{TopicsDropped, Warning, "Some topics are no longer read", "The pipeline no longer reads some topics.", allow},
	{PatternUnused, Warning, "A pattern matches no topic", "A glob or an entry in `exclude` does not match any topic.", "Check the spelling. If the topics will be created later, accept the finding with `--allow`."},
	{SourceMirrored, Warning, "A mirrored source needs a longer idle timeout", "A source topic is, or may be, mirrored from another cluster, and `idle` is left at its default value. If the replicator pauses, windows are written without the delayed records.", "Set `idle` to a duration that exceeds the replicator's longest pause, such as `15m`. Setting it explicitly to any value silences the warning."},
	{TooFewBrokers, Warning, "The cluster has too few brokers for transactions", "The transaction log is set up with more replicas than there are brokers, so workers would wait for ever. `plan` can tell only if it may read the brokers' settings.", "Lower `transaction.state.log.replication.factor` and `transaction.state.log.min.isr` on the brokers."},
	{SinkChanged, Warning, "Results move to another topic", "Results will go to a different topic. The old topic will no longer receive them, and the new one has no history. The code is also used if a sink has been deleted and created again.", "Switch the consumers to the new topic, then accept the finding with `--allow`.\n" +
		"If the consumers need the earlier results in the new topic, write them with a backfill."},
	{SinkCompacted, Warning, "A new sink would be compacted", "`sink.config` turns on compaction for a new sink. Kafka then keeps only the last result for each key, so earlier windows are lost.", "Remove `cleanup.policy`. If only the latest results matter, accept the finding with `--allow`."},
	{UpdatesStopped, Warning, "An updates topic will no longer receive records", "The `updates` setting has been removed, or its `topic` has changed. The old updates topic will no longer receive records.", "Move the consumers off the old topic, then accept the finding with `--allow`."},
	{DeadLettersMoved, Warning, "Dead letters move to another topic", "Dead letters go to a different topic, so consumers of the old topic no longer see them.", "Switch the consumers to the new topic, then accept the finding with `--allow`."},
	{StartInFuture, Warning, "The start time is in the future", "The `start` time of a new pipeline is in the future, so it will not produce results until then.", "Check the date. If it is correct, accept the finding with `--allow`."},
	{FormatChanged, Warning, "The result format changes", "The sink will hold results in two formats.", newVersion},
	{SchemaChanged, Warning, "The result schema changes", "The results will have a different name, will represent missing values differently, or will have fields of different types.", "Check that the consumers can handle the change, then accept the finding with `--allow`."},
	{SinkTimeChanged, Warning, "The meaning of the result time changes", "`sink.time` has changed, so rewriting a window creates a second row in a database that upserts by time.", "Convert the existing rows and accept the finding with `--allow`, or write to a new sink."},
	{WindowChanged, Warning, "The window size or alignment changes", "The sink will hold windows of two sizes or alignments.", newVersion},
	{GroupsChanged, Warning, "The grouping of results changes", "`group_by` has changed, so each window will have a different set of results, with different keys.", newVersion},
	{SessionsChanged, Warning, "Open sessions may end differently", "The change affects where sessions end. Parts of the sessions that are open during the deployment can be lost or repeated.", newVersion},
	{FieldRemoved, Warning, "A field is removed from the results", "A field is being removed from the results. The registry considers that compatible, but consumers will read the field as null.", "Check that the consumers can handle the change, then accept the finding with `--allow`."},
	{FieldInUse, Error, "A second stage reads a field that is not written", "A pipeline reads another pipeline's results and needs a field that they will not contain, because the name is wrong or the field is being removed. It is only a warning if the deploy changes neither pipeline. `vet`, `eval` and `test` also warn about it, and a worker reports it as a problem.", "Use the name that the field has in the results. For example, `group_by: bill.customer` is written as `bill_customer`. If you are removing the field, change both pipelines together."},
	{StageResized, Warning, "The windows that a second stage adds up change", "The size or alignment of a first stage's windows changes, and a second stage uses `sum` on its results. The first new window can overlap windows that are already written, so their records would be counted twice.", "Write the new windows to another sink, or backfill both stages with `--overwrite` and `--withdraw` after the deploy."},
	{MaxGapDefault, Note, "Values are held only for the default max_gap", "The pipeline uses `integral` or `time_weighted_mean` without setting `max_gap`, so a series stops counting after one day or two windows without a sample, whichever is longer.", "Set `max_gap` to the longest time that a value may last."},
	{SliceSplitsGroups, Warning, "A slice gets only part of a group", "The `where` condition depends on a `hash` that can differ between the records of one group, so each slice writes a partial result for that group.", "Hash only values from `group_by` that `without` does not remove. If the condition takes a sample on purpose, allow this finding."},
	{TopInSlice, Warning, "Each slice has its own top results", "The pipeline selects its groups with `hash` and uses `top`, which ranks only the groups of that slice.", "Add a second stage that reads the sinks of all slices and applies `top` again, or hash only the groups in `top.per`."},
	{StageGrace, Note, "A long grace period delays a second stage", "The pipeline tracks its first stage's commits, so it waits for slow shards without needing a `grace` period.", "Remove `window.grace`, unless a partition of the first stage can receive old records after being idle."},
	{StageIdleOff, Note, "A silent partition holds back a second stage", "The first stage uses `shard: partition` and one of the stages sets `idle: off`, so the second stage waits for all of the first stage's source partitions.", "If partitions sometimes stop receiving records, set `idle` to a duration."},
	{SinkInUse, Error, "Another pipeline depends on a changed sink", "A pipeline reads a sink that will no longer receive results, or will receive them in another format.", "Keep the sink as it is, or change both pipelines together."},
	{ValuesChanged, Warning, "The meaning of some result fields changes", "Result fields keep their names, but are computed differently or from different records. This is also reported if `having` or `top` changes, and if a change can leave a partial result without a final one because its group no longer meets `having`.", "Give the changed fields new names, or accept the finding with `--allow`. A backfill with `--overwrite` and `--withdraw` removes partial results that are left behind."},
	{SeriesReset, Warning, "Counters and gauges start over", "Counters and gauges start over, because `where`, `time`, `group_by`, `series` or the window has changed, or because windows are skipped. For each series, the interval between the last sample and the next one is missing from the results.", "If only `where` has changed, deploy with `--keep-open-windows`. Otherwise, fix any `series-merged` finding, accept this one with `--allow`, and backfill the window mentioned in the message."},
	{SeriesMerged, Warning, "Separate series would be mixed", "A field has been removed from `series` or `group_by`, so several counters or gauges may be treated as one. Their increases would be far too large.", "Keep the field in `series`. Use `--allow` only if each group has a single series even without that field."},
	{StateUnread, Warning, "The state topic cannot be read", "`plan` cannot read the state topic, so it cannot tell whether a change would leave fields empty in the results of open windows.", "Grant the permissions listed by the `acls` command with `--for plan`, or pass the deployed specs as `--base`."},
	{HeldValuesLost, Note, "Integrals miss windows without records", "`integral` is used without `window.empty`, so no result is written for an empty window, even though the last value still applies during that time.", "Add `empty: true` to `window`, unless every series reports in every window."},
	{LimitTightened, Warning, "A limit becomes stricter", "Lowering `grace`, `idle`, `max_future` or `max_groups`, or changing how bad or late records are handled, can cause records to be lost. Lowering `max_samples` can pause a shard, and lowering `max_replay` can stop the pipeline.", allow},
	{SettingIgnored, Warning, "A setting has no effect", "A setting has no effect. Examples include `max_groups` without `group_by`, and `sink.partitions` for a topic that already exists. It also reports a condition in `count`, which counts the rows in which it is false too. As a note, the code also reports a string in an expression that contains an invisible character, such as a no-break space, and a window of `7d`, which does not follow the calendar's weeks.", "Follow the advice in the message, or remove the setting."},
	{OnlyBadRecords, Error, "No recent record can be used", "None of the recent records can be used, and most of them are invalid rather than filtered out.", "Compare the source's `format`, `time` and field names with a recent record, which the `tail` command prints, and check the URL of the registry."},
	{BadRecords, Warning, "Some records cannot be processed", "Records cannot be decoded or evaluated, so they are missing from the results. `plan` warns if the new spec rejects more records than the `--base` version does. Without `--base`, it warns if at least one in ten is rejected.", "Fix the producer or the spec, depending on the cause given in the message.\n" +
		"If the records are valid, correct the `format` or the fields of the source, and run a backfill with `--overwrite`."},
	{LateRecords, Warning, "Records are arriving too late", "Records arrive after their window has closed, so they are missing from its result. A single such record is a problem. `plan` warns if a recent record is more than `grace` behind an earlier one of its partition.", "Run `aggrun audit` to see which results lack records. Before you run the backfill that it prints, check that the records do not come from a wrong clock or time zone, and are not duplicates from a replicator.\n" +
		"If records are often this late, raise `window.grace` by their delay, or remove it if its default is enough. That delays every result by as much. With a wrong clock, that would only count them in the wrong windows.\n" +
		"If they follow a pause of their partition, raise `idle` as well.\n" +
		"If the pipeline also reports `wait-shortened`, first raise the limit that it names.\n" +
		"To have corrections written to an updates topic automatically, set or raise `updates.revise`. This is not possible with sessions, spans, `having`, `top` or functions of series.\n" +
		"If the records are historical data, aggregate them with a backfill, or in a separate pipeline with its own sink.\n" +
		"If they are results of a first stage that was not backfilled, one of its shards was idle and then got old records. Give both stages an `idle` that is longer than the pause."},
	{AlwaysNull, Warning, "A result field is always null", "A result field defined in the spec has no value in any recent window.", "Check the names and the formula. If the field is rare, accept the finding with `--allow`."},
	{WouldStop, Error, "Recent records would stop the pipeline or pause a shard", "Recent records would stop the pipeline, or would exceed `max_samples`, which pauses a shard.", "If `on_error` is `fail`, make the spec read the record in the message, or change that setting. If a limit was exceeded, raise it or shorten the window."},
	{NoSchemaFile, Note, "A topic has no schema file", "The `--schemas` directory has no file for a topic, so its fields are not checked. This becomes a warning if the name looks misspelled.", "Download the files again with the `schema topics` command."},
	{BaseUnusable, Note, "The base specs cannot be compared", "The path passed to `--base` contains no specs, or its specs are invalid, so the new specs are not compared with them. This is also reported if both versions read a lookup table from the same file, which hides any edits to it.", "No action is needed if this change adds or fixes the specs. Otherwise, check the path and give the base version its own copy of each table."},
}
