package chain

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file models how the client gets its marks, as the files stages.go of broker/cluster and worker/member do. Each
// request of a look is answered at its own time, so the earlier stages go on working in between.

// listAge is how many units a cached list of topics is used for.
const listAge = 10

// following is what a worker's client knows about the earlier stages.
type following struct {
	loaded    []*planner.Plan
	follower  *stages.Follower
	untiled   []string
	listedAt  int64         // the clock time of its cached list of topics
	requests  []func()      // what is left to do of the look that is under way
	slowUntil int64         // the clock time before which no request is answered
	marks     []stages.Mark // on their way to the engine
	joining   *assignment   // on its way to the engine, or nil
	repeats   int64         // how many results its backlogs have taken for rewritten ones
}

type assignment struct {
	engine.Assigned
	hasMarks bool
}

// load gives the worker the plans of all stages, as at its start or in a reload.
func (w *worker) load(plans []*planner.Plan) {
	w.loaded = plans
	w.follower = stages.NewFollower(w.plan, plans, w.origin.UntilEnd)
	w.untiled = stages.Untiled(w.plan, plans)
}

// follow begins a look at the earlier stages, or continues one.
func (w *worker) follow() {
	needsFirstMarks := w.joining != nil && !w.joining.hasMarks
	if w.troubled && len(w.requests) == 0 && !slices.Equal(w.loaded, w.plans) && w.oneIn(4) {
		w.load(w.plans)
	}
	switch {
	case len(w.requests) > 0:
	case needsFirstMarks:
		joining := w.joining
		w.look(func(marks []stages.Mark) {
			for _, mark := range marks {
				joining.Marks = append(joining.Marks, w.withBacklog(mark, joining.Positions)...)
			}
			joining.hasMarks = true
		})
	case !w.origin.UntilEnd && w.oneIn(2):
		w.look(func(marks []stages.Mark) { w.marks = append(w.marks, marks...) })
	}

	for len(w.requests) > 0 && w.now >= w.slowUntil {
		request := w.requests[0]
		w.requests = w.requests[1:]
		request()
		switch {
		case w.fault(failedLooks, 100):
			w.requests = nil
		case w.fault(slowLooks, 15):
			w.slowUntil = w.now + w.upTo(oneOf[int64](w.world, 1, 1, 1, 12)*w.unit)
		}
	}
}

// look queues the requests for one view. The last of them passes the marks to deliver.
func (w *worker) look(deliver func([]stages.Mark)) {
	if len(w.follower.Links()) == 0 {
		deliver(nil)
		return
	}
	view := stages.View{
		Now:        w.now,
		Commits:    map[string]map[stream.Partition]checkpoint.Committed{},
		Partitions: map[string]int32{},
		Ends:       map[stream.Partition]int64{},
	}
	for _, writer := range w.follower.Writers() {
		g := w.groups[slices.IndexFunc(w.stages, func(s *stage) bool { return s.name == writer.Spec.Name })]
		w.requests = append(w.requests, func() {
			view.Commits[g.name] = maps.Clone(g.commits)
			maps.DeleteFunc(view.Commits[g.name], func(id stream.Partition, _ checkpoint.Committed) bool { return id.Topic == w.hidden })
		})
	}
	if w.now-w.listedAt > listAge*w.unit {
		w.listedAt = w.now
	}
	for _, topic := range append(w.topicsAt(w.listedAt), w.follower.Topics()...) {
		if w.follower.Needs(topic) && topic != w.hidden {
			view.Partitions[topic] = w.partitions[topic]
		}
	}
	ids := w.partitionsOf(slices.Sorted(maps.Keys(view.Partitions))...)
	for _, i := range w.Perm(len(ids)) {
		if !w.fault(missingEnds, 80) {
			w.requests = append(w.requests, func() { view.Ends[ids[i]] = w.end(ids[i]).High })
		}
	}
	w.requests = append(w.requests, func() {
		isConclusive := w.follower.HasLooked()
		marks, standings := w.follower.Follow(view)
		if isConclusive && w.follower.NeedsNewList(standings) && !w.follower.Confirm(standings, w.topicsAt(w.now)) {
			w.Counts[staleLists]++
			isConclusive = false
		}
		if !isConclusive {
			w.look(deliver)
			return
		}
		for _, mark := range marks {
			w.noteMark(mark)
		}
		deliver(marks)
	})
}

func (w *worker) noteMark(m stages.Mark) {
	if m.Idle() {
		w.Counts[idleMarks]++
	}
	if w.Trace != nil {
		w.logf("%s gets a mark of %s for offset %d of %v: reached %s, limit %s, by the clock %s, estimate %t", w.name,
			w.inUnits(m.At), m.Offset, m.Partition, w.inUnits(m.Reached), w.inUnits(m.Limit), w.inUnits(m.ByClock), m.Estimate)
	}
}

// withBacklog returns a mark together with those on the way to it. The real client does not read a short backlog ahead,
// and here chance decides which ones are short.
func (w *worker) withBacklog(end stages.Mark, positions []checkpoint.Position) []stages.Mark {
	i := slices.IndexFunc(positions, func(pos checkpoint.Position) bool { return pos.Partition == end.Partition })
	if i < 0 || end.Reached == stream.None || end.Offset <= positions[i].Offset || w.oneIn(4) {
		return []stages.Mark{end}
	}
	w.Counts[backlogs]++
	pos := positions[i]
	backlog := stages.NewBacklog(pos.Offset, pos.Stop, end)
	for offset := pos.Offset; offset < end.Offset; offset++ {
		e := &w.logs[end.Partition][offset]
		switch {
		case offset >= pos.End.Stable && !e.isMarker: // Its transaction may still commit.
			backlog.Add(offset, e.at)
		case e.isResult() || e.isBackfill:
			backlog.AddResult(stages.Result{
				Offset: offset, Time: e.at, WindowEnd: e.key.end, Shard: e.key.shard,
				Backfilled: e.isBackfill, Rewrite: e.rewrite, Withdrawn: e.isTombstone,
			})
		}
	}
	w.repeats += backlog.Repeats
	return backlog.Marks()
}
