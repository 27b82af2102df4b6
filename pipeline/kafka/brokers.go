package kafka

import (
	"context"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file reports what holds up all pipelines of a process: a quota for consumers, and brokers that are down.
//
// An outage makes commits stall, topics unusable and exports fail, and each of these is reported where it happens. If a
// pipeline has such symptoms, we look for brokers that are down, and its status then shows these in their place. A broker
// that is down while the pipelines work is no problem of theirs.

// watchBrokers updates these problems until ctx ends.
func (cfg Config) watchBrokers(ctx context.Context) {
	for cluster.Pause(ctx, tickEvery) == nil {
		_ = guard.Do(cfg.Log, func() { // A bug in reporting must not end the process.
			cfg.reportQuota()
			cfg.reportOutage(ctx)
		})
	}
}

func (cfg Config) reportQuota() {
	var found []finding.Finding
	if cluster.ReadsThrottled(cfg.common.cluster) {
		found = append(found, finding.Problem(finding.ReadsThrottled,
			"The brokers are throttling this worker because its reads exceed a quota, so results are delayed.").
			Do("%s.", cluster.QuotaRemedy).CausedBy("consumer quota"))
	}
	for _, w := range cfg.Monitor.watches() {
		w.problems.Set(finding.ReadsThrottled, found...)
	}
}

func (cfg Config) reportOutage(ctx context.Context) {
	var affected []*watch
	var topics []string
	for _, w := range cfg.Monitor.watches() {
		if w.problems.Has(isSymptomOfOutage) {
			affected = append(affected, w)
			topics = append(topics, topicsInUse(w.snapshot())...)
		} else {
			w.problems.Clear(finding.BrokersDown)
		}
	}
	if len(affected) == 0 {
		return
	}
	slices.Sort(topics)
	down, err := cluster.BrokersDown(ctx, cfg.common.cluster, slices.Compact(topics))
	// kgo may give up on a request after trying only brokers that are down, whereas a ping tries them all.
	wasUnlucky := cluster.IsOutage(err) && cfg.common.client.Ping(ctx) == nil
	if wasUnlucky || ctx.Err() != nil {
		return
	}
	for _, w := range affected {
		w.problems.Set(finding.BrokersDown, cfg.describeOutage(down, err)...)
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

// describeOutage returns one finding if the results of cluster.BrokersDown show an outage, and otherwise none.
func (cfg Config) describeOutage(down []string, err error) []finding.Finding {
	var what string
	switch {
	case cluster.IsOutage(err):
		what = "no broker answers at " + strings.Join(cfg.Brokers, ",")
	case len(down) == 1:
		what = "broker " + down[0] + " is down or cannot be reached"
	case len(down) > 1:
		what = "brokers " + words.List(down, 5) + " are down or cannot be reached"
	default:
		return nil
	}
	return []finding.Finding{finding.Problem(finding.BrokersDown, "Results are delayed, because %s.", what).CausedBy(what).
		Do("Start these brokers, or repair the network. The pipeline then continues by itself.")}
}

// isSymptomOfOutage reports whether brokers that are down would explain a finding.
func isSymptomOfOutage(f finding.Finding) bool {
	switch f.Code {
	case finding.CommitStalled, finding.ShardStalled, finding.EndOffsetsUnknown, finding.WritesFailing:
		return true
	case finding.PipelineWaiting, finding.GroupRejoined, finding.TopicsUnusable, finding.DiscoveryFailed,
		finding.StateBlocked, finding.SnapshotsFailing, finding.RevisionFailed, finding.ExportBlocked:
		// These have other causes too, such as a missing permission, so the error among their attributes decides.
		return slices.ContainsFunc(f.Attrs, func(attr any) bool {
			err, isError := attr.(error)
			return isError && cluster.IsOutage(err)
		})
	}
	return false
}

// hideSymptoms removes the symptoms from the status of a pipeline whose brokers are known to be down.
func (w *watch) hideSymptoms(is *status.Pipeline) {
	has := func(code finding.Code) bool {
		return slices.ContainsFunc(is.Problems, func(p problems.Problem) bool { return p.Code == code })
	}
	if !has(finding.BrokersDown) {
		return
	}
	is.Problems = w.problems.ActiveExcept(isSymptomOfOutage)
	if !has(finding.ExportBlocked) { // Otherwise an alert would send somebody to a database that works.
		is.Exports = slices.Clone(is.Exports)
		for i := range is.Exports {
			is.Exports[i].Blocked = false
		}
	}
}
