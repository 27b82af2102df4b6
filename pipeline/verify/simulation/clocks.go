package simulation

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/spec"
)

// This file has producers with wrong clocks, records that are rare, and outages of single
// producers. It checks that these make no other producer's records late.

// recentRecords is the number of records on which the watermark of a backlog depends.
const recentRecords = 32

// device is one of several producers that write to each partition.
type device struct {
	skew   int64 // error of its clock
	outage span  // what it measures in this time is sent afterwards
}

// drawClocks gives one of four devices a wrong clock, and sometimes another one an
// outage.
func (s *script) drawClocks(d dice) {
	if !d.chance(25) {
		return
	}
	s.clocks, s.devices = d, make([]device, 4)
	wrong := pick(d, -300*sec, -20*sec, 2*sec, 10*sec, 25*sec, int64(s.spec.MaxFuture)-5*sec)
	switch {
	case s.next == nil:
	case s.spec.Start.Kind != spec.StartEarliest: // windows ahead of the clock lack records from before the start
		wrong = -20 * sec
	default: // otherwise only one of the specs might refuse a record
		wrong = min(wrong, 10*sec)
	}
	s.devices[0].skew = wrong
	if d.chance(30) {
		from := s.t0 - d.between(0, 20*sec)
		s.devices[3].outage = span{from, from + d.between(5*sec, 25*sec)}
	}
	if d.chance(50) {
		s.cells = 8 * recentRecords
	}
}

// drawSparse makes records rare, and windows so long that they have several records all
// the same.
func (s *script) drawSparse(d dice) {
	if !d.chance(10) {
		return
	}
	s.sparse = d.between(4*sec, 20*sec)
	s.spec.Window.Size = time.Duration(s.sparse * d.between(2, 5))
	s.spec.Window.Grace = pick(d, 500*time.Millisecond, 1*time.Second, 3*time.Second)
}

// thin makes a feed sparse.
func (s *script) thin(f *feed) {
	if s.sparse > 0 {
		f.gap, f.from, f.until = s.sparse, s.t0-10*s.sparse, s.t0+15*s.sparse
	}
}

// of assigns an event to one of the devices. It reports whether the event is sent only
// later.
func (p *producer) of(e *entry) (waits bool) {
	if len(p.s.devices) == 0 {
		return false
	}
	dev := &p.s.devices[p.s.clocks.IntN(len(p.s.devices))]
	e.time += dev.skew
	return dev.outage.has(e.at)
}

// send appends the records that waited for the end of an outage, if the outage is over by
// this time.
func (p *producer) send(at int64) {
	for len(p.waits) > 0 && p.s.devices[3].outage.until <= at {
		e := p.waits[0]
		e.at, p.waits = max(p.s.devices[3].outage.until, p.last()), p.waits[1:]
		p.append(e)
	}
}

// punctual reports whether no rule allows a record to be late. Then its clock was right,
// and it could be read within the grace by the clocks of all workers.
func (j *judge) punctual(b *partitionModel, o int64) bool {
	s, e := j.w.script, &b.entries[o]
	if s.closeOpen || s.next != nil || s.loss != 0 || s.anew != 0 || s.halt != noHalt || b.born > s.t0 || s.cells > 0 && s.cells < 8*recentRecords {
		return false
	}
	fast := int64(0)
	for _, l := range s.lives {
		fast = max(fast, l.skew)
	}
	at := j.s.when(b.id.Topic, e)
	return at <= e.at && b.readable(o)-at <= j.s.leastGrace()-fast && !j.followsFastRun(b, o)
}

// followsFastRun reports whether a record comes after so many in a row from a fast clock that a backlog has nothing else to
// go by. Its watermark follows the bulk of the recent records, and can then be later than this one by more than the grace.
func (j *judge) followsFastRun(b *partitionModel, o int64) bool {
	limit := j.s.when(b.id.Topic, &b.entries[o]) + j.s.leastGrace()
	run := 0
	for i := range o {
		e := &b.entries[i]
		if e.what != record || j.s.when(b.id.Topic, e) <= max(e.at, limit) {
			run = 0
			continue
		}
		run++
		if run == recentRecords {
			return true
		}
	}
	return false
}

// readable returns when readers of committed records can read an offset.
func (s *source) readable(o int64) int64 {
	at := s.entries[o].at
	for _, h := range s.holds {
		if h.offset <= o && h.from <= at {
			at = max(at, h.until)
		}
	}
	return at
}

// checkLate checks that a record is late only for a reason of its own.
func (j *judge) checkLate(b *partitionModel, o int64) {
	if !j.punctual(b, o) {
		return
	}
	if j.endsSilenceUnseen(b, o) {
		j.w.allow(allowance.EndOfSilence)
		return
	}
	at := j.s.when(b.id.Topic, &b.entries[o])
	j.violate("V7: %v offset %d, of %s, is late: it could be read at %s", b.id, o, j.w.clockTime(at), j.w.clockTime(b.readable(o)))
}

// endsSilenceUnseen reports whether a record has come to an idle partition so shortly before the shard's last commit that
// the worker need not have heard of it. A worker relies on the end of an idle partition for three quarters of idle, and
// for 3 s at most.
func (j *judge) endsSilenceUnseen(b *partitionModel, o int64) bool {
	idle := j.s.leastIdle()
	if idle == 0 || o == 0 {
		return false
	}
	arrival := b.readable(o)
	wasIdle := arrival-b.entries[o-1].at >= idle
	sinceArrival := j.ledger(b.id).at - arrival
	return wasIdle && 0 < sinceArrival && sinceArrival <= min(idle*3/4, 3*sec)
}
