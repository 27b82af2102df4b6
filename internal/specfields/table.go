package specfields

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/spec"
)

// This file is the table. Its order is that in which changes are listed.

var table = slices.Concat(
	[]row[spec.Pipeline]{
		one("name", "Name", Restart, "", func(p spec.Pipeline) string { return p.Name }).safe(),
		one("id", "ID", Identity, "", spec.Pipeline.Identity).safe(),
		one("description", "Description", Nothing, "", func(p spec.Pipeline) string { return p.Description }).safe(),
	},
	ofSources(topicRows),
	ofSources(recordRows),
	ofSources(uniqueRows),
	ofSources(missingRows),
	ofSources(lookupRows),
	ofSources(counterRows),
	ofSources(warningRows),
	windowRows,
	ofWindowFrom(recordRows),
	resultRows,
	sinkRows,
	updateRows,
	exportRows,
)

// topicRows say which topics a source reads, and what it expects of them.
var topicRows = []row[spec.Source]{
	one("topics", "Topics", Records, HashTopics, func(s spec.Source) string { return Sequence(s.Topics) }).safe(),
	one("regex", "Regex", Records, HashTopics, func(s spec.Source) string { return s.Regex }).safe().
		further(Shards, HashSharedSink), // if sink.topic has its captures
	one("exclude", "Exclude", Records, HashTopics, func(s spec.Source) string { return Sequence(s.Exclude) }).safe(),
	one("max_silence", "MaxSilence", Restart, "", func(s spec.Source) string { return durationOr(s.MaxSilence, "") }).safe(),
}

// recordRows say what a source, or window.from, makes of a record.
var recordRows = []row[spec.Source]{
	one("format", "Format", Records, HashFields, func(s spec.Source) string { return FormatText(s.Format) }).safe(),
	one("format.schema", "Schema.Path", Restart, "", ofSchema(func(f *spec.SchemaFile) string { return f.Path })).safe(),
	one("format.schema content", "Schema.Content Schema.Imports", Records, HashFields, ofSchema(contentText)).safe(),
	one("format.message", "Schema.Message", Records, HashFields, ofSchema(func(f *spec.SchemaFile) string { return f.Message })).safe(),
	one("format.histograms", "Histograms", Records, HashFields, func(s spec.Source) string { return fmt.Sprint(s.Histograms) }).safe(),
	one("registry", "Registry", Records, HashTopics, func(s spec.Source) string { return s.Registry }).safe(),
	one("key", "Key", Records, HashFields, func(s spec.Source) string { return string(s.Key) }).safe(),
	one("within", "Within", Records, HashFields, func(s spec.Source) string { return s.Within }).safe().
		further(Times, HashTime), // if a field holds event time
	one("time", "Time.Field Time.Unit Time.Timezone", Times, HashTime, func(s spec.Source) string { return TimeText(s.Time) }).safe(),
	one("where", "Where", Records, HashWhere, func(s spec.Source) string { return s.Where }).safe(),
	one("fields", "Fields", Records, HashFields, func(s spec.Source) string { return Sequence(s.Fields) }).safe(),
	one("exclude_fields", "ExcludeFields", Records, HashFields, func(s spec.Source) string { return Sequence(s.ExcludeFields) }).safe(),
	one("booleans", "Booleans", Records, HashFields, func(s spec.Source) string { return fmt.Sprint(s.Booleans) }).unless("false").safe(),
	named("map", "Map", Records, HashMap, func(s spec.Source) []spec.Named { return sortedEntries(s.Map) }).safe(),
	named("derive", "Derive.Name Derive.Text", Records, HashDerive, func(s spec.Source) []spec.Named { return s.Derive }).safe().
		further(Times, HashTime), // if a derived field holds event time
}

// uniqueRows say which rows of a source are duplicates.
var uniqueRows = []row[spec.Source]{
	one("unique", "Unique.By Unique.Within", Records, HashWhere, func(s spec.Source) string { return UniqueText(s.Unique) }).safe(),
}

// missingRows say which numbers stand for no value.
var missingRows = []row[spec.Source]{
	one("missing", "Missing", Records, HashWhere, MissingText).unless("").safe(),
}

// lookupRows say what tables add to the rows of a source.
var lookupRows = []row[spec.Source]{
	// A lookup is safe only with since (repairs.go). Otherwise an edit after the audit would give past windows today's rows.
	ofLookups("", "Lookups.Name Lookups.Key.Column Lookups.Key.Field Lookups.Since", Records, HashDerive, LookupText),
	ofLookups(".file", "Lookups.File", Restart, "", func(l spec.Lookup) string { return l.File }).safe(),
	ofLookups(".encoding", "Lookups.Encoding", Restart, "", func(l spec.Lookup) string { return l.Encoding }).safe(), // other cells show in the rows
	ofLookups(" rows", "Lookups.Table", Records, HashTables, rowsText).safe(),
}

// counterRows say how the counters of a source are read. Like baseline, they leave the rows as they are.
var counterRows = []row[spec.Source]{
	one("format.start_times", "IgnoreStartTimes", Results, HashAggregates, func(s spec.Source) string { return fmt.Sprint(!s.IgnoreStartTimes) }).safe(),
}

// warningRows say which records of a source give their results a warning. They change no value, so they are in no hash, and
// an edit is a mere restart. A snapshot says for itself which conditions have checked its rows.
var warningRows = []row[spec.Source]{
	one("expect", "Expect", Restart, "", func(s spec.Source) string { return Sequence(s.Expect) }).safe(),
	one("dismiss", "Dismiss.Topic Dismiss.Partition Dismiss.Offset", Restart, "", dismissText).safe(),
}

// ChangesOnlyWarnings reports whether the field is one of warningRows.
func (f Field) ChangesOnlyWarnings() bool {
	return slices.ContainsFunc(warningRows, func(r row[spec.Source]) bool { return "source."+r.Path == f.Path })
}

// windowRows say which records are aggregated together.
var windowRows = []row[spec.Pipeline]{
	one("start", "Start.Kind Start.Time Start.Ago", Restart, HashStart, func(p spec.Pipeline) string { return StartText(p.Start) }).safe(),
	one("group_by", "GroupBy", Records, HashGroups, func(p spec.Pipeline) string { return Sequence(p.GroupBy) }).safe(),
	one("without", "Without", Records, HashGroups, func(p spec.Pipeline) string { return Sequence(p.Without) }).safe(),
	one("series", "Series", Records, HashGroups, func(p spec.Pipeline) string { return Sequence(p.Series) }).safe(),
	one("max_gap", "MaxGap", Records, HashWindow, func(p spec.Pipeline) string { return durationOr(p.MaxGap, "") }).safe(),
	one("window.empty", "Window.Empty", Records, HashWindow, func(p spec.Pipeline) string { return fmt.Sprint(p.Window.Empty) }).
		safeIf(func(p spec.Pipeline) bool { return !p.Window.Empty }), // It continues from groups whose records may have expired.
	one("window", windowHolds, Records, HashWindow, func(p spec.Pipeline) string { return WindowText(p.Window) }).
		// Spans depend on the records of another topic, and a record that comes after the audit can join two sessions.
		safeIf(func(p spec.Pipeline) bool { return p.Window.Spans == nil && p.Window.Session == 0 }),
	one("window.grace", "Window.Grace", Results, HashGrace, graceText).safe(),
	one("rollups", "Rollups.Name Rollups.Size Rollups.Unit", Records, HashRollups, rollupsText).safe(),
}

// windowHolds is all that says where windows lie, whatever their kind.
const windowHolds = "Window.Size Window.Advance Window.Offset Window.Unit Window.Timezone Window.Session Window.Max " +
	"Window.Spans.From.Topics Window.Spans.Start.Field Window.Spans.Start.Unit Window.Spans.End.Field Window.Spans.End.Unit " +
	"Window.Spans.Start.Timezone Window.Spans.End.Timezone Window.Spans.Keep Window.Spans.Scale Window.Spans.Wait Window.Spans.Overlap"

// resultRows say what is computed, within which limits, and by which worker.
var resultRows = []row[spec.Pipeline]{
	// Without operations, fields are not decoded. With them, a field that cannot be decoded makes its record bad.
	one("operations", "Operations", Records, HashOperations, func(p spec.Pipeline) string { return Sequence(p.Operations) }).safe(),
	named("aggregates", "Aggregates.Name Aggregates.Text", Records, HashAggregates, func(p spec.Pipeline) []spec.Named { return p.Aggregates }).safe(),
	one("having", "Having", Results, HashAggregates, func(p spec.Pipeline) string { return p.Having }).safe(),
	one("top", "Top.N Top.By Top.Per Top.Rank Top.Ties", Results, HashAggregates, func(p spec.Pipeline) string { return TopText(p.Top) }).
		safeIf(func(p spec.Pipeline) bool { return p.Top == nil }), // A record that comes after the audit can make a second winner.
	one("baseline", "Baseline", Results, HashAggregates, func(p spec.Pipeline) string { return string(cmp.Or(p.Baseline, spec.BaselineFirst)) }).safe(),
	one("min_sample_size", "MinSample", Results, HashSmallSample, minSampleText).safe(),
	one("small_sample", "SmallSample", Results, HashSmallSample, func(p spec.Pipeline) string { return string(p.SmallSample) }).safe(),
	one("idle", "Idle", Results, HashLimits, idleText).safe(),
	one("max_future", "MaxFuture", Records, HashMaxFuture, func(p spec.Pipeline) string { return words.Duration(p.MaxFuture) }).safe(),
	one("max_replay", "MaxReplay", Limit, "", maxReplayText).safe(),
	one("max_groups", "MaxGroups", Records, HashMaxGroups, func(p spec.Pipeline) string { return fmt.Sprint(p.MaxGroups) }).safe(),
	one("max_samples", "MaxSamples", Limit, HashLimits, func(p spec.Pipeline) string { return fmt.Sprint(p.MaxSamples) }).safe(),
	one("late", "Late", Routing, HashErrors, func(p spec.Pipeline) string { return string(p.Late) }).safe(),
	one("on_error", "OnError", Routing, HashErrors, func(p spec.Pipeline) string { return string(p.OnError) }).safe(),
	one("dead_letter_topic", "DeadLetters", Routing, HashErrors, func(p spec.Pipeline) string { return p.DeadLetters }).safe(),
	one("shard", "Shard", Shards, HashShard, func(p spec.Pipeline) string { return string(p.Shard) }).safe(),
	one("partitioner", "Partitioner", Shards, HashShard, func(p spec.Pipeline) string { return string(p.Partitioner) }).safe(),
}

// sinkRows say where and how results are written.
var sinkRows = []row[spec.Pipeline]{
	one("sink.topic", "Sink.Topic", Routing, HashSink, func(p spec.Pipeline) string { return p.Sink.Topic }).safe().
		further(Shards, HashSharedSink), // if it gains or loses {topic}, or has captures
	row[spec.Pipeline]{Field: Field{Path: "sink.topic of rollups", Holds: "Rollups.Sink", Impact: Impact{Routing, HashRollups}}, values: rollupSinks}.safe(),
	one("sink.format", "Sink.Format", Encoding, HashSinkFormat, func(p spec.Pipeline) string { return FormatText(p.Sink.Format) }).safe(),
	one("sink.name", "Sink.Name", Encoding, HashSinkSchema, func(p spec.Pipeline) string { return p.Sink.Name }).safe(),
	row[spec.Pipeline]{Field: Field{Path: "sink.name of rollups", Holds: "Rollups.SinkName", Impact: Impact{Encoding, HashRollups}}, values: rollupSinkNames}.safe(),
	one("sink.fields", "Sink.Fields", Encoding, HashSinkSchema, func(p spec.Pipeline) string { return cmp.Or(p.Sink.Fields, spec.DefaultSinkFields) }).safe(),
	one("sink.namespace", "Sink.Namespace", Encoding, HashSinkSchema, func(p spec.Pipeline) string { return p.Sink.Namespace }).safe(),
	one("sink.nulls", "Sink.Nulls", Encoding, HashSinkSchema, func(p spec.Pipeline) string { return string(p.Sink.Nulls) }).safe(),
	one("sink.time", "Sink.Time", Encoding, HashSinkSchema, func(p spec.Pipeline) string { return string(cmp.Or(p.Sink.Time, spec.SinkTimeMiddle)) }).safe(),
	one("sink.timestamps", "Sink.Timestamps", Encoding, HashSinkSchema, func(p spec.Pipeline) string { return fmt.Sprint(p.Sink.Timestamps) }).safe(),
	named("sink.types", "Sink.Types", Encoding, HashSinkSchema, func(p spec.Pipeline) []spec.Named { return sortedEntries(p.Sink.Types) }).safe(),
	one("sink.create", "Sink.Create", Restart, "", func(p spec.Pipeline) string { return fmt.Sprint(p.Sink.Create) }).safe(),
	one("sink.partitions", "Sink.Partitions", Restart, "", func(p spec.Pipeline) string { return fmt.Sprint(p.Sink.Partitions) }).safe(),
	one("sink.replication", "Sink.Replication", Restart, "", func(p spec.Pipeline) string { return fmt.Sprint(p.Sink.Replication) }).safe(),
	named("sink.config", "Sink.Config", Restart, "", func(p spec.Pipeline) []spec.Named { return sortedEntries(p.Sink.Config) }).safe(),
}

// updateRows say what is written beside the sink, which they leave as it is.
var updateRows = []row[spec.Pipeline]{
	one("updates.every", "Updates.Every", Restart, "", func(p spec.Pipeline) string { return durationOr(p.Updates.Every, "") }).safe(),
	one("updates.revise", "Updates.Revise", Restart, "", func(p spec.Pipeline) string { return durationOr(p.Updates.Revise, "") }).safe(),
	one("updates.topic", "Updates.Topic", Restart, "", func(p spec.Pipeline) string { return p.Updates.Topic }).safe(),
}

// exportRows say where the results are copied to. The export has offsets of its own, so no checkpoint shows a change.
var exportRows = []row[spec.Pipeline]{
	one("export.to", "Export.To Export.Database.Postgres.Env Export.Database.Postgres.File", Restart, "", databaseText).safe(),
	one("export.table", "Export.Schema Export.Table Rollups.Table", Restart, "", tablesText).safe(),
	one("export.create", "Export.Create", Restart, "", createsTableText).safe(),
}
