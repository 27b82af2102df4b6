package preflight

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compares the history that a first start would read with the retention of sinks, which
// counts from the time of a result's window.

// checkSinkRetention finds the oldest event time of each sink, and warns if the sink would not keep its
// results. A worker logs that when the sink exists, since only then are its settings certain.
func (c *check) checkSinkRetention(all Topics, l cluster.Logs) error {
	first, err := firstTimes(c, all.partitions(), l)
	if err != nil {
		return err
	}
	bySink := map[*Sink][]int64{}
	for id, times := range first {
		sink := c.report.Sinks[c.plan.Sink(id.Topic)]
		bySink[sink] = append(bySink[sink], times...)
	}
	for sink, times := range bySink {
		sink.earliest = slices.Min(times)
		sink.Oldest = sink.earliest
		if set := slices.DeleteFunc(times, stream.IsUnset); len(set) > 0 {
			sink.Oldest = slices.Min(set)
		}
	}
	for _, shared := range all.BySink() {
		if sink := c.report.Sinks[shared[0].Sink]; sink.Oldest != stream.None {
			if sink.Settings.Err != nil {
				return sink.Settings.Err
			}
			findExpiring(c, sink, shared[0])
		}
	}
	return nil
}

func findExpiring(c *check, sink *Sink, source *Topic) {
	var forEver advice.Advice
	settings := c.settingsOf(sink, source)
	cure := "run `" + c.Commands.AlterTopic(sink.Name, cluster.RetentionMS+"=-1") + "`"
	if !sink.Exists {
		forEver = c.set(advice.Join("sink.config", cluster.RetentionMS), -1)
		cure = "write " + forEver.String()
	}
	oldest, readsHistory := c.oldestRead(sink)
	if !readsHistory {
		return
	}
	if kept, limited := settings.Expiry(); limited && time.Since(oldest) > kept+time.Minute {
		since := cluster.Moment(oldest.UnixNano())
		f := finding.New(finding.SinkRetention, "The retention of sink %s (%s) is shorter than the history to be read, "+
			"which goes back to %s. The broker will remove the older results as soon as they are written. To keep them, %s.",
			sink.Name, words.Duration(kept), since, cure)
		_, isInSpec := c.plan.Spec.Sink.Config[cluster.RetentionMS]
		if !sink.Exists && !isInSpec && source.Settings.Default[cluster.RetentionMS] == "" {
			f.Message += " The sink does not exist yet, so this assumes that the brokers use Kafka's default retention of 7 days."
		}
		f = f.On(sink.Name).Keyed(kept, cure).Advising(forEver)
		c.find("sink.config", f.With("sink", sink.Name, "retention", kept, "oldest_record", since))
	}
}

// oldestRead returns the oldest event time that a first start reads for a sink whose Oldest is known.
func (c *check) oldestRead(sink *Sink) (oldest time.Time, readsHistory bool) {
	oldest = time.Unix(0, sink.Oldest)
	switch start := c.report.Origin.Start; {
	case start.Kind == spec.StartLatest:
		return time.Time{}, false
	case start.Kind == spec.StartTime && start.Time.After(oldest):
		return start.Time, true
	case start.Kind == spec.StartAgo && start.Ago < time.Since(oldest):
		return time.Now().Add(-start.Ago), true
	}
	return oldest, true
}

// firstTimes returns the event times of the first records of each partition that has any.
func firstTimes(c *check, ids []stream.Partition, l cluster.Logs) (map[stream.Partition][]int64, error) {
	bounds, err := l.Bounds(slices.DeleteFunc(slices.Clone(ids), func(id stream.Partition) bool { return !c.timed(id.Topic) }))
	if err != nil {
		return nil, err
	}
	ranges := map[stream.Partition]checkpoint.Range{}
	for id, b := range bounds {
		ranges[id] = checkpoint.Range{From: b.Start, To: min(b.Start+checkpoint.SampleSize, b.End.Stable)}
	}
	sampled, err := l.Decoding(c.schemas.Trial).EventTimes(ranges)
	if err != nil {
		return nil, err
	}
	stamps, err := l.First(ids)
	first := map[stream.Partition][]int64{}
	for id, stamp := range stamps {
		if times := sampled[id]; len(times) > 0 {
			first[id] = times
		} else if stamp.Time != stream.None && !c.timed(id.Topic) {
			first[id] = []int64{stamp.Time}
		}
	}
	return first, err
}
