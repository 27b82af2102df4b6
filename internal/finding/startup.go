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
	SnapshotsRequired    Code = "snapshots-required"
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
	FieldConflict        Code = "field-conflict"
	NameUnused           Code = "name-unused"
	DefaultsIgnored      Code = "defaults-ignored"
	DecimalsUnread       Code = "decimals-unread"
	KeysUndecoded        Code = "keys-undecoded"
	NothingAggregated    Code = "nothing-aggregated"
	NumbersNotAggregated Code = "numbers-not-aggregated"
	HistogramsLeftOut    Code = "histograms-left-out"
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
	WindowsMixed         Code = "windows-mixed"
	WindowsPartial       Code = "windows-partial"
	ValuesMissing        Code = "values-missing"
	ReplayTooLong        Code = "replay-too-long"
	RepeatsMissed        Code = "repeats-missed"
	UniqueMemory         Code = "unique-memory"
	UniqueTooLarge       Code = "unique-too-large"
	TooManySamples       Code = "too-many-samples"
	SpansLost            Code = "spans-lost"
	SpansInTAI           Code = "spans-in-tai"
)

var startup = []Kind{
	{InvalidSpec, Error, "Invalid spec", "The spec cannot be read, or its values do not fit together.", "Fix it as the message says. `aggrun vet` reports the same."},
	{RegistryMissing, Error, "Registry missing", "The spec needs a schema registry that is not given.", "Give it in `registries` or by its flag, or say `format: json`."},
	{Unavailable, Error, "Unavailable", "A broker or registry does not answer about a topic, or answers with an error.", "Try again, and look at the service if it lasts."},
	{PermissionDenied, Error, "Permission denied", "A permission is missing.", "Grant what `aggrun acls` prints."},
	{NoTopic, Warning, "No topic", "No topic matches the source, so the pipeline waits for one.", "Check the pattern, or allow it if the topics come later."},
	{TopicMissing, Error, "Topic missing", "A topic that the spec names does not exist.", "Check the spelling, create the topic, or name it by a glob to wait for it."},
	{OutputsSkipped, Note, "Outputs skipped", "A pattern matches topics that hold results or dead letters, and does not take them.", "To read one, name it exactly."},
	{SourcesOverlap, Error, "Sources overlap", "Patterns of two sources of a pipeline match the same topic.", "Exclude it from one of them."},
	{SourceCompacted, Error, "Source compacted", "A source topic is compacted and has no compaction lag, so records of open windows could vanish.", "Set its `min.compaction.lag.ms`, or aggregate from a topic with `cleanup.policy=delete`."},
	{SourceRetention, Error, "Source retention", "A source topic keeps records for less than 4 × (size + grace), or with windows of 10 minutes or more for less than a minute. `unique.within` adds to both.", "Raise its `retention.ms`, or use a smaller window."},
	{ReviseRetention, Warning, "Revise retention", "A source topic keeps records for less than `updates.revise` plus the window and any `unique.within`, so some late records revise nothing.", "Raise its `retention.ms`, or lower `updates.revise`."},
	{StateTopic, Error, "State topic", "The pipeline needs its state topic, which is missing, is compacted, or keeps records for less than two days.", "Create the topic, or change its setting, as the message says."},
	{SnapshotsRequired, Note, "Snapshots required", "A source keeps records for less than 4 × (size + grace), so restarts depend on snapshots in the state topic.", "Nothing. `aggrun plan` says what a change of the spec does to the open windows."},
	{SourceTimestamps, Note, "Source timestamps", "The timestamps of a source topic are those of the broker, and they are the event time.", "If a field has the time of the measurement, name it in `time`."},
	{WrongFormat, Error, "Wrong format", "The last records have another format than the spec says.", "Set `format` in the source as the message says."},
	{FormatDoubtful, Warning, "Format doubtful", "The last records look like another format than the spec says. Protobuf reads many other records without an error, as messages of zeros.", "Set `format` in the source as the message says, unless the spec is right."},
	{WrongRegistry, Error, "Wrong registry", "The registry does not know the schemas of the last records.", "Give the right registry. For results of another pipeline, say `registry: sink`."},
	{SchemaForeign, Warning, "Schema foreign", "A recent record has a schema id that is no version of its topic's subject, so it may be read by the wrong schema.", "Let the producer use this registry. With Apicurio's serializer, set `apicurio.registry.use-id` to `contentId`."},
	{SchemaUnusable, Error, "Schema unusable", "The schema of a topic cannot be read.", "Set `format`, or exclude the topic."},
	{WithinMissing, Error, "Within missing", "No schema of a topic has a record at the path of `within`.", "Fix `within`."},
	{WithinUnmatched, Warning, "Within unmatched", "Recent records have nothing at the path of `within`.", "Fix `within`, unless such records are meant to be dead letters."},
	{ChangesSummed, Warning, "Changes summed", "A sum or count reads `after` of the changes of a table, and recent records have updates. Each of them counts its row again.", "Take only inserts with `where`, or subtract `before`."},
	{FieldMissing, Error, "Field missing", "No schema has a field that the spec names, or its type does not fit.", "Check the spelling and the type."},
	{FieldNotSeen, Warning, "Field not seen", "Recent records, keys or schemas lack a field that the spec names, or its type does not fit. Others may have it.", "Check the spelling and the type, or allow it if the field is rare."},
	{FieldConflict, Error, "Field conflict", "Two fields would have the same name in results.", "Rename one with `map`, or exclude it."},
	{NameUnused, Warning, "Name unused", "A name in `fields`, `map`, `without` or `exclude_fields` has no effect.", "Check the spelling, or remove it."},
	{DefaultsIgnored, Warning, "Defaults ignored", "A field has a default in the newest schema, and is missing in older records.", "Write the default with `??`."},
	{DecimalsUnread, Warning, "Decimals unread", "A field is a decimal of Kafka Connect in base64, which cannot be read as a number.", "Set `decimal.format=NUMERIC` in the converter."},
	{KeysUndecoded, Warning, "Keys undecoded", "The spec reads keys, and some of them cannot be decoded.", "Set `key` in the source, or give the registry of the keys."},
	{NothingAggregated, Warning, "Nothing aggregated", "No field of a topic is aggregated.", "Check `fields`, or exclude the topic."},
	{NumbersNotAggregated, Warning, "Numbers not aggregated", "Records have numbers that are not aggregated, or only in part.", "Write what the message says, or list them in `exclude_fields`."},
	{HistogramsLeftOut, Warning, "Histograms left out", "Recent records of OTLP have histograms or summaries, which are not read.", "Set `histograms` in `format`, or exclude them with `where`."},
	{ScopesMixed, Warning, "Scopes mixed", "Two instrumentation scopes write the same series of OTLP, so their values are mixed.", "Add `scope` to `group_by`, or to `series` for counters."},
	{WrongTimeUnit, Error, "Wrong time unit", "The event times of all recent records have another unit than the spec says.", "Set the unit in `time`, or compute the time with `derive`."},
	{TimesShifted, Warning, "Times shifted", "The event times of all recent records lie whole hours from their timestamps, as local times do that are read in the wrong zone.", "Set `timezone` in `time`, or allow it if the records are sent that much later."},
	{SinkConflict, Error, "Sink conflict", "Two pipelines write the same sink.", "Give one of them another `sink.topic`."},
	{SinkShared, Warning, "Sink shared", "A sink has other results too: of another source, with other windows or fields, or of another program.", "Write to another `sink.topic`, or allow it."},
	{SinkContinued, Warning, "Sink continued", "A topic is new in a pipeline, and its sink has its results from another writer. Reading continues after these.", "Nothing, if the topic was moved here."},
	{SinkBusy, Warning, "Sink busy", "Another writer still aggregates a topic into its sink. The topic is read when that one has stopped.", "Stop the other writer, or remove the topic from its source."},
	{SinkMissing, Error, "Sink missing", "A sink does not exist, and `sink.create` is false.", "Create it, or set `sink.create: true`."},
	{SinkInvalid, Error, "Sink invalid", "The brokers refuse the name of a new sink, its number of replicas, or the name of one of its settings.", "Change `sink.topic`, `sink.replication` or `sink.config`."},
	{SinkIncompatible, Error, "Sink incompatible", "The registry would refuse the schema of the results.", "Write to another `sink.topic`, or change the compatibility level of the subject."},
	{SinkRetention, Warning, "Sink retention", "A first start would write results that the sink removes at once.", "Raise `retention.ms` of the sink, or set a later `start`."},
	{ResultsShortLived, Warning, "Results short lived", "A sink removes results less than a day after they are written, since its retention counts from the middle of their long window.", "Raise `retention.ms` of the sink as the message says."},
	{ResultsCompacted, Warning, "Results compacted", "An existing sink or updates topic is compacted. The key of a result does not include its window, so Kafka keeps only the last result of each group.", "Check its `retention.ms`, and set its `cleanup.policy` to `delete`. If only the latest results matter, allow it."},
	{ResultsRefused, Warning, "Results refused", "A sink or updates topic will refuse results, because their timestamps are older than its `message.timestamp.before.max.ms` or `message.timestamp.difference.max.ms` allows.", "Run the command in the message. For a new topic, raise the limit in `sink.config` or leave it out."},
	{TimestampLimitLifted, Note, "Timestamp limit lifted", "The broker's default limit for the age of timestamps would refuse results, so aggrun creates the sink or updates topic without that limit.", "Nothing. If a policy of the cluster forbids the setting, the worker logs a warning when it creates the topic."},
	{SinkNameShared, Warning, "Sink name shared", "All window sizes have the same `sink.name`, so a database that names measurements by it mixes them.", "Write `{size}` in `sink.name`, or allow it if consumers go by the topic."},
	{KeysMoved, Error, "Keys moved", "A source topic has got more partitions, so with `shard: partition` two shards would write windows of the same `$key`.", "Add `$partition` to `group_by`."},
	{SinkTimestamps, Warning, "Sink timestamps", "A sink replaces the timestamps of results by those of the broker.", "Set its `message.timestamp.type` to `CreateTime`."},
	{TakeoverRefused, Error, "Takeover refused", "This version cannot continue from the commits of the deployed one.", "Do what the message says, or use a new pipeline name and sink."},
	{StandingBy, Error, "Standing by", "A new version can use no recent record. It stands by, and does not replace the deployed one.", "Fix the cause that the message names."},
	{NoResults, Warning, "No results", "`where` leaves out every recent record.", "Check the condition. If it waits for rare records, allow it."},
	{OffsetsUnusable, Error, "Offsets unusable", "Reading cannot continue at the group's offsets: records are gone, another program has committed them, or a restart would exceed `max_replay`.", "Do what the message says."},
	{OffsetsGone, Warning, "Offsets gone", "The group has no offsets of some topics whose sinks have results. Reading continues after these.", "Nothing, if the topics were recreated."},
	{OffsetsExpired, Error, "Offsets expired", "The group has no offsets, but its state topic has state. The group was deleted, or no worker ran for the brokers' `offsets.retention.minutes`.", "Start once with `--resume-from-sink` or `--start`. Open windows whose first records are gone are skipped."},
	{OffsetsMoved, Warning, "Offsets moved", "Another program has set the group's offsets, and `--accept-offsets` is given. Windows that the sink has are not written again.", "To compute them again, run `aggrun backfill --overwrite`."},
	{WindowsWrittenTwice, Error, "Windows written twice", "The group has no offsets, and the sink has results of windows that would be written: of this pipeline, of a former name, or of kafka-aggregator.", "After a rename, add `id` with the former name. Otherwise start once with `--resume-from-sink` or `--start`, or write to another sink."},
	{StartIgnored, Warning, "Start ignored", "`--start`, or a changed `start`, has no effect, because the group has offsets.", "To start over, stop its workers and run `aggrun reset`. To keep its results, give the pipeline a new `id` and a new sink."},
	{ResultsExpired, Warning, "Results expired", "The group has no offsets, and results in the sink have expired. Windows that the sink would not keep are skipped.", "Start once with `--start earliest` to write them."},
	{RecordsMissing, Warning, "Records missing", "Windows would lack records that are gone, or would be skipped for it.", "Raise the retention of the source, or its `min.compaction.lag.ms` if it is compacted, so that it does not happen again."},
	{WindowsOldLimits, Note, "Windows old limits", "Open windows continue across a change of `max_groups`, `max_future`, `max_gap` or `min_sample_size`, or across an upgrade or other time zone data. They lack what was refused before it.", "Nothing."},
	{WindowsMixed, Warning, "Windows mixed", "Open windows continue under `--keep-open-windows`, so they have records that the old spec chose, and records that the new one did.", "If that is intended, allow it. Otherwise deploy the change while the source still has the first records of these windows."},
	{WindowsPartial, Warning, "Windows partial", "A topic is no longer read, and open windows have records of it. In a shared sink they are written without these, and otherwise not at all. Or a topic joins a shared sink, and has lost records of its open windows. Or a topic may have been recreated, which a resume on a shared sink or a new rollup cannot rule out.", "Keep the topic in the source until the time that the message names, or allow it. If the message names sinks that cannot be read, grant Describe and Read on them."},
	{ValuesMissing, Warning, "Values missing", "A result is new, and has no value in open windows whose first records are gone. It is a note if the result only begins with a baseline, or is from an earlier change.", "Allow it, if the result may begin with the window that the message names."},
	{ReplayTooLong, Warning, "Replay too long", "By their timestamps, the open windows hold more records than `max_replay`, so a restart may be refused.", "Use a smaller window, or raise `max_replay`."},
	{RepeatsMissed, Warning, "Repeats missed", "`unique` will not find some repeats: they go to other partitions, records lack its values, or retention has removed what it remembers.", "Give a record and its repeats the same key. Allow it if the producer chooses partitions in another way."},
	{UniqueMemory, Note, "Unique memory", "So many identities has `unique` to remember, by the recent rate of its topics.", "Nothing."},
	{UniqueTooLarge, Warning, "Unique too large", "At the recent rate of its topics, `unique` needs more than `max_samples`, so the pipeline may stop.", "Raise `max_samples`, or shorten `unique.within`. Allow it if several workers share the partitions."},
	{TooManySamples, Warning, "Too many samples", "At the rate of recent records, a window has more samples of `integral` or `time_weighted_mean` than `max_samples`, so the pipeline would stop. Series with at most 64 samples in a window do not count then, but they do in this estimate.", "Compute hours, and add them up in a second pipeline. Or raise `max_samples`."},
	{SpansLost, Warning, "Spans lost", "Some of the last records of `window.from` declare spans that do not count, and would have no result.", "Follow the advice in the message: it names the setting."},
	{SpansInTAI, Warning, "Spans in tai", "The last spans end about 37 s after their records were written, as times in TAI would.", "If they are TAI, write `scale: tai` in the window."},
}
