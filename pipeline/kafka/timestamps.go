package kafka

import (
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file makes sure that results keep the Kafka timestamp of their window. With message.timestamp.type set to
// LogAppendTime, a broker replaces it by the time of the write. A downstream pipeline would then put results that are
// minutes apart in event time, but were written together, into one window.

// createKeepingTimes creates topics with message.timestamp.type=CreateTime, unless their config sets the type, and
// returns the error of each. If the cluster rejects a config, the topic is created without that setting.
func (s *shared) createKeepingTimes(ctx context.Context, topics []kmsg.CreateTopicsRequestTopic, validateOnly bool) map[string]error {
	errs := s.create(ctx, keepingTimes(topics), validateOnly)
	refused := slices.DeleteFunc(slices.Clone(topics), func(t kmsg.CreateTopicsRequestTopic) bool { return !cluster.RefusesSetting(errs[t.Topic]) })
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

// warnOfTimestamps warns about new sinks that use LogAppendTime although sink.config did not ask for it.
func (r *run) warnOfTimestamps(created map[string]cluster.Settings) {
	replacing := slices.DeleteFunc(slices.Sorted(maps.Keys(created)), func(sink string) bool { return created[sink].Value[cluster.TimestampType] != cluster.LogAppendTime })
	if len(replacing) > 0 && r.plan.Spec.Sink.Config[cluster.TimestampType] != cluster.LogAppendTime {
		preflight.Tell(r.problems, []finding.Finding{preflight.ReplacedTimestamps(r.work.Commands, replacing)})
	}
}
