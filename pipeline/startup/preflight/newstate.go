package preflight

import (
	"cmp"
	"context"
	"maps"
	"strconv"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/state"
)

// This file chooses the settings of a new state topic, on a cluster whose policy may cap the retention of topics.
//
// Workers write all state that is in use again once a day, so the retention has nothing to do with the length of the
// windows. It only limits how long all workers may be down. With a retention of 3 days, state that was written 23 hours
// before the workers stopped is kept for another 49 hours. A worker that comes later and needs that state stops with an
// error, so a short retention cannot make a result wrong.

const (
	// usualStateRetention is twice as long as brokers keep the offsets of an empty consumer group by default.
	usualStateRetention = 14 * day
	// ampleStateRetention is the shortest retention with which state lasts as long as those offsets.
	ampleStateRetention = 7*day + time.Duration(state.Refresh)
)

// StateConfigsToTry returns the settings to try for a new state topic, the best first. The later ones have the
// retention periods that services commonly allow, and the last ones leave the retention to the cluster.
func StateConfigsToTry() []map[string]string {
	const clusterDefault = 0
	var all []map[string]string
	for _, retention := range []time.Duration{usualStateRetention, 7 * day, 3 * day, leastStateRetention, clusterDefault} {
		config := map[string]string{cluster.CleanupPolicy: "delete"}
		if retention != clusterDefault {
			config[cluster.RetentionMS] = strconv.FormatInt(retention.Milliseconds(), 10)
		}
		anySize := maps.Clone(config)
		anySize[cluster.RetentionBytes] = "-1"
		all = append(all, anySize, config)
	}
	return all
}

// checkNewStateTopic asks the brokers which state topic they would create. If they do not say, for example because plan
// lacks the permission to create topics, the worker finds out when it creates the topic.
func (c *check) checkNewStateTopic(ctx context.Context, name string) error {
	var refusal error
	for _, config := range StateConfigsToTry() {
		validate := func(replication int) cluster.Settings {
			s, err := c.cluster.ValidateCreation(ctx, name, cluster.NewTopic(1, replication, config))
			s.Err = cmp.Or(err, s.Err)
			return s
		}
		s, _ := TryReplications(ctx, c.cluster, name, c.plan.Spec.Sink.Replication, c.report.MostReplicas(), validate)
		if cluster.RefusesSetting(s.Err) {
			refusal = s.Err
			continue
		}
		if s.Err != nil {
			return ctx.Err()
		}
		warnings, err := JudgeNewStateTopic(name, config, s)
		for _, f := range warnings {
			c.warn("", f)
		}
		return err
	}
	return StateTopicRefused(name, refusal)
}

// StateTopicRefused returns the error for a state topic of which the brokers have refused all StateConfigsToTry.
func StateTopicRefused(name string, refusal error) error {
	return stopf(finding.StateTopic, "", "the pipeline keeps state in topic %s, but the cluster refuses to create it, "+
		"whichever retention aggrun asks for: %s Create the topic yourself as the cluster requires, with one partition "+
		"and a retention of at least two days, or use a cluster or service plan that allows it",
		name, words.Stop(refusal.Error()))
}

// JudgeNewStateTopic returns an error if a new state topic does not keep its records for long enough, and warnings if it
// shortens the outage that the pipeline survives. requested is what was asked for, and reported is what the brokers say
// about the topic, which can differ or be empty.
func JudgeNewStateTopic(name string, requested map[string]string, reported cluster.Settings) (warnings []finding.Finding, err error) {
	s := cluster.Settings{Value: maps.Clone(requested)}
	maps.Copy(s.Value, reported.Value)
	kept, limited := s.Retention()
	if limited && kept < leastStateRetention {
		return nil, stopf(finding.StateTopic, "", "the pipeline keeps state in topic %s, but the cluster limits the "+
			"retention of that topic to %s, less than two days. Kafka would remove state that is still in use. Have the "+
			"limit raised, or use a cluster or service plan that allows a longer retention", name, words.Duration(kept))
	}

	const consequence = "If state that the pipeline needs is removed, the pipeline stops until you accept the loss."
	switch {
	case s.Value[cluster.RetentionMS] == "":
		warnings = append(warnings, finding.New(finding.StateRetention, "The cluster does not let aggrun set the retention "+
			"of the state topic %s, and does not report it. Make sure that it is at least two days, and a day longer "+
			"than the longest time for which no worker runs. %s", name, consequence))
	case limited && kept < ampleStateRetention:
		warnings = append(warnings, finding.New(finding.StateRetention, "The cluster does not allow the usual retention of "+
			"14 days for the state topic %s, so its retention.ms is %d. Do not leave the pipeline without a worker for "+
			"more than %s. %s", name, kept.Milliseconds(), words.Duration(kept-time.Duration(state.Refresh)), consequence))
	}
	if s.Value[cluster.RetentionBytes] != "-1" {
		warnings = append(warnings, finding.New(finding.StateRetention, "The cluster does not allow retention.bytes=-1 for "+
			"the state topic %s. Make sure that its size limit is well above what the pipeline writes to it in a day. %s",
			name, consequence))
	}
	return warnings, nil
}
