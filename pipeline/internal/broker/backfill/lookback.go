package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
	"github.com/aggrun/aggrun/spec"
)

// This file finds how far a backfill has to look back for differences. A live pipeline remembers a series for
// weeks, but most series have all that they need just before the range. So the first scan begins max_gap before it.
// If a result then still depends on earlier samples, the scan is repeated from further back, as far as the logs reach.

// lookBackFactor is how many times longer each look back is than the one before.
const lookBackFactor = 8

// lookBack is how far the scan of one shard reaches before the windows.
type lookBack struct {
	windows           *windowRange
	sink              string
	leadIn            int64 // ns
	completeFrom      int64 // retention may have removed records before it; None
	hasEarlierRecords bool  // the logs have records before the span
}

// seenFrom returns the time from which on the scan has seen all records, or None if it has seen all that there ever were.
func (l *lookBack) seenFrom() int64 {
	if l.hasEarlierRecords {
		return max(l.windows.startTime, l.completeFrom)
	}
	return l.completeFrom
}

// groupID names the results of one group, in all windows.
type groupID struct{ sink, key string }

// beginLookBack notes the span of a shard whose plan takes differences, and returns where its records begin.
func (j *Job) beginLookBack(ids []stream.Partition, s *windowRange, live map[stream.Partition]checkpoint.Checkpoint, bounds map[stream.Partition]checkpoint.Bounds, log checkpoint.Log) (checkpoint.History, error) {
	plan := planner.Open(j.Plan)
	history, err := j.rules.History(ids, s.startTime, j.Known.CompleteFrom, live, bounds, log)
	l := &lookBack{windows: s, sink: plan.Sink(ids[0].Topic), leadIn: j.leadInOf(ids[0]), completeFrom: stream.None}
	if history.Lacking != stream.None {
		l.completeFrom = plan.Undecided(history.Lacking)
	}
	l.hasEarlierRecords = slices.ContainsFunc(ids, func(id stream.Partition) bool { return history.First[id] > bounds[id].Start })
	j.lookBacks[plan.Shard(ids[0])] = l
	return history, err
}

// leadInOf returns how long before its windows the shard of a partition is scanned.
func (j *Job) leadInOf(id stream.Partition) int64 {
	return max(minLeadIn(planner.Open(j.Plan)), j.longerLeadIns[j.Plan.Shard(id)])
}

// noteBeginnings takes the next records of a scan.
func (j *Job) noteBeginnings(b *stream.Batch) {
	if l := j.lookBacks[j.Plan.Shard(b.Partition)]; l != nil && len(b.Times) > 0 {
		j.beginnings.Note(b, l.windows.startTime, l.windows.endTime)
		l.hasEarlierRecords = l.hasEarlierRecords || slices.Min(b.Times) < l.windows.startTime
	}
}

// collectDoubts finds the results that depend on samples which the scan has not seen. It reports whether a longer one can
// find some of these: leads then says how long.
func (j *Job) collectDoubts() (again bool) {
	for _, d := range j.beginnings.Doubts(j.doubtMatters) {
		l := j.lookBacks[d.Shard]
		j.doubts[groupID{l.sink, d.Key}] = append(j.doubts[groupID{l.sink, d.Key}], d)
		if l.hasEarlierRecords && l.leadIn < maxLeadIn {
			j.longerLeadIns[d.Shard], again = min(l.leadIn, maxLeadIn/lookBackFactor)*lookBackFactor, true
		}
	}
	j.beginnings = nil
	return again
}

// doubtMatters reports whether a doubt concerns a window that is written, and the series can have earlier samples that count.
func (j *Job) doubtMatters(d windows.Doubt) bool {
	plan, l := planner.Open(j.Plan), j.lookBacks[d.Shard]
	return l.seenFrom() != stream.None && d.First-l.seenFrom() <= plan.DifferenceGap && d.Until >= plan.Undecided(l.windows.writeAfter)
}

// isDoubtful reports whether a result has a series whose earlier samples may be gone.
func (j *Job) isDoubtful(r *stream.Result) bool {
	of := groupID{sink: r.Sink}
	if len(r.Group) > 0 {
		of.key = r.Key
	}
	return slices.ContainsFunc(j.doubts[of], func(d windows.Doubt) bool { return r.End > d.From && r.Start <= d.Until })
}

// withholds reports whether a doubtful result is not written. One that the sink has was computed with the earlier
// samples. Without them a result lacks some growth; but under baseline: zero it would have a counter's whole life.
func (j *Job) withholds(r *stream.Result, present bool) bool {
	return (present || j.Plan.Spec.Baseline == spec.BaselineZero) && j.isDoubtful(r)
}

// doubtfulResults counts results that have a series whose earlier samples may be gone.
type doubtfulResults struct {
	results    int64
	exampleKey string // the key of one
}

func (d *doubtfulResults) add(r *stream.Result) {
	if d.results++; d.results == 1 {
		d.exampleKey = r.Key
	}
}

// warnOfDoubts names the results that were withheld, and those that were written all the same.
func (c *Client) warnOfDoubts() {
	const cause = "some series begin, or first change, in these windows, and retention may have removed their earlier samples: "
	if d := c.withheld; d.results > 0 {
		c.job.Log.Warn(cause+"their results there are not written, and those that the sink has stay", "results", d.results, "example_key", d.exampleKey)
	}
	if d := c.guessed; d.results > 0 {
		c.job.Log.Warn(cause+"their results there are written, and may differ from those of a live pipeline", "results", d.results, "example_key", d.exampleKey)
	}
}
