package finding

// The codes of problems that keep a running pipeline from working, or records from its results.
const (
	PipelineStopped     Code = "pipeline-stopped"
	PipelineWaiting     Code = "pipeline-waiting"
	GroupRejoined       Code = "group-rejoined"
	WindowsLeftOpen     Code = "windows-left-open"
	TopicsUnusable      Code = "topics-unusable"
	DiscoveryFailed     Code = "discovery-failed"
	TopicDeleted        Code = "topic-deleted"
	SinkBlocked         Code = "sink-blocked"
	SinkSchemaLost      Code = "sink-schema-lost"
	SchemaIDReused      Code = "schema-id-reused"
	PartitionStopped    Code = "partition-stopped"
	PartitionBehind     Code = "partition-behind"
	TopicSilent         Code = "topic-silent"
	ReloadRejected      Code = "reload-rejected"
	LateAfterIdle       Code = "late-after-idle"
	WaitShortened       Code = "wait-shortened"
	FutureRecords       Code = "future-records"
	TooManyGroups       Code = "too-many-groups"
	GroupsGrowing       Code = "groups-growing"
	IDReused            Code = "id-reused"
	DuplicatesUnchecked Code = "duplicates-unchecked"
	ResultNameUnusable  Code = "result-name-unusable"
	LookupMisses        Code = "lookup-misses"
	LookupUnmatched     Code = "lookup-unmatched"
	RevisionFailed      Code = "revision-failed"
	RevisionSkipped     Code = "revision-skipped"
	ResultsWithWarnings Code = "results-with-warnings"
)

var running = []Kind{
	{PipelineStopped, Error, "The pipeline has stopped", "The pipeline has stopped after an error that retrying does not fix. Unread records remain in Kafka.", "Fix the cause given in the message, and restart the worker before retention removes the unread records.\n" +
		"If the worker has exited, the `plan` command repeats its startup checks without changing anything.\n" +
		"If `max_samples` or `max_replay` was exceeded, raise it, shorten the window, lower `max_gap` or the limit of a list, or move the long window to a pipeline without exact quantiles.\n" +
		"If memory ran short, check `group_by` for a field with very many values, or give the worker more memory.\n" +
		"If two processes have the same `--instance` name, rename one of them.\n" +
		"If a bad record met `on_error: fail`, fix the spec or change `on_error`.\n" +
		"If records or saved state are gone for good, start once with `--accept-offsets`, which skips the windows that needed them.\n" +
		"If the log says \"Recovered from a panic\", report a bug with the `stack` value of that line."},
	{PipelineWaiting, Warning, "The pipeline is paused", "The pipeline cannot start or cannot join its consumer group, and keeps retrying. Unread records remain in Kafka.", "Check the broker, registry or permission mentioned in the message. The pipeline will resume automatically, but new connection settings need a restart."},
	{GroupRejoined, Warning, "The worker rejoined its consumer group", "An error has forced the worker out of its consumer group, so it rejoins the group and resumes from the last commit.", "No action is needed, unless it keeps happening. After 30 seconds of failures, this finding changes to `pipeline-waiting`."},
	{WindowsLeftOpen, Warning, "Some windows were left open", "`--close-open` leaves the windows open if a record is dated ahead of the clock, because other producers may still send records for them. In a second stage, it also waits while the first stage has open windows.", "Run the pipeline again after these windows have ended."},
	{TopicsUnusable, Error, "Some source topics are not being read", "Topics match the source but fail a check, so they are not read, or their shard is paused at an unreadable batch or by `max_samples`, or a broker cannot read one of their partitions. Other topics are paused only if they share a sink with one of them.", "Fix the cause given in the message, or exclude the topics from the source.\n" +
		"The `plan` command repeats the checks and gives the code of each failure. Reading resumes without a restart once a topic passes them, but a paused shard is tried again only after a restart, a reload that changes its pipeline, a rejoin of the group or a move to another worker."},
	{DiscoveryFailed, Warning, "New topics cannot be discovered", "The periodic search for new source topics is failing. Topics that are already being read are not affected.", "Check the broker, registry or permission mentioned in the message."},
	{TopicDeleted, Warning, "A source topic was deleted", "A source topic was deleted while it was being read, so its records are lost from the open windows.", "If the deletion was not intended, create the topic again and check its producers."},
	{SinkBlocked, Error, "Results cannot be written", "A sink topic is rejecting results. aggrun keeps retrying, so nothing is lost as long as Kafka keeps the source records.", "Fix the cause given in the message. It is usually a missing ACL or a limit on the topic. The results follow within a minute.\n" +
		"If the results are too large for the topic, it also helps to compute fewer fields."},
	{SinkSchemaLost, Error, "The sink registry has lost the schema of the results", "The registry no longer has a sink's schema under the id that its results carry, so consumers cannot decode them, or read them with another schema. The worker registers the schema again for later results.", "Run the backfill command in the message to write the earlier results again."},
	{SchemaIDReused, Error, "A registry has given a schema id to another schema", "Records cannot be decoded, and the registry now has another schema under their id than the one that the worker has cached. The registry has probably lost its contents.", "Restore the registry with its original ids, or else restart the producers and then the workers. Then backfill the windows that lack records."},
	{PartitionStopped, Warning, "A busy partition has stopped receiving records", "A partition that was receiving records steadily has been silent for at least a minute, and for at least ten times the length of its usual pauses. The other partitions are still active but have not taken over its traffic, so results cover only part of the data. If an entire topic goes silent, the finding is `topic-silent`.", "Check the producers that write to the partition. If they were shut down on purpose, the problem clears after a day or a restart."},
	{PartitionBehind, Warning, "Windows wait for a partition that is far behind", "A partition is read to its end and keeps getting records, but their event times are behind those of the other partitions by more than four minutes, and by more than twice `grace` and `idle`. The windows wait for it, so all results of its shard are delayed.", "Check the clock and time zone of the partition's producers.\n" +
		"If a mirror is catching up after a stall, no action is needed, and the problem clears when it has caught up."},
	{TopicSilent, Error, "A topic has stopped receiving records", "A topic has had no record for longer than `source.max_silence` allows. Without that setting, a busy topic that goes silent gets only a note, because it may have been switched off on purpose.", "Check the producers of the topic.\n" +
		"If it may be silent for this long, raise `max_silence`."},
	{ReloadRejected, Error, "A reload was rejected", "The last reload of the specs failed, so all pipelines of the worker still run with their previous specs and lookup tables.", "Fix the error given in the message, or undo the change, and reload again."},
	{LateAfterIdle, Warning, "Windows were written without an idle partition", "A partition paused for longer than the `idle` timeout, so windows were written without the records that it delivered afterwards.", "Raise `idle`, and run the backfill command in the message to repair the windows.\n" +
		"If these were the partition's very first records, check their producer's clock and time zone instead.\n" +
		"To see first which results lack records, run `aggrun audit` for the same range."},
	{WaitShortened, Warning, "Windows wait less than the default", "The default values of `grace` and `idle` would exceed the worker's memory, `max_replay` or the retention of a source. Windows therefore close earlier, and a delayed record may be late.", "Raise the limit that the message names.\n" +
		"If the shorter wait is enough for your producers, set `grace` and `idle` in the spec."},
	{FutureRecords, Warning, "Records have timestamps in the future", "Records are left out of the results because their event time is further ahead of the clock than the `max_future` limit allows.", "Fix the producer's clock, or the unit or time zone in `time`.\n" +
		"If these are already correct, raise `max_future`."},
	{TooManyGroups, Warning, "Records do not fit into a group", "Records are left out of the results because a window has reached the `max_groups` limit, or because their group values are too large.", "Check `group_by` for a field with very many or very long values, such as a request id.\n" +
		"If the groups are intended, raise `max_groups`."},
	{GroupsGrowing, Warning, "The number of groups keeps growing", "At least one record in ten creates a group that the worker has never seen before, and this has either produced 1.1 million groups or gone on for 25 hours. The open windows hold more than 10,000 groups, each of which takes up memory.", "Remove fields such as request ids and timestamps from `group_by` and `series`. If the groups are intended, set `max_groups` in the spec. The warning will then appear only in the log."},
	{IDReused, Warning, "Many events have the same id", "Deduplication has dropped at least 50 rows that have the same id but ever later event times. A producer is probably sending a constant id, so its events are missing from the results.", "Make the producer give each event its own id.\n" +
		"To count the dropped rows, add a field that tells them apart to `source.unique`, and run a backfill."},
	{DuplicatesUnchecked, Warning, "Records are too old to be checked for duplicates", "Some rows lag behind the rest of their partition by more than the `unique.within` period, or may repeat late rows that were dropped to save memory. They are counted without being checked, so any duplicates among them are counted twice.", "Raise `unique.within` or `max_samples`, as the message says."},
	{ResultNameUnusable, Warning, "A name in having or top has no usable value", "`having` or `top.by` refers to a field or group entry that has not appeared in any schema or record so far, or it receives strings where it needs numbers or conditions. This can cause every result to be filtered out. It is also reported for an entry in `top.per` that no group has had.", "Check the field name and the `fields` setting. If the field only occasionally has a usable value, supply a default with `??`."},
	{LookupMisses, Warning, "Records have keys that a lookup table lacks", "Some records match no row in a lookup table, or their row has an empty cell that an aggregate computes with. Aggregates of the missing values leave these records out, and records without a row are grouped under null. The problem stays active while an open window carries the warning.", "Add the rows or fill in the cells that the message lists, and reload.\n" +
		"If such records are expected, give each column a default with `??`, or filter them out by comparing a column with `nil` in `where`."},
	{LookupUnmatched, Warning, "A lookup table has matched no records", "A lookup table has matched none of 100 or more records, so its keys probably do not fit theirs. This is reported even if the spec gives a default. It clears at the first match.", "Compare the keys in the message. If the table lists rare exceptions, compare its columns with `nil` instead of using `??`."},
	{RevisionFailed, Warning, "Windows cannot be revised", "Late records have arrived, but their windows could not be recomputed. aggrun will try again.", "If the error lasts, check the broker, registry or permission that the message names. A revision has to read the window's source records again."},
	{RevisionSkipped, Warning, "Some windows were not revised", "Late records have arrived for windows that cannot be recomputed safely, so their existing results are kept.", "Check the message for the reason. If the source still has all the records for these windows, backfill them."},
	{ResultsWithWarnings, Warning, "Long windows were written with warnings", "A window of a day or more was written with a warning that an earlier start of the pipeline has caused, such as `start-estimated` or `windows-mixed`, so its results may not be exact.", "Check these results before you rely on them. If the source still has all their records, run the backfill command in the message."},
}
