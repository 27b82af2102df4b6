package openwindows

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file says when a change ends the revisions of earlier windows. A worker revises only the windows that were written
// with its own topics, rows, groups and bounds, which are their basis (checkpoint.Basis).

const afterRevisions = "Late records no longer correct them, because a revision would not count the same records in the " +
	"same way. To apply the new spec and any late records to them, run a backfill with --overwrite"

// HasEndedRevisions reports whether some costs already say that the edit of a table ends the revisions.
func HasEndedRevisions(costs []Cost) bool {
	return slices.ContainsFunc(costs, func(c Cost) bool { return c.Code == finding.TableEndsRevisions })
}

// endedRevisions names the windows that the commits and the clock allow to be revised, and the positions no longer do.
func (z size) endedRevisions(commits map[stream.Partition]checkpoint.Committed, start Start) []Cost {
	if z.Spec.Updates.Revise == 0 {
		return nil
	}
	topics := map[string]checkpoint.CommittedTopics{} // by shard
	revisableAfter := map[string]int64{}              // by shard, according to its commits and the clock
	for id, commit := range commits {
		stored, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		if err != nil || commit.Offset < 0 || !start.Reads(id.Topic) {
			continue
		}
		shard := z.Shard(id)
		if topics[shard] == nil {
			topics[shard] = checkpoint.CommittedTopics{}
			revisableAfter[shard] = start.Now - int64(z.Spec.Updates.Revise)
		}
		topics[shard][id.Topic] = true
		revisableAfter[shard] = max(revisableAfter[shard], stored.Basis().Since, stored.Skipped)
	}

	var ended windows
	for _, pos := range z.positions {
		shard := z.Shard(pos.Partition)
		basis := pos.Checkpoint.Basis()
		if topics[shard].HasLostOne(basis.Topics) { // The engine does the same once it has all partitions of the shard.
			basis.Since = max(basis.Since, z.closedOf(pos))
		}
		if after, hasCommits := revisableAfter[shard]; hasCommits {
			ended.add(z.Sink(pos.Topic), after, basis.Since)
		}
	}
	if !ended.exist() {
		return nil
	}
	return []Cost{z.cost(finding.RevisionsEnded, ended, "the change ends the revisions of the %s windows that end by %s. %s",
		z.Spec.Window.Length(), z.moment(ended.through), afterRevisions)}
}

// OfRevisions says from the two specs alone whether a change ends revisions. OfEdits does that for lookup tables.
func OfRevisions(c Change) []Cost {
	z := size{Plan: c.Next}
	w := windows{sinks: c.Sinks}
	mayBeMixed := z.Snapshots.Enabled && c.Difference.KeepsWindows(c.KeepOpen) && c.Difference.FateIfContinued() == checkpoint.Mixed
	switch {
	case c.Old.Spec.Updates.Revise == 0 || z.Spec.Updates.Revise == 0:
		return nil
	case c.OtherBasis || len(c.Left) > 0 && z.Spec.Shard != spec.ShardPartition:
		return []Cost{z.cost(finding.RevisionsEnded, w, "the change ends the revisions of the %s windows that are written "+
			"before the deployment. %s", z.Spec.Window.Length(), afterRevisions)}
	case mayBeMixed:
		return []Cost{z.cost(finding.RevisionsEnded, w, "if the open %s windows continue under both specs, the change ends "+
			"the revisions of these and all earlier ones. %s", z.Spec.Window.Length(), afterRevisions)}
	}
	return nil
}
