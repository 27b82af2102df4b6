package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/engine"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// This file reports what is special about old records: a sink's retention counts from the time of a
// result's window, and the last window of an import stays open for a while.

// history is what a run knows and has logged about old records.
type history struct {
	kept   sync.Map // by topic: how long it keeps a record after the time that its producer gives it
	warned sync.Map // the sinks whose retention was warned of

	checked time.Time // when the worker was last asked for open windows of history
	due     int64     // as it was last logged
}

// learn takes the settings of a topic.
func (h *history) learn(topic string, value map[string]string) {
	kept, limited := retention(value)
	if policy := value[cleanupPolicy]; limited && value[timestampType] != logAppendTime && (policy == "" || strings.Contains(policy, "delete")) {
		h.kept.Store(topic, kept)
	} else {
		h.kept.Delete(topic)
	}
}

// warnOfHistory warns before a group's first record if its sources begin before the retention of their sinks.
func (r *run) warnOfHistory(ctx context.Context, ids []stream.Partition, l logs) error {
	first, err := r.firstTimes(ids, l)
	if err != nil {
		return err
	}
	oldest := map[string]int64{} // ns, by sink
	for id, t := range first {
		sink := r.plan.Sink(id.Topic)
		if at, ok := oldest[sink]; !ok || t < at {
			oldest[sink] = t
		}
	}
	sinks := slices.Sorted(maps.Keys(oldest))
	found := r.settings(ctx, sinks)
	for _, sink := range sinks {
		if err := found[sink].err; err != nil {
			return err
		}
		r.warnOfRetention(sink, oldest[sink])
	}
	return nil
}

// firstTimes returns the event time of the first record of each partition that has one.
func (r *run) firstTimes(ids []stream.Partition, l logs) (map[stream.Partition]int64, error) {
	bounds, err := l.Bounds(slices.DeleteFunc(slices.Clone(ids), func(id stream.Partition) bool { return !r.timed(id.Topic) }))
	if err != nil {
		return nil, err
	}
	ranges := map[stream.Partition]checkpoint.Range{}
	for id, b := range bounds {
		ranges[id] = checkpoint.Range{From: b.Start, To: min(b.Start+checkpoint.SampleSize, b.End.Stable)}
	}
	sampled, err := sampler{l, r}.EventTimes(ranges)
	if err != nil {
		return nil, err
	}
	stamps, err := l.AtTime(ids, 0)
	first := map[stream.Partition]int64{}
	for id, stamp := range stamps {
		if times := sampled[id]; len(times) > 0 {
			first[id] = slices.Min(times)
		} else if stamp.Time != stream.None && !r.timed(id.Topic) {
			first[id] = stamp.Time
		}
	}
	return first, err
}

// timed reports whether a field holds the event time of a topic's records.
func (r *run) timed(topic string) bool {
	source, ok := r.plan.SourceOf(topic)
	return ok && r.plan.Spec.Sources[source].Time != nil
}

// warnOfOldResults warns of results that their sinks will remove at once.
func (r *run) warnOfOldResults(results []stream.Result) {
	for i := range results {
		// The results of a shard come in the order of their windows.
		if at := &results[i]; i == 0 || at.Start < results[i-1].Start || at.Sink != results[i-1].Sink {
			r.warnOfRetention(at.Sink, at.Start+(at.End-at.Start)/2)
		}
	}
}

// warnOfRetention warns, once for a sink, if it does not keep the results of an event time. The sink
// exists by now, so sink.config would no longer change it.
func (r *run) warnOfRetention(sink string, at int64) {
	kept, limited := r.history.kept.Load(sink)
	if !limited || time.Since(time.Unix(0, at)) <= kept.(time.Duration) {
		return
	}
	if _, warned := r.history.warned.LoadOrStore(sink, true); warned {
		return
	}
	r.log.Warn("the sink's retention.ms is shorter than the history to be read: the broker will remove results as they are written",
		"sink", sink, "retention", kept, "oldest_record", time.Unix(0, at).UTC(),
		"advice", "run the command now, or start again with a new sink.topic, a new --group and sink.config.retention.ms: -1, which applies only when a sink is created",
		"command", alterCommand(sink, retentionMS, "-1"))
}

// alterCommand returns the command that changes a setting of a topic.
func alterCommand(topic, name, value string) string {
	return fmt.Sprintf("kafka-configs.sh --bootstrap-server BROKER --alter --entity-type topics --entity-name %s --add-config %s=%s", topic, name, value)
}

// tellHistoryDue logs why the last window of an import is not written yet.
func (r *run) tellHistoryDue(w *engine.Worker) {
	h := &r.history
	if time.Since(h.checked) < time.Second {
		return
	}
	h.checked = time.Now()
	sink, due := w.HistoryDue()
	if due-h.due < int64(time.Minute) && h.due-due < int64(time.Minute) || time.Until(time.Unix(0, due)) < 5*time.Second {
		return
	}
	h.due = due
	r.log.Info("old records have stopped coming: their last window stays open for the rest of its length, in case more follow", "sink", sink, "closes_at", moment(due),
		"advice", "if the import is complete, stop the workers and run once with --until-end --close-open")
}
