package backfill

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file tells an earlier stage whose id has changed from two pipelines that share a sink. An earlier stage is a
// pipeline whose sink this one reads, its results are the inputs (stages.go), and their writer is the id in their header.
//
// Say that hours was renamed to hourly, and that a backfill of hourly has replaced the results of hours. Only the new ones
// must count. But if the two are pipelines for two regions, their results add up. Which pipelines are loaded does not show
// the difference, because pipelines that share a sink are never loaded together. The sink does show it:
//
//   - The successor has a result with the label RewritesWindow in a window of which it has no original, so the label
//     speaks of the results of another writer. An original is a result that was written into a window without results.
//   - The workers of the successor have begun after the last window that those of the predecessor have written.
//
// All inputs of such a window are treated as those of the successor. So they replace each other, and the groups that only
// the predecessor has are leftovers (stageleftovers.go). In any other window the writers are kept apart. If one of them has
// rewritten a result whose key another has too, the window carries windows-uncertain.
//
// Times are nanoseconds since the epoch.

// shardWriter is one shard of a pipeline that writes to a topic.
type shardWriter struct{ topic, writer, shard string }

// liveWindows has the times at which the first and the last window close that the workers of a shard have written.
type liveWindows struct{ firstCloses, lastCloses int64 }

// noteLiveWindow takes note of a scanned result, whether it is in the run's windows or not.
func (s *inputReader) noteLiveWindow(r *kgo.Record, in *input) {
	if in.version.Replaces {
		return
	}
	writer := cluster.WriterOf(r)
	closes, _ := records.WindowEnd(r, writer)
	id := shardWriter{topic: r.Topic, writer: writer, shard: records.ShardOf(r)}
	known, isKnown := s.liveWindows[id]
	if !isKnown {
		known = liveWindows{firstCloses: closes, lastCloses: closes}
	}
	s.liveWindows[id] = liveWindows{firstCloses: min(known.firstCloses, closes), lastCloses: max(known.lastCloses, closes)}
}

// contribution says what one writer has written in one window.
type contribution struct{ hasOriginal, hasRewrite bool }

// joinRenamedWriters moves the inputs of a predecessor into the windows of its successor.
func (s *inputReader) joinRenamedWriters() {
	contributions := map[*inputWindow]contribution{}
	for i := range s.inputs {
		in := &s.inputs[i]
		c := contributions[in.window]
		switch {
		case in.isTombstone, in.label == stream.AddsToWindow:
		case in.isRewrite():
			c.hasRewrite = true
		default:
			c.hasOriginal = true
		}
		contributions[in.window] = c
	}

	byBounds := map[inputWindow][]*inputWindow{} // the windows that differ only in their writers
	for window := range contributions {
		bounds := inputWindow{topic: window.topic, shard: window.shard, start: window.start, closes: window.closes}
		byBounds[bounds] = append(byBounds[bounds], window)
	}
	successors := map[*inputWindow]*inputWindow{}
	for _, windows := range byBounds {
		successor := s.successorAmong(windows, contributions)
		for _, window := range windows {
			successors[window] = cmp.Or(successor, window)
		}
	}
	for i := range s.inputs {
		in := &s.inputs[i]
		in.window = successors[in.window]
	}
}

// successorAmong returns the one of some windows with the same bounds whose writer has taken over from all the others, or
// nil if there is none.
func (s *inputReader) successorAmong(windows []*inputWindow, contributions map[*inputWindow]contribution) *inputWindow {
	originals := 0
	for _, window := range windows {
		if contributions[window].hasOriginal {
			originals++
		}
	}
	if originals > 1 {
		return nil // The sink is shared, and it is not known which of its writers was renamed.
	}
	slices.SortFunc(windows, func(a, b *inputWindow) int { return cmp.Compare(a.writer, b.writer) })
	for _, window := range windows {
		c := contributions[window]
		hasNotPreceded := func(other *inputWindow) bool { return other != window && !s.hasPreceded(other, window) }
		if c.hasRewrite && !c.hasOriginal && !slices.ContainsFunc(windows, hasNotPreceded) {
			return window
		}
	}
	return nil
}

// hasPreceded reports whether the workers of one window's writer had stopped where those of another's began, as far as
// the scan has seen either.
func (s *inputReader) hasPreceded(former, present *inputWindow) bool {
	ofFormer, formerHasRun := s.liveWindows[shardWriter{former.topic, former.writer, former.shard}]
	ofPresent, presentHasRun := s.liveWindows[shardWriter{present.topic, present.writer, present.shard}]
	return !formerHasRun || !presentHasRun || ofFormer.lastCloses < ofPresent.firstCloses
}

// warnOfRivals gives windows-uncertain to a rewritten result if another writer has one with the same key and window, which
// it may have been meant to replace. standing has the versions of that result which count, from all writers.
func (s *inputReader) warnOfRivals(standing []*input) {
	for _, in := range standing {
		isRival := func(other *input) bool { return other.window.writer != in.window.writer && other.keyHash == in.keyHash }
		if in.isRewrite() && slices.ContainsFunc(standing, isRival) {
			s.warnOfUncertain(in)
		}
	}
}

// notePredecessor remembers the writer of a leftover if it is a former id of the earlier stage.
func (s *inputReader) notePredecessor(leftover *input) {
	writer := leftover.writtenIn.writer
	isLoaded := slices.ContainsFunc(s.writers, func(p *planner.Plan) bool { return p.Spec.Identity() == writer })
	hasSuccessor := leftover.window != leftover.writtenIn
	if hasSuccessor || leftover.isHandedOver && !isLoaded {
		s.found.predecessors[writer] = true
	}
}

// predecessorAdvice says how to withdraw the leftovers that an earlier stage has written under former ids. It is "" if
// there are none.
func (in *stageInputs) predecessorAdvice() string {
	advice := ""
	for _, id := range slices.Sorted(maps.Keys(in.predecessors)) {
		advice += " Some of the leftovers were written under the former id " + id + ", and a pipeline withdraws only its " +
			"own results. To withdraw them, backfill that stage once with `id: " + id + "` in a copy of the spec."
	}
	return advice
}
