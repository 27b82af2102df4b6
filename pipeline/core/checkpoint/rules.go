package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/unique"
	"github.com/aggrun/aggrun/spec"
)

// Rules are what this package has to know about one window size of a compiled pipeline. The planner fills them in.
// Durations are in nanoseconds, and a topic parameter is the name of a source topic.
type Rules struct {
	// Which version of the pipeline this is, and where its windows lie.

	Fingerprint Fingerprint // the hashes of the parts of the spec that change results
	Settings    Settings    // the hashes of the parts that say what is read and where it is written
	stream.Windows
	// Label is the nominal length of the windows. It tells their checkpoint from those of other sizes (nested.go).
	Label     int64
	Grace     int64 // a duration: how long a window stays open after its end
	MaxFuture int64 // a duration: how far an event time may be ahead of the clock
	MaxReplay int64 // the number of records that a shard may read again, unless AnyReplay is set
	Kind      spec.WindowKind
	// LeastGrace is a duration: how far a default Grace may give way. It equals Grace if the spec sets that.
	LeastGrace int64
	// WaitRetention is a duration: the retention that a source needs for the default wait, or 0 if any will do.
	WaitRetention int64

	// How partitions, topics and sources are related.

	// ByPartition is shard: partition, which makes each partition a shard.
	ByPartition bool
	// Shard returns the name of a partition's shard: the set of partitions that are aggregated together, and that move
	// between workers together.
	Shard func(stream.Partition) string
	// Sink returns the name of the topic to which the results of a topic go.
	Sink func(topic string) string
	// Timed reports whether a field holds the event time of a topic's records, instead of Kafka's timestamp.
	Timed   func(topic string) bool
	Sources SourceRules

	// Which state the pipeline keeps.

	// Carry describes the series state, or carry, which is the last sample of each series.
	Carry CarryRules
	// Unique returns how the rows of a topic are deduplicated. It may be nil.
	Unique func(topic string) unique.Rules
	// Basis returns the Basis.Hash of a topic, which covers its rows, groups and windows. It may be nil.
	Basis func(topic string) uint32
	// Identity returns the hashes that say which rows are in the state of a topic's partitions. It may be nil.
	Identity func(topic string) Identity
	// Tables returns a mark for each lookup of a topic, which covers its rows up to an event time. It may be nil.
	Tables func(topic string, through int64) []TableMark
	// Snapshots says that the plan saves its open windows in the state topic. This package calls such windows long.
	Snapshots bool
	// SnapshotLabel returns the label that a snapshot needs in order to be used although it does not describe its
	// contents. If it is nil, no snapshot can be used.
	SnapshotLabel func(topic string) uint64
	// LabelUnder returns the SnapshotLabel of a version with another fingerprint and the same accumulators.
	LabelUnder func(topic string, other Fingerprint) uint64
	// Lacks returns the results that have no value in the panes of a snapshot. layout is the snapshot's description of
	// its contents, and starts has the start times of its open panes. It may be nil.
	Lacks func(topic string, layout []byte, starts []int64) (Lacks, error)
	// AnyReplay allows a replay of more than MaxReplay records, which is the way out if a snapshot is lost.
	AnyReplay bool
	// RecreatedEarlier has the topics that FindRecreated has found, with the event time at which their logs begin.
	// History takes their earlier records for lost. It may be nil.
	RecreatedEarlier map[string]int64

	// What Locate has found out so far. It sets these fields in its own copy of the rules.

	sampled   samples   // the times of the records that it has read
	snapshots snapshots // the snapshots that the commits point to
	// shards has the partitions of each shard, by its name. It is nil unless the origin has FirstResults.
	shards map[string][]stream.Partition
	// addedTo has the commit of the first size for each partition that begins this rollup (added.go).
	addedTo map[stream.Partition]*foundCommit
}
