package supervisor

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/worker/detect"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reports what holds up all pipelines of a process: a quota for consumers, and brokers that are down.
//
// An outage makes commits stall, topics unusable and exports fail, and each of these is reported where it happens. If a
// pipeline has such symptoms, we look for brokers that are down, and its status then shows these in their place. A broker
// that is down while the pipelines work is no problem of theirs.

// brokerWatcher puts these problems on the boards of all pipelines.
type brokerWatcher struct {
	brokers []string // the bootstrap servers
	client  *kgo.Client
	cluster *cluster.Client
	monitor *monitor.Monitor
	log     *slog.Logger
}

func newBrokerWatcher(cfg Config) *brokerWatcher {
	return &brokerWatcher{brokers: cfg.Brokers, client: cfg.common.client, cluster: cfg.common.cluster, monitor: cfg.Monitor, log: cfg.Log}
}

// run updates the problems until ctx ends.
func (b *brokerWatcher) run(ctx context.Context) {
	for cluster.Pause(ctx, monitor.TickEvery) == nil {
		_ = guard.Do(b.log, func() { // A bug in reporting must not end the process.
			b.reportQuota()
			b.reportOutage(ctx)
		})
	}
}

func (b *brokerWatcher) reportQuota() {
	var found []finding.Finding
	if b.cluster.ReadsThrottled() {
		found = append(found, detect.ReadsThrottled())
	}
	for _, w := range b.monitor.Watches() {
		w.Problems.Set(finding.ReadsThrottled, found...)
	}
}

func (b *brokerWatcher) reportOutage(ctx context.Context) {
	var affected []*monitor.Watch
	var topics []string
	for _, w := range b.monitor.Watches() {
		if w.Problems.Has(detect.IsSymptomOfOutage) {
			affected = append(affected, w)
			topics = append(topics, topicsInUse(w.Status())...)
		} else {
			w.Problems.Clear(finding.BrokersDown)
		}
	}
	if len(affected) == 0 {
		return
	}
	slices.Sort(topics)
	found, err := b.findOutage(ctx, slices.Compact(topics))
	if err != nil || ctx.Err() != nil {
		return // The next look will tell.
	}
	for _, w := range affected {
		w.Problems.Set(finding.BrokersDown, found...)
	}
}

// topicsInUse returns the sources and sinks that the status of a pipeline mentions. It may repeat them.
func topicsInUse(is status.Pipeline) (topics []string) {
	for id := range is.Counts {
		topics = append(topics, id.Topic)
	}
	for _, shard := range is.Worker.Shards {
		topics = append(topics, shard.Sink)
	}
	for _, export := range is.Exports {
		topics = append(topics, export.Sink)
	}
	return topics
}

// findOutage returns one finding if brokers are down, and otherwise none.
func (b *brokerWatcher) findOutage(ctx context.Context, topics []string) ([]finding.Finding, error) {
	// A ping tries all brokers, whereas another request may fail after trying only those that are down.
	if err := b.client.Ping(ctx); err != nil {
		if !retry.IsOutage(err) {
			return nil, nil // A broker that refuses us is running.
		}
		return []finding.Finding{detect.BrokersDown("no broker answers at " + strings.Join(b.brokers, ","))}, nil
	}
	down, err := cluster.BrokersDown(ctx, b.cluster, topics)
	switch len(down) {
	case 0:
		return nil, err
	case 1:
		return []finding.Finding{detect.BrokersDown("broker " + down[0] + " is down or cannot be reached")}, nil
	}
	return []finding.Finding{detect.BrokersDown("brokers " + words.List(down, 5) + " are down or cannot be reached")}, nil
}
