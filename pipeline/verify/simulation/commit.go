package simulation

import (
	"errors"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/trace"
)

var (
	errFenced  = errors.New("producer fenced")
	errTimeout = errors.New("the transaction was aborted by the broker")
	errAnswer  = errors.New("end of transaction: no answer")
)

// Commit implements engine.Client.
func (s *session) Commit(c *engine.Commit) (bool, error) {
	s.unpolled = true
	s.w.logf("%s: tries a commit", s)
	trace.Commit(s.w.trace, c)
	s.w.invariants.CheckCommit(c)
	s.w.noteAttempt(s, c)
	s.checkAlone(c)
	s.checkNothingRefused(c)
	s.awaitComplete()
	s.breathe(0, 5*ms)
	if s.w.lasts(storm) && s.w.chance(70) {
		s.nap(s.w.between(0, 2*sec))
	}
	s.w.state.Append(c.State...)
	s.crashAt(crashBeforeBegin)
	t, err := s.begin(c)
	if err != nil {
		return false, err
	}
	s.nap(s.w.between(ms, 20*ms))
	s.crashAt(crashAfterProduce)
	if r := s.refused(c); r != nil {
		_, _ = s.refuse(t, s.w.between(0, 100*ms))
		return false, r
	}
	blocked := len(c.DeadLetters) > 0 && s.w.lasts(deadLettersDown)
	if blocked {
		s.w.reached[deadLettersWereDown]++
	}
	if blocked || s.armed(produceFails) {
		return s.refuse(t, s.w.between(50*ms, sec))
	}
	if err := s.sendOffsets(t); err != nil || !t.offset {
		return false, err
	}
	s.crashAt(crashAfterOffsets)
	s.stall()
	if s.armed(endRefused) {
		return s.refuse(t, s.w.between(0, 200*ms))
	}
	return s.end(t)
}

func (s *session) crashAt(point faultKind) {
	if s.armed(point) {
		panic(crash{})
	}
}

// refuse aborts the transaction. The client goes back to where it believes the last
// commit was.
func (s *session) refuse(t *pendingCommit, wait int64) (bool, error) {
	s.w.abort(t)
	s.complete()
	for _, c := range s.cursors {
		c.next = c.believed
	}
	s.nap(max(wait, s.w.grain))
	return false, nil
}

// sendOffsets adds the offsets to the transaction. It waits while the member is joining.
// It is refused if the assignment has changed since, or if the group has another
// generation.
func (s *session) sendOffsets(t *pendingCommit) error {
	for s.joining {
		s.nap(100 * ms)
		if t.of.open != t {
			return s.gone(t)
		}
	}
	if s.changes != t.Generation {
		s.w.reached[changedRefused]++
		s.w.logf("%s: commit refused, the assignment changed", s)
		_, err := s.refuse(t, 0)
		return err
	}
	t.generation = s.generation
	s.seize()
	s.nap(s.w.between(0, 10*ms))
	if t.of.open != t {
		return s.gone(t)
	}
	if g := &s.w.group; !g.has(s.member) || t.generation != g.generation {
		s.w.reached[brokerRefused]++
		s.w.logf("%s: commit refused by the group", s)
		_, err := s.refuse(t, 0)
		return err
	}
	t.offset = true
	for _, o := range t.Offsets {
		s.w.group.pending[o.Partition]++
	}
	return nil
}

// stall makes the end of a transaction slow.
func (s *session) stall() {
	s.seize()
	switch {
	case s.armed(slowEnd):
		s.nap(s.w.timeouts.transaction + s.w.between(0, 5*sec))
	case s.armed(coordinatorMoves):
		s.nap(s.w.between(500*ms, 3*sec))
	}
	s.nap(s.w.between(0, 10*ms))
}

// end commits the transaction, if it is still open.
func (s *session) end(t *pendingCommit) (bool, error) {
	if s.armed(endLost) {
		return false, errAnswer // the coordinator will abort the transaction after its timeout
	}
	if s.armed(crashAwaitingEnd) {
		if s.w.either("received") && t.of.open == t {
			s.settle(t)
		}
		panic(crash{})
	}
	if t.of.open != t {
		return false, s.gone(t)
	}
	counts := s.settle(t)
	s.settled(t.Commit)
	s.complete()
	s.crashAt(crashAfterEnd)
	if s.armed(answerLost) {
		return false, errAnswer
	}
	unsure := s.armed(endConfirmed)
	for _, c := range s.cursors {
		if unsure {
			c.next = c.believed
		}
		c.believed = c.next
	}
	s.breathe(0, 5*ms)
	for id, n := range counts {
		total := s.totals[id]
		total.Add(n)
		s.totals[id] = total
	}
	s.unchecked = true
	return true, nil
}

// settle commits. Results, dead letters and offsets become visible together. A process
// that fetches the offsets sees them as pending for a moment longer.
func (s *session) settle(t *pendingCommit) map[stream.Partition]engine.Counts {
	w := s.w
	t.of.open = nil
	w.reached[committed]++
	w.logf("%s: has committed", s)
	w.olderReleaseCommits = s.runsOlderRelease
	for _, o := range t.Offsets {
		s.store(o)
	}
	w.after(w.between(0, 100*ms), func() { w.release(t) })
	s.decideByReadings(t.Commit)
	s.decideDismissals(t.Commit)
	defer w.expire(t.Commit)
	defer w.checkLeftOut(t.Commit)
	return w.referee.commit(s, s.forJudge(t.Commit))
}

// store makes an offset the group's commit.
func (s *session) store(o engine.Offset) {
	w := s.w
	stored := checkpoint.Committed{Offset: o.At, Epoch: o.Epoch, Metadata: o.Metadata}
	if s.runsOlderRelease {
		stored.Metadata = withoutWarnings(o.Metadata, o.At)
		_, hasCommit := w.group.offsets[o.Partition]
		if hasCommit && !w.ofOlderRelease[o.Partition] {
			w.script.upgrade.wasUndone = true
		}
	}
	w.group.offsets[o.Partition] = stored
	w.committedBy[o.Partition] = s.version
	w.ofOlderRelease[o.Partition] = s.runsOlderRelease
}
