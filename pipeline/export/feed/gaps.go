package feed

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
)

// This file names the period of the results that retention has removed before they were exported. The records are gone,
// so it follows from their neighbours. If the last result that was exported is of the hour from 09:00, and the first one
// that remains is of the hour from 14:00, the missing results are of the hours from 09:00 to 15:00. The period is stored
// with the positions, so that a restart does not make the status calm again.

// Period is a stretch of event time, in ns since the epoch. From is 0 if it is not known. The zero value is no period.
type Period struct{ From, To int64 }

// IsZero reports whether there is no period.
func (p Period) IsZero() bool { return p.To == 0 }

// missingIn returns a period that covers the Missing of all positions.
func missingIn(positions []Position) (all Period) {
	for _, p := range positions {
		switch {
		case p.Missing.IsZero():
		case all.IsZero():
			all = p.Missing
		default:
			all = Period{From: min(all.From, p.Missing.From), To: max(all.To, p.Missing.To)}
		}
	}
	return all
}

// periodAfter returns the period of all records that have followed a position so far.
func (f *Feed) periodAfter(l lane, p Position) Period {
	period := Period{To: time.Now().UnixNano()}
	s := f.Target.Plan.Spec
	// Several shards write their windows at their own pace, and sessions and spans do not begin in order.
	if p.Newest != 0 && s.Window.Kind() == spec.KindClock && !f.Target.Plan.ByPartition() {
		period.From = p.Newest
		if l.role != sink {
			// The newest window may have been open. Earlier ones were then still to be closed, or could be revised.
			period.From = stream.Minus(period.From, stream.Plus(int64(s.Window.Size), int64(s.Window.Grace), int64(s.Updates.Revise)))
		}
	}
	return period
}

// periodBeforeStart returns the period of the records between a position and the start of its log.
func (f *Feed) periodBeforeStart(ctx context.Context, l lane, p Position) (Period, error) {
	period := f.periodAfter(l, p)
	if l.role != sink || f.Target.Plan.ByPartition() {
		return period, nil // The next record may be a revision, or come from a shard that is behind.
	}

	fetched, err := f.Log.Fetch(ctx, map[stream.Partition]int64{p.Partition: f.starts[p.Partition]})
	for _, r := range fetched[p.Partition].Records {
		if isResult(r) && records.BackfillMark(r) == nil {
			_, end := cluster.BoundsOf(r)
			if period.From >= end { // The partition is being read again, and Newest is from before the rewind.
				period.From = 0
			}
			period.To = end
			break
		}
	}
	return period, err
}
