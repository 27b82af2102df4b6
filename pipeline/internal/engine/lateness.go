package engine

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// This file finds out which setting would have saved late records. C passes a partition's own event
// time only while the partition is idle. Records that are late for that need a longer idle, and no
// grace helps them.

// UnknownSilence stands for a silence whose length is not known: an earlier run closed the windows.
const UnknownSilence = math.MaxInt64

// silence is the last time that windows were closed without a partition.
type silence struct {
	length  int64 // ns; 0: there was none
	from    int64 // the C that records had brought
	through int64 // C at its end
}

// noteSilence is called before a partition's records are applied.
func (s *shard) noteSilence(p *partition, now int64) {
	if s.passed(p) >= s.closedThrough {
		return
	}
	newest := p
	for _, q := range s.partitions {
		if q.largest > newest.largest {
			newest = q
		}
	}
	of := p
	if p.largest == stream.None { // it was never waited for, so only the silence of the others counts
		of = newest
	}
	switch {
	case of.largest == stream.None || s.passed(of) >= s.closedThrough:
	case of.raisedAt != stream.None && s.plan.Idle > 0 && now-of.raisedAt >= s.plan.Idle && !s.hasUnsetClock(p):
		p.silence = silence{now - of.raisedAt, s.passed(of), s.closedThrough}
	case s.passed(newest) < s.closedThrough && (p.silence.length == 0 || p.silence.through < s.closedThrough):
		p.silence = silence{UnknownSilence, s.passed(newest), s.closedThrough}
	}
}

// passed is the largest C that a partition's own records allow.
func (s *shard) passed(p *partition) int64 {
	if p.largest == stream.None {
		return stream.None
	}
	return p.largest - s.plan.Grace
}

// explainLate notes what n late records of a partition would have needed. Their last window ended at end.
func (s *shard) explainLate(l *Loss, p *partition, n, end int64) {
	closed := max(s.closedThrough, s.committedThrough)
	if p.silence.length > 0 && end <= p.silence.through {
		l.silence = max(l.silence, p.silence.length)
		if closed = max(s.passed(p), p.silence.from); closed < end {
			l.silenced += n
			return
		}
	}
	l.miss(n, closed-end+1)
}
