package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file decides what the worker asks of the next poll: which partitions to read or pause, whose end offsets to
// look up, and which snapshot of open windows to save.
//
// A shard is the set of partitions whose records are aggregated together. Each window size (Size) has its own copy of
// it, but the client reads a partition only once for all sizes. A shard's windows are final up to the event time
// committed-through. It is blocked while its sink refuses results. End offsets are needed to find out that a silent
// partition is read to its end, so that windows do not have to wait for it.

// request returns what all sizes together ask of the next poll. The first size decides which partitions are read,
// because it has the shortest windows and so the most of them. The rollups follow its decisions.
func (w *Worker) request() Request {
	r := w.firstSize().request(w.endsAskedAt)
	for _, rollup := range w.sizes[1:] {
		ofRollup := rollup.request(w.endsAskedAt)
		r.Ends = append(r.Ends, ofRollup.Ends...)
		r.Save = append(r.Save, ofRollup.Save...)
		r.ResultsWait = r.ResultsWait || ofRollup.ResultsWait
		// The rollup's own Resume and Pause are dropped. It is told instead what the first size has decided.
		for _, id := range slices.Concat(r.Resume, r.Pause) {
			_, p := w.firstSize().find(id)
			rollup.setPaused(id, p.flow.paused)
		}
		slices.SortFunc(r.Ends, stream.Partition.Compare)
		r.Ends = slices.Compact(r.Ends) // Several sizes may ask for the same partition.
	}
	if len(r.Ends) > 0 {
		w.endsAskedAt = w.now
	}
	return r
}

// manyStates is the number of group states from which on the worker asks for small fetches. It is slower than its readers
// by then, so the records of large fetches would only wait in memory.
const manyStates = 1 << 19

// request returns what one size asks of the next poll. endsAskedAt is the clock time at which the worker last asked for
// end offsets, or None.
func (size *Size) request(endsAskedAt int64) Request {
	// CommittedThrough lets the client forget the spans (windows that another topic declares) which are final in all shards.
	r := Request{CommittedThrough: size.declared.committedThrough, SmallFetches: size.store.Held >= manyStates}
	r.ResultsWait = size.pending.results > 0
	hasPolled := size.now != stream.None
	// AskEvery is the time between two questions for end offsets, which is a second at most.
	askForEnds := hasPolled && (endsAskedAt == stream.None || size.now-endsAskedAt >= size.plan.AskEvery())
	for _, s := range size.shards {
		if s.isHeld() {
			s.pauseAll(&r)
			continue
		}
		if !s.allResumed || askForEnds {
			s.requestResumesAndEnds(size.now, askForEnds, &r)
		}
		if s.gate != nil {
			s.gate.request(&r) // The gate reads records again that had to wait until their spans were declared.
		}
		if !size.isRollup {
			s.align(size.now, &r) // This pauses the partitions that are far ahead of the others.
		}
	}
	size.requestSnapshot(&r)
	return r
}

// requestResumesAndEnds adds the partitions whose reading can now start to a request. If askForEnds is set, it also
// adds those whose end offsets are needed. now is the clock time.
//
// A partition is not read before the offset where it begins is committed. Until then, a partition that joins may still
// raise the committed-through at which the shard begins, and a record that was counted in a window must not be skipped
// afterwards.
func (s *shard) requestResumesAndEnds(now int64, askForEnds bool, r *Request) {
	s.allResumed = true // This lets later requests skip the shard, unless they ask for end offsets.
	for _, p := range s.partitions {
		hasCommit := p.lastCommit.offset != stream.None
		// hadAllPartitions is set once the worker has had all partitions of the shard at the same time.
		if !p.flow.resumed && s.hadAllPartitions && hasCommit {
			p.flow.resumed = true
			r.Resume = append(r.Resume, p.ID)
		}
		if !p.flow.resumed {
			s.allResumed = false
		}
		if askForEnds && s.needsEnd(p, now) {
			r.Ends = append(r.Ends, p.ID)
		}
	}
}

// setPaused tells a rollup that the first size has paused or resumed a partition. A partition cannot bring records
// while it is paused, so its idle timeout starts again when the pause ends.
func (size *Size) setPaused(id stream.Partition, paused bool) {
	s, p := size.find(id)
	if p.flow.paused && !paused {
		p.idle.activeSince = size.now
	}
	p.flow.paused = paused
	s.changed = true // A paused partition is never idle, so the shard's watermark has to be computed again.
}
