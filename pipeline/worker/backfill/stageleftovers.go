package backfill

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file keeps the leftovers of an earlier stage out of the results of this one. An earlier stage is a pipeline whose
// sink this one reads, and its results are the inputs (stages.go). A leftover is a result that its spec no longer yields.
//
// Say that a missing meter is added to a lookup table, and the hours are backfilled without --withdraw. Their sink then
// has the meter under its site, and still under no site. A day of 480 would add up to 720, so it is left as it is.
//
// If one command backfills both stages, the earlier one hands over its leftovers (handover.go). Otherwise only the sink
// can show them. A result with the label RewritesWindow says that its window was written again as a whole. So another
// result of that window and shard is a leftover, unless it is newer, or a backfill of the same spec wrote it and had no
// need to do so again. That misses the leftovers of windows that have no new result, and those which late records
// make under top. The label RewritesChanges plays no part here, because a backfill uses it only where there are no leftovers.
//
// Times are nanoseconds since the epoch.

// series names inputs whose windows share no records unless they have the same length, as hopping windows do.
type series struct {
	topic, writer string
	shard         string // It is "" for sessions, and everyShard for the rewrites of all shards together.
	keyHash       uint64 // It is 0 except for sessions, where each group has its own windows.
}

// rewrites has the standing inputs with the label RewritesWindow. Of those that have the same window, version and
// partition, it needs only the last.
type rewrites struct {
	byWindow map[*inputWindow][]*input
	bySeries map[series][]*input // sorted by the starts of their windows
	longest  int64               // the length of the longest of these windows
}

func rewritesAmong(standing []*input) rewrites {
	all := rewrites{byWindow: map[*inputWindow][]*input{}, bySeries: map[series][]*input{}}
	for _, in := range standing {
		if in.label != stream.RewritesWindow {
			continue
		}
		known := all.byWindow[in.window]
		i := slices.IndexFunc(known, func(other *input) bool {
			return other.version.SpecVersion == in.version.SpecVersion && other.partition == in.partition
		})
		if i < 0 {
			all.byWindow[in.window] = append(known, in)
		} else if in.version.Offset > known[i].version.Offset {
			known[i] = in
		}
		if in.window.isSession {
			all.addToSeries(in, seriesOf(in, ""))
		}
	}
	for window, inputs := range all.byWindow {
		for _, in := range inputs {
			if !window.isSession {
				all.addToSeries(in, seriesOf(in, window.shard))
				all.addToSeries(in, seriesOf(in, everyShard))
			}
		}
	}
	for _, inputs := range all.bySeries {
		slices.SortFunc(inputs, func(a, b *input) int { return cmp.Compare(a.window.start, b.window.start) })
	}
	return all
}

func (all *rewrites) addToSeries(in *input, s series) {
	all.bySeries[s] = append(all.bySeries[s], in)
	all.longest = max(all.longest, in.window.closes-in.window.start)
}

func seriesOf(in *input, shard string) series {
	if in.window.isSession {
		return series{topic: in.window.topic, writer: in.window.writer, keyHash: in.keyHash}
	}
	return series{topic: in.window.topic, writer: in.window.writer, shard: shard}
}

// supersede reports whether the window of an input has been written again without it. That includes windows of another
// length, unless they are spans, which may overlap each other.
func (all *rewrites) supersede(in *input) bool {
	if slices.ContainsFunc(all.byWindow[in.window], in.isLeftOutOf) {
		return true
	}
	switch {
	case in.window.isSpan:
		return false
	case in.window.shard == "": // It may be of any shard.
		return all.supersedeInSeries(in, seriesOf(in, everyShard))
	default:
		return all.supersedeInSeries(in, seriesOf(in, in.window.shard)) || all.supersedeInSeries(in, seriesOf(in, ""))
	}
}

func (all *rewrites) supersedeInSeries(in *input, s series) bool {
	own := in.window
	candidates := all.bySeries[s]
	byStart := func(other *input, start int64) int { return cmp.Compare(other.window.start, start) }
	first, _ := slices.BinarySearchFunc(candidates, own.start-all.longest, byStart)
	for _, rewrite := range candidates[first:] {
		other := rewrite.window
		if other.start >= own.closes {
			break
		}
		isNextHop := !own.isSession && other.start != own.start && other.closes-other.start == own.closes-own.start
		if other.closes > own.start && !isNextHop && in.isLeftOutOf(rewrite) {
			return true
		}
	}
	return false
}

// isLeftOutOf reports whether an input does not belong to the results that were written together with a rewrite of its
// window. Offsets of different partitions cannot be compared, so there it counts as older.
func (in *input) isLeftOutOf(rewrite *input) bool {
	// The results of workers have the version 0, so only the label tells those of a new start from the earlier ones.
	version := in.version.SpecVersion
	isOfSameRun := version == rewrite.version.SpecVersion && (version != 0 || in.label == stream.RewritesWindow)
	isNewer := in.partition == rewrite.partition && in.version.Offset > rewrite.version.Offset
	return !isOfSameRun && !isNewer
}

// noteLeftoverInputs fills in s.found.leftoverTimes, given the inputs that are neither replaced nor withdrawn.
func (s *inputReader) noteLeftoverInputs(standing []*input) {
	all := rewritesAmong(standing)
	for _, in := range standing {
		if in.counts && (in.isHandedOver || all.supersede(in)) {
			sink := s.plan.Sink(in.window.topic)
			s.found.leftoverTimes[sink] = append(s.found.leftoverTimes[sink], in.eventTime)
			s.notePredecessor(in)
		}
	}
	for _, topic := range s.sourceTopics {
		sink := s.plan.Sink(topic)
		s.found.leftoverTimes[sink] = append(s.found.leftoverTimes[sink], s.handover.heldMiddlesIn(topic)...)
	}
	for _, times := range s.found.leftoverTimes {
		slices.Sort(times)
	}
}

// hasLeftoversIn reports whether the window of a result has a leftover of an earlier stage, in any group.
func (in *stageInputs) hasLeftoversIn(r *stream.Result) bool {
	return countBetween(in.leftoverTimes[r.Sink], periodOf(r)) > 0
}
