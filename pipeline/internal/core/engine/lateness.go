package engine

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file finds out which setting would have saved late records. Closed-through passes a partition's own event
// time only while the partition is idle. Records that are late for that need a longer idle, and no
// grace helps them.

// Silences for which no idle is long enough.
const (
	UnknownSilence = math.MaxInt64     // its length is not known: an earlier run closed the windows
	EmptySilence   = math.MaxInt64 - 1 // the partition had no record yet, and so was idle at once
)

// silence is the last time that windows were closed without a partition.
type silence struct {
	length  int64 // ns; 0: there was none
	from    int64 // the closed-through that records had brought before the present batch
	through int64 // closed-through at its end
}

// noteSilence is called before a batch of a partition is applied.
func (s *shard) noteSilence(p *partition, b *stream.Batch, now int64) {
	if p.idle.silence.from = max(p.idle.silence.from, s.ownClosedThrough(p)); s.ownClosedThrough(p) >= s.closedThrough {
		return
	}
	newest := p
	for _, q := range s.partitions {
		if q.progress.largestTime > newest.progress.largestTime {
			newest = q
		}
	}
	of := p
	if p.progress.largestTime == stream.None { // it was never waited for, so only the silence of the others counts
		of = newest
	}
	switch {
	case s.plan.Idle > 0 && s.beginsBehind(p, b):
		p.idle.silence = silence{EmptySilence, p.idle.silence.from, s.closedThrough}
	case of.progress.largestTime == stream.None || s.ownClosedThrough(of) >= s.closedThrough:
	case of.progress.raisedAt != stream.None && s.plan.Idle > 0 && now-of.progress.raisedAt >= s.plan.Idle && !s.hasUnsetClock(p):
		p.idle.silence = silence{now - of.progress.raisedAt, s.ownClosedThrough(of), s.closedThrough}
	case p.idle.silence.length > 0 && p.idle.silence.through >= s.closedThrough: // it catches up
	case s.ownClosedThrough(newest) < s.closedThrough:
		p.idle.silence = silence{UnknownSilence, s.ownClosedThrough(newest), s.closedThrough}
	case p.progress.raisedAt == stream.None && !p.bounded() && newest.progress.largestTime-p.progress.largestTime < longestDelay:
		// The silence began before this worker had the partition. The others show how long it was.
		p.idle.silence = silence{newest.progress.largestTime - p.progress.largestTime, s.ownClosedThrough(p), s.closedThrough}
	}
}

// beginsBehind reports whether these are the first records of a partition that was empty when it was
// assigned, and are behind by more than disorder explains.
func (s *shard) beginsBehind(p *partition, b *stream.Batch) bool {
	if p.progress.largestTime != stream.None || p.offsets.endAtAssignment > 0 || p.bounded() || len(b.Offsets) == 0 {
		return false
	}
	return b.Times[0] <= s.closedThrough-s.plan.Idle && b.Times[0] > s.closedThrough-longestDelay
}

// ownClosedThrough is the largest closed-through that a partition's own records allow.
func (s *shard) ownClosedThrough(p *partition) int64 {
	if p.progress.largestTime == stream.None {
		return stream.None
	}
	return p.progress.largestTime - s.plan.Grace
}

// isLateDueToIdle reports whether a window of a pane was written only because p was idle. That need not be its
// last one: a pause that is shorter than hopping windows makes no record late for all of them.
func (s *shard) isLateDueToIdle(p *partition, pane int64) bool {
	if p.idle.silence.length == 0 {
		return false
	}
	end := s.plan.LastEnd(pane)
	if end > s.committedThrough {
		end = s.lastWrittenWithout(p)
	}
	return end >= s.plan.FirstEnd(pane) && end > p.idle.silence.from && end <= p.idle.silence.through
}

// recordLateLoss notes late rows of a pane under the reason that markLate has found. One of them is at offset.
func (s *shard) recordLateLoss(p *partition, why Reason, offset, records, rows, pane int64) {
	l := p.recordLoss(why, records, rows, stream.DeadLetter{Partition: p.ID, Offset: offset, Reason: lateReason})
	if why == Idle {
		s.blameIdle(p, l, pane)
		return
	}
	l.gap = l.gap.With(Gap{s.plan.StartOf(s.plan.FirstEnd(pane)), min(s.plan.LastEnd(pane), s.committedThrough)})
	if why == Late {
		s.blameDisorder(p, l, rows, pane)
	}
}

// blameDisorder notes in a loss how much more grace would have saved some late rows of a pane.
func (s *shard) blameDisorder(p *partition, l *Loss, rows, pane int64) {
	// A restart or a pause sets closed-through back to the end of a window, so it does not say how far records have come.
	end, closed := s.plan.LastEnd(pane), max(s.kind.lateThrough(p), min(s.ownClosedThrough(p), s.scratch.now-s.plan.Grace))
	if p.idle.silence.length > 0 && end <= p.idle.silence.through {
		l.silence, closed = max(l.silence, p.idle.silence.length), p.idle.silence.from
	}
	l.noteGraceNeeded(rows, closed-end+1)
}

// lastWrittenWithout is the end of the last window that was written during a partition's silence.
func (s *shard) lastWrittenWithout(p *partition) int64 {
	return s.plan.Pane(min(p.idle.silence.through, s.committedThrough))
}

// blameIdle notes in a loss that windows lack rows of a pane because p was idle. The gap reaches to the end of
// the silence, so that the first warning covers the records that are still on their way.
func (s *shard) blameIdle(p *partition, l *Loss, pane int64) {
	l.silence = max(l.silence, p.idle.silence.length)
	l.gap = l.gap.With(Gap{s.plan.StartOf(s.plan.NextEnd(pane, s.skippedThrough())), s.lastWrittenWithout(p)})
}

// Gap is a span of event time with windows that lack records, ns. The zero Gap is empty.
type Gap struct{ From, To int64 }

// With returns the least gap that covers both.
func (g Gap) With(other Gap) Gap {
	switch {
	case g == Gap{}:
		return other
	case other == Gap{}:
		return g
	}
	return Gap{min(g.From, other.From), max(g.To, other.To)}
}

// TakeGap returns the windows that lack the records which were lost to Idle since the last call.
func TakeGap(z *Size) (g Gap) {
	g, z.losses[Idle].gap = z.losses[Idle].gap, Gap{}
	return g
}
