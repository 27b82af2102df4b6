package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file takes care that the timestamp of a result is that of its window. A broker may be
// configured to replace timestamps by the time at which it appends a record. Whoever aggregates
// the results further would then find those of minutes in one window.

// The setting that decides about timestamps, and its values.
const (
	timestampType = "message.timestamp.type"
	createTime    = "CreateTime"
	logAppendTime = "LogAppendTime"
)

// createKeepingTimes creates topics that keep timestamps, unless their settings say otherwise, and
// returns the error of each. A cluster may not let this be set; then it decides.
func (r *run) createKeepingTimes(ctx context.Context, topics []kmsg.CreateTopicsRequestTopic) map[string]error {
	errs := r.admin.create(ctx, keepingTimes(topics))
	refused := slices.DeleteFunc(slices.Clone(topics), func(t kmsg.CreateTopicsRequestTopic) bool {
		return !errors.Is(errs[t.Topic], kerr.InvalidConfig) && !errors.Is(errs[t.Topic], kerr.PolicyViolation)
	})
	if len(refused) > 0 {
		maps.Copy(errs, r.admin.create(ctx, refused))
	}
	return errs
}

func keepingTimes(topics []kmsg.CreateTopicsRequestTopic) []kmsg.CreateTopicsRequestTopic {
	topics = slices.Clone(topics)
	for i := range topics {
		t := &topics[i]
		if slices.ContainsFunc(t.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == timestampType }) {
			continue
		}
		keep, value := kmsg.NewCreateTopicsRequestTopicConfig(), createTime
		keep.Name, keep.Value = timestampType, &value
		t.Configs = append(slices.Clip(t.Configs), keep)
	}
	return topics
}

// warnOfTimes tells of topics whose timestamps are the broker's: sinks that were there before,
// and sources whose records have no other event time.
func (r *run) warnOfTimes(ctx context.Context) {
	var sinks, sources []string
	for _, topic := range r.topics.names() {
		sinks = append(sinks, r.plan.Sink(topic))
		if !r.timed(topic) {
			sources = append(sources, topic)
		}
	}
	slices.Sort(sinks)
	sinks = slices.Compact(sinks)
	if r.plan.Spec.Sink.Config[timestampType] == logAppendTime {
		sinks = nil
	}
	found := r.settings(ctx, slices.Concat(sinks, sources))
	replaced := func(names []string) []string {
		return slices.DeleteFunc(names, func(name string) bool { return found[name].value[timestampType] != logAppendTime })
	}
	if sinks = replaced(sinks); len(sinks) > 0 {
		r.log.Warn("the broker replaces the timestamps of results by the time at which it writes them (message.timestamp.type=LogAppendTime): "+
			"who reads these sinks sees results in the wrong windows", "sinks", sinks, "command", alterCommand(sinks[0], timestampType, createTime))
	}
	if sources = replaced(sources); len(sources) > 0 {
		r.log.Info("event time is when the broker wrote a record (message.timestamp.type=LogAppendTime); "+
			"if a field has the time of the measurement, name it in source.time", "topics", sources)
	}
}
