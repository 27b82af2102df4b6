package kafka

import (
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/checks/preflight"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file takes care that the timestamp of a result is that of its window. A broker may be
// configured to replace timestamps by the time at which it appends a record. Whoever aggregates
// the results further would then find those of minutes in one window.

// createKeepingTimes creates topics that keep timestamps, unless their settings say otherwise, and
// returns the error of each. A cluster may not let this be set; then it decides.
func (s *shared) createKeepingTimes(ctx context.Context, topics []kmsg.CreateTopicsRequestTopic, validateOnly bool) map[string]error {
	errs := s.create(ctx, keepingTimes(topics), validateOnly)
	refused := slices.DeleteFunc(slices.Clone(topics), func(t kmsg.CreateTopicsRequestTopic) bool { return !refusesSetting(errs[t.Topic]) })
	if len(refused) > 0 {
		maps.Copy(errs, s.create(ctx, refused, validateOnly))
	}
	return errs
}

func keepingTimes(topics []kmsg.CreateTopicsRequestTopic) []kmsg.CreateTopicsRequestTopic {
	topics = slices.Clone(topics)
	for i := range topics {
		t := &topics[i]
		if slices.ContainsFunc(t.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == cluster.TimestampType }) {
			continue
		}
		keep, value := kmsg.NewCreateTopicsRequestTopicConfig(), cluster.CreateTime
		keep.Name, keep.Value = cluster.TimestampType, &value
		t.Configs = append(slices.Clip(t.Configs), keep)
	}
	return topics
}

// warnOfTimestamps warns of new sinks for which the cluster has decided otherwise.
func (r *run) warnOfTimestamps(ctx context.Context, created map[string]cluster.Settings) {
	replacing := slices.DeleteFunc(slices.Sorted(maps.Keys(created)), func(sink string) bool { return created[sink].Value[cluster.TimestampType] != cluster.LogAppendTime })
	if len(replacing) > 0 && r.plan.Spec.Sink.Config[cluster.TimestampType] != cluster.LogAppendTime {
		r.logLines(ctx, []preflight.Line{preflight.ReplacedTimestamps(replacing)})
	}
}
