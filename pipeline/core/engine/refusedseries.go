package engine

import (
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// allowForRefusedSeries is called once a partition is restored. The former default of max_groups may have refused every
// sample of a meter. After the upgrade, that meter would look new to the carry, and its first reading could count in full
// as growth. So if the limit may have been reached, the carry no longer claims to have seen all series, as at a first start.
func (s *shard) allowForRefusedSeries(p *partition, pos *checkpoint.Position) {
	if s.keeper == nil || !s.plan.CountsFirstSamples() || !pos.AdmitsMoreGroups() {
		return
	}
	table := s.keeper.table
	var seesAllFrom int64
	switch {
	case p.MostGroups() >= specfields.FormerMaxGroups:
		// The snapshot has a full pane. The refused series get up to a day to send their next samples.
		seesAllFrom = pos.Checkpoint.Largest + min(s.plan.MaxGap, 24*60*checkpoint.Minute)
	case len(table.Series()) >= specfields.FormerMaxGroups && table.First() != stream.None:
		seesAllFrom = s.committedThrough
	default:
		return
	}
	table.Discard() // Keep must not make the changes of an aborted commit permanent.
	table.Begin(max(table.First(), seesAllFrom))
	table.Keep()
}
