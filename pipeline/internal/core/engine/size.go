package engine

import (
	"cmp"
	"errors"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/symptoms"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// ErrTorn ends a membership in which another member has had part of a shard for so long that no
// rebalance seems to correct it.
var ErrTorn = errors.New("the partitions of a shard were split between workers for too long: joining the group again")

// ErrEarly ends a membership in which records came before their partition was resumed: its client
// has mixed up two assignments.
var ErrEarly = errors.New("a partition was assigned again while it was read: joining the group again")

const splitLimit = int64(10e9) // ns

// Size is the shards of one window size, with all that they have apart from those of other sizes.
type Size struct {
	*lastPoll
	*common
	ownership

	isRollup    bool    // it is not the size of window
	pending     pending // of all shards together
	cadence     cadence
	offsetLimit offsetLimit
	builder     commitBuilder
	snapshots   snapshots

	partialsListedAt int64           // when partial results were last listed
	finalUpdates     []stream.Result // memory of the commit's final results

	totals     map[stream.Partition]Counts
	losses     Losses
	eventError error // of an event
}

// common is what the shards of one size share.
type common struct {
	plan      planner.Opened
	store     *windows.Store
	observer  *symptoms.Observer // nil, unless this is the first size of a plan with counters or gauges
	scratch   scratch
	declared  declaredSpans // the spans of window.from
	closeOpen bool          // a bounded run ends by closing the windows that are still open
}

func newCommon(plan planner.Opened, store *windows.Store) *common {
	return &common{plan: plan, store: store, declared: declaredSpans{committedThrough: stream.None}}
}

func newSize(plan planner.Opened, poll *lastPoll, closeOpen bool) *Size {
	z := &Size{
		lastPoll: poll, common: newCommon(plan, windows.NewStore(plan)), ownership: newOwnership(), cadence: newCadence(),
		offsetLimit: offsetLimit{bytes: plan.MaxOffsets}, totals: map[stream.Partition]Counts{}, partialsListedAt: stream.None,
	}
	z.closeOpen = closeOpen
	return z
}

// Totals says what happened to the committed offsets in this size.
func (z *Size) Totals() map[stream.Partition]Counts { return z.totals }

// Losses are the committed records that are in no result of this size.
func (z *Size) Losses() *Losses { return &z.losses }

// applyFetch applies what a poll has brought, after its events.
func (z *Size) applyFetch(f *Fetch) error {
	if err := cmp.Or(z.eventError, z.takeSaved(f), z.takeSpans(f.Spans)); err != nil {
		return err
	}
	for id, end := range f.Ends {
		if t, p := z.find(id); p != nil {
			p.progress.noteEnd(end, p.reachedOffset())
			t.changed = true
		}
	}
	return z.applyBatches(f.Batches)
}

// applyBatches passes the batches to their shards. Records of a partition that the size no longer has
// are dropped. Records of a partition that was not resumed yet are an error: they are of an
// earlier assignment, or an old request resumed the partition. In the latter case the client is
// past records that were never applied, and only a new membership reads them.
func (z *Size) applyBatches(batches []stream.Batch) error {
	for i := range batches {
		b := &batches[i]
		t, p := z.find(b.Partition)
		if p == nil {
			continue
		}
		if !p.flow.resumed {
			return ErrEarly
		}
		p.cutAtBound(b)
		t.changed = true
		if err := t.applyOrHold(p, b, z.now); err != nil {
			return err
		}
	}
	return nil
}

// closeWindows closes windows of the complete shards. A split shard closes none. If nothing came for
// a shard, its closed-through stays. Time alone only makes answers about ends too old to be
// trusted; partitions then count as active again, which closes nothing.
func (z *Size) closeWindows() error {
	for _, t := range z.shards {
		if !t.changed {
			continue
		}
		if t.isSplit() {
			t.pending = t.pendingWork()
			if t.splitSince == stream.None {
				t.splitSince = z.now
			} else if z.now-t.splitSince > splitLimit {
				return ErrTorn
			}
			continue
		}
		t.splitSince = stream.None
		if t.hasAllPartitions() {
			t.hadAllPartitions = true
			t.checkTopics()
			t.advanceClosedThrough(z.now)
		}
		t.changed = false
		t.pending = t.pendingWork()
	}
	z.sumPending()
	return nil
}
