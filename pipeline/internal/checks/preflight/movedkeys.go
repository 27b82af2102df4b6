package preflight

import (
	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// checkMovedKeys refuses topics that have got partitions since the group's last commits, if that moves groups
// between shards. A worker that notices new partitions stops before it commits them, so they show here.
func (c *check) checkMovedKeys(all Topics) {
	if c.report.Origin.AcceptOffsets || c.Backfill || c.Running != nil {
		return
	}
	for _, a := range all {
		had := 0
		for _, id := range a.Partitions {
			if c.report.Commits.Has(id) || c.report.Origin.Present[id] {
				had = max(had, int(id.ID)+1)
			}
		}
		if err := planner.Open(c.plan).CheckPartitions(a.Name, had, len(a.Partitions)); err != nil {
			a.Err = withCode(finding.KeysMoved, "shard", err)
		}
	}
}
