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
	"github.com/aggrun/aggrun/pipeline/internal/broker/retry"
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
		if problems.Has(w.problems, isSymptomOfOutage) {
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
	found, err := cfg.findOutage(ctx, slices.Compact(topics))
	if err != nil || ctx.Err() != nil {
		return // The next look will tell.
	}
	for _, w := range affected {
		w.problems.Set(finding.BrokersDown, found...)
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
func (cfg Config) findOutage(ctx context.Context, topics []string) ([]finding.Finding, error) {
	// A ping tries all brokers, whereas another request may fail after trying only those that are down.
	if err := cfg.common.client.Ping(ctx); err != nil {
		if !retry.IsOutage(err) {
			return nil, nil // A broker that refuses us is running.
		}
		return brokersDown("no broker answers at " + strings.Join(cfg.Brokers, ",")), nil
	}
	down, err := cluster.BrokersDown(ctx, cfg.common.cluster, topics)
	switch len(down) {
	case 0:
		return nil, err
	case 1:
		return brokersDown("broker " + down[0] + " is down or cannot be reached"), nil
	}
	return brokersDown("brokers " + words.List(down, 5) + " are down or cannot be reached"), nil
}

func brokersDown(cause string) []finding.Finding {
	return []finding.Finding{finding.Problem(finding.BrokersDown, "Results are delayed, because %s.", cause).CausedBy(cause).
		Do("Start these brokers, or repair the network. The pipeline then continues by itself.")}
}

// isSymptomOfOutage reports whether brokers that are down would explain a finding. Its error alone cannot tell, because
// a record that is cut short gives the same error as a connection that is.
func isSymptomOfOutage(f finding.Finding) bool {
	switch f.Code {
	case finding.CommitStalled, finding.ShardStalled, finding.EndOffsetsUnknown, finding.WritesFailing:
		return true
	case finding.PipelineWaiting, finding.GroupRejoined, finding.TopicsUnusable, finding.DiscoveryFailed, finding.StageBehind,
		finding.StateBlocked, finding.SnapshotsFailing, finding.RevisionFailed, finding.ExportBlocked:
		// These have other causes too, such as a missing permission, so the error among their attributes decides.
		return slices.ContainsFunc(f.Attrs, func(attr any) bool {
			err, isError := attr.(error)
			return isError && retry.IsOutage(err)
		})
	}
	return false
}

// hideSymptoms moves the symptoms out of the problems of a pipeline whose brokers are known to be down. A blocked export
// is dropped altogether, because its alert would send somebody to a database that works.
func (w *watch) hideSymptoms(is *status.Pipeline) {
	has := func(code finding.Code) bool {
		return slices.ContainsFunc(is.Problems, func(p problems.Problem) bool { return p.Code == code })
	}
	if !has(finding.BrokersDown) {
		return
	}
	all := is.Problems
	is.Problems = problems.ActiveExcept(w.problems, isSymptomOfOutage)
	is.Symptoms = slices.DeleteFunc(all, func(p problems.Problem) bool { return has(p.Code) || p.Code == finding.ExportBlocked })
	if !has(finding.ExportBlocked) {
		is.Exports = slices.Clone(is.Exports)
		for i := range is.Exports {
			is.Exports[i].Blocked = false
		}
	}
}
