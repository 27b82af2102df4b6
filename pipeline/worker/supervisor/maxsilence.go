package supervisor

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/detect"
	"github.com/aggrun/aggrun/spec"
)

// This file asks the brokers where the topics with a source.max_silence end, so that detect.Arrivals can tell which of
// them are silent.

// silenceWatcher keeps the problem topic-silent of one run up to date.
type silenceWatcher struct {
	cfg      Config
	plan     *planner.Plan
	cluster  *cluster.Client
	problems *problems.Board
	arrivals *detect.Arrivals // only the goroutine of watch uses it

	mu     sync.Mutex
	limits map[string]time.Duration // the max_silence of each topic that the run reads, if its source sets one
}

// add begins to watch those of some topics that have a limit.
func (w *silenceWatcher) add(topics preflight.Topics) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.limits == nil {
		w.limits = map[string]time.Duration{}
	}
	for _, topic := range topics {
		if limit := detect.MaxSilence(w.plan, topic.Name); limit > 0 {
			w.limits[topic.Name] = limit
		}
	}
}

func (w *silenceWatcher) currentLimits() map[string]time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.limits)
}

// watch looks at the topics in the background, until stop is called.
func (w *silenceWatcher) watch(ctx context.Context) (stop func()) {
	hasLimit := slices.ContainsFunc(w.plan.Spec.Sources, func(s spec.Source) bool { return s.MaxSilence > 0 })
	if !hasLimit || w.cfg.UntilEnd {
		*w.arrivals = detect.Arrivals{}
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var watcher guard.Group
	watcher.Go(func() {
		for cluster.Pause(ctx, w.cfg.Timing.Discover/2) == nil {
			w.report(ctx)
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// report takes one look at the topics. Brokers that do not answer are another problem and say nothing about
// the producers, so whatever cannot be found out stays as it is.
func (w *silenceWatcher) report(ctx context.Context) {
	limits := w.currentLimits()
	if len(limits) == 0 {
		return // The pipeline is not prepared yet.
	}
	ctx, cancel := context.WithTimeout(ctx, w.cfg.Timing.Transaction)
	defer cancel()
	existing, err := w.cluster.List(ctx, w.cfg.Timing.Discover)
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
	ends, _ := w.cluster.Ends(ctx, all, 0, cluster.NewClock()) // A partition without an answer is left out.
	now := time.Now()
	w.arrivals.Follow(partitions, ends, now, func(ids []stream.Partition) (time.Time, error) { return w.lastArrival(ctx, ids, now) })
	w.problems.Set(finding.TopicSilent, w.arrivals.Check(limits)...)
}

// lastArrival estimates from the partitions of a topic when its last record arrived. It returns now if they do not say.
func (w *silenceWatcher) lastArrival(ctx context.Context, ids []stream.Partition, now time.Time) (time.Time, error) {
	topic := ids[0].Topic
	logs := w.cluster.Logs(ctx, cluster.NewClock())
	timestamps, err := logs.Newest(ids)
	if err != nil {
		return now, err
	}
	newest := int64(stream.None)
	for _, timestamp := range timestamps {
		newest = max(newest, timestamp)
	}
	if newest != stream.None {
		age := now.Sub(time.Unix(0, newest).Add(w.resultDelay(topic)))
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
func (w *silenceWatcher) resultDelay(topic string) time.Duration {
	for _, writer := range w.cfg.writers() {
		if writer.Writes(topic) {
			window := writer.SizeOf(topic).Spec.Window
			return window.Longest() + window.Grace
		}
	}
	return 0
}
