package backfill

import (
	"log/slog"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file turns the two times of a request into a range of windows.
//
// Windows are identified by their ends. They begin and end at the boundaries of panes, which are stretches of time
// that no window divides. Take windows of 10 minutes that advance by 5, and a request from 12:02 to 12:33. The first
// window that lies within it is 12:05 to 12:15, and the last is 12:20 to 12:30. So the range has:
//
//	startTime   12:05  plan.Ceil(from), the first boundary at or after 12:02
//	writeAfter  12:10  plan.EndOfLastStartedBefore(from), the end of the last window that starts before 12:02
//	endTime     12:30  plan.Pane(to), the last boundary at or before 12:33

// windowRange is the windows that a run computes for one shard, which is a set of partitions that are aggregated
// together. All times are event times, in nanoseconds since the epoch.
type windowRange struct {
	sink string // the topic that the results of the shard go to
	// startTime is the earliest time of a record that the computed windows need.
	startTime int64
	// computeAfter says which windows are computed: those that end after it. It equals writeAfter, unless the plan
	// hands the last sample of each series from window to window. The windows that end in (computeAfter, writeAfter]
	// then only provide these samples. It is set by addLeadIn and shortenLeadIn (carry.go).
	computeAfter int64
	// writeAfter says which windows may be written: those that end in (writeAfter, endTime].
	writeAfter int64
	// endTime is the end of the last window. All records of the windows are before it.
	endTime int64
	// committedThrough is the result of liveCommittedThrough. It is before endTime only in a dry run that includes open
	// windows.
	committedThrough int64
	// latestTime is the largest event time that the scan has found in the windows, or None.
	latestTime int64
	// incompleteThrough is the end of the shard's last window of which retention or compaction may have removed
	// records, or None. It is set by locateShard.
	incompleteThrough int64
	// firstWindowTimes has, for each truncated log of the shard that is watched (firstwindow.go), the time of its first
	// record in a complete window. That time is farthestTime as long as the scan has found no such record.
	firstWindowTimes map[stream.Partition]int64
	// dedupIncompleteThrough is like incompleteThrough, but also covers the earlier rows that deduplication needs. It is
	// set by locateDedup.
	dedupIncompleteThrough int64

	// hasLostRecords says that some log of the shard has lost records. The windows that begin before estimatedBefore,
	// which may be None, then carry start-estimated. Both are set by warnOfLostRecords.
	hasLostRecords  bool
	estimatedBefore int64
	// rejected has the times of the records that the scan has found bad, or too far ahead of the clock (absences.go).
	rejected warned.Ranges
	// skipsEarlyArrivals says that the scan may miss records which have arrived long before their event time
	// (future.go). It is set by locateShard.
	skipsEarlyArrivals bool
	// sameBasisAfter says that the live pipeline has written the windows that end after it with the rows, groups,
	// window size and lookup tables of this run. It is farthestTime if that is not known of any window. It is set by
	// locateShard.
	sameBasisAfter int64
	// firstSampleTime is the time from which on the shard has seen all samples of counters, or None if the engine is to
	// begin as at a first start (firstsample.go).
	firstSampleTime int64
	// topicsHash is the value of headerTopics for the shard.
	topicsHash []byte
	// history is set only in a dry run (dryhistory.go).
	history shardHistory
}

// beginAfter leaves out the windows that end by a time.
func (w *windowRange) beginAfter(windows stream.Windows, end int64) {
	w.startTime = windows.EarliestOpenStart(end)
	w.writeAfter = end
}

// isEmpty reports whether the range has no window to be written.
func (w *windowRange) isEmpty() bool { return w.endTime <= w.writeAfter }

// holdsTime reports whether the computed windows need a record with this event time.
func (w *windowRange) holdsTime(t int64) bool { return t >= w.startTime && t < w.endTime }

// hasWindowEnd reports whether the window with this end is among those that may be written.
func (w *windowRange) hasWindowEnd(end int64) bool { return end > w.writeAfter && end <= w.endTime }

// hasSameBasis reports whether the live pipeline has written the window that has the given end with the rows, groups,
// window size and lookup tables of this run.
func (w *windowRange) hasSameBasis(end int64) bool { return end > w.sameBasisAfter }

// farthestTime bounds the times of a request, so that the arithmetic of windows does not overflow. As nanoseconds
// since the epoch, it is in the year 2116.
const farthestTime = 1 << 62

// Nanos converts a time of a request to nanoseconds since the epoch, within safe bounds. The zero time, which
// means the beginning of the logs, becomes the lower bound. Unlike UnixNano, Sub is defined for such distant times.
func Nanos(t time.Time) int64 {
	nanos := int64(t.Sub(time.Unix(0, 0)))
	return min(max(nanos, -farthestTime/2), farthestTime)
}

// NoWindow is the error for a request that has no window which can be computed. It wraps a stream.Stop, so it is not
// retried. It has a type of its own because it is no failure for a rollup or a revision run.
type NoWindow struct{ error }

func (e NoWindow) Unwrap() error { return e.error }

func noWindowf(format string, args ...any) error { return NoWindow{stream.Stopf(format, args...)} }

// newCoverage returns the coverage of a request, which has no shard yet. Its requested range has the windows that lie
// within the request. If there is none, the error is a NoWindow.
func newCoverage(plan *planner.Plan, request Request) (*coverage, error) {
	c := &coverage{plan: plan, from: Nanos(request.From), to: Nanos(request.To), byOrigin: map[resultOrigin][]*windowRange{}}
	c.requested = windowRange{startTime: plan.Ceil(c.from), writeAfter: plan.EndOfLastStartedBefore(c.from), endTime: plan.Pane(c.to)}
	if c.hasSessionWindows() {
		c.requested = c.sessionRange()
	}
	if c.requested.isEmpty() {
		nearestStart := plan.Pane(c.from)
		nearestEnd := plan.LastEnd(nearestStart) // the end of the window that starts there
		return nil, noWindowf(
			"no window of %v lies entirely between --from and --to. The nearest window is from %s to %s%s",
			plan.Spec.Window.Length(), cluster.Moment(nearestStart), cluster.Moment(nearestEnd), c.timeZoneHint())
	}
	return c, nil
}

// skipUnended shortens the requested range to the windows that have ended at the clock time now. If there is none, the
// error is a NoWindow.
func (c *coverage) skipUnended(now int64, log *slog.Logger) error {
	// A window has ended once the clock has passed its end and the grace period, in which it still waits for records.
	endedThrough := c.plan.Pane(now - c.plan.Grace)
	c.requested.endTime = min(c.requested.endTime, endedThrough)
	if c.requested.isEmpty() {
		firstEnd := c.plan.FirstEnd(c.requested.writeAfter)
		if firstEnd <= now {
			return noWindowf("the windows between --from and --to still wait for delayed records, the first one until %s",
				cluster.Moment(firstEnd+c.plan.Grace))
		}
		return noWindowf("no window between --from and --to has ended yet. The first one ends at %s", cluster.Moment(firstEnd))
	}
	after := cluster.Moment(c.requested.endTime)
	switch lastEnd := c.plan.Pane(c.to); {
	case lastEnd > now:
		log.Warn("The windows after "+after+" have not ended yet, and are left out.", "after", after)
	case lastEnd > endedThrough:
		log.Warn("The windows after "+after+" still wait for delayed records, and are left out.", "after", after)
	}
	return nil
}
