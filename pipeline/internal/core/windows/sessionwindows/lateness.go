package sessionwindows

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Lateness decides which records of a partition are late: those before a bar, which each record raises to its
// time less a leeway. The leeway is grace. While a producer's clock is ahead it is longer, so that the records
// of the others stay in time. Whatever does not follow from the log is noted as a change, which a replay repeats.
type Lateness struct {
	bar     int64
	leeway  int64
	grace   int64
	changes []checkpoint.Change
	inForce int   // the first of them that is not in force yet
	calmAt  int64 // the time on the clock from which on the leeway can be grace again; None: not known yet
}

const (
	calmAfter  = int64(600e9) // ns without a record that is ahead
	fewChanges = 16
)

func newLateness(grace int64, m checkpoint.Sessions) Lateness {
	l := Lateness{bar: m.Bar, leeway: grace, grace: grace, changes: m.Changes, calmAt: stream.None}
	if len(m.Changes) > 0 {
		l.leeway = m.Changes[0].Leeway
	}
	return l
}

// applyChanges puts the changes up to an offset in force.
func (l *Lateness) applyChanges(offset int64) {
	for ; l.inForce < len(l.changes) && l.changes[l.inForce].From <= offset; l.inForce++ {
		l.bar, l.leeway = max(l.bar, l.changes[l.inForce].Floor), l.changes[l.inForce].Leeway
	}
}

func (l *Lateness) addChange(offset, floor, leeway int64) {
	if n := len(l.changes); n > 0 {
		floor = max(floor, l.changes[n-1].Floor)
	}
	l.changes = append(l.changes, checkpoint.Change{From: offset, Floor: floor, Leeway: leeway})
	l.applyChanges(offset)
}

// isLate decides on a record. If only closed makes it late, that becomes a floor.
func (l *Lateness) isLate(offset, at, closed int64) bool {
	if l.applyChanges(offset); l.bar <= at && at < closed {
		l.addChange(offset, closed, l.leeway)
	}
	return at < l.bar
}

// Pass raises the bar by the largest time of a record that has been placed. now is None in a replay.
func (l *Lateness) Pass(offset, at, now int64) {
	if l.applyChanges(offset); now != stream.None {
		l.adapt(offset, at, now)
	}
	l.raise(at)
}

func (l *Lateness) raise(at int64) {
	if at > stream.None+l.leeway && l.leeway != checkpoint.NoneLate {
		l.bar = max(l.bar, at-l.leeway)
	}
}

// adapt chooses the leeway for a record that is read for the first time. The first one is always noted, since
// the next version of the spec may have another grace.
func (l *Lateness) adapt(offset, at, now int64) {
	if at-l.grace/2 > now || l.calmAt == stream.None {
		l.calmAt = now + calmAfter
	}
	switch {
	case l.leeway == checkpoint.NoneLate:
	case at > l.toleratedTime(now):
		l.addChange(offset, stream.None, l.grace+2*min(at-now+1e9, (math.MaxInt64-1-l.grace)/2))
	case len(l.changes) == 0, l.leeway < l.grace, l.leeway > l.grace && now > l.calmAt && len(l.changes) < fewChanges:
		l.addChange(offset, stream.None, l.grace)
	}
}

// toleratedTime is the largest time after which a record from a right clock still has half of grace.
func (l *Lateness) toleratedTime(now int64) int64 {
	return now + min(max(l.leeway, l.grace)-l.grace/2, math.MaxInt64-now)
}

// PassRun passes the rows of a batch from i on, as long as they are in time and in [first, last], and need no
// change. It follows Pass for the row before. Rows that do not pass where leave the bar as it is. It returns the
// next row, and the largest of their times or None.
func (l *Lateness) PassRun(b *stream.Batch, passes []float64, i, until int, first, last, now int64) (next int, largest int64) {
	change := int64(math.MaxInt64)
	if l.inForce < len(l.changes) {
		change = l.changes[l.inForce].From
	}
	if now != stream.None {
		last = min(last, l.toleratedTime(now))
	}
	for largest = stream.None; i < until && b.Offsets[i] < change; i++ {
		at := b.Times[i]
		if at < max(first, l.bar) || at > last {
			break
		}
		if largest = max(largest, at); passes == nil || passes[i] == 1 {
			l.raise(at)
		}
	}
	if now != stream.None && largest > now+l.grace/2 {
		l.calmAt = now + calmAfter
	}
	return i, largest
}

// Bar is the time before which records are late.
func (l *Lateness) Bar() int64 { return l.bar }

// changesFrom returns the changes that a replay from an offset needs.
func (l *Lateness) changesFrom(offset int64) []checkpoint.Change {
	first := 0
	for first+1 < l.inForce && l.changes[first+1].From <= offset {
		first++
	}
	return l.changes[first:]
}

// keepChanges drops all changes but the last ones.
func (l *Lateness) keepChanges(last []checkpoint.Change) {
	l.inForce -= len(l.changes) - len(last)
	l.changes = last
}

// Step is the step in which committed-through should move, ns. Each value of it can need a floor, and a commit has room for few. So the
// step grows with their number: it is a second after 32 floors, and doubles with every 6 more.
func (l *Lateness) Step() int64 {
	if n := len(l.changes) - 2*fewChanges; n >= 0 {
		return 1e9 << min(n/6, 30)
	}
	return Grain
}
