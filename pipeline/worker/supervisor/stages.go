package supervisor

import (
	"context"
	"log/slog"
	"slices"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file connects the pipelines that read each other's results. Under --until-end, such a pipeline starts only when
// the earlier ones have finished, so that it finds all their results.

// runOrder lists the pipelines of one call of Run, some of which may read the results of others.
type runOrder []*running

// await waits until the pipelines whose results m reads have ended. Pipelines that read each other's results do not
// wait for each other. await returns a Stop if an upstream pipeline has failed, because m would otherwise close its
// windows without the results that are still missing.
func (s runOrder) await(ctx context.Context, m *running) error {
	for _, earlier := range s {
		if earlier == m || !follows(m.plan, earlier.plan) || s.leads(m, earlier, map[*running]bool{}) {
			continue
		}
		select {
		case <-earlier.done:
			if earlier.err != nil {
				return stream.Stopf("it was not started, because it reads the results of pipeline %s, which has failed", earlier.plan.Spec.Name)
			}
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// leads reports whether reader reads results of writer, directly or through others.
func (s runOrder) leads(writer, reader *running, seen map[*running]bool) bool {
	seen[reader] = true
	return slices.ContainsFunc(s, func(other *running) bool {
		return follows(reader.plan, other.plan) && (other == writer || !seen[other] && s.leads(writer, other, seen))
	})
}

// follows reports whether plan names a source topic that other writes. Only exact names count, because a glob never
// matches a topic that a pipeline writes.
func follows(plan, other *planner.Plan) bool {
	return slices.ContainsFunc(plan.NamedTopics(), other.Writes)
}

// followedSinks returns the source topics of a plan whose watermarks come from the commits of other pipelines.
func (cfg Config) followedSinks(plan *planner.Plan) []string {
	var topics []string
	for _, link := range stages.Followed(plan, cfg.writers()) {
		topics = append(topics, link.Topic)
	}
	return topics
}

// sinksWithFollowers returns the sinks of a plan from whose commits other pipelines take their watermarks.
func (cfg Config) sinksWithFollowers(plan *planner.Plan) []string {
	var topics []string
	for _, reader := range cfg.writers() {
		if follows(reader, plan) {
			topics = append(topics, cfg.followedSinks(reader)...)
		}
	}
	return slices.DeleteFunc(topics, func(topic string) bool { return !plan.Writes(topic) })
}

// firstStagesOf returns a function that looks once at the pipelines whose results the plan reads, for a backfill or a
// revision run.
func (cfg Config) firstStagesOf(plan *planner.Plan) func(context.Context) (backfill.FirstStages, error) {
	return func(ctx context.Context) (backfill.FirstStages, error) {
		loaded := cfg.writers()
		follower := stages.NewFollower(plan, loaded, true)
		_, standings, err := cfg.common.cluster.FollowStages(ctx, follower, cfg.GroupOf, cfg.Timing.Discover, cluster.NewClock())
		return backfill.FirstStages{Standings: standings, Untiled: stages.Untiled(plan, loaded)}, err
	}
}

// awaitLastResults waits until the last transactions of the earlier stages can be read. Kafka completes a transaction
// partition by partition, so its offsets can be visible before its results are, and the run would stop short of these.
// An error is left to the checks at the start of the pipeline, and results that cannot be read wait for the next run.
func (cfg Config) awaitLastResults(ctx context.Context, plan *planner.Plan) {
	quiet := slog.New(slog.DiscardHandler)
	_, _ = cfg.common.cluster.StableBounds(ctx, cfg.followedSinks(plan), cfg.Timing.Transaction, quiet)
}
