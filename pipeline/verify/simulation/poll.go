package simulation

import (
	"errors"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

var errFetch = errors.New("fetch: a broker's error")

// Poll implements engine.Client.
func (s *session) Poll(req engine.Request) (engine.Fetch, error) {
	s.unpolled = false
	if s.replaying() && s.armed(crashReplaying) {
		panic(crash{})
	}
	s.takeBack()
	s.open = nil
	s.breathe(1, 4*ms)
	s.heed(req)
	s.upload(req.Save)
	s.checkPaused()
	s.ask(req.Ends)
	wait := s.w.between(20*ms, s.w.script.doze)
	if s.readable() {
		wait = s.w.between(ms, 40*ms)
	}
	s.nap(wait)
	changes := s.changes
	batches, err := s.take()
	if err != nil {
		return engine.Fetch{}, err
	}
	switch { // the group goes on while the polled records are decoded
	case s.w.lasts(storm) && s.w.chance(20): // a schema has to be fetched first
		s.nap(s.w.between(0, 3*sec))
	case s.script.devices != nil && s.w.chance(10): // the worker was busy
		s.nap(s.w.between(0, 3*sec))
	case s.w.chance(30):
		s.nap(s.w.between(1, 30*ms))
	}
	if s.err != nil {
		return engine.Fetch{}, s.err
	}
	s.crashAt(crashPolled)
	if s.armed(freezePolled) {
		s.thaw = s.w.now + s.w.timeouts.session + s.w.between(2*sec, 15*sec)
		s.nap(0)
	}
	if s.armed(pollFails) {
		return engine.Fetch{}, errFetch
	}
	if changes != s.changes && s.strange(batches) {
		s.w.reached[staleBatch]++
	}
	f := engine.Fetch{Now: s.w.now + s.life.skew, Generation: s.changes, Busy: s.busy(), Events: s.events, Ends: s.answers, Batches: batches}
	f.State, f.Saves, f.Saved, s.saved = s.w.state.Extent(), true, s.saved, nil
	s.noteAssignments(f.Events, f.Now)
	s.noteReadings(batches, f.Now)
	s.toldOf(s.events)
	s.toldOfBacklog(&f)
	s.events, s.answers, s.told = nil, nil, s.known
	return f, nil
}

// strange reports whether a batch was read under another assignment.
func (s *session) strange(batches []stream.Batch) bool {
	return slices.ContainsFunc(batches, func(b stream.Batch) bool {
		c := s.cursor(b.Partition)
		return c == nil || !c.resumed
	})
}

// ask looks up where partitions end. The answer takes time, and may not come.
func (s *session) ask(ids []stream.Partition) {
	if len(ids) == 0 || !s.w.script.tidy && s.w.chance(10) {
		return
	}
	asked := s.w.now + s.life.skew
	s.w.after(s.w.between(0, 100*ms), func() {
		answers := map[stream.Partition]stream.End{}
		for _, id := range ids {
			src := s.w.source(id)
			answers[id] = stream.End{Stable: src.stable(s.w.now), High: src.high(s.w.now), Asked: asked}
		}
		s.answers = answers
	})
}

func (s *session) cursor(id stream.Partition) *cursor {
	for _, c := range s.cursors {
		if c.id == id {
			return c
		}
	}
	return nil
}

// replaying reports whether records from before the committed offset are being read
// again.
func (s *session) replaying() bool {
	return slices.ContainsFunc(s.cursors, func(c *cursor) bool {
		return c.next > c.position.First() && c.next < c.position.Offset
	})
}

func (s *session) readable() bool {
	return slices.ContainsFunc(s.cursors, func(c *cursor) bool { return c.resumed && !s.rests(c) && c.next < c.stable(s.w.now) })
}

// take reads from some of the partitions, in any order, and a random number of records
// from each.
func (s *session) take() ([]stream.Batch, error) {
	if s.w.lasts(registryDown) {
		if s.readable() {
			s.w.reached[registryWasDown]++
		}
		if s.w.grain > 0 {
			s.nap(s.w.grain) // an attempt takes its time
		}
		return nil, nil
	}
	var batches []stream.Batch
	for _, i := range s.w.Perm(len(s.cursors)) {
		c := s.cursors[i]
		if !c.resumed || s.rests(c) || s.w.chance(25) {
			continue
		}
		if c.next < c.begin(s.w.now) {
			return nil, &stream.Stop{Msg: "the records to be read next are gone from the broker"}
		}
		end := c.stable(s.w.now)
		if end < c.high(s.w.now) {
			s.w.reached[upstreamOpen]++
		}
		n := min(1+s.w.Int64N(int64(s.w.script.polls)), end-c.next)
		if c.slow {
			n = min(n, 2)
		}
		if n <= 0 {
			continue
		}
		s.notePaused(c)
		if b := s.decode(c, c.next+n); b.Next > 0 {
			b.End = stream.End{Stable: end, High: c.high(s.w.now), Asked: s.w.now + s.life.skew}
			batches = append(batches, b)
		}
		c.next += n
	}
	return batches, nil
}
