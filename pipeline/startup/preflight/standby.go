package preflight

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
)

// This file tries a new version on recent records before it joins its group. There it would get all
// shards, and what it has set aside is not read again when the spec is fixed.

// StandBy is the refusal of a version that can use no recent record. It passes when such a record comes.
type StandBy struct {
	error
	path string // in the spec
}

func (s *StandBy) Unwrap() error { return s.error }

// recentRecords is about how many records of a source are tried if its very last ones are of no use.
const recentRecords = 1000

// tryRecent makes a new version stand by if it would spoil a source that is used now, or has no source
// that it can use. It warns if a changed where leaves out all recent records.
func tryRecent(ctx context.Context, c *check, usable Topics) error {
	deployed := replaced(c, usable)
	if deployed == nil || c.report.Refusal != nil || c.logged >= 0 {
		return nil //nolint:nilerr // a refusal is in the report, and is no failure of the check
	}
	var used bool
	var spoiled, useless *StandBy
	for i := range c.plan.Spec.Sources {
		topics := usable.where(func(a *Topic) bool { return a.Source == i })
		o, bad, err := trySource(ctx, c, topics)
		switch {
		case err != nil:
			return err
		case o.Used > 0:
			used = true
		case bad && wasUsed(c, topics):
			spoiled = standBy(ctx, c, topics[0], o)
		case bad:
			useless = standBy(ctx, c, topics[0], o)
		case o.Filtered > 0 && c.source(topics[0]).Where != "" && slices.Contains(c.plan.Fingerprint.Changed(deployed.Fingerprint), specfields.HashWhere):
			c.report.Filtering = true
			source := c.source(topics[0])
			f := finding.New(finding.NoResults, "The where condition (%s) filters out every recent record (%d checked). "+
				"This version of the spec still takes over, but writes no results for this source until a record matches. "+
				"Check the condition.", source.Where, o.Records())
			c.warn(source.Path+".where", f.With("where", source.Where, "records", o.Records()))
		}
	}
	if spoiled == nil && !used {
		spoiled = useless
	}
	if spoiled == nil {
		return nil
	}
	return c.refuse(finding.StandingBy, spoiled.path, spoiled)
}

// replaced returns a checkpoint of the version that this one would replace. It returns nil if there is
// none, or if that takes the same records. Topics that are no longer read keep the commits of earlier
// versions, so they count only if the topics are all new.
func replaced(c *check, usable Topics) (deployed *checkpoint.Checkpoint) {
	commits := c.commitsOf(usable)
	if len(commits) == 0 {
		commits = c.report.Commits
	}
	for _, commit := range commits {
		k, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		switch {
		case err != nil:
		case !k.TakesOtherRecords(c.plan.Fingerprint, c.plan.Settings):
			return nil
		case deployed == nil || k.CommittedThrough > deployed.CommittedThrough:
			deployed = &k
		}
	}
	return deployed
}

// wasUsed reports whether the group has had a record of the topics that was not bad.
func wasUsed(c *check, topics Topics) bool {
	return slices.ContainsFunc(topics.partitions(), func(id stream.Partition) bool {
		k, err := checkpoint.DecodeCheckpoint(c.report.Commits[id].Metadata, c.report.Commits[id].Offset)
		return err == nil && k.Largest != stream.None
	})
}

// trySource tries the recent records of a source's topics. bad reports that none is used, and that where
// is not the reason.
func trySource(ctx context.Context, c *check, topics Topics) (o *localrun.Outcome, bad bool, err error) {
	c.readTails(ctx, topics)
	var recent []localrun.Topic
	for _, a := range topics {
		recent = append(recent, localrun.Topic{Name: a.Name, Partitions: len(a.Partitions), Records: a.Last()})
	}
	if o, err = try(ctx, c, c.plan, recent); err != nil || o.Used > 0 || len(topics) == 0 {
		return o, false, err
	}
	tails := c.cluster.Tails(ctx, topics.Names(), int64(recentRecords/len(topics)))
	for i, a := range topics {
		if err := tails[a.Name].Err; err != nil && !cluster.IsStop(err) { // the worker reports the others
			return nil, false, err
		}
		recent[i].Records = tails[a.Name].Records
	}
	if o, err = try(ctx, c, c.plan, recent); err != nil || o.Used > 0 || o.Bad == 0 {
		return o, false, err
	}
	if o.Bad > o.Filtered {
		return o, true, nil
	}
	bad, err = badWithoutWhere(ctx, c, topics[0].Source, recent)
	return o, bad, err
}

// badWithoutWhere tells a spec that spoils the few records which pass its where from one that lets none
// pass, in a topic that has a few bad ones anyway.
func badWithoutWhere(ctx context.Context, c *check, source int, recent []localrun.Topic) (bool, error) {
	p := c.plan.Spec
	p.Sources = slices.Clone(p.Sources)
	p.Sources[source].Where = ""
	unfiltered, err := planner.Compile(p, planner.Options{})
	if err != nil {
		return false, nil //nolint:nilerr // then nothing speaks against the version
	}
	o, err := try(ctx, c, unfiltered, recent)
	return err == nil && o.Used == 0 && o.Bad > 0, err
}

// try returns no records if they would stop the pipeline. Then it leaves its group, and the old version goes on.
func try(ctx context.Context, c *check, plan *planner.Plan, recent []localrun.Topic) (*localrun.Outcome, error) {
	serde := c.schemas.TrialOf(plan, slog.New(slog.DiscardHandler))
	o, err := localrun.Run(ctx, plan, localrun.Input{Topics: recent, Serde: serde, Now: time.Now()})
	if cluster.IsUserError(err) {
		return &localrun.Outcome{}, nil
	}
	return o, err
}

func standBy(ctx context.Context, c *check, a *Topic, o *localrun.Outcome) *StandBy {
	path, first := c.source(a).Path, o.FirstBad
	if reason, _ := otherUnit(ctx, c, a); reason != "" {
		path += ".time"
	}
	err := stream.Stopf("this version of the spec can use none of the last %d records, so it does not take "+
		"over from the deployed version. The first bad record is at offset %d of topic %s, partition %d: %s",
		o.Records(), first.Offset, first.Partition.Topic, first.Partition.ID, first.Reason)
	mark := func(f finding.Finding) finding.Finding { return f.QuotingReason(first.Reason) }
	return &StandBy{&quoting{err, mark}, path}
}
