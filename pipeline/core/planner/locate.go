package planner

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds where a plan continues from the group's commits. The rules are in checkpoint.

func (p *Plan) rules() checkpoint.Rules {
	return checkpoint.Rules{
		Fingerprint: p.Fingerprint, Settings: p.Settings, Windows: p.Windows, Label: int64(p.Spec.Window.Size),
		Grace: p.Grace, LeastGrace: p.LeastGrace, WaitRetention: p.waitRetention(),
		MaxFuture: p.MaxFuture, MaxReplay: p.Spec.MaxReplay,
		Shard: p.Shard, Sink: p.Sink, Timed: p.timed, Kind: p.Spec.Window.Kind(), ByPartition: p.Spec.Shard == spec.ShardPartition,
		Carry: checkpoint.CarryRules{
			Mark: p.CarryMark, LeadIn: p.LeadIn,
			Continues: p.continuations, Baselines: p.Baselines, MayAddFields: p.mayAddFields,
		},
		Identity: p.Identity, Snapshots: p.Snapshots.Enabled, LabelUnder: p.LabelUnder, Lacks: p.lacksOf,
		Unique: p.UniqueOf, Basis: p.basisOf, Tables: p.tableMarksOf,
		Sources:       checkpoint.SourceRules{Spec: &p.Spec, Of: p.SourceOf, PositionOf: p.positionOf},
		SnapshotLabel: p.SnapshotLabel, AnyReplay: !p.LimitsReplay(),
	}
}

// sizeRules returns the rules of each window size.
func (p *Plan) sizeRules() (all checkpoint.Sizes) {
	for _, size := range p.Sizes() {
		all = append(all, size.rules())
	}
	return all
}

// Added returns the sinks of the rollups that some commits do not have yet.
func (p *Plan) Added(committed map[stream.Partition]checkpoint.Committed) []string {
	return p.sizeRules().Added(committed)
}

// Commits returns what a group has committed for one of the window sizes, as if it ran alone.
func (p *Plan) Commits(size int, committed map[stream.Partition]checkpoint.Committed) map[stream.Partition]checkpoint.Committed {
	own, _ := p.sizeRules().Commits(size, committed)
	return own
}

// timed reports whether a field holds the event time of a topic's records.
func (p *Plan) timed(topic string) bool {
	i, ok := p.SourceOf(topic)
	return ok && p.Sources[i].Spec.Time != nil
}

// Counts gives how many partitions of each source topic the group has committed.
func (p *Plan) Counts(committed map[stream.Partition]checkpoint.Committed, writers []*Plan) map[string]int32 {
	counts := map[string]int32{}
	for id, c := range committed {
		if c.Offset >= 0 && p.Matches(id.Topic, writers) {
			counts[id.Topic] = max(counts[id.Topic], id.ID+1)
		}
	}
	return counts
}

// Locate gives the positions of the asked partitions, from what the group has committed for all
// partitions of their shards. The error is a Stop if an operator has to act.
func (p *Plan) Locate(asked []stream.Partition, committed map[stream.Partition]checkpoint.Committed, origin checkpoint.Origin, log checkpoint.Log) ([]checkpoint.Position, error) {
	return p.sizeRules().Locate(asked, committed, origin, log)
}

// CheckTakeover checks that this spec can continue from another version's commits. It runs before
// this version joins the group. Otherwise the newest version would get all shards from members
// that work well, and then stop. The error is a Stop if an operator has to act.
func (p *Plan) CheckTakeover(ids []stream.Partition, committed map[stream.Partition]checkpoint.Committed, origin checkpoint.Origin, log checkpoint.Log) error {
	return p.sizeRules().CheckTakeover(ids, committed, origin, log)
}

// Reached reports whether, under --until-end, the whole group has committed what was there at
// the start, and the windows that this closes. A worker with nothing left to do may still be
// needed, since it may get shards that another member gives up.
func (p *Plan) Reached(o checkpoint.Origin, committed map[stream.Partition]checkpoint.Committed, closeOpen bool) bool {
	return p.sizeRules().Reached(o, committed, closeOpen)
}

// CompactionCut says whether compaction is the reason why a backfill leaves out the windows up to an end.
func (p *Plan) CompactionCut(id stream.Partition, b checkpoint.Bounds, wanted, skipped int64) *checkpoint.CompactionCut {
	return p.rules().CompactionCut(id, b, wanted, skipped)
}

// ReadHeads returns rules whose History needs no further records of these logs for an event time, whichever shard
// it is asked about.
func (p *Plan) ReadHeads(ids []stream.Partition, from int64, bounds map[stream.Partition]checkpoint.Bounds, log checkpoint.Log) (checkpoint.Rules, error) {
	return p.rules().ReadHeads(ids, from, bounds, log)
}

// History gives where the records of a shard's windows from a time on begin, for a backfill.
func (p *Plan) History(ids []stream.Partition, from int64, completeFrom *int64, live map[stream.Partition]checkpoint.Checkpoint, bounds map[stream.Partition]checkpoint.Bounds, log checkpoint.Log) (checkpoint.History, error) {
	return p.rules().History(ids, from, completeFrom, live, bounds, log)
}

// FindRecreated returns the source topics that begin later than the first results in their sinks, and when they begin.
func (p *Plan) FindRecreated(firstResults map[string]checkpoint.ResultWindow, bounds map[stream.Partition]checkpoint.Bounds, log checkpoint.Log) (map[string]int64, error) {
	return p.rules().FindRecreated(firstResults, bounds, log)
}

// FindYoungTopics is like FindRecreated, but judges each topic as if no other one shared its sink.
func (p *Plan) FindYoungTopics(
	firstResults map[string]checkpoint.ResultWindow, bounds map[stream.Partition]checkpoint.Bounds, log checkpoint.Log,
) (map[string]int64, error) {
	rules := p.rules()
	rules.Sink = func(topic string) string { return topic }
	return rules.FindRecreated(firstResults, bounds, log)
}
