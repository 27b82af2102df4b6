package member

import (
	"context"
	"log/slog"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/checks/cost"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file logs what is special about the positions at which newly assigned partitions continue. It decides nothing.
//
// A shard is the set of partitions that are aggregated together. Its committed-through time says that all windows which
// end by then are final. The fields Checkpoint.Closed and Takeover.Closed and the log's closed_through all mean this
// time. A takeover continues the work of another version of the spec, or continues after the results in a sink. A
// rollup is a further window size. All times are event times in ns, and stream.None means that there is none.

// logPositions logs the positions of each window size in turn. Plan.Sizes and Position.Sizes have the same order: the
// spec's own window size, and then its rollups.
func (p *Pipeline) logPositions(positions []checkpoint.Position) {
	for size, sizePlan := range p.Plan.Sizes() {
		sizePositions := make([]checkpoint.Position, len(positions))
		for i := range positions {
			sizePositions[i] = *positions[i].Sizes()[size]
		}
		p.logTakeover(sizePlan, sizePositions)
		p.warnOfGaps(sizePlan, sizePositions)
		p.logAddedRollup(sizePlan, sizePositions)
	}
}

// logTakeover logs, once for each shard that is taken over, where it continues and what has changed. It also warns of
// windows that a takeover leaves incomplete. plan and positions are those of one window size.
func (p *Pipeline) logTakeover(plan *planner.Plan, positions []checkpoint.Position) {
	logged := map[string]bool{} // by shard
	for _, pos := range positions {
		shard := plan.Shard(pos.Partition)
		takeover := pos.Takeover
		if takeover == nil || logged[shard] {
			continue
		}
		logged[shard] = true
		switch {
		case p.Expired[plan.Sink(pos.Topic)]:
			// Retention has removed the sink's results, and the start has already logged where the shard begins.
		case len(takeover.Changed) > 0: // It names the parts of the spec in which the other version differs.
			p.Log.Info("taking over from another version of this pipeline: "+
				"this one writes the windows that end after closed_through",
				"shard", shard,
				"differs_in", takeover.Changed,
				"closed_through", cluster.Moment(takeover.Closed),
				"advice", "to compute the earlier ones again, use aggrun backfill, or start over with aggrun reset")
		default: // No other version has committed, so the shard continues after the results in its sink.
			p.Log.Info("beginning after the last result in the sink",
				"sink", shard, "closed_through", cluster.Moment(takeover.Closed))
			p.warnOfLaggingShards(plan.Sink(pos.Topic), takeover.Closed)
		}
	}

	for _, pos := range positions {
		if pos.Takeover != nil && pos.Takeover.OtherSessions {
			p.Log.Warn("sessions were open when the spec changed, and this version may end them elsewhere: "+
				"the parts that it ends before the takeover are not written",
				"closed_through", cluster.Moment(pos.Takeover.Closed))
			break // One warning stands for all partitions.
		}
	}

	for shard, incompleteThrough := range incompleteThroughByShard(plan, positions) {
		p.Log.Warn("retention has removed records of windows that are still to be written: they are made of what is left",
			"shard", shard, "of_windows_that_end_to", cluster.Moment(incompleteThrough))
	}
}

// incompleteThroughByShard returns the time up to which windows may lack records after a takeover, because retention
// has removed those records. Only session windows have such a time, and shards without one are left out.
func incompleteThroughByShard(plan *planner.Plan, positions []checkpoint.Position) map[string]int64 {
	byShard := map[string]int64{}
	for _, pos := range positions {
		if pos.Takeover != nil && pos.Takeover.Lacking != stream.None {
			shard := plan.Shard(pos.Partition)
			byShard[shard] = max(byShard[shard], pos.Takeover.Lacking)
		}
	}
	return byShard
}

// warnOfGaps warns of records that are not read. plan and positions are those of one window size.
func (p *Pipeline) warnOfGaps(plan *planner.Plan, positions []checkpoint.Position) {
	sessionsIncompleteThrough := map[string]int64{} // by shard
	warnedOfRecreated := map[string]bool{}          // by topic
	for _, pos := range positions {
		// The spec now takes the event time from elsewhere, and the log is too long to be read again from its start.
		if pos.Takeover != nil && pos.Takeover.ByTimestamps {
			p.Log.Warn("time has changed, and the shard has more records than max_replay: "+
				"those of the open windows are looked up by their timestamps, "+
				"which misses earlier records whose event time is more than max_future ahead of their timestamp",
				"topic", pos.Topic, "partition", pos.ID)
		}
		// Unread counts the records that a partition without a commit skips, because all of them would be late.
		if pos.Unread > 0 {
			p.Log.Warn("a partition that joins has more records of written windows than max_replay: "+
				"it is read from the first open window on",
				"topic", pos.Topic, "partition", pos.ID, "records_not_read", pos.Unread)
		}
		recreated := pos.Anew
		if recreated && !warnedOfRecreated[pos.Topic] {
			warnedOfRecreated[pos.Topic] = true
			p.Log.Warn("a topic was deleted and made anew: it is read from its first record on; "+
				"records of the old topic that were in open windows are lost", "topic", pos.Topic)
		}
		// Windows that end by pos.Incomplete may lack records. Other kinds of windows are skipped for that reason, and
		// logCosts names them. Session windows are written all the same, so they need this warning.
		if pos.Incomplete != stream.None && plan.Spec.Window.Kind() == spec.KindSessions {
			shard := plan.Shard(pos.Partition)
			sessionsIncompleteThrough[shard] = max(sessionsIncompleteThrough[shard], pos.Incomplete)
		}
	}
	for shard, incompleteThrough := range sessionsIncompleteThrough {
		p.Log.Warn("earlier records are not read: "+
			"a session that was going on is written from its first record that is read",
			"shard", shard, "not_read_through", cluster.Moment(incompleteThrough))
	}
}

// logAddedRollup logs with which window each shard begins a rollup that its commits do not have yet. That is the
// latest committed-through time among the shard's positions. plan and positions are those of one window size.
func (p *Pipeline) logAddedRollup(plan *planner.Plan, positions []checkpoint.Position) {
	committedThrough := map[string]int64{} // by shard
	for _, pos := range positions {
		if !pos.Added { // The partition's commit already has this window size.
			continue
		}
		shard := plan.Shard(pos.Partition)
		if latest, ok := committedThrough[shard]; !ok || pos.Checkpoint.Closed > latest {
			committedThrough[shard] = pos.Checkpoint.Closed
		}
	}
	for _, shard := range slices.Sorted(maps.Keys(committedThrough)) {
		from := "the first record"
		if committedThrough[shard] != stream.None {
			from = cluster.Moment(committedThrough[shard])
		}
		p.Log.Info("a rollup begins; aggrun backfill --only-missing computes its earlier windows",
			"size", plan.Spec.Window.Length(), "shard", shard, "windows_from", from)
	}
}

// logCosts logs what becomes of the open windows, such as which of them are skipped. A cost has the code of a
// finding if the results of those windows suffer, and is then a warning. The others are for information.
func (p *Pipeline) logCosts(start cost.Start) {
	for _, c := range cost.Of(p.Plan, start) {
		level := slog.LevelInfo
		attrs := []any{"sinks", words.Few(c.Sinks)}
		if c.Code != "" {
			level = slog.LevelWarn
			attrs = append(attrs, "code", string(c.Code))
		}
		p.Log.Log(context.Background(), level, c.Text, attrs...)
	}
}
