package preflight

import (
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// checkMovedKeys refuses topics that have got partitions since the group's last commits, if that moves groups
// between shards. A worker that notices new partitions stops before it commits them, so they show here.
func (c *check) checkMovedKeys(all Topics) {
	if c.report.Origin.AcceptOffsets || c.Backfill {
		return
	}
	for _, a := range all {
		if c.Running != nil && !c.Running.Excluded.Has(a.Name) {
			continue // it is new
		}
		had, read := 0, false
		for _, id := range a.Partitions {
			if c.report.Commits.Has(id) || c.report.Origin.Present[id] {
				had, read = max(had, int(id.ID)+1), read || c.hasRead(id)
			}
		}
		if err := c.plan.CheckPartitions(a.Name, had, len(a.Partitions)); err != nil && read {
			a.Err = withCode(finding.KeysMoved, "shard", &located{err})
		}
	}
}

// hasRead reports whether the group may have read a record of a partition. Until it has, no key has a window, and
// partitions without a commit may only wait for the first one of another worker.
func (c *check) hasRead(id stream.Partition) bool {
	commit := c.report.Commits[id]
	k, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
	return c.report.Commits.Has(id) && (err != nil || k.Largest != stream.None)
}
