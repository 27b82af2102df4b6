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

// further is how many times longer each look back is than the one before.
const further = 8

// lookBack is how far the scan of one shard reaches before the windows.
type lookBack struct {
	span    *span
	sink    string
	lead    int64 // ns
	removed int64 // retention may have removed records before it; None
	more    bool  // the logs have records before the span
}

// known returns the time from which on the scan has seen all records, or None if it has seen all that there ever were.
func (l *lookBack) known() int64 {
	if l.more {
		return max(l.span.start, l.removed)
	}
	return l.removed
}

// group names the results of one group, in all windows.
type group struct{ sink, key string }

// lookBackAt notes the span of a shard whose plan takes differences, and returns where its records begin.
func (j *Job) lookBackAt(ids []stream.Partition, s *span, live map[stream.Partition]checkpoint.Checkpoint, bounds map[stream.Partition]checkpoint.Bounds, log checkpoint.Log) (checkpoint.History, error) {
	plan := planner.Open(j.Plan)
	history, err := j.rules.History(ids, s.start, j.Known.CompleteFrom, live, bounds, log)
	l := &lookBack{span: s, sink: plan.Sink(ids[0].Topic), lead: j.leadOf(ids[0]), removed: stream.None}
	if history.Lacking != stream.None {
		l.removed = plan.Undecided(history.Lacking)
	}
	l.more = slices.ContainsFunc(ids, func(id stream.Partition) bool { return history.First[id] > bounds[id].Start })
	j.looks[plan.Shard(ids[0])] = l
	return history, err
}

// leadOf returns how long before its windows the shard of a partition is scanned.
func (j *Job) leadOf(id stream.Partition) int64 {
	return max(reach(planner.Open(j.Plan)), j.leads[j.Plan.Shard(id)])
}

// noteBeginnings takes the next records of a scan.
func (j *Job) noteBeginnings(b *stream.Batch) {
	if l := j.looks[j.Plan.Shard(b.Partition)]; l != nil && len(b.Times) > 0 {
		j.beginnings.Note(b, l.span.start, l.span.end)
		l.more = l.more || slices.Min(b.Times) < l.span.start
	}
}

// settle finds the results that depend on samples which the scan has not seen. It reports whether a longer one can
// find some of these: leads then says how long.
func (j *Job) settle() (again bool) {
	for _, d := range j.beginnings.Doubts(j.matters) {
		l := j.looks[d.Shard]
		j.doubts[group{l.sink, d.Key}] = append(j.doubts[group{l.sink, d.Key}], d)
		if l.more && l.lead < longestLead {
			j.leads[d.Shard], again = min(l.lead, longestLead/further)*further, true
		}
	}
	j.beginnings = nil
	return again
}

// matters reports whether a doubt concerns a window that is written, and the series can have earlier samples that count.
func (j *Job) matters(d windows.Doubt) bool {
	plan, l := planner.Open(j.Plan), j.looks[d.Shard]
	return l.known() != stream.None && d.First-l.known() <= plan.DifferenceGap && d.Until >= plan.Undecided(l.span.after)
}

// isDoubtful reports whether a result has a series whose earlier samples may be gone.
func (j *Job) isDoubtful(r *stream.Result) bool {
	of := group{sink: r.Sink}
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

// doubtful counts results that have a series whose earlier samples may be gone.
type doubtful struct {
	results int64
	example string // the key of one
}

func (d *doubtful) add(r *stream.Result) {
	if d.results++; d.results == 1 {
		d.example = r.Key
	}
}

// warnOfDoubts names the results that were withheld, and those that were written all the same.
func (c *Client) warnOfDoubts() {
	const cause = "some series begin, or first change, in these windows, and retention may have removed their earlier samples: "
	if d := c.withheld; d.results > 0 {
		c.job.Log.Warn(cause+"their results there are not written, and those that the sink has stay", "results", d.results, "example_key", d.example)
	}
	if d := c.guessed; d.results > 0 {
		c.job.Log.Warn(cause+"their results there are written, and may differ from those of a live pipeline", "results", d.results, "example_key", d.example)
	}
}
