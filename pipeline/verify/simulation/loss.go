package simulation

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/spec"
)

// This file makes a group lose its offsets. Its pipeline then continues after the results
// that are in the sinks.

// drawLoss decides whether and when the group loses its offsets. If several shards share
// a sink, its results do not show which shard they belong to, so there is no loss.
func (s *script) drawLoss(d dice) {
	if d.chance(8) && s.spec.Shard != spec.ShardPartition {
		s.loss = s.t0 + d.between(5*sec, 30*sec)
	}
}

// lose removes the group's offsets once there are results. It also kills all processes,
// because a living one would simply continue.
func (w *world) lose() {
	if w.pending() || w.judge.results == 0 {
		if w.now < w.script.quiet {
			w.after(300*ms, w.lose)
		}
		return
	}
	w.logf("the offsets of the group are gone")
	clear(w.group.offsets)
	w.lostOffsetsAt = w.now
	w.referee.lose()
	for _, src := range w.script.sources {
		// A shard with neither offsets nor results is a new pipeline, which owes nothing to a deleted topic.
		if !w.judge.ledger(src.id).follows {
			delete(w.deletedLogs, src.id)
		}
	}
	for _, p := range w.processes {
		if p.alive {
			p.kill()
		}
	}
}

// written returns what a process finds in the sinks of shards without commits: the end of
// the last window in each sink.
func (w *world) written() map[string]int64 {
	ends := map[string]int64{}
	for _, l := range w.judge.ledgers {
		known := false
		for _, b := range l.books {
			_, ok := w.group.offsets[b.id]
			known = known || ok
		}
		if end := l.last(); !known && end != none {
			ends[l.sink] = end
		}
	}
	return ends
}

// firstResults returns, by source topic, the first window in the sink of a shard without commits.
func (w *world) firstResults(written map[string]int64) map[string]checkpoint.ResultWindow {
	all := map[string]checkpoint.ResultWindow{}
	for _, l := range w.judge.ledgers {
		if _, continues := written[l.sink]; !continues {
			continue
		}
		first := checkpoint.ResultWindow{End: never}
		for at := range l.visible {
			if at.end < first.End || at.end == first.End && at.start < first.Start {
				first = checkpoint.ResultWindow{Start: at.start, End: at.end}
			}
		}
		for _, b := range l.books {
			all[b.id.Topic] = first
		}
	}
	return all
}

// last returns the end of the last window that has a result in the shard's sink.
func (l *shardModel) last() int64 {
	end := none
	for at := range l.visible {
		end = max(end, at.end)
	}
	return end
}

// lose removes the commits of every shard. Then the windows up to the last one in the
// sink are decided, and no others.
func (j *judge) lose() {
	for _, l := range j.ledgers {
		l.closed = l.last()
		l.skipped, l.silent, l.idled = l.closed, l.closed, false
		l.written, l.eras = l.closed, nil
		l.follows = l.closed != none
		clear(l.history)
		if l.windows = nil; l.follows {
			j.w.reached[followed]++
		} else {
			j.w.reached[followedAnew]++
			j.forgetPlacements(l)
		}
		for _, b := range l.books {
			b.begun, b.done, b.largest, b.refused = false, 0, none, nil
			clear(b.groups)
		}
	}
}

// forgetPlacements is for a shard with neither offsets nor results. It starts as a new pipeline, so it makes no difference
// in which windows an earlier spec had its records. If any of them were final, having or top has left out all their results.
func (j *judge) forgetPlacements(l *shardModel) {
	for _, r := range j.received(l, span{none, never}) {
		delete(j.placements, r.entry)
	}
}

// checkFollows checks where a partition begins whose shard continues after its sink. No
// earlier record may be in a window that is written later. Windows up to most may lack records
// that retention has removed, and are skipped.
func (j *judge) checkFollows(l *shardModel, b *partitionModel, pos checkpoint.Position, most int64) {
	closed := pos.Checkpoint.CommittedThrough
	if closed < l.closed || closed > max(l.closed, most) {
		j.violate("%v continues at committed-through %s, its sink has windows to %s, and those to %s may lack records", b.id, j.w.clockTime(closed), j.w.clockTime(l.closed), j.w.clockTime(most))
	}
	for o := b.begin(j.w.now); o < pos.Offset; o++ {
		e := &b.entries[o]
		at := j.s.when(b.id.Topic, e)
		if e.what == record && j.s.pane(at)+j.size() > closed {
			j.violate("%v continues at %d, and window %s lacks offset %d", b.id, pos.Offset, j.w.clockTime(j.s.pane(at)), o)
			return
		}
	}
	for o := pos.Offset; o < b.high(j.w.now); o++ {
		if e := &b.entries[o]; e.what == record && j.s.pane(j.s.when(b.id.Topic, e))+j.size() <= l.closed {
			j.w.reached[followedBehind]++
			return
		}
	}
}
