package backfill

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file decides which windows of each shard are computed, and which offsets may hold their records.

// windowRange is the windows of a shard that end in (after, end]. Their records have event times in [start, end).
// Windows that end in (unwritten, after] are computed for the carry alone.
type windowRange struct{ startTime, computeAfter, writeAfter, endTime int64 }

func (s *windowRange) isEmpty() bool               { return s.endTime <= s.writeAfter }
func (s *windowRange) holdsTime(t int64) bool      { return t >= s.startTime && t < s.endTime }
func (s *windowRange) hasWindowEnd(end int64) bool { return end > s.writeAfter && end <= s.endTime }

// farthestTime bounds the times of a request, so that the arithmetic of windows does not overflow.
const farthestTime = 1 << 62

func boundedNanos(t time.Time) int64 {
	return min(max(int64(t.Sub(time.Unix(0, 0))), -farthestTime/2), farthestTime)
}

// NoWindow is the Stop of a request that has no window which can be computed.
type NoWindow struct{ error }

func (e NoWindow) Unwrap() error { return e.error }

func noWindowf(format string, args ...any) error { return NoWindow{stream.Stopf(format, args...)} }

// requestedRange returns the windows that lie within the request, and have ended.
func (j *Job) requestedRange() (windowRange, error) {
	plan := planner.Open(j.Plan)
	from, to := boundedNanos(j.request.From), boundedNanos(j.request.To)
	s := windowRange{startTime: plan.Ceil(from), writeAfter: plan.Lacking(from), endTime: plan.Pane(to)}
	if j.hasSessionWindows() {
		s = j.sessionRange(from, to)
	}
	if s.isEmpty() {
		return s, noWindowf("no window of %v lies entirely between --from and --to: the nearest is from %s to %s%s",
			j.Plan.Spec.Window.Length(), cluster.Moment(plan.Pane(from)), cluster.Moment(plan.LastEnd(plan.Pane(from))), j.timeZoneHint(from, to))
	}
	if j.request.Mode == revising { // the worker has written them, whatever the clock says
		return s, nil
	}
	if s.endTime = min(s.endTime, plan.Pane(j.startedAt-plan.Grace)); s.isEmpty() {
		return s, noWindowf("no window between --from and --to has ended yet: the first one ends at %s", cluster.Moment(plan.FirstEnd(s.writeAfter)))
	}
	if plan.Pane(to) > j.startedAt {
		j.Log.Warn("windows that have not ended are left out", "after", cluster.Moment(s.endTime))
	}
	return s, nil
}

// locate finds the windows of each shard, and returns the offsets to be scanned.
func (j *Job) locate(ctx context.Context) (cluster.Ranges, error) {
	asked, err := j.requestedRange()
	if err != nil {
		return nil, err
	}
	live, err := j.liveCheckpoints(ctx) // before the bounds: the logs then have all that these have decided
	if err != nil {
		return nil, err
	}
	j.noteFirstSamples(live)
	plan, logs := planner.Open(j.Plan), j.Cluster.Logs(ctx, cluster.NewClock()).Decoding(j.Schemas.Trial)
	all, err := j.Cluster.Partitions(ctx, j.Topics.Names())
	if err != nil {
		return nil, err
	}
	bounds, err := logs.Bounds(all)
	if err != nil {
		return nil, err
	}
	byShard := map[string][]stream.Partition{}
	for id := range bounds {
		if shard := j.Plan.Shard(id); j.onlyShard == "" || shard == j.onlyShard {
			byShard[shard] = append(byShard[shard], id)
		}
	}
	headsFrom := asked.startTime - minLeadIn(plan)
	if j.watchesFirstWindows() { // it then asks about the beginning of every log
		headsFrom = 0
	}
	j.rules, err = plan.ReadHeads(slices.Concat(slices.Collect(maps.Values(byShard))...), headsFrom, bounds, logs)
	if err != nil {
		return nil, err
	}
	unread, cut := cluster.Ranges{}, leftOut{requested: asked, completeFrom: stream.None, earliestEnd: asked.endTime}
	for _, ids := range byShard {
		history, err := j.rules.History(ids, asked.startTime-minLeadIn(plan), j.Known.CompleteFrom, live, bounds, logs)
		if err != nil {
			return nil, err
		}
		j.incompleteThrough = max(j.incompleteThrough, history.Lacking)
		if incompleteWithLeadIn(plan, history.Lacking) > asked.writeAfter {
			for _, id := range ids {
				if bounds[id].Emptied() && j.Known.CompleteFrom == nil {
					cut.emptiedTopics = append(cut.emptiedTopics, id.Topic)
				}
				cut.compaction = cut.compaction.Join(plan.CompactionCut(id, bounds[id], asked.startTime-minLeadIn(plan), history.Lacking))
			}
		}
		s := cut.rangeOfShard(plan.Windows, incompleteWithLeadIn(plan, history.Lacking), j.liveCommittedThrough(ids, live))
		if s.addLeadIn(plan, j.leadInOf(ids[0])); plan.TakesDifferences() && !s.isEmpty() {
			if history, err = j.beginLookBack(ids, s, live, bounds, logs); err != nil {
				return nil, err
			}
		}
		sink := plan.Sink(ids[0].Topic)
		if at, ok := j.writeAfterBySink[sink]; !ok || s.writeAfter > at { // shards of one partition share their sink
			j.writeAfterBySink[sink] = s.writeAfter
		}
		for _, id := range ids {
			first, end := history.First[id], bounds[id].End.Stable
			j.partitions[id] = &scannedPartition{windows: s, offsets: checkpoint.Range{From: first, To: first}}
			if first < end && !s.isEmpty() {
				unread[id] = checkpoint.Range{From: first, To: end}
			}
		}
		if err := j.watchFirstWindows(ids, history.First, live, bounds, logs); err != nil {
			return nil, err
		}
		if err := j.locateDedup(ids, live, bounds, logs); err != nil {
			return nil, err
		}
	}
	if err := j.reportLeftOut(cut, len(byShard)); err != nil {
		return nil, err
	}
	return unread, j.limitLateness(unread, asked.endTime, logs.Logs)
}

// liveCheckpoints returns what the live pipeline has committed for the source topics.
func (j *Job) liveCheckpoints(ctx context.Context) (map[stream.Partition]checkpoint.Checkpoint, error) {
	commits, err := j.Cluster.Commits(ctx, j.Known.Group)
	if err != nil {
		return nil, err
	}
	live, changed := map[stream.Partition]checkpoint.Checkpoint{}, []string(nil)
	for id, c := range planner.Open(j.Plan).Commits(0, commits) {
		if k, err := checkpoint.DecodeCheckpoint(c.Metadata, c.Offset); err == nil && j.Topics.Has(id.Topic) {
			live[id] = k
			changed = append(changed, j.Plan.Fingerprint.Changed(k.Fingerprint)...)
		}
	}
	switch slices.Sort(changed); {
	case j.request.Mode == Elsewhere:
	case len(live) == 0:
		j.Log.Warn("no live pipeline has offsets: if one runs, check --group; if one is started later, give it --resume-from-sink", "group", j.Known.Group)
	case len(changed) > 0:
		j.Log.Warn("the live pipeline runs another version of the spec: deploy this one too, or the sink gets both kinds of results", "differs_in", slices.Compact(changed))
	}
	return live, nil
}

// liveCommittedThrough returns the time after which windows of a shard are left to the live pipeline.
func (j *Job) liveCommittedThrough(ids []stream.Partition, live map[stream.Partition]checkpoint.Checkpoint) int64 {
	closed, runs := int64(-farthestTime), false
	for _, id := range ids {
		if k, ok := live[id]; ok {
			closed, runs = max(closed, k.Closed), true
		}
	}
	if !runs || j.request.Mode == Elsewhere || j.request.Mode == revising { // brokers may not show the worker's last commit yet
		return farthestTime
	}
	return closed
}

// leftOut sums up how retention and the live pipeline have shortened the spans of shards.
type leftOut struct {
	requested            windowRange
	completeFrom         int64 // the latest start of a shard that retention has cut; None
	shardsWithoutWindows int   // shards of which it has left no window
	earliestEnd          int64 // the earliest end of a shard

	compaction    *checkpoint.CompactionCut // nil unless compaction, rather than retention, has cut some shard
	emptiedTopics []string                  // the topics of these shards that have a partition which has lost all its records
}

// rangeOfShard returns the span of a shard.
func (l *leftOut) rangeOfShard(w stream.Windows, lacking, closed int64) *windowRange {
	s := l.requested
	if lacking > s.writeAfter {
		s.startTime, s.writeAfter = w.Undecided(lacking), lacking
		if l.completeFrom = max(l.completeFrom, s.startTime+w.Reach); s.isEmpty() {
			l.shardsWithoutWindows++
		}
	}
	s.endTime = min(s.endTime, w.Pane(closed))
	l.earliestEnd = min(l.earliestEnd, s.endTime)
	return &s
}

// reportLeftOut reports the windows of the request that are left out.
func (j *Job) reportLeftOut(l leftOut, shards int) error {
	if c := l.compaction; c != nil && l.shardsWithoutWindows == shards {
		return noWindowf("%s, so no window between --from and --to is known to be complete: windows can be computed from %s. %s", c.Cause(), cluster.Moment(l.completeFrom), c.Cure())
	}
	if l.shardsWithoutWindows == shards && planner.Open(j.Plan).Carries {
		return noWindowf("retention has removed records of all windows between --from and --to, or of the max_gap before them, which has their baselines: "+
			"windows can be computed from %s%s", cluster.Moment(l.completeFrom), checkpoint.ExplainEmptied(l.emptiedTopics))
	}
	if l.shardsWithoutWindows == shards {
		return noWindowf("retention has removed records of all windows between --from and --to: the source is complete from %s%s", cluster.Moment(l.completeFrom), checkpoint.ExplainEmptied(l.emptiedTopics))
	}
	if c := l.compaction; c != nil { // also without --from, since the records may still be there
		j.Log.Warn(c.Cause()+", so the first windows are left out. "+c.Cure(), "complete_from", cluster.Moment(l.completeFrom))
	} else if l.completeFrom != stream.None && (!j.request.From.IsZero() || l.emptiedTopics != nil) {
		j.Log.Warn("retention has removed records of the first windows: these are left out"+checkpoint.ExplainEmptied(l.emptiedTopics), "complete_from", cluster.Moment(l.completeFrom))
	}
	if l.earliestEnd < l.requested.endTime {
		j.Log.Warn("the live pipeline has not closed the last windows yet: these are left to it", "after", cluster.Moment(max(l.earliestEnd, l.requested.startTime)))
	}
	return nil
}

// limitLateness ends the ranges where the request says that no record of its windows follows.
func (j *Job) limitLateness(unread cluster.Ranges, end int64, logs cluster.Logs) error {
	if j.request.Lateness == 0 {
		return nil
	}
	found, err := logs.AtTime(slices.Collect(maps.Keys(unread)), end+min(int64(j.request.Lateness), farthestTime))
	for id, at := range found {
		r := unread[id]
		if at.Offset >= r.To {
			continue
		}
		j.unscanned[id] = checkpoint.Range{From: max(r.From, at.Offset), To: r.To}
		if unread[id] = (checkpoint.Range{From: r.From, To: at.Offset}); at.Offset <= r.From {
			delete(unread, id)
		}
	}
	return err
}
