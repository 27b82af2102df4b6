package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file passes warnings (warnings.go) from one window size to another that is new, or has no results yet.

// warnOfSizesWithoutResults extends warnOfEarlierResults to the sizes whose sinks are still empty. During its first month,
// a monthly rollup looks like a new pipeline, but the results of the days show that it is not.
func (sizes Sizes) warnOfSizesWithoutResults(pos *Position, o Origin) {
	if pos.Committed {
		return
	}
	clock := o.latestClock(Bounds{End: pos.End})
	for i, size := range pos.Sizes() {
		if _, startsOver := o.StartsOver[sizes[i].Sink(pos.Topic)]; startsOver || size.Takeover != nil {
			continue
		}
		for k, other := range pos.Sizes() {
			if sizes[k].followsResults(other, o) {
				sizes[i].shareDoubts(size, other, clock)
			}
		}
	}
}

// shareDoubts warns a position of what another size of its partition has lost together with the commits.
func (r Rules) shareDoubts(pos, other *Position, clock int64) {
	r.warnBefore(pos, stream.WindowsUncertain, clock)
	losesSeries := r.Carry.Mark != 0 && other.Takeover != nil
	if losesSeries {
		r.warnBefore(pos, stream.WindowsUncertain, warned.Later(clock, r.Carry.LeadIn.Reach))
	}
	ranges, _ := other.Checkpoint.Warned()
	if slices.ContainsFunc(ranges, func(w warned.Range) bool { return w.Warning.Has(stream.RepeatsMissed) }) {
		r.warnOfRepeats(pos, clock)
	}
}

// inheritedWarnings returns the section with which a new rollup begins. It has those warnings of the first size, whose
// checkpoint is k, that are about records which the rollup cannot read either.
func inheritedWarnings(k *Checkpoint) string {
	stored, _ := warned.DecodeSection(k.Sections[SectionWarnings])
	ranges := stored.All()
	inherited := stream.StartEstimated | stream.InputBeginsLater | stream.WindowsPartial | stream.FutureRecords
	if k.mayFollowEarlierTopic() {
		inherited |= stream.BegunByOlderRelease
	}
	ranges.Drop(^inherited)
	return warned.Section{Settled: ranges, DeletedBefore: stored.DeletedBefore}.Encode()
}
