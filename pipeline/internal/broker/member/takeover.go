package member

import (
	"context"
	"log/slog"
	"slices"

	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/checks/cost"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file reports versions of a pipeline: which one is at work, and what this one
// takes over from another.

// onActiveVersion logs once that this process stands by, and once that it no longer does.
// Leaders from releases without versions send "".
func (p *Pipeline) onActiveVersion(v version) {
	own := p.version()
	changed := own.settings().Changed(v.settings())
	stands := v.Version != "" && v.Version != own.Version || len(changed) > 0
	if p.standsBy.Swap(stands) == stands {
		return
	}
	p.Watch.Supersedes(stands)
	if !stands {
		p.Log.Info("no newer version of this pipeline runs any more: taking shards again")
		return
	}
	other, err := checkpoint.ParseFingerprint(v.Version)
	if err != nil {
		p.Log.Warn("a newer version of this pipeline runs in the group: standing by", "version", v.Version)
		return
	}
	p.Log.Warn("a newer version of this pipeline runs in the group: standing by", "differs_in", append(planner.Open(p.Plan).Version().Changed(other), changed...))
}

// logTakeover logs what has changed if shards are taken over from another version of
// the pipeline. It also logs the windows that retention leaves incomplete.
func (p *Pipeline) logTakeover(plan *planner.Plan, positions []checkpoint.Position) {
	told := map[string]bool{}
	for _, pos := range positions {
		shard, t := plan.Shard(pos.Partition), pos.Takeover
		if t == nil || told[shard] {
			continue
		}
		told[shard] = true
		switch {
		case p.Expired[plan.Sink(pos.Topic)]: // it was logged
		case len(t.Changed) > 0:
			p.Log.Info("taking over from another version of this pipeline: this one writes the windows that end after closed_through", "shard", shard,
				"differs_in", t.Changed, "closed_through", cluster.Moment(t.Closed), "advice", "to compute the earlier ones again, use aggrun backfill, or start over with aggrun reset")
		default:
			p.Log.Info("beginning after the last result in the sink", "sink", shard, "closed_through", cluster.Moment(t.Closed))
			p.warnOfLaggingShards(plan.Sink(pos.Topic), t.Closed)
		}
	}
	if i := slices.IndexFunc(positions, func(pos checkpoint.Position) bool { return pos.Takeover != nil && pos.Takeover.OtherSessions }); i >= 0 {
		p.Log.Warn("sessions were open when the spec changed, and this version may end them elsewhere: the parts that it ends before the takeover are not written",
			"closed_through", cluster.Moment(positions[i].Takeover.Closed))
	}
	for shard, end := range incompleteThroughByShard(plan, positions) {
		p.Log.Warn("retention has removed records of windows that are still to be written: they are made of what is left", "shard", shard,
			"of_windows_that_end_to", cluster.Moment(end))
	}
}

// warnOfGaps logs records that are not read.
func (p *Pipeline) warnOfGaps(plan *planner.Plan, positions []checkpoint.Position) {
	incomplete, anew := map[string]int64{}, map[string]bool{}
	for _, pos := range positions {
		if pos.Takeover != nil && pos.Takeover.ByTimestamps {
			p.Log.Warn("time has changed, and the shard has more records than max_replay: those of the open windows are looked up by their timestamps, "+
				"which misses earlier records whose event time is more than max_future ahead of their timestamp", "topic", pos.Topic, "partition", pos.ID)
		}
		if pos.Unread > 0 {
			p.Log.Warn("a partition that joins has more records of written windows than max_replay: it is read from the first open window on",
				"topic", pos.Topic, "partition", pos.ID, "records_not_read", pos.Unread)
		}
		if pos.Anew && !anew[pos.Topic] {
			anew[pos.Topic] = true
			p.Log.Warn("a topic was deleted and made anew: it is read from its first record on; records of the old topic that were in open windows are lost", "topic", pos.Topic)
		}
		if pos.Incomplete != stream.None && plan.Spec.Window.Kind() == spec.KindSessions {
			shard := plan.Shard(pos.Partition)
			incomplete[shard] = max(incomplete[shard], pos.Incomplete)
		}
	}
	for shard, end := range incomplete {
		p.Log.Warn("earlier records are not read: a session that was going on is written from its first record that is read", "shard", shard, "not_read_through", cluster.Moment(end))
	}
}

// logCosts logs what becomes of the open windows.
func (p *Pipeline) logCosts(start cost.Start) {
	for _, c := range cost.Of(p.Plan, start) {
		level, attrs := slog.LevelInfo, []any{"sinks", words.Few(c.Sinks)}
		if c.Code != "" {
			level, attrs = slog.LevelWarn, append(attrs, "code", string(c.Code))
		}
		p.Log.Log(context.Background(), level, c.Text, attrs...)
	}
}

// incompleteThroughByShard returns the end of the last incomplete window of each shard that has one.
func incompleteThroughByShard(plan *planner.Plan, positions []checkpoint.Position) map[string]int64 {
	ends := map[string]int64{}
	for _, pos := range positions {
		if t := pos.Takeover; t != nil && t.Lacking != stream.None {
			shard := plan.Shard(pos.Partition)
			ends[shard] = max(ends[shard], t.Lacking)
		}
	}
	return ends
}
