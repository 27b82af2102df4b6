package simulation

import "github.com/aggrun/aggrun/pipeline/core/checkpoint"

// This file deletes records while a pipeline runs, as retention would. It spares those that a worker is still to
// read, so the pipeline has no reason to stop. But a revision or a changed spec may have needed them.

// drawTruncation decides whether and when the logs lose records.
func (s *script) drawTruncation(d dice) {
	if d.chance(33) {
		s.truncates = s.t0 + d.between(4*sec, 20*sec)
		s.clippers = d
	}
}

// truncate removes the first records of some logs, and comes again.
func (w *world) truncate() {
	d := w.script.clippers
	if w.over || w.now > w.script.quiet {
		return
	}
	w.after(d.between(2*sec, 10*sec), w.truncate)
	if w.pending() {
		return
	}
	for _, src := range w.script.sources {
		begin, needed := src.begin(w.now), w.firstNeeded(src)
		if needed > begin && d.chance(60) {
			src.trims = append(src.trims, trim{at: w.now, offset: d.between(begin, needed) + 1})
			w.logf("%v now begins at %d", src.id, src.begin(w.now))
		}
	}
}

// firstNeeded returns the first offset of a log that a session or the group's commit still needs.
func (w *world) firstNeeded(src *source) int64 {
	c, committed := w.group.offsets[src.id]
	if !committed || !w.judge.ledger(src.id).book(src.id).begun { // the commit may be of an earlier topic
		return 0
	}
	needed := firstReplayed(c)
	for _, p := range w.processes {
		if p.s == nil {
			continue
		}
		cursor := p.s.cursor(src.id)
		switch {
		case cursor != nil && p.s.totals[src.id].Offsets() == 0: // it may have looked further back than the commit says
			needed = min(needed, cursor.position.First())
		case cursor != nil:
			needed = min(needed, cursor.believed, cursor.next)
		case len(p.s.fetching) > 0:
			return 0
		}
	}
	return needed
}

// firstReplayed returns the first offset that any window size of a commit reads again.
func firstReplayed(c checkpoint.Committed) int64 {
	k, err := checkpoint.DecodeCheckpoint(c.Metadata, c.Offset)
	if err != nil {
		return 0
	}
	first := min(k.Replay, k.UniqueStart().Offset)
	for _, rollup := range k.Rollups() {
		first = min(first, firstReplayed(checkpoint.Committed{Offset: c.Offset, Metadata: rollup.Metadata}))
	}
	return first
}
