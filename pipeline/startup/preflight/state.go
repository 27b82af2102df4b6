package preflight

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// leastStateRetention is what a state topic needs: state in use is written again after one day.
const leastStateRetention = 48 * time.Hour

// checkState checks the state topic of a pipeline that cannot run without it. If only some of its topics
// need it, these are excluded, and do not hold up the others.
func (c *check) checkState(ctx context.Context) error {
	usable, carries := c.report.Topics.Usable(), c.plan.Carries
	expiring := usable.where(func(a *Topic) bool { return a.Expires > 0 })
	if c.Backfill || !c.plan.UsesState() {
		return nil
	}
	if _, err := c.commits(ctx); err != nil { // first, so that what they point to is within the offsets found below
		return err
	}
	name := planner.StateTopic(c.Group)
	if !carries && len(expiring) == 0 {
		c.glanceAtState(ctx, name)
		return nil
	}
	err := c.findStateTopic(ctx, name)
	if cluster.IsStop(err) && !carries && (c.Running != nil || len(expiring) < len(usable)) {
		for _, a := range expiring {
			a.refuse(stopf(finding.StateTopic, "", "%s, so its open windows need snapshots: %v", a.Keeps(), err))
		}
		c.settle()
		return nil
	}
	if c.report.State = name; len(expiring) > 0 {
		f := finding.New(finding.SnapshotsRequired, "Restarts rely on snapshots of the open windows in topic %s, because "+
			"the retention of %s (%s) does not leave a safe margin for rereading their records. This is normal for long "+
			"windows. Workers must not be down for longer than that retention, or than the brokers' "+
			"offsets.retention.minutes (7 days by default), or than the state topic's retention minus a day.",
			name, named("topic", expiring.Names()), words.Duration(expiring[0].Expires))
		c.warn("window", f.With("topics", words.Few(expiring.Names()), "retention", expiring[0].Expires, "state_topic", name))
	}
	if wrong, ok := errors.AsType[*coded](err); ok {
		return c.refuse(wrong.code, wrong.path, err)
	}
	return err
}

// glanceAtState notes the offsets of a state topic that the pipeline can do without, if the group has no offsets.
// Then they show whether it has run before.
func (c *check) glanceAtState(ctx context.Context, name string) {
	if c.Running != nil || len(c.commitsOf(c.report.Topics)) > 0 {
		return
	}
	if missing, errs := c.cluster.Missing(ctx, []string{name}); missing[name] == nil && errs[name] == nil {
		_ = c.findExtent(ctx, name) // it may be denied to us
	}
}

// findStateTopic notes the offsets of the state topic, or that it is to be created.
func (c *check) findStateTopic(ctx context.Context, name string) error {
	missing, errs := c.cluster.Missing(ctx, []string{name})
	switch absent := missing[name]; {
	case retry.Denied.Has(errs[name]):
		return cluster.Denied(kerr.TopicAuthorizationFailed, "use the state topic "+name+" (`"+c.Commands.ACLs()+"` lists the required ACLs)")
	case errs[name] != nil:
		return errs[name]
	case absent == nil:
		return c.checkStateTopic(ctx, name)
	case !errors.Is(absent, kerr.UnknownTopicOrPartition):
		return cluster.Denied(absent, "describe topic "+name)
	case !c.plan.Spec.Sink.Create:
		return stopf(finding.StateTopic, "sink.create", "the pipeline keeps state in topic %s, which does not exist. "+
			"Create it with one partition and retention.ms=1209600000 (14 days), or write `create: true` in the sink. "+
			"If the cluster caps retention, two days are enough", name)
	}
	if err := c.checkNewStateTopic(ctx, name); err != nil {
		return err
	}
	c.report.CreateState, c.report.Origin.State = true, &state.Extent{}
	return nil
}

func (c *check) checkStateTopic(ctx context.Context, name string) error {
	s := c.cluster.Settings(ctx, []string{name})[name]
	if kept, limited := s.Retention(); limited && kept < leastStateRetention {
		return stopf(finding.StateTopic, "", "the pipeline keeps state in topic %s, whose retention.ms is %d, "+
			"less than two days. Kafka would remove state that is still in use. To fix that, run `%s`, or set "+
			"the longest retention that the cluster allows",
			name, kept.Milliseconds(), c.Commands.AlterTopic(name, cluster.RetentionMS+"=1209600000"))
	}
	if policy := s.Value[cluster.CleanupPolicy]; s.Compacted() {
		return stopf(finding.StateTopic, "", "the pipeline keeps state in topic %s, which is compacted "+
			"(cleanup.policy=%s). Kafka would remove parts of the state that are still in use. To fix that, run `%s`",
			name, policy, c.Commands.AlterTopic(name, cluster.CleanupPolicy+"=delete"))
	}
	return cmp.Or(s.Err, c.findExtent(ctx, name))
}

func (c *check) findExtent(ctx context.Context, name string) error {
	bounds, err := c.cluster.Bounds(ctx, []string{name})
	b := bounds[stream.Partition{Topic: name}]
	c.report.Origin.State = &state.Extent{Start: b.Start, End: b.End.High}
	return err
}
