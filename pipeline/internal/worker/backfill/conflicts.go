package backfill

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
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
// Only the pipeline's own results count, and only those that have records. A backfill of sessions or spans is not
// checked, because they have no fixed size. Times are event times, in nanoseconds since the epoch.

// conflicts has what the sinks show about earlier versions of the spec. Without noted records, it finds none.
type conflicts struct {
	// groups has the existing results of each of the job's windows.
	groups map[shardWindow][]resultID
	// otherSizes has the existing windows that are not windows of this plan.
	otherSizes periods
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
	return conflicts{groups: map[shardWindow][]resultID{}, otherSizes: periods{}}
}

// noteRecord takes note of a record in a sink, in which the job may write the given windows.
func (c conflicts) noteRecord(j *Job, r *kgo.Record, windows *windowRange) {
	end, isOurs := records.WindowEnd(r, j.Plan.Spec.Identity())
	if !isOurs || cluster.CountOf(r) == 0 {
		return
	}
	existing := resultOf(r, end)
	if j.Plan.Spec.Shard != spec.ShardPartition {
		existing.Shard = ""
	}
	isWindowOfPlan := j.isWindowOfPlan(existing)
	overlapsRange := existing.Start < windows.endTime && end > windows.startTime
	switch {
	case isWindowOfPlan && windows.hasWindowEnd(end):
		id := j.sinkID(existing)
		window := shardWindow{resultOrigin{sink: r.Topic, shard: existing.Shard}, id.closesMillis}
		c.groups[window] = append(c.groups[window], id)
	case !isWindowOfPlan && overlapsRange:
		// The last record of a session is at its end, and the gap after it has none.
		c.otherSizes.add(existing, engine.Gap{From: existing.Start, To: min(existing.End+1, end)})
	}
}

// hasConflict reports whether the sink may have the records of a window in other results. window has the newly computed
// results of all its groups, and inSink has the counts of the existing ones.
func (c conflicts) hasConflict(j *Job, window []stream.Result, inSink *provenances) bool {
	first := &window[0]
	origin := resultOrigin{sink: first.Sink, shard: first.Shard}
	if c.otherSizes.overlap(first, periodOf(first)) {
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
		id := j.sinkID(r)
		isUnchanged := r.Count > 0 && r.Count == inSink.of(id).Count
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
