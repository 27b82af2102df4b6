package preflight

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file decides about sinks without commits whose last window is another writer's.

// refuseToRepeat refuses a first start that would write windows which are in their sinks, or which a
// writer that is still at work is about to write.
func refuseToRepeat(ctx context.Context, c *check, sinks map[string]*written) error {
	var ids []stream.Partition
	for _, w := range sinks {
		ids = append(ids, w.topics.partitions()...)
	}
	origin := c.report.Origin
	origin.UntilEnd, origin.State = false, nil // its stops are not known yet, and its state is another check's
	positions, err := c.plan.Locate(ids, nil, origin, c.cluster.Logs(ctx, cluster.NewClock()).Decoding(c.schemas.Trial))
	if err != nil {
		return err
	}
	twice := map[string]bool{}
	for _, pos := range positions {
		sink := c.plan.Sink(pos.Topic)
		writesAfter := max(pos.Checkpoint.WritesAfter(), c.report.Sinks[sink].earliest)
		twice[sink] = twice[sink] || pos.Offset < pos.End.High && writesAfter < sinks[sink].end
	}
	maps.DeleteFunc(sinks, func(sink string, w *written) bool { return !twice[sink] && !isAtWork(ctx, c, w) })
	return repeated(c, sinks)
}

// repeated returns the refusal for some sinks, with the ways to go on; nil if there are none.
func repeated(c *check, sinks map[string]*written) error {
	names, last := slices.Sorted(maps.Keys(sinks)), int64(stream.None)
	if len(names) == 0 {
		return nil
	}
	for _, w := range sinks {
		last = max(last, w.end)
	}
	w, more := sinks[names[0]], ""
	if len(names) > 1 {
		more = fmt.Sprintf(" The same applies to %s.", named("sink", names[1:]))
	}
	after := c.plan.EarliestOpenStart(last + int64(time.Millisecond) - 1)
	flags := fmt.Sprintf("--start with a time after its last result, such as `--start %s`", time.Unix(0, after).UTC().Format(time.RFC3339Nano))
	if c.plan.Spec.Shard != spec.ShardPartition {
		flags = "--resume-from-sink to continue after its results, or " + flags
	}
	renamed, id := adviseID(c, w.by)
	stop := "Stop"
	if renamed != "" {
		stop = renamed + " Otherwise stop"
	}
	return advice.Attach(stream.Stopf("sink %s already has results of %s up to %s, but consumer group %s has no "+
		"offsets for its source topics, so windows would be written twice.%s %s that writer and use %s. "+
		"If its results come from other records, use `--start earliest`, or write to another sink",
		names[0], w.by, cluster.Moment(w.end), c.Group, more, stop, flags), id)
}

// adviseID says how to continue under a writer's identity, if that is free. id is set if it needs no flag.
func adviseID(c *check, by *writer) (text string, id advice.Advice) {
	if by.id == "" || slices.ContainsFunc(c.Writers, func(p *planner.Plan) bool { return p.Spec.Identity() == by.id }) {
		return "", id
	}
	edit := c.set("id", by.id)
	how := edit.String()
	switch {
	case by.group == "" && !by.denied && c.plan.Spec.Shard == spec.ShardPartition:
		return "", id
	case by.group == "" && !by.denied:
		how += " and start once with --resume-from-sink, since its offsets are gone"
	case by.group != "" && by.group != groupOf(c, by.id):
		prefix, _ := groupname.Prefix(by.group, by.id)
		how += " and use --group " + prefix
	default:
		id = edit
	}
	return fmt.Sprintf("If %s was renamed, write %s.", by.id, how), id
}

func (by *writer) String() string {
	if by.id == "" {
		return "kafka-aggregator or a program like it"
	}
	return "pipeline " + by.id
}

// succeed returns after which window the sinks continue. The topics of a sink are excluded as long as its
// writer is at work.
func succeed(ctx context.Context, c *check, sinks map[string]*written) (ends map[string]int64, err error) {
	if c.plan.Spec.Shard == spec.ShardPartition {
		return nil, repeated(c, sinks) // results do not say where each partition continues
	}
	var free Topics
	for _, sink := range slices.Sorted(maps.Keys(sinks)) {
		if w := sinks[sink]; isAtWork(ctx, c, w) {
			awaitWriter(c, sink, w)
			delete(sinks, sink)
		} else {
			free = append(free, w.topics...)
		}
	}
	names := slices.Sorted(maps.Keys(sinks))
	again, _, err := findWritten(ctx, c, free, names) // a writer may have stopped only just now
	ends = map[string]int64{}
	for _, sink := range names {
		if ends[sink] = max(sinks[sink].end, again[sink].end); !c.FromSink {
			by := sinks[sink].by.String()
			through := cluster.Moment(ends[sink])
			f := finding.New(finding.SinkContinued, "A topic is new in this pipeline, but its sink %s already has results "+
				"of %s up to %s. The pipeline continues after the last one. No action is needed if the topic was moved here.",
				sink, by, through)
			c.warn("sink.topic", f.On(sink).Keyed(by).With("sink", sink, "written_by", by, "through", through))
		}
	}
	return ends, err
}

// isAtWork reports whether the writer of a sink is known to write it still.
func isAtWork(ctx context.Context, c *check, w *written) bool {
	if k := w.by.commit; k != nil && slices.Contains(k.Settings.Changed(c.plan.Settings), specfields.HashSink) {
		return false
	}
	return w.by.group != "" && c.cluster.Reading(ctx, w.by.group, w.topics.Names())
}

// busy is why a topic waits for a group. It is no Stop, since it passes without a change here.
type busy struct {
	error
	group string
}

func awaitWriter(c *check, sink string, w *written) {
	why := fmt.Sprintf("%s still writes its results into sink %s. This pipeline will read the source topic as soon as "+
		"consumer group %s has stopped reading it", w.by, sink, w.by.group)
	var err error = &busy{errors.New(why), w.by.group}
	if c.UntilEnd {
		err = stream.Stopf("%s", why)
	}
	for _, a := range w.topics {
		a.Err = &coded{err, finding.SinkBusy, "sink.topic"}
	}
}

// holdBusy keeps the topics excluded whose writers are still at work, without the restart that a new look
// at their sinks would need.
func holdBusy(ctx context.Context, c *check, all Topics) {
	for _, shared := range all.BySink() {
		i := slices.IndexFunc(c.Running.Excluded, func(a *Topic) bool { return a.Sink == shared[0].Sink })
		if i < 0 {
			continue
		}
		why := c.Running.Excluded[i].Err
		if b, ok := errors.AsType[*busy](why); ok && c.cluster.Reading(ctx, b.group, shared.Names()) {
			for _, a := range shared {
				a.Err = why
			}
		}
	}
}
