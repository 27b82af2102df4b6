package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file says which records of a compacted topic can be trusted.
//
// Kafka's cleaner stops at the first segment that it has not cleaned yet and that has a record within
// min.compaction.lag.ms of its clock. So a log is normally complete from the first such record on, and the records
// before it count as gone, as if retention had removed them. But that record may also lie in the part that was cleaned
// before the lag was set or raised, and compaction leaves holes and no error. So timestamps only suggest where to
// begin, and offsets are the evidence (holes.go).
//
// Those who look for a place to begin ask Logs.Bounds, and those who read ask CheckGaps. Both use the lags of the last
// answer of Settings, which each start asks for.

// Compacted reports whether a topic is compacted.
func (s Settings) Compacted() bool { return strings.Contains(s.Value[CleanupPolicy], "compact") }

// Lag returns how long a compacted topic keeps all records. It is 0 for other topics.
func (s Settings) Lag() time.Duration {
	lag, limited := s.duration(CompactionLag)
	switch {
	case !s.Compacted():
		return 0
	case !limited && s.Value[CompactionLag] != "":
		return longestLag
	}
	return min(lag, longestLag)
}

// longestLag reaches back before 1970.
const longestLag = 200 * 365 * 24 * time.Hour

// Whole returns how long a source keeps all records, and which setting says so. That is "" if it keeps them for ever.
func (s Settings) Whole() (kept time.Duration, setting string) {
	kept, limited := s.Retention()
	switch deletes := limited && strings.Contains(s.Value[CleanupPolicy], "delete"); {
	case s.Compacted() && (!deletes || s.Lag() > 0 && s.Lag() < kept):
		return s.Lag(), CompactionLag
	case limited:
		return kept, RetentionMS
	}
	return 0, ""
}

func (c *Client) lagOf(topic string) int64 {
	stored, _ := c.lags.Load(topic)
	lag, _ := stored.(time.Duration)
	return int64(lag)
}

// trust moves the starts of compacted logs to where a reader may begin.
func (l Logs) trust(bounds map[stream.Partition]checkpoint.Bounds) error {
	now := l.clock.Now()
	edge, inside, stored := map[stream.Partition]int64{}, map[stream.Partition]int64{}, map[stream.Partition]int64{}
	for id, b := range bounds {
		if lag := l.client.lagOf(id.Topic); lag > 0 {
			edge[id] = now - lag
			inside[id] = now - checkpoint.WithMargin(lag)
			stored[id] = b.Start
		}
	}
	if len(edge) == 0 {
		return nil
	}
	oldest, err := l.AtTimes(edge)
	if err != nil {
		return err
	}
	first, err := l.AtTimes(inside)
	if err != nil {
		return err
	}
	for id, at := range first {
		if b, start := bounds[id], min(at.Offset, bounds[id].End.High); start > b.Start {
			b.Margin = max(0, start-max(oldest[id].Offset, b.Start))
			b.Start = start
			b.Since = max(inside[id], 1)
			bounds[id] = b
		}
	}
	if err := l.skipHoles(bounds, stored, now); err != nil {
		return err
	}
	return l.describeCuts(bounds)
}

// describeCuts adds what messages have to know about the logs whose starts compaction has moved.
func (l Logs) describeCuts(bounds map[stream.Partition]checkpoint.Bounds) error {
	var cut []stream.Partition
	for id, b := range bounds {
		if b.Since != 0 {
			cut = append(cut, id)
		}
	}
	first, err := l.AtTime(cut, 0)
	for id, at := range first {
		b := bounds[id]
		b.Compaction.Lag = l.client.lagOf(id.Topic)
		b.Compaction.First = at.Time
		bounds[id] = b
	}
	return err
}

// First returns the first offsets at which a reader may begin, and the times at which the logs begin there. For a
// compacted log that is not the time of an outlier, and not before Bounds.Since.
func (l Logs) First(ids []stream.Partition) (map[stream.Partition]checkpoint.TimedOffset, error) {
	first, err := l.AtTime(ids, 0)
	compacted := slices.DeleteFunc(slices.Clone(ids), func(id stream.Partition) bool { return l.client.lagOf(id.Topic) == 0 })
	if err != nil || len(compacted) == 0 {
		return first, err
	}
	bounds, err := l.Bounds(compacted)
	if err != nil {
		return nil, err
	}
	samples := Ranges{}
	for id, b := range bounds {
		samples[id] = checkpoint.Range{From: b.Start, To: min(b.Start+neighbors, b.End.High)}
	}
	now, times := l.clock.Now(), map[stream.Partition][]int64{}
	err = l.client.walk(l.ctx, samples, func(id stream.Partition, s step) bool {
		if s.credible(now) {
			times[id] = append(times[id], max(nanoseconds(s.timestamp), bounds[id].Since))
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	for id, b := range bounds {
		first[id] = checkpoint.TimedOffset{Offset: b.Start, Time: firstInOrder(times[id])}
	}
	return first, nil
}

// CheckGaps returns a Stop if compaction has removed records among those that were fetched from the offset next on.
// They must include control records. The next call of Logs.Bounds gives a start behind the hole.
//
// Aborted records leave gaps too, and nothing in a fetch of committed records tells the two apart. Timestamps prove
// nothing either, so the offsets of the gaps are read again with the aborted records.
func (c *Client) CheckGaps(ctx context.Context, id stream.Partition, next int64, fetched []*kgo.Record) error {
	if c.lagOf(id.Topic) == 0 {
		return nil
	}
	var gone checkpoint.Range
	err := c.walk(ctx, Ranges{id: gapsOf(next, fetched)}, func(_ stream.Partition, s step) bool {
		if s.removed > 0 {
			gone = checkpoint.Range{From: s.offset - s.removed, To: s.offset}
		}
		return s.removed == 0
	})
	if err != nil || gone.To == 0 {
		return err
	}
	c.noteHole(id, hole{end: gone.To, through: stream.None})
	return StopFor(kerr.OffsetOutOfRange, "%v", checkpoint.Cleaned(id, gone))
}

// gapsOf returns the offsets from the first gap to the end of the last. The range is empty if there is no gap.
func gapsOf(next int64, fetched []*kgo.Record) (gaps checkpoint.Range) {
	for _, r := range fetched {
		if r.Offset > next {
			if gaps.To == 0 {
				gaps.From = next
			}
			gaps.To = r.Offset
		}
		next = r.Offset + 1
	}
	return gaps
}
