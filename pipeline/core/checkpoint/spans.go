package checkpoint

import (
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/internal/stabletext"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/spec"
)

// This file completes positions for spans, which are windows that the records of another topic declare. That takes two
// steps, because the records that a position needs depend on the spans, and from where the spans are read depends on
// the positions. After Locate, the caller reads the spans that end after SpansAfter into a ledger, and calls LookBack.
//
// A replay reads the records below the committed offset again, from Checkpoint.Replay on. A shard is the set of
// partitions that are aggregated together. Its committed-through time, Checkpoint.CommittedThrough, says that all spans
// which end by then are final, and later ones are open. Times are event times in nanoseconds, and None is less than all
// of them.
//
// A position has a Takeover if it continues the commit of another version of the spec, or the results in a sink. Its
// Incomplete is the time before which records may be missing, or None. In its spans.State, CompleteFrom is the time from which
// the pipeline has all records, and Settled is a time after those of all records that were applied.

// spanKind has the steps of Locate that differ for spans.
type spanKind struct{ clockKind }

// followsFromCommittedThrough is false, because only the ledger tells where the open spans begin.
func (spanKind) followsFromCommittedThrough() bool { return false }

// Spans returns what the checkpoint remembers about spans.
func (c *Checkpoint) Spans() spans.State { return spans.StateOf(c.Sections[SectionSpans], c.Skipped) }

// spansText returns the text of window.from, which the fingerprint hashes. The hash is stored in commits, so the text
// must not change for a spec that a release has accepted. That is why later options add to the text only if they are
// set. spec.Spans explains the fields.
func spansText(p spec.Pipeline) string {
	s := p.Window.Spans
	bound := func(t spec.TimeField) string {
		return fmt.Sprintf("{%s %s}%s", t.Field, t.Unit, specfields.ZoneText(t))
	}
	text := stabletext.Sprintf("from %q %s %s %q %s %v %t %t",
		s.Topic(), bound(s.Start), bound(s.End), s.Keep, s.Scale, s.Wait, s.Overlap, p.Window.Empty)
	text += stabletext.Sprintf(" %q %q %s %q %s", s.From.Where, s.From.Derive, sortedMap(s.From.Map), s.From.Within, s.From.Key)
	text += gapText(spec.Pipeline{MaxGap: p.MaxGap}) // Window.Empty is in the text already.
	if !s.From.NeedsRegistry() {                     // The formats that use a schema registry all have the same text.
		text += " " + string(s.From.Format)
	}
	if s.From.Histograms {
		text += " histograms"
	}
	if f := s.From.Schema; f != nil {
		text += stabletext.Sprintf(" schema %q %q %q", f.Message, f.Content, f.Imports)
	}
	return text
}

// SpansAfter returns the earliest committed-through time of some positions, of which there must be at least one. They
// need the spans that end after it.
func SpansAfter(positions []Position) int64 {
	after := positions[0].Checkpoint.CommittedThrough
	for i := range positions {
		after = min(after, positions[i].Checkpoint.CommittedThrough)
	}
	return after
}

// LostSpans reports whether the last span that positions have written is gone from the topic of spans. Then those that
// were declared next may be gone too, and the caller warns of that. The ledger has the spans that end after afterTime.
func LostSpans(positions []Position, ledger *spans.Ledger, afterTime int64) bool {
	if ledger.Follows() { // The topic still has a span that ends at afterTime.
		return false
	}
	// A committed-through time is known to be the end of a span only if it comes from writing, and not from skipping.
	return slices.ContainsFunc(positions, func(pos Position) bool {
		return pos.Committed && pos.Checkpoint.CommittedThrough == afterTime && afterTime > pos.Checkpoint.Skipped
	})
}

// LookBack moves positions back to the records of open spans that their Replay does not cover. That is needed after a
// change of the spec, and if the record that declares a span was held up until its source records had been read. The
// ledger must have read its topic to the end.
func (r Rules) LookBack(positions []Position, ledger *spans.Ledger, o Origin, log Log) error {
	byNeededTime := map[int64][]*Position{} // the positions that go back, by the time from which they need records
	for i := range positions {
		pos := &positions[i]
		committedThrough := pos.Checkpoint.CommittedThrough
		neededTime := ledger.FirstStart(committedThrough) // the earliest start of an open span, or math.MaxInt64
		state := pos.Checkpoint.Spans()
		state.CompleteFrom = max(state.CompleteFrom, pos.Incomplete) // Spans that begin before CompleteFrom are skipped.

		// The digest is a checksum of the open spans in which applied records can lie.
		digest := ledger.Digest(committedThrough, state.Settled)
		resumesFromSink := pos.Takeover != nil && !pos.Committed
		switch {
		case resumesFromSink:
			// So far CompleteFrom is at least Checkpoint.Skipped. But the sink has only the spans that end by then, and not all
			// that begin before. These have to be computed, unless retention has removed their records.
			state.CompleteFrom = pos.Takeover.Removed
		case pos.Takeover != nil && !r.onlyAdmitsMore(pos):
			// Spans that are not declared yet can begin as early as the horizon.
			neededTime = min(neededTime, ledger.Horizon())
			byNeededTime[neededTime] = append(byNeededTime[neededTime], pos)
		case state.Digest != digest:
			// The worker that made the commit knew other spans there.
			byNeededTime[neededTime] = append(byNeededTime[neededTime], pos)
		}
		state.Digest = digest
		pos.Checkpoint.Sections[SectionSpans] = state.Encode()
	}
	for neededTime, some := range byNeededTime {
		if err := r.replaySpansFrom(some, neededTime, o, log); err != nil {
			return err
		}
	}
	return r.checkReplay(positions)
}

// replaySpansFrom makes the replay of positions begin no later than the first record that may have an event time at or
// after neededTime. o only serves to estimate what retention has removed.
func (r Rules) replaySpansFrom(positions []*Position, neededTime int64, o Origin, log Log) error {
	partitions := partitionsOf(positions)
	// A takeover resets the largest event time if the records have other event times now, so None is taken for a sign
	// of that. It is also None for a partition that has not accepted a record yet.
	otherTimes := map[stream.Partition]bool{}
	for _, pos := range positions {
		otherTimes[pos.Partition] = pos.Checkpoint.Largest == stream.None
	}
	bounds, err := log.Bounds(partitions)
	if err != nil {
		return err
	}
	offsets, err := r.searchEventTime(partitions, neededTime, bounds, log)
	if err != nil {
		return err
	}
	// The search goes by Kafka's timestamps. This lowers offsets to cover the records whose event time is far ahead of
	// their timestamp. Under otherTimes nothing says where these are, so the whole log is read if max_replay allows.
	r.includeLeads(positions, offsets, neededTime, otherTimes, bounds)

	byShard := map[string][]*Position{}
	for _, pos := range positions {
		shard := r.Shard(pos.Partition)
		byShard[shard] = append(byShard[shard], pos)
	}
	for _, shard := range slices.Sorted(maps.Keys(byShard)) {
		if err := r.skipIncompleteSpans(byShard[shard], neededTime, offsets, bounds, o, log); err != nil {
			return err
		}
	}

	var losses []loss
	for _, pos := range positions {
		if b := bounds[pos.Partition]; b.Start > 0 {
			before := r.lostBefore(pos.Partition, pos.commit, b, o.latestClock(b))
			losses = append(losses, loss{Partition: pos.Partition, before: before, firstNeeded: offsets[pos.Partition]})
		}
		replayOffset := min(offsets[pos.Partition], pos.Checkpoint.Replay)
		// End.Asked is the clock time, which moveReplay needs if the checkpoint has no reading of it for max_future.
		pos.Checkpoint.moveReplay(replayOffset, bounds[pos.Partition].End.Asked)
		// The start of deduplication was chosen for the old replay, so it is searched for again.
		pos.Checkpoint.Sections[SectionUnique] = ""
		pos.readsAllAgain = true
		pos.Reevaluates = true
		if pos.Takeover != nil {
			r.dropOutdatedWarnings(pos, stream.None, bounds[pos.Partition])
		}
	}
	if err := r.warnOfLosses(positions, losses, bounds, o, log); err != nil {
		return err
	}
	return r.searchDedupStarts(positions, neededTime, bounds, log)
}

// skipIncompleteSpans skips those spans of one shard, from neededTime on, of which records may have been removed. That
// can happen after a takeover and to a span that was declared late, since both need records that the commits did not
// keep. offsets says from where the partitions are read again.
func (r Rules) skipIncompleteSpans(
	positions []*Position, neededTime int64, offsets map[stream.Partition]int64,
	bounds map[stream.Partition]Bounds, o Origin, log Log,
) error {
	incompleteThrough, err := r.incompleteThrough(gapsOf(positions, offsets, neededTime), bounds, o, log)
	if err != nil {
		return err
	}
	for _, pos := range positions {
		state := pos.Checkpoint.Spans()
		// No needed span begins before neededTime, and those that begin before CompleteFrom are skipped already.
		skipsMore := incompleteThrough > max(neededTime, state.CompleteFrom)
		if skipsMore {
			state.CompleteFrom = incompleteThrough
			pos.Incomplete = incompleteThrough
			pos.Checkpoint.Sections[SectionSpans] = state.Encode()
		}
	}
	return nil
}

// inherit copies from old, the last checkpoint of a deleted topic, to c, the first one of the recreated topic. It keeps
// the time before which spans are skipped. Checkpoint.Skipped cannot stand in for that time, because after a resume from
// the sink, open spans may begin before it.
func (spanKind) inherit(c, old *Checkpoint) {
	if old.Sections[SectionSpans] != "" {
		state := spans.State{Settled: stream.None, CompleteFrom: max(c.Spans().CompleteFrom, old.Spans().CompleteFrom)}
		c.Sections[SectionSpans] = state.Encode()
	}
}
