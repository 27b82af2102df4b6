package kafka

import (
	"context"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/checks/preflight"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// stateSettings is the config of a new state topic. Its retention of 14 days is twice as long as brokers keep the
// offsets of an empty consumer group by default (offsets.retention.minutes).
var stateSettings = map[string]string{cluster.CleanupPolicy: "delete", cluster.RetentionMS: "1209600000", "retention.bytes": "-1"}

// CreateStateTopic implements member.Owner.
func (r *run) CreateStateTopic(ctx context.Context) error {
	names := []string{planner.StateTopic(r.group)}
	missing, errs := r.cluster.Missing(ctx, names)
	if len(missing) == 0 {
		return errs[names[0]]
	}
	if !r.plan.Spec.Sink.Create {
		return fmt.Errorf("the state topic %s has to be created by hand, because sink.create is false: %w",
			names[0], missing[names[0]])
	}
	_, errs = r.createTopics(ctx, names, newSink(spec.Sink{Partitions: 1, Replication: r.plan.Spec.Sink.Replication, Config: stateSettings}))
	if errs[names[0]] == nil {
		r.cluster.AwaitLeaders(ctx, names)
	}
	return errs[names[0]]
}

// withoutState excludes the source topics that need the state topic, after creating it has failed with err. If the
// failure is permanent, the source topics that need no state continue, unless they share a sink with an excluded topic
// that the spec names or that the group has read before. If it is temporary, all topics that share a sink with an
// excluded one wait.
func (r *run) withoutState(report *preflight.Report, err error) {
	usable := report.Topics.Usable()
	spared := func(a *preflight.Topic) bool { return a.Expires == 0 && !planner.Open(r.plan).Carries }
	lasting := cluster.IsStop(err) && slices.ContainsFunc(usable, spared)
	for _, shared := range usable.BySink() {
		for _, a := range slices.DeleteFunc(slices.Clone(shared), spared) {
			if a.Err = err; lasting {
				a.Err = stream.Stopf("%s, so its open windows need snapshots: %v", a.Keeps(), err)
			}
			if !lasting || report.Expects(r.plan, a) {
				shared.Hold()
			}
		}
	}
}
