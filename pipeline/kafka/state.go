package kafka

import (
	"cmp"
	"context"

	"github.com/aggrun/aggrun/pipeline/internal/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/spec"
)

// stateSettings keep state for 14 days, twice as long as brokers keep the offsets of a group without members.
var stateSettings = map[string]string{cluster.CleanupPolicy: "delete", cluster.RetentionMS: "1209600000", "retention.bytes": "-1"}

// CreateStateTopic implements session.Owner.
func (r *run) CreateStateTopic(ctx context.Context) error {
	names := []string{planner.StateTopic(r.group)}
	if missing, errs := r.cluster.Missing(ctx, names); len(missing) == 0 || !r.plan.Spec.Sink.Create {
		return cmp.Or(errs[names[0]], missing[names[0]])
	}
	_, errs := r.createTopics(ctx, names, newSink(spec.Sink{Partitions: 1, Replication: r.plan.Spec.Sink.Replication, Config: stateSettings}))
	r.cluster.AwaitLeaders(ctx, names)
	return errs[names[0]]
}
