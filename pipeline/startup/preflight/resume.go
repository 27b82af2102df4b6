package preflight

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file decides where a pipeline begins if its group has no offsets, so that no window is written
// twice.

// findOrigin completes the origin from what the group has committed, and from the results in sinks.
func (c *check) findOrigin(ctx context.Context, usable Topics) error {
	c.report.Commits = nil // the checks before may have taken long
	commits, err := c.commits(ctx)
	if err != nil {
		return err
	}
	o, all, clock := &c.report.Origin, c.report.Topics.partitions(), cluster.NewClock()
	l, known := c.cluster.Logs(ctx, clock), slices.ContainsFunc(all, commits.Has)
	o.Now = clock.Now()
	if !known {
		c.report.First, o.Present = true, map[stream.Partition]bool{}
		for _, id := range all {
			o.Present[id] = true
		}
		if err := c.eachSize(usable, func(usable Topics) error { return c.checkSinkRetention(usable, l) }); err != nil {
			return err
		}
	}
	for id := range commits { // those of topics that have left the spec show that they have not expired
		o.StartGiven = o.StartGiven || commits.Has(id)
	}
	lost := checkpoint.CheckOffsetsLost(*o, c.plan.Spec.Shard != spec.ShardPartition)
	if c.Start == nil || c.Committed || known && c.Joined {
		another := false
		err := c.eachSize(usable, func(usable Topics) (err error) {
			if !another {
				another, err = c.checkWritten(ctx, usable, known || c.Committed)
			}
			return err
		})
		if err != nil {
			if err := c.refuse(finding.WindowsWrittenTwice, "sink.topic", err); err != nil || known {
				return err
			}
			return c.refuse(finding.OffsetsExpired, "", lost)
		}
		if another {
			o.Present = nil
			return c.findOrigin(ctx, usable)
		}
	}
	if lost != nil && !known {
		return c.refuse(finding.OffsetsExpired, "", lost)
	}
	// Under --start, the sinks do not decide where reading begins. But their results can show that the source is a
	// mirror which lacks the earlier records, and then the first windows get a warning.
	if c.Start != nil && !known && len(usable) > 0 {
		if err := c.noteYoung(ctx, usable); err != nil {
			return err
		}
	}
	if c.Start != nil && !c.Backfill {
		c.forSizes(usable, func(usable Topics) { c.noteStartingOver(ctx, usable) })
	}
	if err := c.eachSize(usable, func(usable Topics) error { return c.checkMoved(ctx, usable) }); err != nil {
		return c.refuse(finding.WindowsWrittenTwice, "sink.topic", err)
	}
	if c.plan.Spec.Shard == spec.ShardPartition && known {
		if err := c.checkPartitionShards(ctx, usable); err != nil {
			return err
		}
	}
	if err := c.checkAdded(ctx, usable); err != nil {
		return err
	}
	return c.findStops(usable, l)
}

// checkMoved finds the last results in the sinks of topics whose offsets another program has set, since it may have set
// them back.
func (c *check) checkMoved(ctx context.Context, usable Topics) error {
	var sinks []string
	for id, commit := range c.commitsOf(usable) {
		if commit.IsForeign() {
			sinks = append(sinks, c.plan.Sink(id.Topic))
		}
	}
	if sinks = c.existing(slices.Compact(slices.Sorted(slices.Values(sinks)))); len(sinks) == 0 {
		return nil
	}
	found, _, err := findWritten(ctx, c, usable, sinks)
	if err != nil {
		return err
	}
	last := map[string]int64{}
	for _, sink := range sinks {
		if end := found[sink].end; end != stream.None {
			last[sink] = end
			through := cluster.Moment(end)
			f := finding.New(finding.OffsetsMoved, "Another program has set the offsets of consumer group %s. "+
				"Sink %s already has results up to %s, and these windows are not written again. To recompute them, run `%s`.",
				c.Group, sink, through, c.Commands.Backfill("earliest", through, "--overwrite"))
			c.warn("", f.On(sink).Keyed().With("sink", sink, "written_through", through))
		}
	}
	if err := c.notesShards(ctx, found); err != nil {
		return err
	}
	return c.noteFirstResults(ctx, found, last)
}

// findStops finds where a run under --until-end ends.
func (c *check) findStops(usable Topics, l cluster.Logs) error {
	if !c.UntilEnd {
		return nil
	}
	ends, err := l.Ends(usable.partitions())
	c.report.Origin.Stops = map[stream.Partition]int64{}
	for id, end := range ends {
		c.report.Origin.Stops[id] = end.Stable
	}
	return err
}

// uncommitted returns the sinks whose topics have no partition with a commit.
func (c *check) uncommitted(ids []stream.Partition, commits cluster.Commits) []string {
	fresh := map[string]bool{}
	for _, id := range ids {
		sink := c.plan.Sink(id.Topic)
		without, met := fresh[sink]
		fresh[sink] = (without || !met) && !commits.Has(id)
	}
	maps.DeleteFunc(fresh, func(_ string, without bool) bool { return !without })
	return slices.Sorted(maps.Keys(fresh))
}

// checkWritten keeps shards without commits from writing the windows again that their sinks have. another
// reports that another member has begun one of the sinks since its commits were read. Such a member commits
// before its results can be seen.
func (c *check) checkWritten(ctx context.Context, usable Topics, others bool) (another bool, err error) {
	ids := usable.partitions()
	sinks := c.existing(c.uncommitted(ids, c.report.Commits))
	found, trimmed, err := findWritten(ctx, c, usable, sinks)
	written := slices.DeleteFunc(slices.Clone(sinks), func(sink string) bool { return found[sink].end == stream.None })
	if err == nil && len(written) > 0 {
		another, err = hasBegun(ctx, c, ids, written)
	}
	if another || err != nil {
		return another, err
	}
	for _, sink := range sinks {
		warnOfShared(c, sink, found[sink])
	}
	if err := resume(ctx, c, found, others); err != nil {
		return false, err
	}
	return false, c.skipExpired(trimmed)
}

// hasBegun reports whether one of some sinks has commits by now.
func hasBegun(ctx context.Context, c *check, ids []stream.Partition, sinks []string) (bool, error) {
	commits, err := c.cluster.StableCommits(ctx, c.Group, ids)
	if err != nil {
		return false, err
	}
	fresh := c.uncommitted(ids, commits)
	return slices.ContainsFunc(sinks, func(sink string) bool { return !slices.Contains(fresh, sink) }), nil
}

// resume makes shards continue after the last results in their sinks, or refuses the start. They continue
// under FromSink. They also do if the group has offsets of other topics (others): then the pipeline is the
// same, and some topics were recreated, or have come from another pipeline.
func resume(ctx context.Context, c *check, found map[string]*written, others bool) error {
	own, foreign := map[string]int64{}, map[string]*written{}
	for _, sink := range slices.Sorted(maps.Keys(found)) {
		if w := found[sink]; w.by != nil {
			foreign[sink] = w
		} else if w.end != stream.None {
			if err := c.mayResume(sink, w, others); err != nil {
				return err
			}
			own[sink] = w.end
		}
	}
	if !c.FromSink && len(own) > 0 {
		sinks := slices.Sorted(maps.Keys(own))
		f := finding.New(finding.OffsetsGone, "The consumer group has no offsets for the source topics of %s, "+
			"probably because they were deleted and recreated. The pipeline is continuing after the last results there. "+
			"No action is needed if that is what happened.", named("sink", sinks))
		c.warn("", f.Keyed(sinks).With("sinks", sinks))
	}
	if err := c.noteFirstResults(ctx, found, own); err != nil {
		return err
	}
	switch c.notesWritten(own); {
	case len(foreign) == 0:
		return nil
	case !c.FromSink && !others:
		return refuseToRepeat(ctx, c, foreign)
	}
	ends, err := succeed(ctx, c, foreign)
	maps.Copy(c.report.Origin.Written, ends)
	return err
}

// noteFirstResults notes since when the topics of some sinks have had records, as the first results there show. If
// their logs begin later, they have replaced the logs from which these results were computed.
func (c *check) noteFirstResults(ctx context.Context, found map[string]*written, last map[string]int64) error {
	anyResult := func(*kgo.Record) bool { return true }
	first, unread, err := c.cluster.FirstWindows(ctx, c.plan, slices.Sorted(maps.Keys(last)), anyResult)
	if err != nil {
		return err
	}
	for _, err := range unread { // A resume cannot do without reading its sinks.
		return err
	}
	o := &c.report.Origin
	o.FirstResults = maps.Clone(o.FirstResults) // a membership may be reading the old map
	if o.FirstResults == nil {
		o.FirstResults = map[string]checkpoint.ResultWindow{}
	}
	for sink, end := range last {
		if earlier, ok := first[sink]; ok {
			end = min(end, earlier)
		}
		for _, topic := range found[sink].topics {
			noteFirstResult(o.FirstResults, topic.Name, c.plan, end)
		}
	}
	return nil
}

// mayResume returns why a shard without commits must not continue after the last result in its sink.
func (c *check) mayResume(sink string, w *written, others bool) error {
	end := cluster.Moment(w.end)
	switch {
	case !c.FromSink && !others:
		return stream.Stopf("consumer group %s has no offsets, but sink %s already has results of this pipeline up to "+
			"%s, so windows would be written twice. Use --resume-from-sink to continue after them, use --start to choose "+
			"where to begin, or write to another sink. %s", c.Group, sink, end, c.howToStartOver(sink, w))
	case c.plan.Spec.Shard == spec.ShardPartition && !c.FromSink:
		return stream.Stopf("the consumer group has no offsets for the source topics of sink %s, which already has "+
			"results up to %s. With `shard: partition`, these results do not show where each partition should continue. "+
			"Use `--start earliest` to read the topics from their first record, or write to another sink", sink, end)
	case c.plan.Spec.Shard == spec.ShardPartition:
		return stream.Stopf("--resume-from-sink does not work with `shard: partition`, because the results in sink %s "+
			"(up to %s) do not show where each partition should continue. Use --start with a later time, or write to another sink",
			sink, end)
	}
	return nil
}

// skipExpired makes a pipeline without offsets begin with the first window whose result the sink would
// keep, if the sink has lost records and has no result of the pipeline. Offsets of a group expire when
// no worker runs for a week, and results by then, too. Without this, every window would be written a
// second time. Results of earlier windows would be removed as they are written.
func (c *check) skipExpired(sinks []string) error {
	for _, sink := range sinks {
		settings := c.report.Sinks[sink].Settings
		if settings.Err != nil {
			return settings.Err
		}
		kept, limited := settings.Retention()
		now := time.Unix(0, c.report.Origin.Now)
		if !limited || kept > now.Sub(time.Unix(0, 0)) {
			continue
		}
		since := now.Add(c.plan.Spec.Window.Size/2 - kept) // a result has the time of its window's middle
		if start := c.report.Origin.Start; start.Kind == spec.StartLatest ||
			start.Kind == spec.StartTime && !start.Time.Before(since) || start.Kind == spec.StartAgo && !now.Add(-start.Ago).Before(since) {
			continue
		}
		f := finding.New(finding.ResultsExpired, "The consumer group has no offsets, and results in sink %s have "+
			"expired. Windows up to %s are skipped, because they may have been written before and are older than the "+
			"sink's retention of %s. To write them anyway, use `--start earliest` for the first start.",
			sink, cluster.Moment(since.UnixNano()), words.Duration(kept))
		c.warn("start", f.On(sink).With("sink", sink, "retention", kept, "skipped_through", since.UTC()))
		c.report.Origin.Written[sink] = since.UnixNano()
		c.report.Expired = append(c.report.Expired, sink)
	}
	return nil
}
