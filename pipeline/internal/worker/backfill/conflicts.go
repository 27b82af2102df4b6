package backfill

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file keeps --only-missing from writing records a second time, in results that only look missing because the spec
// has changed. A computed window conflicts with the sink in these cases, and then none of its results is written:
//
//   - The sink has a group in this window that the run does not yield, and none that it yields with the same count. If
//     group_by has changed from id to site, the hour from 12:00 has no result for any site, but its records are all in
//     the results by id. One unchanged group shows that the others are gone for another reason, such as a deleted topic.
//   - The sink has any result in this window, and the groups come from a lookup table. If an edit has moved a meter from
//     site A to the new site C, its records are in the result of A. Counts cannot rule that out, because late records
//     or another meter can have taken their place.
//   - The sink has a window of another size that overlaps it. If window has changed from 1h to 10m, there is no result
//     from 12:00 to 12:10, but its records are in that from 12:00 to 13:00.
//
// Only the pipeline's own results count, and only those that have records. Sessions and spans have no fixed size, and
// are not checked. Times are event times, in nanoseconds since the epoch.

// conflicts has what the sinks show about earlier versions of the spec. Without noted records, it finds none.
type conflicts struct {
	// groups has the existing results of each of the job's windows.
	groups map[shardWindow][]resultID
	// otherSizes has the existing windows that are not windows of this plan.
	otherSizes map[resultOrigin]map[engine.Gap]bool
	// covered has the times in otherSizes as ranges that are sorted and do not overlap. It is set by mergeOtherSizes.
	covered map[resultOrigin][]engine.Gap
}

// shardWindow is one window of a sink. Under shard: partition, the origin also names the partition, because each
// partition computes only its own groups.
type shardWindow struct {
	resultOrigin
	closesMillis int64
}

// avoidsConflicts reports whether the rules of this file apply to the job.
func (j *Job) avoidsConflicts() bool {
	return j.request.Mode == OnlyMissing && j.Plan.Spec.Window.Kind() == spec.KindClock
}

func newConflicts() conflicts {
	return conflicts{
		groups:     map[shardWindow][]resultID{},
		otherSizes: map[resultOrigin]map[engine.Gap]bool{},
		covered:    map[resultOrigin][]engine.Gap{},
	}
}

// noteRecord takes note of a record in a sink, in which the job may write the given windows.
func (c conflicts) noteRecord(j *Job, r *kgo.Record, windows *windowRange) {
	end, isOurs := records.WindowEnd(r, j.Plan.Spec.Identity())
	if !isOurs || cluster.CountOf(r) == 0 {
		return
	}
	origin := resultOrigin{sink: r.Topic}
	if j.Plan.Spec.Shard == spec.ShardPartition {
		origin.shard = records.ShardOf(r)
	}
	// The record has its size in seconds, as a floating-point number that is precise to a microsecond.
	_, sizeSeconds := cluster.WindowOf(r)
	start := end - int64(math.Round(sizeSeconds*1e6))*1e3

	plan := planner.Open(j.Plan)
	isWindowOfPlan := plan.Pane(end) == end && plan.StartOf(end) == start // Pane rounds down to a window boundary.
	overlapsRange := start < windows.endTime && end > windows.startTime
	switch {
	case isWindowOfPlan && windows.hasWindowEnd(end):
		id := j.idOf(stream.NewResultID(r.Topic, string(r.Key), end, sizeSeconds))
		window := shardWindow{origin, id.closesMillis}
		c.groups[window] = append(c.groups[window], id)
	case !isWindowOfPlan && overlapsRange:
		if c.otherSizes[origin] == nil {
			c.otherSizes[origin] = map[engine.Gap]bool{}
		}
		c.otherSizes[origin][engine.Gap{From: start, To: end}] = true
	}
}

// mergeOtherSizes fills c.covered, once all records have been noted.
func (c conflicts) mergeOtherSizes() {
	byStart := func(a, b engine.Gap) int { return cmp.Compare(a.From, b.From) }
	for origin, windows := range c.otherSizes {
		var merged []engine.Gap
		for _, window := range slices.SortedFunc(maps.Keys(windows), byStart) {
			last := len(merged) - 1
			if last >= 0 && window.From <= merged[last].To {
				merged[last].To = max(merged[last].To, window.To)
			} else {
				merged = append(merged, window)
			}
		}
		c.covered[origin] = merged
	}
}

// hasConflict reports whether the sink may have the records of a window in other results. window has the newly computed
// results of all its groups, and inSink has the counts of the existing ones.
func (c conflicts) hasConflict(j *Job, window []stream.Result, inSink map[resultID]provenance) bool {
	first := &window[0]
	origin := resultOrigin{sink: first.Sink, shard: first.Shard}
	anyShard := resultOrigin{sink: first.Sink} // The results of earlier releases do not name their partition.
	if overlaps(c.covered[origin], first) || overlaps(c.covered[anyShard], first) {
		return true
	}

	existing := c.groups[shardWindow{origin, stream.IDOf(first).Closes}]
	if len(existing) == 0 {
		return false
	}
	if j.groupsByTable() {
		return true
	}
	computed := make(map[resultID]bool, len(window))
	for i := range window {
		r := &window[i]
		id := j.idOf(stream.IDOf(r))
		isUnchanged := r.Count > 0 && r.Count == inSink[id].count
		if isUnchanged {
			return false
		}
		computed[id] = true
	}
	return slices.ContainsFunc(existing, func(id resultID) bool { return !computed[id] })
}

func (j *Job) groupsByTable() bool {
	for _, source := range planner.Open(j.Plan).Sources {
		if slices.ContainsFunc(source.Lookups, func(l *planner.Lookup) bool { return l.InGroups }) {
			return true
		}
	}
	return false
}

// overlaps reports whether the window of a result shares some time with one of the sorted ranges.
func overlaps(ranges []engine.Gap, r *stream.Result) bool {
	byEnd := func(g engine.Gap, t int64) int { return cmp.Compare(g.To, t) }
	next, _ := slices.BinarySearchFunc(ranges, r.Start+1, byEnd) // the first range that ends after the window starts
	return next < len(ranges) && ranges[next].From < r.End
}

// warnOfConflicts warns of the windows whose missing results were not written.
func (c *Client) warnOfConflicts() {
	if c.windowsInConflict == (engine.Gap{}) {
		return
	}
	otherCause := ""
	if c.job.Plan.Spec.Having != "" {
		otherCause = "This also happens if the existing results of a window no longer pass having. "
	}
	c.job.warnOfWindows(c.windowsInConflict, "Some windows from %s to %s are left out because the sink has results "+
		"with other groups or another window size for the same time, so their records could be counted twice. "+
		otherCause+"To write them anyway, run the backfill with --overwrite, and check which old results the "+
		"consumers of the sink should drop.")
}
