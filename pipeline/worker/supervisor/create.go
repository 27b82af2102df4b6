package supervisor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file creates the sink topics and the dead-letter topic. Functions that take several topic names return a map
// with the error of each topic that failed.

// visibleLimit is how long to wait for the brokers to report topics that were just created.
const visibleLimit = 30 * time.Second

// creator creates the topics that a pipeline writes, and tells work their settings. Any goroutine may use it.
type creator struct {
	plan *planner.Plan
	work *member.Pipeline
	// sourceReplicas is the largest replication factor of the sources so far. Only apply changes it.
	sourceReplicas atomic.Int64
}

// createSinks creates the sinks and updates topics that a report lists.
func (c *creator) createSinks(ctx context.Context, report *preflight.Report) map[string]error {
	type kind struct {
		size       *planner.Plan
		durability preflight.Durability
	}
	names := report.Create
	var kinds []kind
	alike := map[kind][]string{}
	for _, name := range names {
		k := kind{c.plan.SizeOf(name), report.DurabilityOf(name)}
		if alike[k] == nil {
			kinds = append(kinds, k)
		}
		alike[k] = append(alike[k], name)
	}
	created, errs := map[string]cluster.Settings{}, map[string]error{}
	var warnings []finding.Finding
	for _, k := range kinds {
		settings, failed, found := c.createSinksOf(ctx, k.size.Spec, k.durability, alike[k])
		warnings = append(warnings, found...)
		maps.Copy(created, settings)
		maps.Copy(errs, failed)
	}
	ready := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return errs[name] != nil })
	if len(ready) > 0 {
		message := fmt.Sprintf("Created %s: %s.", words.Plural(len(ready), "sink topic"), words.List(ready, 3))
		c.work.Problems.Info(message, "created", words.Few(ready))
	}
	preflight.Tell(c.work.Problems, warnings)
	c.warnOfTimestamps(created)
	return errs
}

// createSinksOf creates sink and updates topics of one window size, with settings that suit their sources and results. If
// the cluster rejects these settings, it falls back to the cluster's defaults and returns warnings about the consequences.
func (c *creator) createSinksOf(
	ctx context.Context, p spec.Pipeline, d preflight.Durability, names []string,
) (map[string]cluster.Settings, map[string]error, []finding.Finding) {
	templates, err := preflight.SinkTemplatesToTry(ctx, c.work.Cluster, p, d, names)
	if err != nil {
		return nil, cluster.Unanswered(names, err), nil
	}
	settings := map[string]cluster.Settings{}
	errs := map[string]error{}
	missing := slices.Clone(names)
	var warnings []finding.Finding
	for _, t := range templates {
		created, failed := c.createTopics(ctx, missing, cluster.NewTopic(p.Sink.Partitions, t.Replication, t.Config))
		maps.Copy(settings, created)
		for _, name := range missing {
			if t.LessDurable && failed[name] == nil {
				warnings = append(warnings, preflight.LessDurable(name, preflight.DescribeNewSink(p, d), errs[name]))
			}
			errs[name] = failed[name]
		}
		missing = slices.DeleteFunc(missing, func(name string) bool { return !preflight.RefusesTemplate(failed[name]) })
		if len(missing) == 0 {
			break
		}
	}
	for _, name := range names {
		warnings = append(warnings, c.checkNewSink(p, name, settings[name], templates[0].Config)...)
	}
	return settings, errs, warnings
}

// checkNewSink returns warnings if the settings that a new topic actually has will delete or reject results. wanted is
// the config that was requested first.
func (c *creator) checkNewSink(p spec.Pipeline, name string, settings cluster.Settings, wanted map[string]string) []finding.Finding {
	var warnings []finding.Finding
	otherRetention := settings.Value[cluster.RetentionMS] != wanted[cluster.RetentionMS] // the start has checked the wanted one
	if f, found := preflight.ShortLived(c.work.Commands, p.Window, name, settings, true); found && otherRetention {
		warnings = append(warnings, f)
	}
	if f, found := preflight.RefusedByAge(c.work.Commands, preflight.AgesIn(p, c.plan.WritesUpdates(name)), name, settings); found {
		warnings = append(warnings, f)
	}
	if f, found := preflight.CompactedResults(c.work.Commands, name, settings); found {
		warnings = append(warnings, f)
	}
	return warnings
}

// warnOfTimestamps warns about new sinks that use LogAppendTime although sink.config did not ask for it.
func (c *creator) warnOfTimestamps(created map[string]cluster.Settings) {
	replacing := slices.DeleteFunc(slices.Sorted(maps.Keys(created)), func(sink string) bool { return created[sink].Value[cluster.TimestampType] != cluster.LogAppendTime })
	if len(replacing) > 0 && c.plan.Spec.Sink.Config[cluster.TimestampType] != cluster.LogAppendTime {
		preflight.Tell(c.work.Problems, []finding.Finding{preflight.ReplacedTimestamps(c.work.Commands, replacing)})
	}
}

// createDeadLetter creates the dead-letter topic, unless it exists.
func (c *creator) createDeadLetter(ctx context.Context) error {
	name := c.plan.DeadLetter()
	if missing, errs := c.work.Cluster.Missing(ctx, []string{name}); len(missing) == 0 {
		return errs[name] // a topic that exists can be written without permission to describe its settings
	}
	_, err := c.createOwnTopic(ctx, name, -1, nil)
	return err
}

// createOwnTopic creates the dead-letter topic or the state topic, with one partition. asked is like sink.replication.
func (c *creator) createOwnTopic(ctx context.Context, name string, asked int, config map[string]string) (cluster.Settings, error) {
	create := func(replication int) cluster.Settings {
		created, errs := c.createTopics(ctx, []string{name}, cluster.NewTopic(1, replication, config))
		s := created[name]
		s.Err = errs[name]
		return s
	}
	s, warnings := preflight.TryReplications(ctx, c.work.Cluster, name, asked, int(c.sourceReplicas.Load()), create)
	preflight.Tell(c.work.Problems, warnings)
	return s, s.Err
}

// mostCreated limits the number of partitions in one CreateTopics request, because brokers reject very large requests.
const mostCreated = 1000

// topicsAtOnce returns how many topics with the given number of partitions fit into one CreateTopics request.
func topicsAtOnce(partitions int) int { return max(1, mostCreated/max(1, partitions)) }

// createTopics creates those of the named topics that do not exist, using like as the template, and returns the
// settings that the topics then have. It waits for the topics of each request before it sends the next, so that no
// timeout depends on the total number of topics.
func (c *creator) createTopics(ctx context.Context, names []string, like kmsg.CreateTopicsRequestTopic) (map[string]cluster.Settings, map[string]error) {
	missing, errs := c.work.Cluster.Missing(ctx, names)
	settings := map[string]cluster.Settings{}
	for some := range slices.Chunk(names, topicsAtOnce(int(like.NumPartitions))) {
		wanted := slices.DeleteFunc(slices.Clone(some), func(name string) bool { return missing[name] == nil })
		maps.Copy(errs, c.work.Cluster.Create(ctx, wanted, like))
		maps.Copy(settings, c.visible(ctx, slices.DeleteFunc(slices.Clone(some), func(name string) bool { return errs[name] != nil })))
	}
	for name, s := range settings {
		errs[name] = s.Err
		c.work.Learn(name, s)
	}
	return settings, errs
}

// visible waits until the brokers know the topics that were just created, and returns their settings. The wait is
// needed because a new topic reaches the brokers' metadata one broker at a time.
func (c *creator) visible(ctx context.Context, names []string) map[string]cluster.Settings {
	ctx, cancel := context.WithTimeout(ctx, visibleLimit)
	defer cancel()
	all := map[string]cluster.Settings{}
	wait := connect.Backoff{Least: 10 * time.Millisecond, Most: time.Second}
	for len(names) > 0 {
		var unseen []string
		for name, s := range c.work.Cluster.Settings(ctx, names) {
			if all[name] = s; errors.Is(s.Err, kerr.UnknownTopicOrPartition) && ctx.Err() == nil {
				unseen = append(unseen, name)
			}
		}
		if names = unseen; len(names) > 0 {
			wait.Sleep(ctx)
		}
	}
	return all
}
