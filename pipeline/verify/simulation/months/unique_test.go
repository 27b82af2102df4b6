package months

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file sends records a second time, and says whether such a repeat counts. A repeat has the id of its original
// and the time at which it is sent, so the two can be in different days or months, and retention can come between them.

const (
	duplicateDropped = "a duplicate that must not count, although its original is gone"
	repeatCounted    = "a repeat that comes after unique.within"
	lateRetried      = "a late record is sent again, more than unique.within after its time"
	rowsForgotten    = "a start warns that unique has lost rows"
)

// pickRecent returns one of the latest records, or nil if the one that it has drawn is of no use as a pattern for a
// further record. A record of a visitor, or in a partition that its meter has left, might be refused by max_groups.
func (s *source) pickRecent() *record {
	const recent = 30 // records, which is about three days
	if len(s.records) == 0 {
		return nil
	}
	r := s.records[len(s.records)-1-s.features.dice.IntN(min(recent, len(s.records)))]
	if r.meter >= meters || r.partition != s.meters[r.meter].partition {
		return nil
	}
	return r
}

// repeat sometimes sends a recent record again. No id is sent more than twice. If the repeat has a reading, that is
// a new one, so the growth of the counter shows whether the repeat was counted.
func (s *source) repeat() {
	if !s.features.repeats || !s.features.dice.oneIn(3) {
		return
	}
	original := s.pickRecent()
	if original == nil || original.repeated || original.original != nil {
		return
	}
	original.repeated = true
	r := &record{
		id: original.id, measured: s.now, original: original,
		partition: original.partition, meter: original.meter, kind: original.kind, v: original.v, w: original.w, reading: math.NaN(),
	}
	if s.features.readings && r.kind == 0 {
		s.meters[r.meter].read(s.features.extraDice, r)
	}
	s.add(r)
}

// retryLate sometimes sends a late record again at once, with the same time but without a reading. The two are in one
// block of offsets, so either both are stragglers or neither is, and the second is a duplicate under any within.
func (o *operator) retryLate(original *record) {
	beginsBlock := len(o.logs[original.partition].records)%uniqueBlock == 0
	if !o.features.repeats || beginsBlock || o.features.dice.oneIn(3) {
		return
	}
	original.repeated = true
	o.add(&record{
		id: original.id, measured: original.measured, owed: o.now, original: original,
		partition: original.partition, meter: original.meter, kind: original.kind, v: original.v, w: original.w, reading: math.NaN(),
	})
	if o.wanted.within != 0 && o.now-original.measured > o.wanted.within {
		o.count(lateRetried)
	}
}

// drops reports whether a record is a duplicate under a version.
func (v version) drops(r *record) bool {
	return v.within != 0 && r.original != nil && r.at-r.original.at <= v.within
}

// ofUnique goes by whether a record repeats another one.
func (e *expectation) ofUnique(r *record) share {
	if r.original == nil {
		return in
	}
	drops := e.by.drops(r)
	decidesOtherwise := func(d *deployment) bool { return d.drops(r) != drops }
	if e.any(decidesOtherwise) && e.warnsOf(stream.WindowsMixed) {
		return doubtful
	}
	if !drops {
		if e.by.within != 0 {
			e.count(repeatCounted)
		}
		return in
	}

	original := r.original
	mayBeForgotten := original.forgotten || e.mayHaveFiltered(original)
	switch {
	case e.holds(original.at) && e.mayHaveFiltered(original) && e.warnsOf(stream.WindowsMixed):
		return doubtful
	case original.unread[e.size] && e.holds(original.at) && e.warnsOf(recordsLost):
		return doubtful
	case mayBeForgotten && e.warnsAheadOf(stream.RepeatsMissed):
		return doubtful
	case original.isUntraceable && e.allows(allowance.OriginalExpired):
		return doubtful
	case original.gone:
		e.count(duplicateDropped)
	}
	return out
}

// mayHaveFiltered reports whether a record is in a mixed window, and one of its versions has left the record out. The
// rows that unique remembers continue with such a window, so the repeat may be the first of the two to pass where.
func (e *expectation) mayHaveFiltered(r *record) bool {
	named := &e.shardOf(r.partition).named
	isMixed := r.at < max(named[days].mixed, named[months].mixed)
	return isMixed && slices.ContainsFunc(e.since(r.arrived), func(d *deployment) bool { return !d.passes(r) })
}

// noteForgotten notes the removed records that unique cannot remember after a start.
func (o *operator) noteForgotten(pos *checkpoint.Position) {
	if !o.features.repeats || pos.Earliest().HasUniqueState() {
		return
	}
	if pos.HasForgotten() {
		o.count(rowsForgotten)
	}
	left := o.logs[pos.Partition].left()
	for _, r := range o.removed(pos.Partition) {
		r.forgotten = true
		seemsOlder := len(left) > 0 && left[0].stamp < r.stamp
		if !pos.Committed || seemsOlder {
			r.isUntraceable = true
		}
	}
}
