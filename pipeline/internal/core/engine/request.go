package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file decides what the next poll is asked for.

// request returns what all sizes ask of the next poll. A partition is read at one place, so the first size
// decides which are read: it has the most panes. The others follow it.
func (w *Worker) request() Request {
	r := w.firstSize().request(w.endsAskedAt, true)
	for _, size := range w.sizes[1:] {
		own := size.request(w.endsAskedAt, false)
		r.Ends, r.Save = append(r.Ends, own.Ends...), append(r.Save, own.Save...)
		for _, id := range slices.Concat(r.Resume, r.Pause) {
			_, p := w.firstSize().find(id)
			size.setPaused(id, p.flow.paused)
		}
		slices.SortFunc(r.Ends, stream.Partition.Compare)
		r.Ends = slices.Compact(r.Ends)
	}
	if len(r.Ends) > 0 {
		w.endsAskedAt = w.now
	}
	return r
}

// request asks to read the shards that became complete, and for the ends of silent partitions. If aligns is
// set, it also asks to pause partitions that are far ahead.
func (z *Size) request(endsAsked int64, aligns bool) Request {
	r := Request{Decided: z.declared.committedThrough}
	ask := z.now != stream.None && (endsAsked == stream.None || z.now-endsAsked >= z.plan.AskEvery())
	for _, t := range z.shards {
		if t.blocked != nil {
			t.pauseAll(&r)
			continue
		}
		if !t.allResumed || ask {
			t.requestResumesAndEnds(z.now, ask, &r)
		}
		if t.gate != nil {
			t.gate.request(&r)
		}
		if aligns {
			t.align(z.now, &r)
		}
	}
	z.requestSnapshot(&r)
	return r
}

// requestResumesAndEnds asks to read partitions that may be read. If ask is set, it also asks for the ends
// that are needed.
//
// A partition is not read before the offset where it begins is committed. Until then, a partition that joins
// may still move the committed-through at which the shard begins, and a record that was counted in a window
// must not be skipped afterwards.
func (s *shard) requestResumesAndEnds(now int64, ask bool, r *Request) {
	s.allResumed = true
	for _, p := range s.partitions {
		if s.hadAllPartitions && !p.flow.resumed && p.lastCommit.offset != stream.None {
			p.flow.resumed = true
			r.Resume = append(r.Resume, p.ID)
		}
		s.allResumed = s.allResumed && p.flow.resumed
		if ask && s.needsEnd(p, now) {
			r.Ends = append(r.Ends, p.ID)
		}
	}
}

// setPaused notes what the first size has decided about reading a partition.
func (z *Size) setPaused(id stream.Partition, paused bool) {
	t, p := z.find(id)
	if p.flow.paused && !paused {
		p.idle.activeSince = z.now
	}
	p.flow.paused, t.changed = paused, true
}
