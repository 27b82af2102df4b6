package preflight

import (
	"context"
	"errors"
	"time"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/twmb/franz-go/pkg/kerr"
)

// leastStateRetention is what a state topic needs: state in use is written again after one day.
const leastStateRetention = 48 * time.Hour

// checkState checks the state topic of a pipeline that cannot run without it.
func (c *check) checkState(ctx context.Context) error {
	if c.Backfill || !planner.Open(c.plan).Carries {
		return nil
	}
	name := planner.StateTopic(c.Group)
	c.report.State = name
	missing, errs := c.cluster.Missing(ctx, []string{name})
	switch absent := missing[name]; {
	case retry.Denied.Has(errs[name]):
		return cluster.Denied(kerr.TopicAuthorizationFailed, "use the state topic "+name+" (aggrun acls prints what is needed)")
	case errs[name] != nil:
		return errs[name]
	case absent == nil:
		return c.checkStateSettings(name, c.cluster.Settings(ctx, []string{name})[name])
	case !errors.Is(absent, kerr.UnknownTopicOrPartition):
		return cluster.Denied(absent, "describe topic "+name)
	case !c.plan.Spec.Sink.Create:
		return c.refuse(finding.StateTopic, "sink.create", stopf(finding.StateTopic, "", "the pipeline keeps state in topic %s, which does not exist: "+
			"create it with one partition and retention.ms=1209600000 (14 days), or set sink.create: true", name))
	}
	c.report.CreateState = true
	return nil
}

func (c *check) checkStateSettings(name string, s cluster.Settings) error {
	if kept, limited := s.Retention(); limited && kept < leastStateRetention {
		return c.refuse(finding.StateTopic, "", stopf(finding.StateTopic, "", "the pipeline keeps state in topic %s, whose retention.ms is %d, less than two days: state that is in use would be removed; run %s",
			name, kept.Milliseconds(), cluster.AlterCommand(name, cluster.RetentionMS, "1209600000")))
	}
	return s.Err
}
