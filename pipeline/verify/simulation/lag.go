package simulation

// This file completes transactions in the background, after their end was answered. Until
// then the client is busy, and the next commit waits.

// drawLag makes transactions take some time to complete.
func (s *script) drawLag(d dice) {
	if d.chance(40) {
		s.lag = pick(d, 100*ms, sec, 5*sec)
	}
}

// complete starts the background part of a transaction's end. After the quiet time it
// takes no time, because the rest has to be done within bounds.
func (s *session) complete() {
	if s.w.script.lag > 0 && s.w.now < s.w.script.quiet {
		s.completes = s.w.now + s.w.between(0, s.w.script.lag)
	}
}

// busy reports whether the last transaction is not complete yet.
func (s *session) busy() bool {
	if s.w.now >= s.completes {
		return false
	}
	s.w.reached[busyPoll]++
	return true
}

// awaitComplete waits until the last transaction is complete.
func (s *session) awaitComplete() {
	if wait := s.completes - s.w.now; wait > 0 {
		s.w.reached[busyCommit]++
		s.nap(wait)
	}
}
