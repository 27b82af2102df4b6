package kafka

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file reports the topics that have had no record for longer than source.max_silence.
//
// It asks the brokers where the topics end, and does not look at what the worker reads. So it makes no difference which
// worker owns a partition, or whether the worker is behind. With a max_silence of 5 minutes:
//
//	12:00:00   The worker starts. The newest record of the topic has a timestamp of 11:30.
//	12:01:00   The end offsets have not moved, so the topic has been silent since 11:30. That is an error.
//	12:03:00   An end offset has moved, which clears the error.
//	12:08:00   No end offset has moved since 12:03, so the error is raised again.

// distrustTimestamps is how long a worker watches a topic before it goes by an old timestamp. Producers may date their
// records in the past, and a busy topic of that kind must not raise an error at every start.
const distrustTimestamps = time.Minute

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

// silenceLimits has the max_silence of each topic that a run reads, if its source sets one.
type silenceLimits struct {
	mu      sync.Mutex
	byTopic map[string]time.Duration
}

// maxSilence returns the max_silence of the source of a topic, or 0 if it has none.
func maxSilence(plan *planner.Plan, topic string) time.Duration {
	if source, ok := plan.SourceOf(topic); ok {
		return plan.Spec.Sources[source].MaxSilence
	}
	return 0
}

func (l *silenceLimits) add(plan *planner.Plan, topics preflight.Topics) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byTopic == nil {
		l.byTopic = map[string]time.Duration{}
	}
	for _, topic := range topics {
		if limit := maxSilence(plan, topic.Name); limit > 0 {
			l.byTopic[topic.Name] = limit
		}
	}
}

func (l *silenceLimits) all() map[string]time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.byTopic)
}

// watchSilentTopics keeps the problem topic-silent up to date in the background, until stop is called.
func (r *run) watchSilentTopics(ctx context.Context) (stop func()) {
	hasLimit := slices.ContainsFunc(r.plan.Spec.Sources, func(s spec.Source) bool { return s.MaxSilence > 0 })
	if !hasLimit || r.cfg.UntilEnd {
		r.watch.arrivals = nil
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var watcher guard.Group
	watcher.Go(func() {
		for cluster.Pause(ctx, r.cfg.Timing.Discover/2) == nil {
			r.reportSilentTopics(ctx)
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// reportSilentTopics takes one look at the topics. Brokers that do not answer are another problem and say nothing about
// the producers, so whatever cannot be found out stays as it is.
func (r *run) reportSilentTopics(ctx context.Context) {
	limits := r.silenceLimits.all()
	if len(limits) == 0 {
		return // The pipeline is not prepared yet.
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Timing.Transaction)
	defer cancel()
	existing, err := r.cluster.List(ctx, r.cfg.Timing.Discover)
	if err != nil {
		return
	}
	partitions := map[string][]stream.Partition{}
	for topic := range limits {
		for id := range existing[topic].Partitions {
			partitions[topic] = append(partitions[topic], stream.Partition{Topic: topic, ID: id})
		}
	}
	all := slices.Concat(slices.Collect(maps.Values(partitions))...)
	ends, _ := r.cluster.Ends(ctx, all, 0, cluster.NewClock()) // A partition without an answer is left out.
	r.followArrivals(ctx, partitions, ends, time.Now())

	var silent []finding.Finding
	for _, topic := range slices.Sorted(maps.Keys(r.watch.arrivals)) {
		a := r.watch.arrivals[topic]
		if a.isSilent(limits[topic]) {
			silent = append(silent, topicSilent(topic, a.last, limits[topic]))
		}
	}
	r.problems.Set(finding.TopicSilent, silent...)
}

// followArrivals updates the arrivals of the topics whose ends are all known, and forgets the topics that are gone.
func (r *run) followArrivals(
	ctx context.Context, partitions map[string][]stream.Partition, ends map[stream.Partition]stream.End, now time.Time,
) {
	before := r.watch.arrivals
	r.watch.arrivals = map[string]*arrival{}
	for topic, ids := range partitions {
		sum, isComplete := sumOfEnds(ids, ends)
		a := before[topic]
		if a == nil && isComplete {
			if last, err := r.lastArrival(ctx, ids, now); err == nil {
				a = &arrival{ends: sum, last: last, watching: now}
			}
		}
		if a == nil {
			continue
		}
		if isComplete {
			a.advance(sum, now)
		}
		r.watch.arrivals[topic] = a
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

// lastArrival estimates from the partitions of a topic when its last record arrived. It returns now if they do not say.
func (r *run) lastArrival(ctx context.Context, ids []stream.Partition, now time.Time) (time.Time, error) {
	topic := ids[0].Topic
	logs := r.cluster.Logs(ctx, cluster.NewClock())
	timestamps, err := logs.Newest(ids)
	if err != nil {
		return now, err
	}
	newest := int64(stream.None)
	for _, timestamp := range timestamps {
		newest = max(newest, timestamp)
	}
	if newest != stream.None {
		age := now.Sub(time.Unix(0, newest).Add(r.resultDelay(topic)))
		return now.Add(-max(age, 0)), nil
	}

	// If retention has removed all records, the last of them is at least as old as the retention period.
	bounds, err := logs.Stored(ids)
	if err != nil {
		return now, err
	}
	var removed, kept int64
	for _, b := range bounds {
		removed += b.Start
		kept += b.End.High - b.Start
	}
	if removed == 0 || kept > 0 {
		return now, nil
	}
	return now.Add(-time.Duration(max(logs.Retention(topic), 0))), nil
}

// resultDelay returns how long after its timestamp a record may arrive because it is a result. It is 0 unless a loaded
// pipeline writes the topic.
func (r *run) resultDelay(topic string) time.Duration {
	for _, writer := range r.cfg.writers() {
		if writer.Writes(topic) {
			window := writer.SizeOf(topic).Spec.Window
			return window.Longest() + window.Grace
		}
	}
	return 0
}

func topicSilent(topic string, last time.Time, limit time.Duration) finding.Finding {
	return finding.Problem(finding.TopicSilent,
		"Topic %s has received no records since %s or earlier, and max_silence allows %s.",
		topic, toTheSecond(last.UnixNano()), words.Duration(limit)).On(topic).
		Do("Check its producers.")
}
