package detect

import (
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file reports the topics that have had no record for longer than source.max_silence.
//
// It goes by where the brokers say that the topics end, and not by what the worker reads. So it makes no difference which
// worker owns a partition, or whether the worker is behind. With a max_silence of 5 minutes:
//
//	12:00:00   The worker starts. The newest record of the topic has a timestamp of 11:30.
//	12:01:00   The end offsets have not moved, so the topic has been silent since 11:30. That is an error.
//	12:03:00   An end offset has moved, which clears the error.
//	12:08:00   No end offset has moved since 12:03, so the error is raised again.

// distrustTimestamps is how long a worker watches a topic before it goes by an old timestamp. Producers may date their
// records in the past, and a busy topic of that kind must not raise an error at every start.
const distrustTimestamps = time.Minute

// Arrivals follows the topics that have a max_silence.
type Arrivals struct{ byTopic map[string]*arrival }

// arrival is what is known about the last record of a topic.
type arrival struct {
	ends     int64     // the sum of the end offsets of its partitions
	last     time.Time // when it arrived, at the latest
	watching time.Time // since when the end offsets are being watched
	checked  time.Time // when they were last known
}

// advance notes the sum of the topic's end offsets. The sum falls if the topic is created again, which is no record.
func (a *arrival) advance(ends int64, now time.Time) {
	if ends > a.ends {
		a.last = now
	}
	a.ends = ends
	a.checked = now
}

func (a *arrival) isSilent(limit time.Duration) bool {
	return a.checked.Sub(a.last) >= limit && a.checked.Sub(a.watching) >= min(limit, distrustTimestamps)
}

// MaxSilence returns the max_silence of the source of a topic, or 0 if it has none.
func MaxSilence(plan *planner.Plan, topic string) time.Duration {
	if source, ok := plan.SourceOf(topic); ok {
		return plan.Spec.Sources[source].MaxSilence
	}
	return 0
}

// Follow takes the end offsets of the topics that exist, and forgets the topics that are gone. A topic stays as it is
// unless all its ends are known. When it is first seen, lastArrival has to estimate when its last record arrived.
func (all *Arrivals) Follow(
	partitions map[string][]stream.Partition, ends map[stream.Partition]stream.End, now time.Time,
	lastArrival func([]stream.Partition) (time.Time, error),
) {
	before := all.byTopic
	all.byTopic = map[string]*arrival{}
	for topic, ids := range partitions {
		sum, isComplete := sumOfEnds(ids, ends)
		a := before[topic]
		if a == nil && isComplete {
			if last, err := lastArrival(ids); err == nil {
				a = &arrival{ends: sum, last: last, watching: now}
			}
		}
		if a == nil {
			continue
		}
		if isComplete {
			a.advance(sum, now)
		}
		all.byTopic[topic] = a
	}
}

func sumOfEnds(ids []stream.Partition, ends map[stream.Partition]stream.End) (sum int64, isComplete bool) {
	for _, id := range ids {
		end, ok := ends[id]
		if !ok {
			return 0, false
		}
		sum += end.High
	}
	return sum, true
}

// Check returns a finding for each topic that has been silent for as long as its limit.
func (all *Arrivals) Check(limits map[string]time.Duration) (silent []finding.Finding) {
	for _, topic := range slices.Sorted(maps.Keys(all.byTopic)) {
		a := all.byTopic[topic]
		if a.isSilent(limits[topic]) {
			silent = append(silent, topicSilent(topic, a.last, limits[topic]))
		}
	}
	return silent
}

func topicSilent(topic string, last time.Time, limit time.Duration) finding.Finding {
	return finding.Problem(finding.TopicSilent,
		"Topic %s has received no records since %s or earlier, and max_silence allows %s.",
		topic, toTheSecond(last.UnixNano()), words.Duration(limit)).On(topic).
		Do("Check its producers.")
}
