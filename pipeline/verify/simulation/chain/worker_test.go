package chain

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/trace"
)

// This file models the Kafka client of one worker.

type worker struct {
	*group
	following
	engine     *engine.Worker
	layout     *planner.Layout
	origin     checkpoint.Origin // the worker is dead until origin.Now
	owned      []stream.Partition
	readers    map[stream.Partition]*reader // of the owned partitions whose positions the engine has got
	events     []engine.Event
	generation int64
	last       *transaction
}

// reader fetches one partition.
type reader struct {
	next         int64
	resumed      bool
	stalledUntil int64
}

var errKilled = errors.New("killed")

func (g *group) newWorker(origin checkpoint.Origin, closeOpen bool) *worker {
	w := &worker{group: g, layout: g.plan.NewLayout(0), origin: origin, readers: map[stream.Partition]*reader{}}
	w.origin.Start = g.plan.Spec.Start
	w.origin.AcceptOffsets = g.troubled
	if len(g.commits) == 0 {
		w.origin.Present = map[stream.Partition]bool{}
		for _, id := range g.ids {
			w.origin.Present[id] = true
		}
	}
	loaded := g.plans
	if g.withoutMarks {
		loaded = nil
	}
	w.load(loaded)
	w.engine = engine.NewWorker(g.plan, w, closeOpen)
	if origin.UntilEnd {
		var sinks []string
		for _, plan := range loaded {
			for _, link := range stages.Followed(plan, loaded) {
				sinks = append(sinks, link.Topic)
			}
		}
		w.engine.FollowedSinks(sinks)
	}
	return w
}

// own gives the worker these partitions, and takes its others away. The positions follow later.
func (w *worker) own(ids []stream.Partition) {
	counts := map[string]int32{}
	for _, id := range w.ids {
		counts[id.Topic]++
	}
	maps.DeleteFunc(w.readers, func(id stream.Partition, _ *reader) bool { return !slices.Contains(ids, id) })
	w.owned = ids
	w.joining = nil
	w.events = append(w.events, engine.Synced{Owned: ids, Counts: counts})
	w.generation++
}

// locate finds the positions of new partitions, as soon as their offsets are stable.
func (w *worker) locate() error {
	if w.joining != nil || len(w.readers) == len(w.owned) {
		return nil
	}
	added := slices.DeleteFunc(slices.Clone(w.owned), func(id stream.Partition) bool { return w.readers[id] != nil })
	if !w.hasStableOffsets(added) {
		return nil
	}
	w.origin.CompleteFrom = w.completeFrom()
	positions, err := w.plan.Locate(added, w.commits, w.origin, w.group)
	if err != nil {
		return err
	}
	w.noteStarts(positions)
	trace.Positions(w.Trace, positions)
	w.invariants.CheckPositions(positions)
	w.joining = &assignment{Assigned: engine.Assigned{Positions: positions}}
	return nil
}

func (w *worker) step() error {
	if w.now < w.origin.Now || len(w.owned) == 0 {
		return nil
	}
	if err := w.locate(); err != nil {
		return err
	}
	w.follow()
	if w.repeats > 0 {
		return errors.New("a sink is reported as rewritten, although it is not")
	}
	if err := w.engine.Step(); err != nil {
		return err
	}
	w.invariants.CheckWorker(w.engine)
	return nil
}

func (w *worker) Poll(request engine.Request) (engine.Fetch, error) {
	f := engine.Fetch{Now: w.now, State: w.Extent(), Ends: map[stream.Partition]stream.End{}}
	f.Busy = slices.ContainsFunc(w.markers, w.isOwn)
	f.Unused = w.unused
	f.Untiled = w.untiled
	for _, id := range w.owned {
		r := w.readers[id]
		if r == nil {
			continue
		}
		if r.next < w.logStarts[id] { // The pipeline stops, and the operator starts it with --accept-offsets.
			return f, errKilled
		}
		w.fetch(&f, request, id, r)
	}
	if w.joining != nil && w.joining.hasMarks && !w.fault(slowAssignments, 2) {
		for _, pos := range w.joining.Positions {
			w.readers[pos.Partition] = &reader{next: pos.First()}
		}
		w.events = append(w.events, w.joining.Assigned)
		w.joining = nil
	}
	if len(w.marks) > 0 && !w.fault(slowMarks, 4) {
		f.Marks = w.marks
		w.marks = nil
	}
	f.Generation = w.generation
	f.Events = w.events
	w.events = nil
	return f, nil
}

// fetch adds what a poll brings of one partition.
func (w *worker) fetch(f *engine.Fetch, request engine.Request, id stream.Partition, r *reader) {
	if slices.Contains(request.Resume, id) {
		r.resumed = true
	}
	if slices.Contains(request.Pause, id) {
		r.resumed = false
		w.Counts[pauses]++
	}
	// The end of a raw partition is always up to date. Otherwise even a single pipeline could take the partition for
	// idle while its fetches stall, and lose its records.
	end := w.end(id)
	if slices.Contains(request.Ends, id) || w.isRaw(id.Topic) && !w.origin.UntilEnd {
		f.Ends[id] = end
	}
	if w.fault(stalls, 80) {
		r.stalledUntil = w.now + w.upTo(25*w.unit)
	}
	to := end.Stable
	if !w.live {
		to = min(to, r.next+w.Int64N(oneOf[int64](w.world, 4, 60)))
	}
	if r.resumed && to > r.next && w.now >= r.stalledUntil {
		f.Batches = append(f.Batches, w.batch(w.layout, id, r.next, to))
		r.next = to
	}
}

func (w *worker) isOwn(m marker) bool { return m.of == w.last }

func (w *worker) Commit(c *engine.Commit) (bool, error) {
	w.writeMarkers(w.isOwn) // A producer's transaction cannot begin before its last one is complete.
	w.invariants.CheckCommit(c)
	w.logf("%s tries a commit", w.name)
	trace.Commit(w.Trace, c)
	if len(c.DeadLetters) > 0 {
		return false, fmt.Errorf("a good record has become a dead letter: %s", c.DeadLetters[0].Reason)
	}
	if err := w.checkRewritten(c); err != nil {
		return false, err
	}
	if w.fault(leftOpen, 60) {
		w.transact(c, w.oneIn(3), w.now+w.upTo(15*w.unit))
		return false, errKilled
	}
	commits := !w.fault(aborts, 12)
	w.last = w.transact(c, commits, w.now)
	w.logf("%s has committed: %t", w.name, commits)
	return commits, nil
}
