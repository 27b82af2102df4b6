package sessionwindows

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file decides which records of a partition are late for sessions. A replay, which reads records again after a
// restart, has to come to the same decisions as the first reading did.
//
// A record is late if its event time is before the bar. Each record raises the bar to its own time minus the leeway,
// which is normally the spec's grace. That much follows from the log. Two things do not, so they are noted as changes,
// which commits store and a replay repeats at the same offsets:
//
//   - A floor. A record before committed-through, the time up to which sessions are final, is late even if it is not
//     before the bar. The bar is then raised to committed-through.
//   - Another leeway. While the clock of one producer is ahead, the leeway is longer, so that its records do not make
//     those of the other producers late.
//
// For example, with a grace of 5 s and times in seconds:
//
//	offset  time  clock  committed-through  outcome  bar afterwards
//	10      100   100    90                 in time  95
//	11      93    101    90                 late     95
//	12      96    130    98                 late     98   a change: the floor is 98
//	13      190   130    98                 in time  98   a change: the leeway is 5 + 2 * (60 + 1) = 127
//	14      131   131    98                 in time  98   with a leeway of 5, the bar would have been 185
//
// None is the lowest int64, so no time is before it.

// Lateness decides which records of one partition are late. Times and durations are in ns.
type Lateness struct {
	// bar is the event time before which records are late. It only rises, and is None before the first record.
	bar int64
	// leeway is how far a record may be behind the newest one before it. In a backfill it is checkpoint.NoneLate.
	leeway int64
	// grace is the leeway that the spec asks for.
	grace int64
	// changes lists the floors and leeways by ascending offset. The first inForce of them have been applied. The others
	// come from the last commit, and wait until the replay reaches their offsets.
	changes []checkpoint.Change
	inForce int
	// calmAt is the time on the clock after which a longer leeway can return to grace. It is None until a record has been
	// read for the first time.
	calmAt int64
}

const (
	// calmAfter is how long no record may have been ahead of the clock before the leeway returns to grace.
	calmAfter = int64(600e9)
	// fewChanges is the number of changes from which on further ones are avoided, since commits have to store them.
	fewChanges = 16
)

// newLateness continues from what the last commit has stored for the offset at which the replay begins. The first
// stored change has the leeway that was in force there.
func newLateness(grace int64, stored checkpoint.Sessions) Lateness {
	l := Lateness{
		bar:     stored.Bar,
		leeway:  grace,
		grace:   grace,
		changes: stored.Changes,
		calmAt:  stream.None,
	}
	if len(stored.Changes) > 0 {
		l.leeway = stored.Changes[0].Leeway
	}
	return l
}

// applyChanges puts the changes in force that begin at or before an offset.
func (l *Lateness) applyChanges(offset int64) {
	for l.inForce < len(l.changes) && l.changes[l.inForce].From <= offset {
		change := &l.changes[l.inForce]
		l.bar = max(l.bar, change.Floor)
		l.leeway = change.Leeway
		l.inForce++
	}
}

// addChange notes a change from an offset on, and puts it in force. floor is None if only the leeway changes. A change
// includes the floor of the one before it, so a replay needs only the last change before its first offset.
func (l *Lateness) addChange(offset, floor, leeway int64) {
	if n := len(l.changes); n > 0 {
		floor = max(floor, l.changes[n-1].Floor)
	}
	l.changes = append(l.changes, checkpoint.Change{From: offset, Floor: floor, Leeway: leeway})
	l.applyChanges(offset)
}

// isLate reports whether the record at an offset is late. committedThrough is None in a replay. If it alone makes the
// record late, it is noted as a floor, so that a replay finds the record late too.
func (l *Lateness) isLate(offset, eventTime, committedThrough int64) bool {
	l.applyChanges(offset)
	lateOnlyByCommit := l.bar <= eventTime && eventTime < committedThrough
	if lateOnlyByCommit {
		l.addChange(offset, committedThrough, l.leeway)
	}
	return eventTime < l.bar
}

// Pass raises the bar for a record, after Partition.Place has decided on its rows. eventTime is the latest time among
// these. now is the time on the clock if the record is read for the first time, and None in a replay.
func (l *Lateness) Pass(offset, eventTime, now int64) {
	l.applyChanges(offset)
	if now != stream.None {
		l.adapt(offset, eventTime, now)
	}
	l.raise(eventTime)
}

// raise moves the bar up to eventTime minus the leeway. It does nothing if that would overflow, or in a backfill, where
// no record is late.
func (l *Lateness) raise(eventTime int64) {
	if eventTime > stream.None+l.leeway && l.leeway != checkpoint.NoneLate {
		l.bar = max(l.bar, eventTime-l.leeway)
	}
}

// adapt chooses the leeway for a record that is read for the first time, at the time now on the clock.
func (l *Lateness) adapt(offset, eventTime, now int64) {
	// Any record that is more than half of grace ahead of the clock postpones the return to grace. The wait also begins
	// with the first record, because commits store a longer leeway, but not since when it has been calm.
	aheadOfClock := eventTime-l.grace/2 > now
	if aheadOfClock || l.calmAt == stream.None {
		l.calmAt = now + calmAfter
	}
	if l.leeway == checkpoint.NoneLate {
		return
	}

	if eventTime > l.toleratedTime(now) {
		// The new leeway has room for twice the lead and a second, so that the next records from the same clock need no
		// further change. It has to stay below NoneLate, which is the largest int64.
		lead := min(eventTime-now+1e9, (math.MaxInt64-1-l.grace)/2)
		l.addChange(offset, stream.None, l.grace+2*lead)
		return
	}

	// The first leeway is always noted, because the version of the spec that replays the record may have another grace.
	nothingNoted := len(l.changes) == 0
	graceWasRaised := l.leeway < l.grace // the leeway was stored by a version of the spec with a shorter grace
	canReturnToGrace := l.leeway > l.grace && now > l.calmAt && len(l.changes) < fewChanges
	if nothingNoted || graceWasRaised || canReturnToGrace {
		l.addChange(offset, stream.None, l.grace)
	}
}

// toleratedTime returns the latest event time that needs no longer leeway when the clock shows now. After a record with
// that time, one from a producer with a correct clock can still be half of grace behind without being late.
func (l *Lateness) toleratedTime(now int64) int64 {
	lead := max(l.leeway, l.grace) - l.grace/2
	return now + min(lead, math.MaxInt64-now) // without overflow
}

// PassRun is the fast path for the rows that follow one for which Place and Pass were called. It raises the bar for the
// rows of b from the index row on, up to but not including endRow. It stops at the first row that needs the slow path:
// one that is late, has a time outside [firstTime, lastTime], needs a longer leeway, or has reached a stored change.
//
// passes has 1 for each row that is neither filtered out nor a duplicate, and is nil if all rows pass. The other rows
// leave the bar as it is, so that where can keep out a producer with a wrong clock. now is None in a replay.
//
// PassRun returns the first row that it has not taken, and the latest time of those that it has, or None.
func (l *Lateness) PassRun(
	b *stream.Batch, passes []float64, row, endRow int, firstTime, lastTime, now int64,
) (nextRow int, largestTime int64) {
	nextChangeOffset := int64(math.MaxInt64)
	if l.inForce < len(l.changes) {
		nextChangeOffset = l.changes[l.inForce].From
	}
	firstReading := now != stream.None
	if firstReading {
		lastTime = min(lastTime, l.toleratedTime(now))
	}

	largestTime = stream.None
	for ; row < endRow && b.Offsets[row] < nextChangeOffset; row++ {
		eventTime := b.Times[row]
		if eventTime < max(firstTime, l.bar) || eventTime > lastTime {
			break
		}
		largestTime = max(largestTime, eventTime)
		if passes == nil || passes[row] == 1 {
			l.raise(eventTime)
		}
	}

	// As in adapt, a record that is ahead of the clock postpones the return to grace.
	if firstReading && largestTime > now+l.grace/2 {
		l.calmAt = now + calmAfter
	}
	return row, largestTime
}

// Tolerate lets records be out of order by a duration, from the next one that is read for the first time. It has no
// effect if grace allows that already.
func (l *Lateness) Tolerate(disorder int64) { l.grace = max(l.grace, disorder) }

// Bar returns the event time before which records are late.
func (l *Lateness) Bar() int64 { return l.bar }

// changesFrom returns the changes that a replay from an offset needs: the one that is in force there, and all later ones.
func (l *Lateness) changesFrom(offset int64) []checkpoint.Change {
	first := 0
	for first+1 < l.inForce && l.changes[first+1].From <= offset {
		first++
	}
	return l.changes[first:]
}

// keepChanges drops the oldest changes. tail is the end of l.changes that remains, as changesFrom returns it.
func (l *Lateness) keepChanges(tail []checkpoint.Change) {
	l.inForce -= len(l.changes) - len(tail)
	l.changes = tail
}

// Step returns the step in which committed-through should move, in ns. Each value of committed-through can need a floor,
// and a commit has room for only few of them. So the step grows with the number of changes: it is a millisecond at
// first, a second from 32 changes on, and doubles with every 6 more.
func (l *Lateness) Step() int64 {
	excess := len(l.changes) - 2*fewChanges
	if excess < 0 {
		return Grain
	}
	doublings := min(excess/6, 30) // the limit prevents an overflow
	return 1e9 << doublings
}
