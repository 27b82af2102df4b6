package simulation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has sinks that refuse results. The shards of such a sink stop, and the others
// go on.

// denial is a sink that refuses results for some time, or for ever.
type denial struct {
	sink      string
	at, until int64 // until is never, or a time
}

// all reports whether the refusal applies to any result of the sink. This is so for half
// of the denials.
func (n *denial) all() bool { return n.at%2 == 0 }

// stop is the state of a shard whose results were refused.
type stop struct {
	vague      bool // the shard may have begun anew after news of the assignment, or has dropped outdated results
	ofPartials bool // the refused commit was one of partial results
	isOutdated bool // a poll has shown since then that these lack records of the source
}

// drawDenials makes one or two sinks refuse results.
func (s *script) drawDenials(d dice) {
	if s.halt != noHalt || !d.chance(20) {
		return
	}
	for range pick(d, 1, 1, 2) {
		n := denial{sink: s.sink(pick(d, s.sources...).id.Topic), at: s.t0 + d.between(0, 20*sec)}
		n.until = n.at + pick(d, d.between(sec, 10*sec), d.between(sec, 10*sec), d.between(10*sec, 60*sec))
		if d.chance(15) {
			n.until = never
		}
		s.denials = append(s.denials, n)
	}
}

// firstSink returns the sink of the first window size for that of any size.
func firstSink(sink string) string {
	before, _, _ := strings.Cut(sink, "-aggregated")
	return before + "-aggregated"
}

// denies reports whether a sink, or that of another window size, refuses results at some time in [from, to].
func (s *script) denies(sink string, from, to int64) bool {
	for _, n := range s.denials {
		if firstSink(n.sink) == firstSink(sink) && n.at <= to && from < n.until {
			return true
		}
	}
	return false
}

// refusal returns why a sink refuses results at a time, and whether it does.
func (s *script) refusal(sink string, at int64) (engine.Refusal, bool) {
	r := engine.Refusal{Reason: fmt.Sprintf("sink %s refuses results", sink)}
	denied := false
	for i := range s.denials {
		if n := &s.denials[i]; n.sink == sink && n.at <= at && at < n.until {
			denied, r.All = true, r.All || n.all()
		}
	}
	return r, denied
}

// forEver reports whether some sink never accepts results again.
func (s *script) forEver() bool {
	for _, n := range s.denials {
		if n.until == never {
			return true
		}
	}
	return false
}

// refused returns the sinks that refuse results of a commit, or nil if none does. It
// marks the shards of these results as stopped.
func (s *session) refused(c *engine.Commit) *engine.Refused {
	r, lost := engine.Refused{Sinks: map[string]engine.Refusal{}}, &engine.Commit{}
	for _, one := range slices.Concat(c.Results, c.Updates) {
		if why, is := s.w.script.refusal(one.Sink, s.w.now); is {
			r.Sinks[one.Sink] = why
			one.Sink = firstSink(one.Sink)
			lost.Results = append(lost.Results, one)
		}
	}
	if len(r.Sinks) == 0 {
		return nil
	}
	s.w.logf("%s: %v", s, &r)
	s.w.reached[sinkRefused]++
	ofPartials := slices.ContainsFunc(c.Updates, func(u stream.Result) bool { return u.Status == stream.Partial })
	for _, l := range s.w.judge.ledgers {
		if len(s.w.judge.shareOf(l, lost).results) > 0 {
			if s.stopped[l] != nil {
				s.w.reached[sinkRefusedAgain]++
			}
			s.stopped[l] = &stop{ofPartials: ofPartials}
		}
	}
	return &r
}

// halted reports whether a shard is certainly stopped.
func (s *session) halted(l *shardModel) bool {
	at := s.stopped[l]
	return at != nil && !at.vague
}

// toldOf marks all stopped shards as vague when the worker gets news of its assignment. A
// shard that gains or loses a partition begins anew.
func (s *session) toldOf(events []engine.Event) {
	for _, at := range s.stopped {
		at.vague = at.vague || len(events) > 0
	}
}

// toldOfBacklog notes the refused partial results that a poll shows to be outdated.
func (s *session) toldOfBacklog(f *engine.Fetch) {
	note := func(id stream.Partition, end stream.End) {
		at, c := s.stopped[s.w.judge.ledger(id)], s.cursor(id)
		if at != nil && at.ofPartials && c != nil && c.next < end.High {
			at.isOutdated = true
		}
	}
	for i := range f.Batches {
		note(f.Batches[i].Partition, f.Batches[i].End)
	}
	for id, end := range f.Ends {
		note(id, end)
	}
}

// checkAlone checks that a stopped shard is tried by itself. Its sink would hold up other
// shards in the same commit.
func (s *session) checkAlone(c *engine.Commit) {
	stopped, all := 0, map[*shardModel]bool{}
	for _, o := range c.Offsets {
		l := s.w.judge.ledger(o.Partition)
		if !all[l] && s.halted(l) {
			stopped++
		}
		all[l] = true
	}
	if stopped > 0 && len(all) > 1 {
		s.w.judge.violate("%s: a commit of %d shards holds a stopped one", s, len(all))
	}
}

// checkPaused checks that no partition of a stopped shard is read. A shard with outdated partial results may read on,
// because it cannot get current ones in any other way.
func (s *session) checkPaused() {
	for _, c := range s.cursors {
		l := s.w.judge.ledger(c.id)
		if _, paused := s.paused[c.id]; !c.resumed || paused || !s.halted(l) {
			continue
		}
		if at := s.stopped[l]; at.isOutdated {
			at.vague = true
		} else {
			s.w.judge.violate("%s: %v is read, of a stopped shard", s, c.id)
		}
	}
}

// settled removes the marks of shards in a committed transaction: they are no longer
// stopped.
func (s *session) settled(c *engine.Commit) {
	for _, o := range c.Offsets {
		if l := s.w.judge.ledger(o.Partition); s.stopped[l] != nil {
			s.w.reached[sinkHealed]++
			delete(s.stopped, l)
		}
	}
	if len(s.stopped) > 0 {
		s.w.reached[othersCommitted]++
	}
}

// gaveUp reports whether a worker ended as it should under --until-end when a sink still
// refuses results. Its error has to name the sink, and everything else has to be read.
func (s *session) gaveUp(err error) bool {
	if !s.w.script.untilEnd || !strings.Contains(err.Error(), "Everything else is committed") {
		return false
	}
	if s.unpolled { // another member may have released a shard while the commit waited
		s.w.judge.violate("%s gave up after a commit, without a poll", s)
	}
	named := false
	for _, l := range s.w.judge.ledgers {
		if strings.Contains(err.Error(), l.sink) && s.w.script.denies(l.sink, s.w.now-20*sec, s.w.now) {
			named = true
			continue
		}
		for _, b := range l.books {
			if c := s.cursor(b.id); c != nil && b.done < c.position.Stop {
				s.w.judge.violate("%s gave up with %v at %d, before %d", s, b.id, b.done, c.position.Stop)
			}
		}
	}
	return named
}
