package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file warns of the rejected records that the gate (gate.go) has only looked at.
//
// Say that the horizon is 30, a record of 31 waits, and the next one is bad and has the timestamp 29. A good record would
// be applied early. The bad one is rejected only when the applied offset passes it, and by then the span [20, 30) is
// written. So such spans get their warnings at once. All times are in ns.

// warnOfWaiting warns of the records in a batch, from the hold's nextOffset on, that will be rejected. timeLimit is the
// largest event time that max_future accepts, and now is the clock time.
func (g *gate) warnOfWaiting(p *partition, b *stream.Batch, timeLimit, now int64) {
	if b.Floor != nil {
		return // The client has read the log before, and has put these ranges into the position.
	}
	s := g.shard
	nextOffset := g.holds[p].nextOffset
	for i := range b.Bad {
		if bad := &b.Bad[i]; bad.Offset >= nextOffset && s.plan.WarnsOf(p.ID, bad) {
			g.warnBeforeWaiting(p, b, s.plan.RejectionOf(p.Source, bad, timeLimit, now))
		}
	}

	firstRow, _ := slices.BinarySearch(b.Offsets, nextOffset)
	if firstRow == len(b.Times) || slices.Max(b.Times[firstRow:]) <= timeLimit {
		return
	}
	s.store.Evaluate(p.Source, b)
	for row := firstRow; row < len(b.Times); row++ {
		if b.Times[row] > timeLimit && s.store.Passing(p.Source, row, row+1).Length() > 0 {
			r := warned.Rejection{Offset: b.Offsets[row], Warning: stream.FutureRecords, TimeLimit: timeLimit, Arrival: now}
			g.warnBeforeWaiting(p, b, r)
		}
	}
}

// warnBeforeWaiting gives a warning to the spans that a rejected record of a batch may belong to, and that can close
// before it is read again.
func (g *gate) warnBeforeWaiting(p *partition, b *stream.Batch, r warned.Rejection) {
	earliestWaiting := g.holds[p].earliestWaiting // Closed-through does not pass it.
	warn := func(times warned.Range) {
		times.To = min(times.To, earliestWaiting)
		times.Offset = warned.NotReplayed // A span can close after a restart before the gate looks this far again.
		g.shard.warn(p, times)
	}
	r.AddDated(warn)
	if !r.IsUndated() {
		return
	}

	// The record follows one that waits, which may have been in an earlier batch.
	undated := warned.Undated{Grace: int64(g.shard.plan.Spec.Window.Grace), Largest: max(earliestWaiting, g.holds[p].latestSeen)}
	for row, offset := range b.Offsets {
		if offset < r.Offset && b.Times[row] <= r.TimeLimit {
			undated.Pass(b.Times[row])
		}
	}
	undated.Reject(r.Warning, r.Arrival)
	warn(undated.Unsettled())
}
