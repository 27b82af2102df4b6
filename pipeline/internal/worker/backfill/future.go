package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
)

// This file keeps a repair from clearing the warning future-records without having seen the record.
//
// Say that a record whose time field says 4 June arrives on the 1st, and max_future rejects it. The window of the 4th is
// written with the warning. A backfill of the 4th searches the log by Kafka's timestamps, and so begins after that
// record. It would write the same number again, and certify it. So the window keeps the warning, unless the scan covers
// all the time in which such a record can have arrived. Times are nanoseconds since the epoch.

// scansAllTimes reports whether a scan from an offset finds the records of a partition however early they have arrived.
// b has the ends of its log.
func (j *Job) scansAllTimes(id stream.Partition, firstOffset int64, b checkpoint.Bounds) bool {
	plan := planner.Open(j.Plan)
	sourceIndex, _ := plan.SourceOf(id.Topic)
	if plan.Sources[sourceIndex].Spec.Time == nil {
		return true // The search by timestamp is one by event time.
	}
	isLogComplete := b.Start == 0 || j.Known.CompleteFrom != nil
	return isLogComplete && firstOffset <= b.Start
}

// mayMissFutureRecord reports whether the window of a result carries future-records for a record that this run may
// not have read.
func (c *Client) mayMissFutureRecord(r *stream.Result) bool {
	if c.hadFutureRecords[c.job.totalsKeyOf(stream.IDOf(r), r.Shard)] == 0 {
		return false
	}
	longestLead := warned.Later(planner.Open(c.job.Plan).MaxFuture, warned.FutureHorizon)
	earliestArrival := warned.Earlier(r.Start, longestLead)
	return slices.ContainsFunc(c.job.rangesOf(r), func(w *windowRange) bool {
		return w.skipsEarlyArrivals && earliestArrival < w.startTime
	})
}
