package checkpoint

import (
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
	"github.com/aggrun/aggrun/spec"
)

// This file completes positions for windows that another topic declares. What these need depends on the
// spans, and from where the spans are read depends on the positions.

// spanKind is the kind of windows that another topic declares.
type spanKind struct{ clockKind }

func (spanKind) followsFromCommittedThrough() bool { return false }

// Spans is what the checkpoint remembers about spans.
func (c *Checkpoint) Spans() spans.State { return spans.StateOf(c.Sections[SectionSpans], c.Skipped) }

// spansText is the aspect of a window that another topic declares.
func spansText(p spec.Pipeline) string {
	s := p.Window.Spans
	bound := func(t spec.TimeField) string {
		return fmt.Sprintf("{%s %s}%s", t.Field, t.Unit, specfields.ZoneText(t))
	}
	text := fmt.Sprintf("from %q %s %s %q %s %v %t %t", s.Topic(), bound(s.Start), bound(s.End), s.Keep, s.Scale, s.Wait, s.Overlap, p.Window.Empty)
	text += fmt.Sprintf(" %q %q %s %q %s", s.From.Where, s.From.Derive, sortedMap(s.From.Map), s.From.Within, s.From.Key)
	text += gapText(spec.Pipeline{MaxGap: p.MaxGap})
	if !s.From.NeedsRegistry() {
		text += " " + string(s.From.Format)
	}
	if s.From.Histograms {
		text += " histograms"
	}
	if f := s.From.Schema; f != nil {
		text += fmt.Sprintf(" schema %q %q %q", f.Message, f.Content, f.Imports)
	}
	return text
}

// SpansAfter is the time after which the spans end that positions need.
func SpansAfter(positions []Position) int64 {
	after := positions[0].Checkpoint.Closed
	for i := range positions {
		after = min(after, positions[i].Checkpoint.Closed)
	}
	return after
}

// LostSpans reports whether the last span that positions have written is gone from a ledger that begins after
// a time. Then those that were declared next may be gone too.
func LostSpans(positions []Position, ledger *spans.Ledger, after int64) bool {
	return !ledger.Follows() && slices.ContainsFunc(positions, func(pos Position) bool {
		return pos.Committed && pos.Checkpoint.Closed == after && after > pos.Checkpoint.Skipped
	})
}

// LookBack moves positions back to the records of open spans that their commits did not keep: those of a
// span whose record was held up, and all after a change of the spec. The ledger has read its topic to the end.
func (p Rules) LookBack(positions []Position, ledger *spans.Ledger, o Origin, log Log) error {
	again := map[int64][]*Position{} // by the time from which they need records
	for i := range positions {
		pos := &positions[i]
		k, state := &pos.Checkpoint, pos.Checkpoint.Spans()
		first := ledger.FirstStart(k.Closed)
		switch state.Whole = max(state.Whole, pos.Incomplete); {
		case pos.Takeover != nil && !pos.Committed: // the sink has the spans that end by Skipped, not all that begin there
			state.Whole = pos.Takeover.Removed
		case pos.Takeover != nil:
			first = min(first, ledger.Horizon())
			again[first] = append(again[first], pos)
		case state.Digest != ledger.Digest(k.Closed, state.Settled):
			again[first] = append(again[first], pos)
		}
		state.Digest = ledger.Digest(k.Closed, state.Settled)
		k.Sections[SectionSpans] = state.Encode()
	}
	for t, some := range again {
		if err := p.replaySpansFrom(some, t, o, log); err != nil {
			return err
		}
	}
	return p.checkReplay(positions)
}

// replaySpansFrom makes positions start no later than the first record that may have a time at or after t.
func (p Rules) replaySpansFrom(positions []*Position, t int64, o Origin, log Log) error {
	ids, otherTimes := make([]stream.Partition, len(positions)), map[stream.Partition]bool{}
	for i, pos := range positions {
		ids[i], otherTimes[pos.Partition] = pos.Partition, pos.Checkpoint.Largest == stream.None
	}
	bounds, err := log.Bounds(ids)
	if err != nil {
		return err
	}
	at, err := p.searchEventTime(ids, t, bounds, log)
	if err != nil {
		return err
	}
	p.includeLeads(positions, at, t, otherTimes, bounds)
	byShard := map[string][]*Position{}
	for _, pos := range positions {
		byShard[p.Shard(pos.Partition)] = append(byShard[p.Shard(pos.Partition)], pos)
	}
	for _, shard := range slices.Sorted(maps.Keys(byShard)) {
		if err := p.skipIncompleteSpans(byShard[shard], t, at, bounds, o, log); err != nil {
			return err
		}
	}
	for _, pos := range positions {
		pos.Checkpoint.moveReplay(min(at[pos.Partition], pos.Checkpoint.Replay), bounds[pos.Partition].End.Asked)
		pos.Checkpoint.Sections[SectionUnique] = ""
	}
	return p.searchDedupStarts(positions, t, bounds, log)
}

// skipIncompleteSpans makes a new version skip those spans of one shard, from t on, that may have lost records to retention.
// at has the offsets from which the partitions are read again.
func (p Rules) skipIncompleteSpans(positions []*Position, t int64, at map[stream.Partition]int64, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	lacking, err := p.incompleteThrough(gapsOf(positions, at, t), bounds, o, log)
	if err != nil {
		return err
	}
	for _, pos := range positions {
		if state := pos.Checkpoint.Spans(); pos.Takeover != nil && lacking > max(t, state.Whole) {
			state.Whole = lacking
			pos.Incomplete = lacking
			pos.Checkpoint.Sections[SectionSpans] = state.Encode()
		}
	}
	return nil
}

// inherit keeps which spans are skipped. Skipped-through cannot stand in for that: after a resume from the sink,
// open spans may begin before it.
func (spanKind) inherit(c, old *Checkpoint) {
	if old.Sections[SectionSpans] != "" {
		state := spans.State{Settled: stream.None, Whole: max(c.Spans().Whole, old.Spans().Whole)}
		c.Sections[SectionSpans] = state.Encode()
	}
}
