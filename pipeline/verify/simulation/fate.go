package simulation

import (
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/spec"
)

// This file judges records that are refused or late.

// slack is an allowance for the processes' clocks.
const slack = 3 * sec

// filteredAhead reports whether where leaves out a record that is too far ahead to move event time on.
// Where this depends on when the record was read, the commit decides.
func (j *judge) filteredAhead(b *partitionModel, e *entry) bool {
	at := j.s.when(b.id.Topic, e)
	ahead := at - int64(j.s.spec.MaxFuture)
	if j.s.mayLackSchema(e) || j.passes(b.id.Topic, e) {
		return false
	}
	if j.s.nearFuture {
		return j.s.beyondMaxFuture(b.id.Topic, e)
	}
	return ahead > j.w.now+60*sec+slack || ahead > e.at-slack && at > b.claimed
}

// refused reports whether a record had to be refused for its time or its schema id. Where
// this depends on when the record was read, the dead letters decide, if both outcomes are
// possible.
func (j *judge) refused(b *partitionModel, e *entry, letter bool) bool {
	at := j.s.when(b.id.Topic, e)
	ahead := at - int64(j.s.spec.MaxFuture)
	switch {
	case j.s.mayLackSchema(e):
		learned := j.s.learned[e.schema-firstUnknown]
		must := j.w.now < learned || j.s.notesReadings
		can := e.at < learned
		if must && !letter && !j.skips() && !j.skipsAsDismissed(b, b.done) || letter && !can {
			j.violate("%v offset %d: schema id %d, known from %s: refused is %v", b.id, b.done, e.schema, j.w.clockTime(learned), letter)
		}
		if letter || must {
			j.w.reached[unknownRefused]++
			return true
		}
	case ahead > e.at-slack:
		must, can := ahead > j.w.now+60*sec+slack, ahead > e.at-slack
		if j.s.nearFuture {
			must = j.s.beyondMaxFuture(b.id.Topic, e)
			can = must
		}
		if must && !letter && !j.skips() || letter && !can {
			j.violate("%v offset %d: time %s: refused is %v", b.id, b.done, j.w.clockTime(at), letter)
		}
		if letter || must {
			j.w.reached[futureRefused]++
			if j.s.timed(b.id.Topic) {
				j.w.reached[fieldFuture]++
			}
			return true
		}
	}
	return false
}

func (j *judge) skips() bool { return j.settings.OnError == spec.OnErrorSkip }

func (j *judge) bad(b *partitionModel, o int64, letters *letterBox, n *engine.Counts) {
	j.aside(b, o, letters, n, unusable, badSkipped, badRecord, "is bad")
}

// aside judges a record that on_error applies to.
func (j *judge) aside(b *partitionModel, o int64, letters *letterBox, n *engine.Counts, why ground, skipped, kept mark, what string) {
	if j.skips() || why == unusable && j.skipsAsDismissed(b, o) {
		j.w.reached[skipped]++
		n.Skipped++
		return
	}
	j.w.reached[kept]++
	n.Bad++
	if !letters.take(b.id, o, why) {
		j.violate("V4: %v offset %d %s, and no dead letter", b.id, o, what)
	}
}

func (j *judge) late(b *partitionModel, o int64, letters *letterBox, n *engine.Counts, revised bool) {
	j.w.reached[lateRecord]++
	j.w.late++
	n.Late++
	if j.settings.Late != spec.LateDeadLetter || revised {
		return
	}
	j.w.reached[lateLetter]++
	if !letters.take(b.id, o, tooLate) {
		j.violate("V4: %v offset %d is late, and no dead letter", b.id, o)
	}
}
