package checkpoint

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/unique"
	"github.com/aggrun/aggrun/spec"
)

// Committed is what the group has committed for a partition. Offset is -1 if there is nothing.
type Committed struct {
	Offset   int64
	Epoch    int32
	Metadata string
	Topic    TopicMark // of the topic that has the name today
}

// ofEarlierTopic reports whether the topic was deleted and made anew since the commit. Then the
// offset says nothing about the records that are there.
func (c Committed) ofEarlierTopic() bool {
	k, err := DecodeCheckpoint(c.Metadata, c.Offset)
	return err == nil && k.Topic != 0 && c.Topic != 0 && k.Topic != c.Topic
}

// decodable returns a commit whose metadata can be read, also if it is of an earlier topic. Metadata counts back
// from the offset. A mirror that translates offsets copies the metadata as it is, which may then reach back
// before offset 0, and would pass for that of another program.
func (c Committed) decodable() Committed {
	const far = 1 << 60
	moved := c
	if moved.Offset += far; c.Offset >= 0 && moved.ofEarlierTopic() {
		return moved
	}
	return c
}

// Bounds are the ends of a partition's log.
type Bounds struct {
	Start int64 // the oldest offset kept; of a compacted log, the oldest at which a reader may begin (compacted.go)
	End   stream.End

	Margin int64 // offsets before Start that compaction has not reached yet
	Since  int64 // if compaction has set Start, a time that no timestamp before it reaches, outliers aside, ns; else 0

	Compaction Compaction // for messages, if Since is not 0
}

// Emptied reports whether retention or a deletion has removed all records that a log has had.
func (b Bounds) Emptied() bool { return b.Start > 0 && b.Start >= b.End.High && b.Since == 0 }

// Log says where the records of source partitions are.
type Log interface {
	Bounds(ps []stream.Partition) (map[stream.Partition]Bounds, error)
	// AtTime gives the first offset whose record has a time at or after t (ns), and that time. If
	// there is none, it gives the end and None.
	AtTime(ps []stream.Partition, t int64) (map[stream.Partition]TimedOffset, error)
	// Newest gives the largest time of each partition's records, or None if it has no records.
	Newest(ps []stream.Partition) (map[stream.Partition]int64, error)
}

// TimedOffset is an offset and the time of its record, ns.
type TimedOffset struct{ Offset, Time int64 }

// Origin is what a process knows when it starts reading, and where partitions without a commit begin.
type Origin struct {
	Start         spec.Start
	Now           int64                     // when reading was prepared, ns
	Present       map[stream.Partition]bool // nil: the group has commits, so a partition without one is new
	AcceptOffsets bool                      // accept commits that aggrun did not make
	KeepOpen      bool                      // --keep-open-windows
	StartGiven    bool                      // --start or --resume-from-sink: the operator knows that the group has no offsets
	Recreated     map[string]int64          // the topics that are known to have replaced others of their names, and by when, ns
	Written       map[string]int64          // the end of the last window, ns, by sink or by ShardInSink: a shard without commits takes the later one for its committed-through time
	Stops         map[stream.Partition]int64
	UntilEnd      bool

	// FirstResults has, by source topic, the earliest window that one of its sinks has. It is needed
	// only where Written is, to notice logs that were replaced (recreated.go).
	FirstResults map[string]ResultWindow
	// CompleteFrom is --complete-from: no record with this event time or a later one was removed, ns. None stands for
	// all records, and nil for no such flag. It counts only for partitions without a commit, so that a flag which
	// stays in a deployment does no harm once retention has passed its time.
	CompleteFrom *int64

	Retention func(topic string) int64 // how long a topic keeps its records if that is too short for replay, ns, else 0; may be nil
	State     *state.Extent            // of the state topic; nil: not known
}

// Rules are what this package has to know about a compiled pipeline.
type Rules struct {
	Fingerprint Fingerprint
	Settings    Settings
	stream.Windows
	Label     int64 // tells its checkpoints from those of other window sizes (nested.go)
	Grace     int64 // ns
	MaxFuture int64 // ns
	MaxReplay int64 // records
	Kind      spec.WindowKind

	ByPartition bool // each partition is a shard

	Shard func(stream.Partition) string // the shard of a partition, which moves between workers as a whole
	Sink  func(topic string) string     // where the results of a source topic go
	Timed func(topic string) bool       // whether a field holds the event time of a topic's records

	Sources SourceRules

	Carry  CarryRules
	Unique func(topic string) unique.Rules // may be nil

	Basis         func(topic string) uint32                                        // Basis.Hash of a topic; may be nil
	Identity      func(topic string) Identity                                      // may be nil
	Snapshots     bool                                                             // the plan writes them
	SnapshotLabel func(topic string) uint64                                        // of the snapshots that can be used without a description; nil: none can
	LabelUnder    func(topic string, other Fingerprint) uint64                     // the same of a version with another fingerprint and the same accumulators
	Lacks         func(topic string, layout []byte, starts []int64) (Lacks, error) // of the panes of a snapshot
	AnyReplay     bool                                                             // more than MaxReplay records may be read again

	sampled   samples                       // by Locate
	snapshots snapshots                     // by Locate
	shards    map[string][]stream.Partition // by Locate, if the origin has FirstResults
}

// Locate gives the positions of the asked partitions, from what the group has committed for all
// partitions of their shards. The error is a Stop if an operator has to act.
func (p Rules) Locate(asked []stream.Partition, committed map[stream.Partition]Committed, origin Origin, log Log) ([]Position, error) {
	if err := CheckOffsetsLost(origin, !p.ByPartition); err != nil && !anyCommit(committed) {
		return nil, err
	}
	closed, err := p.committedThroughByShard(committed, origin.AcceptOffsets)
	if err != nil {
		return nil, err
	}
	bounds, err := log.Bounds(asked)
	if err != nil {
		return nil, err
	}
	useMargins(bounds, committed)
	if p.snapshots, err = p.loadSnapshots(asked, committed, bounds, origin, log); err != nil {
		return nil, err
	}
	positions, fresh, err := p.resumeCommitted(asked, committed, bounds, origin)
	if err != nil {
		return nil, err
	}
	p = p.withHeads()
	if origin.FirstResults != nil {
		p.shards = p.partitionsByShard(asked, committed)
	}
	if p.sampled.unread, err = p.sampleAhead(positions, fresh, bounds, origin, log); err != nil {
		return nil, err
	}
	if err := p.takeOver(positions, closed, bounds, origin, log); err != nil {
		return nil, err
	}
	if err := p.skipIncomplete(positions, bounds, origin, log); err != nil {
		return nil, err
	}
	if err := p.checkReplay(positions); err != nil {
		return nil, err
	}
	for _, shard := range slices.Sorted(maps.Keys(fresh)) {
		ps, err := p.locateUncommitted(shard, fresh[shard], closed, bounds, origin, log)
		if err == nil {
			err = p.checkRecreated(ps, committed, bounds, origin, log)
		}
		if err != nil {
			return nil, err
		}
		positions = append(positions, ps...)
	}
	for i := range positions {
		pos := &positions[i]
		pos.End, pos.Stop = bounds[pos.Partition].End, origin.stopOffset(pos)
		if pos.Stop != stream.None {
			pos.End = stream.End{Stable: pos.Stop, High: pos.Stop, Asked: origin.Now} // later records are for the next run
		}
		pos.Retention = p.shortRetention(origin, pos.Topic)
		pos.Emptied = bounds[pos.Partition].Emptied() && origin.CompleteFrom == nil
		pos.Compacted = p.compactionCutOf(pos, closed, bounds[pos.Partition], origin)
		c := committed[pos.Partition]
		pos.Checkpoint.Topic = cmp.Or(c.Topic, pos.Checkpoint.Topic)
		if pos.Anew = !pos.Committed && c.Offset >= 0 && c.Topic != 0; pos.Anew {
			k, _ := DecodeCheckpoint(c.Metadata, c.Offset) // it was read to find that out
			p.kind().inherit(&pos.Checkpoint, &k)
			pos.Checkpoint.Skipped = max(pos.Checkpoint.Skipped, k.Skipped)
		}
	}
	if err := p.noteYoungTopics(positions, closed, bounds, origin, log); err != nil {
		return nil, err
	}
	p.locateWritten(positions, committed, closed, origin)
	p.locateBases(positions, committed, closed)
	if err := p.locateDedupStarts(positions, closed, bounds, log); err != nil {
		return nil, err
	}
	return positions, p.locateCarry(positions, committed, origin, log)
}

// stopOffset is where a partition ends under --until-end. A partition that was not there at the start
// has nothing to be read.
func (o Origin) stopOffset(pos *Position) int64 {
	if !o.UntilEnd {
		return stream.None
	}
	if at, ok := o.Stops[pos.Partition]; ok {
		return max(at, pos.Offset)
	}
	return pos.Offset
}
