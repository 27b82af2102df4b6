package finding

// The codes of what only aggrun plan reports.
const (
	PipelineRenamed  Code = "pipeline-renamed"
	PipelineRemoved  Code = "pipeline-removed"
	RollupRemoved    Code = "rollup-removed"
	ClusterChanged   Code = "cluster-changed"
	TopicsAdded      Code = "topics-added"
	TopicsDropped    Code = "topics-dropped"
	PatternUnused    Code = "pattern-unused"
	SourceMirrored   Code = "source-mirrored"
	SinkChanged      Code = "sink-changed"
	SinkCompacted    Code = "sink-compacted"
	DeadLettersMoved Code = "dead-letters-moved"
	UpdatesStopped   Code = "updates-stopped"
	StartInFuture    Code = "start-in-future"
	FormatChanged    Code = "format-changed"
	SchemaChanged    Code = "schema-changed"
	WindowChanged    Code = "window-changed"
	GroupsChanged    Code = "groups-changed"
	FieldRemoved     Code = "field-removed"
	FieldInUse       Code = "field-in-use"
	SinkInUse        Code = "sink-in-use"
	ValuesChanged    Code = "values-changed"
	SeriesReset      Code = "series-reset"
	SeriesMerged     Code = "series-merged"
	StateUnread      Code = "state-unread"
	HeldValuesLost   Code = "held-values-lost"
	LimitTightened   Code = "limit-tightened"
	SettingIgnored   Code = "setting-ignored"
	OnlyBadRecords   Code = "only-bad-records"
	BadRecords       Code = "bad-records"
	LateRecords      Code = "late-records"
	SessionsChanged  Code = "sessions-changed"
	AlwaysNull       Code = "always-null"
	WouldStop        Code = "would-stop"
	NoSchemaFile     Code = "no-schema-file"
	BaseUnusable     Code = "base-unusable"
)

const (
	allow      = "If that is intended, allow it."
	newVersion = "Add a second pipeline with a sink of its own, move the consumers, and then remove the first. Or allow it."
)

var changes = []Kind{
	{PipelineRenamed, Error, "Pipeline renamed", "A pipeline has another name or `id`, and so a new consumer group. It would write its windows again.", "Add the `id` that the message names."},
	{PipelineRemoved, Warning, "Pipeline removed", "A pipeline is gone, and its sinks get no more results.", allow},
	{RollupRemoved, Warning, "Rollup removed", "A rollup is gone. Its sinks get no more results, and its open windows are never written.", allow},
	{ClusterChanged, Warning, "Cluster changed", "The spec names other brokers or another registry than the base.", "If it is the same service under a new address, allow it."},
	{TopicsAdded, Warning, "Topics added", "The pipeline reads topics that it did not read before.", allow},
	{TopicsDropped, Warning, "Topics dropped", "The pipeline no longer reads some topics.", allow},
	{PatternUnused, Warning, "Pattern unused", "A glob or an entry of `exclude` matches no topic.", "Check its spelling. If the topics come later, allow it."},
	{SourceMirrored, Warning, "Source mirrored", "A source is, or may be, a copy from another cluster, and `idle` is the default. If the replicator pauses, windows are written without its records.", "Write an `idle` above its longest pause, such as `15m`. Any `idle` in the spec ends the warning."},
	{SinkChanged, Warning, "Sink changed", "Results go to another topic. The old one gets no more, and the new one has no history.", "Move the consumers, and allow it."},
	{SinkCompacted, Warning, "Sink compacted", "`sink.config` makes a new sink compacted. It keeps only the last result of each key, so earlier windows are lost.", "Remove `cleanup.policy`. If only the latest results matter, allow it."},
	{UpdatesStopped, Warning, "Updates stopped", "`updates` is removed, or has another `topic`. The old updates topic gets no more records.", "Move the consumers, and allow it."},
	{DeadLettersMoved, Warning, "Dead letters moved", "Dead letters go to another topic, and the old one gets no more.", "Move the consumers, and allow it."},
	{StartInFuture, Warning, "Start in future", "The `start` of a new pipeline is in the future, so it has no results until then.", "Check the date. " + allow},
	{FormatChanged, Warning, "Format changed", "The sink will hold results in two formats.", newVersion},
	{SchemaChanged, Warning, "Schema changed", "Results get another Avro name, or another way to write missing values.", "Check the consumers, and allow it."},
	{WindowChanged, Warning, "Window changed", "The sink will hold windows of two sizes or alignments.", newVersion},
	{GroupsChanged, Warning, "Groups changed", "`group_by` changes, so a window has other results, with other keys.", newVersion},
	{SessionsChanged, Warning, "Sessions changed", "A change decides anew where sessions end. Of those that are open during the deploy, parts can be lost or repeated.", newVersion},
	{FieldRemoved, Warning, "Field removed", "Results lose a field. Consumers get null there, though a registry calls that compatible.", "Check the consumers, and allow it."},
	{FieldInUse, Error, "Field in use", "A pipeline reads a field that the pipeline before it does not write.", "Keep the field, or change both pipelines together."},
	{SinkInUse, Error, "Sink in use", "A pipeline reads a sink that gets no more results, or gets them in another format.", "Keep the sink as it is, or change both pipelines together."},
	{ValuesChanged, Warning, "Values changed", "Result fields keep their names but are computed differently, or of other records.", "Give the new values new names. Or allow it."},
	{SeriesReset, Warning, "Series reset", "Counters and gauges start over, since `where`, `time`, `group_by`, `series` or the window changes, or since windows are skipped. What lies between the last sample of a series and its next one is in no result.", "If only `where` changes, deploy with `--keep-open-windows`. Otherwise fix any `series-merged`, allow this, and backfill the window that the message names."},
	{SeriesMerged, Warning, "Series merged", "A name leaves `series` or `group_by`, so several counters or gauges may be taken for one. Their increases would be far too large.", "Keep the name in `series`. Allow it only if each group has one series without it."},
	{StateUnread, Warning, "State unread", "`plan` cannot read the state topic, so it cannot tell whether a change leaves results of open windows without a value.", "Grant what `aggrun acls --for plan` prints, or give the deployed specs as `--base`."},
	{HeldValuesLost, Note, "Held values lost", "`integral` is used without `window.empty`, so a value that holds through a window without records is in no result.", "Add `empty: true` to `window`, unless every series reports in every window."},
	{LimitTightened, Warning, "Limit tightened", "Less `grace`, `idle`, `max_future` or `max_groups`, or another handling of bad or late records, can cost records. Less `max_samples` or `max_replay` can stop the pipeline.", allow},
	{SettingIgnored, Warning, "Setting ignored", "A setting has no effect, such as `max_groups` without `group_by`, or `sink.partitions` for a topic that exists.", "Remove it, or do what the message says."},
	{OnlyBadRecords, Error, "Only bad records", "No recent record can be used, and some are bad.", "Fix the cause that the message names."},
	{BadRecords, Warning, "Bad records", "Some recent records are bad: more than under the base, or without a base at least one in ten.", "Fix the cause that the message names, or allow it."},
	{LateRecords, Warning, "Late records", "At least 1 in 100 recent records is late for sessions: it is more than `grace` behind a record before it in its partition.", "Raise `window.grace`."},
	{AlwaysNull, Warning, "Always null", "A result field that the spec asks for has no value in any recent window.", "Check the names and the formula. If the field is rare, allow it."},
	{WouldStop, Error, "Would stop", "Recent records would stop the pipeline.", "Fix the cause that the message names."},
	{NoSchemaFile, Note, "No schema file", "`--schemas` has no file for a topic, so its fields are not checked. It is a warning if the name looks misspelled.", "Run `aggrun schema topics` again."},
	{BaseUnusable, Note, "Base unusable", "`--base` has no specs, or invalid ones, so they are not compared.", "Nothing, if this change adds or fixes them. Otherwise check the path."},
}
