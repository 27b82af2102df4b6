package preflight

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Report is what a start, or a look for new topics, has found and would do.
type Report struct {
	Topics   Topics           // those that the sources match and that are not read yet; excluded ones have Err
	Skipped  []string         // topics that patterns match and do not take, since they hold results or dead letters
	Sinks    map[string]*Sink // of Topics, by name
	Spans    *Topic           // that of window.from; nil unless it exists, and a source is usable
	Findings []finding.Finding

	Refusal   error // why the pipeline must not go on, though it has usable topics; nil if it may
	Filtering bool  // it replaces another version, and its where leaves out every recent record of a source
	Follows   bool  // every topic that the plan names is written by another plan

	// NoTopic is the finding of a start that has found no topic at all. It is also among Findings, unless Follows
	// explains it.
	NoTopic finding.Finding

	State   string // the state topic, if the pipeline cannot run without it
	Origin  checkpoint.Origin
	First   bool            // the group has committed nothing
	Expired []string        // sinks whose results have expired, so that the origin skips windows
	Commits cluster.Commits // all of the group; nil if they were not needed

	// Positions are where each partition would be read from. They are found only for Known.Sample.
	Positions []checkpoint.Position
	Harmless  []openwindows.Cost // what else than Findings is to be said of their open windows

	// The effects, in this order. There are none if the pipeline is refused.
	Create      []string    // sinks, with the settings in the spec and their Durability
	CreateState bool        // the state topic
	Register    []NewSchema // those that are not the latest of their subjects yet

	Log      []finding.Finding // what a worker passes to Tell; an entry without a code is a routine fact
	StartLog int               // the lines from here on are logged only when the usable topics are added

	skippedBefore []string // topics like those in Skipped, which an earlier check has found
}

// Topic is a source topic: what is known about it, or why it cannot be read.
type Topic struct {
	Name       string
	ID         kadm.TopicID // zero if brokers have no ids
	Partitions []stream.Partition
	Source     int // of the plan
	Sink       string
	Settings   cluster.Settings
	Schemas    []*format.Schema    // those that its records are known to have, with the source's names
	Key        *format.Schema      // of its keys, if the spec reads them and they have one
	Retention  time.Duration       // its retention, if that is too short for replay or for the default wait
	Expires    time.Duration       // its retention, if that is too short for replay, so that snapshots are required
	Kept       []stream.GroupField // the fields of window.keep, as the schemas of the spans have them
	Tail       *cluster.Tail       // its bounds and last records; nil if they were not needed
	Err        error               // why it is excluded
	NeedsStart bool                // a running pipeline has found it, and only a start can add it

	CheckRecent RecentCheck // what the worker is to check of the last records, since Tail is nil; may be nil

	replicas   int            // its replication factor
	latest     *format.Schema // of its subject; nil while it has none
	registered *format.Schema // the same, also if only records say which of its types the topic has
	foreign    *foreignID     // in its last records
	content    content        // known only if a pattern matches it
	unsuitable []error        // all that is wrong with it and does not keep it from being checked further
	unwrapped  bool           // Schemas is complete
	untyped    bool           // it has records and no subject
	spoilsSink bool           // with its fields, the schema of its sink cannot be registered
	deleted    bool           // since this process has read it
}

// Sink is a topic that results go to. One that is yet to be created counts as empty.
type Sink struct {
	Name       string
	Exists     bool
	Settings   cluster.Settings // with its size limit; empty unless it exists
	Registered *format.Schema   // the latest of its subject; nil if there is none, or Schema is not known
	Schema     *format.Schema   // of the results; nil for plain JSON, and while no field is known
	Oldest     int64            // at a first start, the first event time that is read and is not unset, ns; else None
	earliest   int64            // like Oldest, but whatever the start is, and it may be unset (stream.IsUnset)
	durability Durability       // what it is created with; it has no meaning if the sink exists

	// These are set only for a pipeline with an export, and are nil if nothing is known. Described has what schemas say
	// about the results, and Sampled also what the last records show.
	Described, Sampled *stream.Output
}

// NewSchema is a schema to be registered.
type NewSchema struct {
	Subject string
	Schema  *format.Schema
}

// Topics are source topics.
type Topics []*Topic

// Usable returns the topics that have no error.
func (all Topics) Usable() Topics { return all.where(func(a *Topic) bool { return a.Err == nil }) }

// Excluded returns the topics that have an error.
func (all Topics) Excluded() Topics { return all.where(func(a *Topic) bool { return a.Err != nil }) }

func (all Topics) where(keep func(*Topic) bool) (some Topics) {
	for _, a := range all {
		if keep(a) {
			some = append(some, a)
		}
	}
	return some
}

// Names returns the names of the topics.
func (all Topics) Names() (names []string) {
	for _, a := range all {
		names = append(names, a.Name)
	}
	return names
}

// Has reports whether there is a topic with a name.
func (all Topics) Has(name string) bool {
	return slices.ContainsFunc(all, func(a *Topic) bool { return a.Name == name })
}

func (all Topics) partitions() (ids []stream.Partition) {
	for _, a := range all {
		ids = append(ids, a.Partitions...)
	}
	return ids
}

// BySink groups the topics by their sink, and keeps their order. It is the order of the
// sink's fields.
func (all Topics) BySink() (shared []Topics) {
	at := map[string]int{}
	for _, a := range all {
		i, ok := at[a.Sink]
		if !ok {
			i = len(shared)
			at[a.Sink] = i
			shared = append(shared, nil)
		}
		shared[i] = append(shared[i], a)
	}
	return shared
}

// Last returns the records that checks look at, if they were read. A larger sample does not change them.
func (a *Topic) Last() []*kgo.Record {
	if a.Tail == nil {
		return nil
	}
	return a.Tail.Last(cluster.TailLeast)
}

// Tell reports findings to the board of a running pipeline. It passes them on together, so that the same warning about
// many topics becomes one line in the log. A finding without a code is a routine fact.
//
// Only windows that this start skips become an active problem. A warning about a setting is merely mentioned, because
// nothing checks it again, and the board would soon announce its end although the setting is unchanged.
func Tell(board *problems.Board, found []finding.Finding) {
	var losses, others []finding.Finding
	for _, f := range found {
		switch f.Code {
		case "":
			board.Info(f.Message, f.Attrs...)
		case finding.ResultsExpired, finding.RecordsMissing:
			losses = append(losses, f)
		default:
			others = append(others, f)
		}
	}
	board.Observe(losses...)
	board.Mention(others...)
}
