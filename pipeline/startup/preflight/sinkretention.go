package preflight

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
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
	c.first = first
	bySink := map[*Sink][]int64{}
	for id, times := range first {
		sink := c.report.Sinks[c.plan.Sink(id.Topic)]
		bySink[sink] = append(bySink[sink], times...)
	}
	for sink, times := range bySink {
		sink.earliest = slices.Min(times)
		sink.Oldest = readFrom(c.report.Origin.Start, oldestSet(times))
	}
	for _, shared := range all.BySink() {
		if sink := c.report.Sinks[shared[0].Sink]; sink.Oldest != stream.None {
			if sink.Settings.Err != nil {
				return sink.Settings.Err
			}
			findExpiring(c, sink)
		}
	}
	return nil
}

func findExpiring(c *check, sink *Sink) {
	var forEver advice.Advice
	settings := c.settingsOf(sink)
	cure := "run `" + c.Commands.AlterTopic(sink.Name, cluster.RetentionMS+"=-1") + "`"
	if !sink.Exists {
		forEver = c.set(advice.Join("sink.config", cluster.RetentionMS), -1)
		cure = "write " + forEver.String()
	}
	oldest := time.Unix(0, sink.Oldest)
	if kept, limited := settings.Expiry(); limited && time.Since(oldest) > kept+time.Minute {
		since := cluster.Moment(oldest.UnixNano())
		f := finding.New(finding.SinkRetention, "The retention of sink %s (%s) is shorter than the history to be read, "+
			"which goes back to %s. The broker will remove the older results as soon as they are written. To keep them, %s.",
			sink.Name, words.Duration(kept), since, cure)
		f = f.On(sink.Name).Keyed(kept, cure).Advising(forEver)
		c.find("sink.config", f.With("sink", sink.Name, "retention", kept, "oldest_record", since))
	}
}

// oldestSet returns the oldest of some event times. Unset times count only if there are no others.
func oldestSet(times []int64) int64 {
	if set := slices.DeleteFunc(slices.Clone(times), stream.IsUnset); len(set) > 0 {
		return slices.Min(set)
	}
	return slices.Min(times)
}

// readFrom returns the oldest event time that a start reads of logs that begin at first, or None if it reads no history.
func readFrom(start spec.Start, first int64) int64 {
	switch oldest := time.Unix(0, first); {
	case start.Kind == spec.StartLatest:
		return stream.None
	case start.Kind == spec.StartTime && start.Time.After(oldest):
		return int64(start.Time.Sub(time.Unix(0, 0))) // Unlike UnixNano, this is defined for a distant time.
	case start.Kind == spec.StartAgo && start.Ago < time.Since(oldest):
		return time.Now().Add(-start.Ago).UnixNano()
	}
	return first
}

// firstTimes returns the event times of the first records of each partition that has any.
func firstTimes(c *check, ids []stream.Partition, l cluster.Logs) (map[stream.Partition][]int64, error) {
	stamps, err := l.First(ids)
	if err != nil {
		return nil, err
	}
	// The first timestamp is enough, unless a field holds the event time, or that timestamp is an outlier in the future.
	now := time.Now().UnixNano()
	needsNoSample := func(id stream.Partition) bool { return !c.timed(id.Topic) && stamps[id].Time <= now }
	bounds, err := l.Bounds(slices.DeleteFunc(slices.Clone(ids), needsNoSample))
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
	first := map[stream.Partition][]int64{}
	for id, stamp := range stamps {
		if times := sampled[id]; len(times) > 0 {
			first[id] = times
		} else if stamp.Time != stream.None && !c.timed(id.Topic) {
			first[id] = []int64{stamp.Time}
		}
	}
	return first, nil
}
