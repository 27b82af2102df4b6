package simulation

import (
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// producerID is a transactional id at its coordinator. A session with an older epoch is
// fenced.
type producerID struct {
	epoch int
	open  *pendingCommit
}

// pendingCommit is a transaction at its coordinator.
type pendingCommit struct {
	*engine.Commit
	of     *producerID
	epoch  int
	offset bool // it holds the offsets as pending
	late   bool // the coordinator aborted it after its timeout

	generation int32 // the group's generation in the request that adds the offsets
}

// initProducer fences the last user of a transactional id, and returns the next epoch.
func (w *world) initProducer(id string) int {
	p := w.producers[id]
	if p == nil {
		p = &producerID{}
		w.producers[id] = p
	}
	w.abort(p.open)
	p.epoch++
	return p.epoch
}

// abort ends a transaction and drops its content.
func (w *world) abort(t *pendingCommit) {
	if t == nil || t.of.open != t {
		return
	}
	t.of.open = nil
	w.release(t)
}

// release removes the pending offsets of a transaction.
func (w *world) release(t *pendingCommit) {
	if !t.offset {
		return
	}
	for _, o := range t.Offsets {
		w.group.pending[o.Partition]--
	}
}

// begin opens a transaction. The coordinator aborts it after its timeout.
func (s *session) begin(c *engine.Commit) (*pendingCommit, error) {
	at := s.w.producers[s.transactionalID()]
	if at.epoch != s.epoch {
		return nil, s.fenced()
	}
	t := &pendingCommit{Commit: c, of: at, epoch: at.epoch}
	at.open, s.open = t, t
	s.w.post(s.w.timeouts.transaction, note{what: "transaction timeout", holds: s.number, moot: func() bool { return at.open != t }}, func() {
		s.w.logf("%s: the transaction timed out", s)
		s.w.abort(t)
		t.late = true
		at.epoch++
	})
	return t, nil
}

// gone returns the error for a transaction that is no longer open.
func (s *session) gone(t *pendingCommit) error {
	if t.late {
		return errTimeout
	}
	return s.fenced()
}

func (s *session) fenced() error {
	s.w.reached[fenced]++
	return errFenced
}
