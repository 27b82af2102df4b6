package kafka

import (
	"context"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
)

// CreateStateTopic implements member.Owner. The topic is for snapshots that the pipeline can do without, or replaces
// one that was deleted while the pipeline ran, so it is better than none however short its retention is.
func (r *run) CreateStateTopic(ctx context.Context) error {
	_, _, err := r.createStateTopic(ctx)
	return err
}

// createNeededStateTopic creates a state topic on which the pipeline depends, and checks what it has got. The report may
// not have foreseen that, because some services do not validate a creation, or change its settings without an error.
func (r *run) createNeededStateTopic(ctx context.Context, report *preflight.Report) error {
	requested, settings, err := r.createStateTopic(ctx)
	if err != nil || requested == nil {
		return err
	}
	warnings, err := preflight.JudgeNewStateTopic(report.State, requested, settings)
	foreseen := slices.ContainsFunc(report.Log, func(f finding.Finding) bool { return f.Code == finding.StateRetention })
	if !foreseen {
		preflight.Tell(r.problems, warnings)
	}
	return err
}

// createStateTopic creates the state topic with the best settings that the cluster allows. It returns those that it has
// requested, which are nil if the topic was already there, and those that the topic then has.
func (r *run) createStateTopic(ctx context.Context) (requested map[string]string, settings cluster.Settings, err error) {
	name := planner.StateTopic(r.group)
	names := []string{name}
	missing, errs := r.cluster.Missing(ctx, names)
	if len(missing) == 0 {
		return nil, settings, errs[name]
	}
	if !r.plan.Spec.Sink.Create {
		return nil, settings, fmt.Errorf("the state topic %s has to be created by hand, because sink.create is false: %w",
			name, missing[name])
	}
	for _, config := range preflight.StateConfigsToTry() {
		created, errs := r.createTopics(ctx, names, cluster.NewTopic(1, r.plan.Spec.Sink.Replication, config))
		err = errs[name]
		if cluster.RefusesSetting(err) {
			continue
		}
		if err == nil {
			r.cluster.AwaitLeaders(ctx, names)
		}
		return config, created[name], err
	}
	return nil, settings, preflight.StateTopicRefused(name, err)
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
