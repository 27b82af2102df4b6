package finding

// The codes of what startup refuses or warns about.
const (
	InvalidSpec          Code = "invalid-spec"
	RegistryMissing      Code = "registry-missing"
	Unavailable          Code = "unavailable"
	PermissionDenied     Code = "permission-denied"
	NoTopic              Code = "no-topic"
	TopicMissing         Code = "topic-missing"
	OutputsSkipped       Code = "outputs-skipped"
	SourcesOverlap       Code = "sources-overlap"
	SourceCompacted      Code = "source-compacted"
	SourceRetention      Code = "source-retention"
	ReviseRetention      Code = "revise-retention"
	StateTopic           Code = "state-topic"
	StateRetention       Code = "state-retention"
	SnapshotsRequired    Code = "snapshots-required"
	StageUnordered       Code = "stage-unordered"
	StageMisaligned      Code = "stage-misaligned"
	UpdatesCounted       Code = "updates-counted"
	SourceTimestamps     Code = "source-timestamps"
	WrongFormat          Code = "wrong-format"
	FormatDoubtful       Code = "format-doubtful"
	WrongRegistry        Code = "wrong-registry"
	SchemaForeign        Code = "schema-foreign"
	SchemaUnusable       Code = "schema-unusable"
	WithinMissing        Code = "within-missing"
	WithinUnmatched      Code = "within-unmatched"
	ChangesSummed        Code = "changes-summed"
	FieldMissing         Code = "field-missing"
	FieldNotSeen         Code = "field-not-seen"
	OperandMissing       Code = "operand-missing"
	FieldConflict        Code = "field-conflict"
	NameUnused           Code = "name-unused"
	DefaultsIgnored      Code = "defaults-ignored"
	DecimalsUnread       Code = "decimals-unread"
	KeysUndecoded        Code = "keys-undecoded"
	NothingAggregated    Code = "nothing-aggregated"
	NumbersNotAggregated Code = "numbers-not-aggregated"
	HistogramsLeftOut    Code = "histograms-left-out"
	LinesBatched         Code = "lines-batched"
	ScopesMixed          Code = "scopes-mixed"
	WrongTimeUnit        Code = "wrong-time-unit"
	TimesShifted         Code = "times-shifted"
	SinkConflict         Code = "sink-conflict"
	SinkShared           Code = "sink-shared"
	SinkContinued        Code = "sink-continued"
	SinkBusy             Code = "sink-busy"
	SinkMissing          Code = "sink-missing"
	SinkInvalid          Code = "sink-invalid"
	SinkIncompatible     Code = "sink-incompatible"
	SinkRetention        Code = "sink-retention"
	ResultsShortLived    Code = "results-short-lived"
	ResultsCompacted     Code = "results-compacted"
	ResultsRefused       Code = "results-refused"
	TimestampLimitLifted Code = "timestamp-limit-lifted"
	SinkNameShared       Code = "sink-name-shared"
	KeysMoved            Code = "keys-moved"
	SinkTimestamps       Code = "sink-timestamps"
	TakeoverRefused      Code = "takeover-refused"
	StandingBy           Code = "standing-by"
	NoResults            Code = "no-results"
	OffsetsUnusable      Code = "offsets-unusable"
	OffsetsGone          Code = "offsets-gone"
	OffsetsExpired       Code = "offsets-expired"
	OffsetsMoved         Code = "offsets-moved"
	WindowsWrittenTwice  Code = "windows-written-twice"
	StartIgnored         Code = "start-ignored"
	ResultsExpired       Code = "results-expired"
	RecordsMissing       Code = "records-missing"
	WindowsOldLimits     Code = "windows-old-limits"
	WindowsOldTable      Code = "windows-old-table"
	RevisionsEnded       Code = "revisions-ended"
	TableEndsRevisions   Code = "table-ends-revisions"
	TableBackdated       Code = "table-backdated"
	TableShiftsSeries    Code = "table-shifts-series"
	TableEncoding        Code = "table-encoding"
	TableNumbers         Code = "table-numbers"
	TableSections        Code = "table-sections"
	TableShortRows       Code = "table-short-rows"
	WindowsMixed         Code = "windows-mixed"
	WindowsPartial       Code = "windows-partial"
	WindowsUncertain     Code = "windows-uncertain"
	StartEstimated       Code = "start-estimated"
	ValuesMissing        Code = "values-missing"
	ReplayTooLong        Code = "replay-too-long"
	RepeatsMissed        Code = "repeats-missed"
	UniqueMemory         Code = "unique-memory"
	UniqueTooLarge       Code = "unique-too-large"
	TooManySamples       Code = "too-many-samples"
	SumPoolsSamples      Code = "sum-pools-samples"
	MeanOfMeans          Code = "mean-of-means"
	FieldsLeftOut        Code = "fields-left-out"
	SpansLost            Code = "spans-lost"
	SpansInTAI           Code = "spans-in-tai"
)

var startup = []Kind{
	{InvalidSpec, Error, "The spec is invalid", "The spec cannot be parsed, or its settings contradict each other.", "Correct the spec as described in the message. The `vet` command reports the same errors."},
	{RegistryMissing, Error, "A schema registry is not configured", "The spec needs a schema registry, but no URL has been configured for it.", "Set the URL in `registries` or with the corresponding flag. For plain JSON, write `format: json`."},
	{Unavailable, Error, "A broker or registry is unavailable", "A request to a broker or registry timed out or failed.", "Try again, and check the service if the problem persists."},
	{PermissionDenied, Error, "A permission is missing", "A broker or registry has denied a request.", "Grant the permissions listed by the `acls` command."},
	{NoTopic, Warning, "No topic matches the source", "No topic matches the source, so the pipeline waits for one.", "Check the spelling of the pattern. Topics that are created later are picked up automatically.\n" +
		"If the topics exist, check that the worker has the Describe permission on them."},
	{TopicMissing, Error, "A source topic does not exist", "A topic named in the spec does not exist.", "Check the spelling.\n" +
		"If the name is right, create the topic, or match it with a glob so that the pipeline waits for it."},
	{OutputsSkipped, Note, "Topics with results are not read as sources", "A pattern matches topics that hold results or dead letters, so these topics are skipped.", "To read such a topic, list it by its exact name."},
	{SourcesOverlap, Error, "Two sources match the same topic", "Two sources in the same pipeline have patterns that match the same topic.", "Exclude the topic from one of the sources."},
	{SourceCompacted, Error, "A source topic is compacted", "A source topic is compacted and has no compaction lag, so Kafka could delete records that open windows still need.", "Set its `min.compaction.lag.ms`, or aggregate from a topic with `cleanup.policy=delete`. MSK Serverless does not offer the lag."},
	{SourceRetention, Error, "A source topic's retention period is too short", "A source topic keeps records for less than 4 × (size + grace). For windows of 10 minutes or more, the minimum is one minute instead. The `unique.within` period is added to both limits.", "Raise its `retention.ms`, or use a smaller window."},
	{ReviseRetention, Warning, "Source retention is too short for revisions", "A source topic does not keep records for long enough, so some windows cannot be revised when late records arrive. Its retention must cover the `updates.revise` period plus the window size and any `unique.within` period.", "Raise its `retention.ms`, or lower `updates.revise`."},
	{StateTopic, Error, "The state topic cannot be used", "The pipeline cannot save or load its state. For example, the state topic may be missing, inaccessible or compacted, or it may keep records for less than two days.", "Create the topic, or correct its settings or ACLs, as described in the message."},
	{StateRetention, Warning, "The cluster limits the state topic's retention", "A new state topic cannot have its usual retention, so the pipeline's state would not survive an outage of seven days.", "Do not leave the pipeline without a worker for longer than the message says, or have the limit raised."},
	{SnapshotsRequired, Note, "Restarts depend on snapshots", "A source keeps records for less than 4 × (size + grace), so restarts depend on snapshots in the state topic.", "No action is needed. The `plan` command shows how a change to the spec affects the open windows."},
	{StageUnordered, Warning, "A second stage may treat results as late and drop them", "The pipeline reads another pipeline's results, which can arrive out of order, but it cannot track that pipeline's commits. This happens if the stages are in separate specs or read each other's results, the topic has another writer, the source has its own `time` setting, either stage uses sessions, or the first stage uses spans.", "Fix the cause given in the message. If you cannot, choose a `grace` period that covers the longest delay, and accept the finding with `--allow`."},
	{StageMisaligned, Warning, "A second stage adds up windows that do not fit into its own", "The pipeline uses `sum` on the results of another pipeline whose windows overlap, or cross the boundaries of its own windows. For example, 6-hour windows in UTC cross midnight in Berlin. Records are then counted several times, or in the wrong window. `aggrun vet` also reports this.", "Give the first stage tumbling windows that begin at every boundary of the second stage's windows. Hours work for days in most time zones, and 15 minutes work in all of them."},
	{UpdatesCounted, Warning, "A second stage adds up an updates topic", "An updates topic contains several versions of each result, and functions such as `sum`, `count` and `mean` include all of them.", "Read the sink instead, or add `rollups` to the first stage."},
	{SourceTimestamps, Note, "Event time is the broker's append time", "A source topic uses `LogAppendTime`, so records are assigned to windows according to when the broker wrote them.", "If a field holds the measurement time, specify that field in `time`."},
	{WrongFormat, Error, "Records are in a different format", "Recent records are not in the format that the spec expects.", "Set `format` in the source as described in the message."},
	{FormatDoubtful, Warning, "Records may be in a different format", "Recent records do not appear to be in the format that the spec expects. You may not see a decoding error, because data in other formats often decodes as a Protobuf message full of zeros.", "Set `format` in the source as described in the message, unless the spec is already correct."},
	{WrongRegistry, Error, "The registry does not know the records' schemas", "The registry does not recognise the schema ids of recent records.", "Configure the registry that the producers use. To read the results of another pipeline, write `registry: sink`."},
	{SchemaForeign, Warning, "Records may be decoded with the wrong schema", "A recent record carries a schema id that does not belong to any version of its topic's subject, so the record may be decoded with the wrong schema.", "Make sure that the producer uses the same registry. With Apicurio's serializer, set `apicurio.registry.use-id` to `contentId`."},
	{SchemaUnusable, Error, "A schema cannot be read", "A topic's schema cannot be read.", "Set `format`, adapt the source to the schema, or exclude the topic."},
	{WithinMissing, Error, "The within path is not in the schema", "None of a topic's schemas has a record at the `within` path.", "Correct the path in `within`."},
	{WithinUnmatched, Warning, "Records have nothing at the within path", "Recent records have nothing at the `within` path.", "Fix `within`, unless such records are meant to go to the dead-letter topic."},
	{ChangesSummed, Warning, "Updated database rows are counted again", "A sum or count reads the `after` field of a table's change events, and recent records include updates. Each update causes its row to be counted again.", "Select only inserts with `where`, or subtract the value in `before`."},
	{FieldMissing, Error, "A field is missing or has the wrong type", "The spec names a field that is not in any schema, or that has an unsuitable type.", "Check the spelling and the type."},
	{FieldNotSeen, Warning, "Recent records lack a field", "The spec names a field that is missing or has an unsuitable type in recent records, keys or schemas. A missing field is only a note if it may be optional or rare, and the records have no similar name. `aggrun plan` warns all the same if an expression reads it from records without a schema.", "Check the spelling and the type, and whether the producer has renamed the field. If the field is rare, accept the finding with `--allow`."},
	{OperandMissing, Note, "Rows without an operand are left out", "An expression such as `shipping - discount` has no value in the rows that lack one of its operands, so aggregates leave these rows out. The `eval` and `plan` commands count them.", "If a missing value means 0, give it a default, as in `shipping - (discount ?? 0)`. Do not use this default for a timestamp, because `finished - (started ?? 0)` would count from 1970. If the rows should be left out, no action is needed."},
	{FieldConflict, Error, "Two result fields have the same name", "Two fields would have the same name in the results.", "Rename one of the fields with `map`, or exclude it."},
	{NameUnused, Warning, "A field name in the spec has no effect", "A name in `fields`, `map`, `without`, `missing` or `exclude_fields` has no effect, or the spec does not use any of a lookup table's columns.", "Check the spelling, or remove the unused entry."},
	{DefaultsIgnored, Warning, "Schema defaults do not apply to older records", "A field has a default in the newest schema, but is missing from older records.", "Supply the default in the expression, using the `??` operator."},
	{DecimalsUnread, Warning, "Decimals in base64 cannot be read", "A field is a base64-encoded Kafka Connect decimal, which cannot be read as a number.", "Set `decimal.format=NUMERIC` in the converter."},
	{KeysUndecoded, Warning, "Record keys cannot be decoded", "The spec reads keys, and some of them cannot be decoded.", "Set `key` in the source, or configure the registry that holds the key schemas."},
	{NothingAggregated, Warning, "None of a topic's fields are aggregated", "The source does not select any of a topic's numeric fields, so `operations` computes nothing for it.", "Check `fields`, or exclude the topic."},
	{NumbersNotAggregated, Warning, "Some numeric fields are not aggregated", "Records contain numeric fields that are not aggregated, or are only partly aggregated.", "Add the setting shown in the message, or list the fields in `exclude_fields`. With `fields: [\"wave[:]\"]`, each position of an array has its own result. If the elements are successive samples of one sensor, write `fields: [\"wave[*]\"]` to aggregate them together. With `booleans`, globs also select booleans."},
	{HistogramsLeftOut, Warning, "OTLP histograms are not read", "Recent OTLP records contain histograms or summaries, which are not read.", "Set `histograms` in `format`, or exclude them with `where`."},
	{LinesBatched, Warning, "A record of plain text holds several events", "A record has several lines that begin alike, but `format: text` counts each record once.", "Make the producer write each line as a record of its own."},
	{ScopesMixed, Warning, "Metrics from different OTLP scopes are mixed together", "Two instrumentation scopes write the same OTLP series, so their values are mixed together.", "Add `scope` to `group_by`, or to `series` for counters."},
	{WrongTimeUnit, Error, "Event times are in a different unit", "None of the recent records give their event time in the unit that the spec expects.", "Set the unit in `time`, or compute the time with `derive`."},
	{TimesShifted, Warning, "Event times may be in another time zone", "In every recent record, the event time differs from the Kafka timestamp by a whole number of hours. This is typical of local times that are read in the wrong time zone.", "Set `timezone` in `time`. If the records really are sent that much later, accept the finding with `--allow`."},
	{SinkConflict, Error, "Two pipelines write to the same sink", "Two pipelines would write their results to the same topic.", "Give one of them a different `sink.topic`."},
	{SinkShared, Warning, "A sink also contains other records", "A sink also holds results from another source or program, or results with different windows or fields.", "Set `sink.topic` to a different topic, or accept the finding with `--allow`."},
	{SinkContinued, Warning, "The pipeline picks up where another writer left off", "A topic has been added to the pipeline, but the sink already contains results for that topic from another writer. The pipeline picks up where that writer left off.", "No action is needed if the topic was moved to this pipeline."},
	{SinkBusy, Warning, "Another writer is still using the sink", "Another writer is still aggregating a topic into the same sink. This pipeline will start reading the topic once that writer has stopped.", "Stop the other writer, or remove the topic from its source."},
	{SinkMissing, Error, "A sink topic does not exist", "A sink does not exist, and `sink.create` is false. Without `--base`, `plan` also warns if the sink of a deployed pipeline has been deleted, but it does not check the sinks of rollups.", "Create it, or set `create: true` in the sink."},
	{SinkInvalid, Error, "A sink topic cannot be created", "The brokers rejected a new sink's name, its replication factor, or the name of one of its settings.", "Change `sink.topic`, `sink.replication` or `sink.config`."},
	{SinkIncompatible, Error, "The result schema is incompatible", "The registry would reject the result schema.", "Set `sink.topic` to a different topic, or change the subject's compatibility level."},
	{SinkRetention, Warning, "The sink would delete old results immediately", "The pipeline would write results that are older than the retention period of an existing sink, or than the `retention.ms` in its spec, so Kafka would remove them immediately. A backfill or a run with `--until-end` stops instead, unless the spec sets `retention.ms`.", "Raise the sink's `retention.ms`, or set a later `start` time."},
	{ResultsShortLived, Warning, "Results expire soon after they are written", "A sink removes results less than a day after they are written, because the windows are long and retention is measured from the middle of each one.", "Raise the sink's `retention.ms` as described in the message."},
	{ResultsCompacted, Warning, "Compaction removes earlier results", "An existing sink or updates topic is compacted. A result's key does not include its window, so Kafka keeps only the last result for each group.", "Check its `retention.ms`, and set its `cleanup.policy` to `delete`. If only the latest results matter, accept the finding with `--allow`."},
	{ResultsRefused, Warning, "A sink rejects results because of their timestamps", "A sink or updates topic will reject results, because their timestamps are older than its `message.timestamp.before.max.ms` or `message.timestamp.difference.max.ms` allows.", "Run the command in the message. For a new topic, raise the limit in `sink.config` or leave it out."},
	{TimestampLimitLifted, Note, "A sink is created without a timestamp limit", "The broker's default limit on timestamp age would cause results to be rejected, so aggrun creates the sink or updates topic without that limit.", "No action is needed. If a cluster policy forbids the setting, the worker logs a warning when it creates the topic."},
	{SinkNameShared, Warning, "All window sizes have the same result name or table", "All window sizes have the same `sink.name`, which a database may use as the measurement name, or are exported to the same table. A query that does not select one size then counts each record once for every size.", "Include `{size}` in `sink.name` or `export.table`. If consumers tell the sizes apart by topic, accept the finding with `--allow`."},
	{KeysMoved, Error, "Keys have moved to other partitions", "Partitions were added to a source topic. With `shard: partition`, two partitions would then each write a result for the same `$key` and window.", "Add `$partition` to `group_by`."},
	{SinkTimestamps, Warning, "The broker overwrites result timestamps", "A sink uses `LogAppendTime`, so results are stamped with the time they were written instead of their window's time.", "Set its `message.timestamp.type` to `CreateTime`."},
	{TakeoverRefused, Error, "The new spec cannot continue from the deployed one", "This version of the spec cannot continue from the offsets that the deployed version has committed.", "Go back to the deployed spec, or run the new one under a new pipeline name with its own sink.\n" +
		"If the change needs records of open windows that have expired, `--accept-offsets` skips those windows. If it only affects which rows count, `--keep-open-windows` keeps them instead."},
	{StandingBy, Error, "This version of the spec is on standby", "This version of the spec is not processing records. For example, a new version does not replace the deployed one if it cannot use any of the recent records. A worker also reports this once it has been displaced for ten minutes by a pipeline with the same id that reads none of its topics.", "If two unrelated pipelines have the same id, give the newer one another id. Otherwise, compare the source's `format`, `time` and field names with a recent record, which the `tail` command prints. If the spec is right, this version starts as soon as a usable record arrives."},
	{NoResults, Warning, "All records are being filtered out", "The `where` condition filters out every recent record, so there are no results.", "Check the condition. No change is needed if it is meant to match only rare records."},
	{OffsetsUnusable, Error, "Reading cannot continue from the committed offsets", "The pipeline cannot resume from its consumer group's offsets, because records or their schemas have been deleted, another program has committed the offsets, or a restart would exceed the `max_replay` limit.", "Read in the message which windows are affected. If you can do without them, start once with `--accept-offsets`, and then remove the flag.\n" +
		"If retention has deleted the records, raise it only after that start.\n" +
		"If the topic is compacted, first try a longer `min.compaction.lag.ms`, because the records may still be there.\n" +
		"If a schema was deleted, restore it with its original id.\n" +
		"If another program has committed the offsets, stop it first, or use another `--group`.\n" +
		"If `max_replay` is the cause, raise it instead."},
	{OffsetsGone, Warning, "Offsets are missing for some topics", "The consumer group has no offsets for some topics, although their sinks already contain results. The pipeline picks up where those results end.", "No action is needed if the topics were recreated."},
	{OffsetsExpired, Error, "The consumer group has lost its offsets", "The consumer group has no offsets, but the state topic shows that the pipeline has run before. The group was deleted, or no worker ran within the brokers' `offsets.retention.minutes` period.", "Start the pipeline once with `--resume-from-sink` or `--start`. Open windows are skipped if their earliest records are no longer in the source."},
	{OffsetsMoved, Warning, "Another program has changed the offsets", "Another program has set the group's offsets, and you have passed `--accept-offsets`. Windows that are already in the sink are not written again.", "To recompute these windows, run the backfill command in the message."},
	{WindowsWrittenTwice, Error, "Windows would be written twice", "The consumer group has no offsets, but the sink already contains results for windows that the pipeline would write. These results came either from this pipeline, perhaps under a former name, or from kafka-aggregator. The error is downgraded to a warning if you add a topic to a pipeline with `shard: partition` and aggrun cannot tell whether the sink already has results for it.", "If you have renamed the pipeline, set `id` to its former name. Otherwise, start the pipeline once with `--resume-from-sink` or `--start`, or write to another sink."},
	{StartIgnored, Warning, "The start setting has no effect", "Passing `--start` or changing the `start` setting has no effect, because the group already has offsets.", "To start over, stop the workers and run the `reset` command. To keep the existing results, give the pipeline a new `id` and a new sink instead."},
	{ResultsExpired, Warning, "Windows older than the sink's retention are skipped", "The group has no offsets, and results in the sink have expired. aggrun skips any windows that are older than the sink's retention period.", "Start the pipeline once with `--start earliest` to write them."},
	{RecordsMissing, Warning, "Windows are incomplete or skipped", "Source records are no longer available, usually because of retention, compaction or a recreated topic. The affected windows are either incomplete or skipped.", "To prevent this from happening again, increase the source's retention period, or its `min.compaction.lag.ms` if it is compacted."},
	{WindowsOldLimits, Note, "Open windows began under different limits", "Open windows have been kept across an upgrade, an update to the time zone data, or a change to `max_groups`, `max_future`, `max_gap` or `min_sample_size`. Records that were rejected before the change are still missing from these windows.", "No action is needed."},
	{WindowsOldTable, Warning, "Open windows keep values from the old lookup table", "A lookup table was edited, and open windows cannot be recomputed, usually because their earliest records are no longer in the source. The windows stay open, and their earlier records keep the values from the old table.", "If that is intended, accept the finding with `--allow`. To make a change take effect at an exact time, set `since` in the lookup and add the new row in advance."},
	{RevisionsEnded, Warning, "A change stops earlier windows from being revised", "The change affects which records are counted, or their groups or windows, so `updates.revise` no longer revises the windows that were written before it. With `--base`, it is also reported if that setting is shortened or removed.", "Deploy the change when these windows no longer need revisions, or correct them with a backfill."},
	{TableEndsRevisions, Warning, "Editing a lookup table stops earlier windows from being revised", "After you edit a lookup table that has no `since` column, `updates.revise` no longer revises the windows that were computed with the old table. This prevents a single late record from applying new values, such as prices, to an entire past window. Even adding a key counts as an edit.", "Add a column with the date from which each row applies, and name it in the lookup's `since` setting. Edits of such a table do not end revisions. Otherwise, accept the finding with `--allow` and backfill any windows that receive late records."},
	{TableBackdated, Note, "An edit of a lookup table reaches windows that can still be revised", "Rows of a table with a `since` column have been added, changed or removed for dates whose windows are already written. If such a window is revised after a late record, all its records get the current rows. Otherwise it keeps the old values.", "If the edit corrects the past, run `aggrun audit`, which prints the backfill for the windows that change. If it does not, give the new rows a later date and keep the old ones."},
	{TableEncoding, Warning, "A lookup table may be in another encoding", "The file, or one of its lines, is valid UTF-8, but the lookup names another `encoding`. It has probably been saved again since, or joined from files in two encodings. Keys with misread characters match no record.", "Convert any lines that are not in UTF-8, and remove `encoding`. If the file really is in that encoding, accept the finding with `--allow`."},
	{TableNumbers, Warning, "Numbers in a lookup table may be misread", "A column has amounts such as `$1.990` and `$12.500`, which are read with a decimal point although they may mean thousands. This is also reported if an amount is left out because its meaning is not clear.", "Remove the thousands separators, or write one amount with four decimals, as in `$1.9900`."},
	{TableSections, Warning, "A lookup table seems to have sections", "The file is a JSON or YAML object whose entries were read as the rows. One of them lacks a column that the spec reads, but has entries of its own with that column, which no record can match.", "Give each section its own lookup, or move the rows to a file of their own. If the entry really is a row, accept the finding with `--allow`."},
	{TableShortRows, Note, "Rows of a lookup table have fewer cells than its header", "Some programs leave out the empty cells at the end of a row, so the last columns of such a row are read as empty. A row that has lost a cell in the middle looks the same.", "Check the line in the message. No action is needed if only empty cells at its end are missing."},
	{TableShiftsSeries, Warning, "A lookup table can distort a counter or a held value", "An edited table determines which series pass the `where` filter, so the results can include a period during which a series was filtered out. This is also reported if the argument of `increase`, `rate` or `delta` uses a table that has been edited or whose rows have effective dates, because the argument jumps when the value in the table changes. The same goes for a counter that is multiplied or grouped by a column whose rows change within a window.", "For prices, use two stages, as `examples/spot-prices` does. For a filter, or a factor that rarely changes, put the column in `group_by` instead. If the edit only adds new devices, accept the finding with `--allow`."},
	{WindowsMixed, Warning, "Open windows mix the old and the new spec", "Open windows are kept because of `--keep-open-windows`, so some of their records were selected by the old spec and some by the new one.", "If that is intended, accept the finding with `--allow`. Otherwise, deploy the change while the earliest records in these windows are still available in the source."},
	{WindowsPartial, Warning, "Some windows may be missing a topic's records", "A topic is no longer being read, but open windows still contain its records. If the sink is shared, these windows are written without those records. Otherwise, they are not written at all. This is also reported if a topic joins a shared sink after losing records that belong to open windows, or if aggrun cannot rule out the possibility that a topic was recreated.", "Keep the topic in the source until the time given in the message, or accept the finding with `--allow`. If the message names sinks that cannot be read, grant the Describe and Read permissions on them."},
	{WindowsUncertain, Note, "Some windows are next to a change whose effect is not known", "The results of these windows carry this warning, because they are next to a change of `time`, `max_gap` or `max_future`, their counters start over or have missed a late sample from before the start, their sessions were taken over, or the pipeline has continued after its earlier results without its offsets. Windows that were open during an upgrade from release 0.5.0 or earlier can carry it too.", "To replace these results with exact ones, run the backfill command with `--overwrite` after the windows have closed, while the source still has their records."},
	{StartEstimated, Note, "Only an estimate says that some windows are complete", "The source has lost records, for example to retention, and nothing proves that none of them belonged to these windows, or held the previous sample of a counter or gauge. In a second stage, it can also be that nothing says where the first stage began, or that a counter or gauge looks back to a time before that stage began. The results of these windows carry this warning.", "If you know from when the source has all its records, give that time with `--complete-from`, either at the first start or in a backfill with `--overwrite`."},
	{ValuesMissing, Warning, "A new result field has no value in open windows", "A new result field has no value in open windows whose earliest records are no longer in the source. The warning is downgraded to a note if the field merely needs a baseline first, or was added by an earlier change. A result also carries this code if one of its values is infinite in JSON or line protocol, if one does not fit `sink.types`, which is reported as `values-unfit`, or if a list or an array was too large for it, which is reported as `list-too-large`.", "If you can do without the field until the window given in the message, accept the finding with `--allow`."},
	{ReplayTooLong, Warning, "A restart may exceed max_replay", "Judging by Kafka timestamps, the open windows hold more records than the `max_replay` limit allows, so the pipeline may refuse to restart.", "Use a smaller window, or raise `max_replay`."},
	{RepeatsMissed, Warning, "Some duplicates may not be detected", "Deduplication misses some duplicates, because they go to different partitions, records lack the `unique` fields, or the original records have expired or lost their schema.", "Give a record and its duplicates the same key. No change is needed if the producer keeps them in one partition by other means."},
	{UniqueMemory, Note, "Deduplication keeps ids in memory", "This is an estimate of how many ids deduplication keeps in memory, based on recent traffic in the source topics.", "No action is needed."},
	{UniqueTooLarge, Warning, "Deduplication may exceed max_samples", "At current traffic levels, deduplication needs more memory than `max_samples` allows, so a shard may be paused.", "Raise `max_samples`, or shorten the `unique.within` period. If several workers share the partitions, accept the finding with `--allow`."},
	{TooManySamples, Warning, "A window may exceed max_samples", "At current traffic levels, a window needs more samples for exact quantiles, `integral` or `time_weighted_mean` than `max_samples` allows, so a single worker would pause a shard. Only `plan` makes the estimate for quantiles, and not for sessions or spans. Series with at most 64 samples in each `advance` interval do not count towards the limit for the other two. The estimate knows the series only from the last 1,000 records, so it can be wrong if there are more, if they come and go, or if devices upload their readings in batches.", "Shorten the window, move a long rollup to a second pipeline without quantiles, or add up hourly integrals in a second stage. You can also raise `max_samples`. If several workers share the shards and each stays within the limit, accept the finding with `--allow`."},
	{SumPoolsSamples, Warning, "A sum adds up samples rather than series", "The spec merges series with `without`, and `sum` adds up several samples from each series in a window. For a gauge, the result is a multiple of the real total.", "For a gauge, use `integral(x) / window_size()`. If the values are amounts that should be added up, accept the finding with `--allow`."},
	{MeanOfMeans, Note, "A second stage takes the mean of means", "The pipeline takes the mean of another pipeline's means. That gives each result the same weight, so it differs from the mean of the records unless all results have equally many.", "For longer windows, add `rollups` to the first stage. To merge groups, let it write sums and counts, and divide their sums."},
	{FieldsLeftOut, Warning, "Strings and booleans are left out", "With `sink.fields`, the results keep the names of the source's fields, but omit its string and boolean fields.", "Add an aggregate such as `last(state)` for each of these fields, or list them in `exclude_fields`."},
	{SpansLost, Warning, "Some declared windows produce no result", "Some records in the `window.from` topic declare windows (spans) that cannot be used, so no results are written for them.", "Change the setting mentioned in the message."},
	{SpansInTAI, Warning, "The times of declared windows may be in TAI", "Recent spans end about 37 seconds after their records were written, which suggests that their times are in TAI rather than UTC.", "If the times are in TAI, write `scale: tai` in the window."},
}
