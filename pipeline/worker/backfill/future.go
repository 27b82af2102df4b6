package backfill

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file keeps a repair from clearing the warning future-records without having seen the record.
//
// Say that a record whose time field says 4 June arrives on the 1st, and max_future rejects it. The window of the 4th is
// written with the warning. A backfill of the 4th searches the log by Kafka's timestamps, and so begins after that
// record. It would write the same number again, and certify it. So the window keeps the warning, unless the scan covers
// all the time in which such a record can have arrived. Times are nanoseconds since the epoch.

// scansAllTimes reports whether a scan from an offset finds the records of a partition however early they have arrived.
func (l *locator) scansAllTimes(id stream.Partition, firstOffset int64) bool {
	sourceIndex, _ := l.plan.SourceOf(id.Topic)
	if l.plan.Sources[sourceIndex].Spec.Time == nil {
		return true // The search by timestamp is one by event time.
	}
	logStart := l.bounds[id].Start
	isLogComplete := logStart == 0 || l.task.Known.CompleteFrom != nil
	return isLogComplete && firstOffset <= logStart
}

// mayMissFutureRecord reports whether a record that max_future has rejected, and that is dated in the window of a
// result, can have arrived before the offsets that the run has scanned.
func (c *coverage) mayMissFutureRecord(r *stream.Result) bool {
	longestLead := warned.Later(c.plan.MaxFuture, warned.FutureHorizon)
	earliestArrival := warned.Earlier(r.Start, longestLead)
	return c.anyRange(r, func(w *windowRange) bool { return w.skipsEarlyArrivals && earliestArrival < w.startTime })
}
