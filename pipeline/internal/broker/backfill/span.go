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

// span is the windows of a shard that end in (after, end]. Their records have event times in [start, end).
// Windows that end in (unwritten, after] are computed for the carry alone.
type span struct{ start, unwritten, after, end int64 }

func (s *span) empty() bool        { return s.end <= s.after }
func (s *span) holds(t int64) bool { return t >= s.start && t < s.end }
func (s *span) has(end int64) bool { return end > s.after && end <= s.end }

// farthest bounds the times of a request, so that the arithmetic of windows does not overflow.
const farthest = 1 << 62

func nanoseconds(t time.Time) int64 {
	return min(max(int64(t.Sub(time.Unix(0, 0))), -farthest/2), farthest)
}

// NoWindow is the Stop of a request that has no window which can be computed.
type NoWindow struct{ error }

func (e NoWindow) Unwrap() error { return e.error }

func noWindowf(format string, args ...any) error { return NoWindow{stream.Stopf(format, args...)} }

// requested returns the windows that lie within the request, and have ended.
func (j *Job) requested() (span, error) {
	plan := planner.Open(j.Plan)
	from, to := nanoseconds(j.request.From), nanoseconds(j.request.To)
	s := span{start: plan.Ceil(from), after: plan.Lacking(from), end: plan.Pane(to)}
	if j.ofSessions() {
		s = j.sessionsIn(from, to)
	}
	if s.empty() {
		return s, noWindowf("no window of %v lies entirely between --from and --to: the nearest is from %s to %s%s",
			j.Plan.Spec.Window.Length(), cluster.Moment(plan.Pane(from)), cluster.Moment(plan.LastEnd(plan.Pane(from))), j.localRange(from, to))
	}
	if j.request.Mode == revising { // the worker has written them, whatever the clock says
		return s, nil
	}
	if s.end = min(s.end, plan.Pane(j.now-plan.Grace)); s.empty() {
		return s, noWindowf("no window between --from and --to has ended yet: the first one ends at %s", cluster.Moment(plan.FirstEnd(s.after)))
	}
	if plan.Pane(to) > j.now {
		j.Log.Warn("windows that have not ended are left out", "after", cluster.Moment(s.end))
	}
	return s, nil
}

// locate finds the windows of each shard, and returns the offsets to be scanned.
func (j *Job) locate(ctx context.Context) (cluster.Ranges, error) {
	asked, err := j.requested()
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
		if shard := j.Plan.Shard(id); j.shard == "" || shard == j.shard {
			byShard[shard] = append(byShard[shard], id)
		}
	}
	headsFrom := asked.start - reach(plan)
	if j.watchesFirstWindows() { // it then asks about the beginning of every log
		headsFrom = 0
	}
	j.rules, err = plan.ReadHeads(slices.Concat(slices.Collect(maps.Values(byShard))...), headsFrom, bounds, logs)
	if err != nil {
		return nil, err
	}
	unread, cut := cluster.Ranges{}, limits{asked: asked, removed: stream.None, closed: asked.end}
	for _, ids := range byShard {
		history, err := j.rules.History(ids, asked.start-reach(plan), j.Known.CompleteFrom, live, bounds, logs)
		if err != nil {
			return nil, err
		}
		j.lacking = max(j.lacking, history.Lacking)
		if lackingWithLeadIn(plan, history.Lacking) > asked.after {
			for _, id := range ids {
				if bounds[id].Emptied() && j.Known.CompleteFrom == nil {
					cut.emptied = append(cut.emptied, id.Topic)
				}
				cut.compacted = cut.compacted.Join(plan.CompactionCut(id, bounds[id], asked.start-reach(plan), history.Lacking))
			}
		}
		s := cut.apply(plan.Windows, lackingWithLeadIn(plan, history.Lacking), j.closedThrough(ids, live))
		if s.leadIn(plan, j.leadOf(ids[0])); plan.TakesDifferences() && !s.empty() {
			if history, err = j.lookBackAt(ids, s, live, bounds, logs); err != nil {
				return nil, err
			}
		}
		sink := plan.Sink(ids[0].Topic)
		if at, ok := j.firstAfter[sink]; !ok || s.after > at { // shards of one partition share their sink
			j.firstAfter[sink] = s.after
		}
		for _, id := range ids {
			first, end := history.First[id], bounds[id].End.Stable
			j.logs[id] = &scanned{span: s, Range: checkpoint.Range{From: first, To: first}}
			if first < end && !s.empty() {
				unread[id] = checkpoint.Range{From: first, To: end}
			}
		}
		if err := j.watchFirstWindows(ids, history.First, live, bounds, logs); err != nil {
			return nil, err
		}
		if err := j.locateFilters(ids, live, bounds, logs); err != nil {
			return nil, err
		}
	}
	if err := j.tell(cut, len(byShard)); err != nil {
		return nil, err
	}
	return unread, j.limitLateness(unread, asked.end, logs.Logs)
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

// closedThrough returns the time after which windows of a shard are left to the live pipeline.
func (j *Job) closedThrough(ids []stream.Partition, live map[stream.Partition]checkpoint.Checkpoint) int64 {
	closed, runs := int64(-farthest), false
	for _, id := range ids {
		if k, ok := live[id]; ok {
			closed, runs = max(closed, k.Closed), true
		}
	}
	if !runs || j.request.Mode == Elsewhere || j.request.Mode == revising { // brokers may not show the worker's last commit yet
		return farthest
	}
	return closed
}

// limits sums up how retention and the live pipeline have shortened the spans of shards.
type limits struct {
	asked   span
	removed int64 // the latest start of a shard that retention has cut; None
	gone    int   // shards of which it has left no window
	closed  int64 // the earliest end of a shard

	compacted *checkpoint.CompactionCut // nil unless compaction, rather than retention, has cut some shard
	emptied   []string                  // the topics of these shards that have a partition which has lost all its records
}

// apply returns the span of a shard.
func (l *limits) apply(w stream.Windows, lacking, closed int64) *span {
	s := l.asked
	if lacking > s.after {
		s.start, s.after = w.Undecided(lacking), lacking
		if l.removed = max(l.removed, s.start+w.Reach); s.empty() {
			l.gone++
		}
	}
	s.end = min(s.end, w.Pane(closed))
	l.closed = min(l.closed, s.end)
	return &s
}

// tell reports the windows of the request that are left out.
func (j *Job) tell(l limits, shards int) error {
	if c := l.compacted; c != nil && l.gone == shards {
		return noWindowf("%s, so no window between --from and --to is known to be complete: windows can be computed from %s. %s", c.Cause(), cluster.Moment(l.removed), c.Cure())
	}
	if l.gone == shards && planner.Open(j.Plan).Carries {
		return noWindowf("retention has removed records of all windows between --from and --to, or of the max_gap before them, which has their baselines: "+
			"windows can be computed from %s%s", cluster.Moment(l.removed), checkpoint.ExplainEmptied(l.emptied))
	}
	if l.gone == shards {
		return noWindowf("retention has removed records of all windows between --from and --to: the source is complete from %s%s", cluster.Moment(l.removed), checkpoint.ExplainEmptied(l.emptied))
	}
	if c := l.compacted; c != nil { // also without --from, since the records may still be there
		j.Log.Warn(c.Cause()+", so the first windows are left out. "+c.Cure(), "complete_from", cluster.Moment(l.removed))
	} else if l.removed != stream.None && (!j.request.From.IsZero() || l.emptied != nil) {
		j.Log.Warn("retention has removed records of the first windows: these are left out"+checkpoint.ExplainEmptied(l.emptied), "complete_from", cluster.Moment(l.removed))
	}
	if l.closed < l.asked.end {
		j.Log.Warn("the live pipeline has not closed the last windows yet: these are left to it", "after", cluster.Moment(max(l.closed, l.asked.start)))
	}
	return nil
}

// limitLateness ends the ranges where the request says that no record of its windows follows.
func (j *Job) limitLateness(unread cluster.Ranges, end int64, logs cluster.Logs) error {
	if j.request.Lateness == 0 {
		return nil
	}
	found, err := logs.AtTime(slices.Collect(maps.Keys(unread)), end+min(int64(j.request.Lateness), farthest))
	for id, at := range found {
		r := unread[id]
		if at.Offset >= r.To {
			continue
		}
		j.cut[id] = checkpoint.Range{From: max(r.From, at.Offset), To: r.To}
		if unread[id] = (checkpoint.Range{From: r.From, To: at.Offset}); at.Offset <= r.From {
			delete(unread, id)
		}
	}
	return err
}
