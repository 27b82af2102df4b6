package engine

import (
	"errors"
	"maps"
	"slices"
	"strings"
)

// This file blocks single shards whose sink refuses their results, while the others go on. A
// blocked shard adds nothing to commits and is not read. What it holds waits. It is tried again
// in a commit of its own, after a longer wait each time. If a sink refuses whatever is written
// to it, one shard is tried for all.

// The wait before a blocked shard is tried again, ns. It doubles with each refusal.
const (
	minBackoff = int64(1e9)
	maxBackoff = int64(60e9)
)

// Refused is the error of a commit that was aborted because sinks refuse results, and will do so
// until somebody fixes the cause. It gives the reason by sink. Unlike other errors, it does not
// end the membership.
type Refused struct{ Sinks map[string]Refusal }

// Refusal is the reason why a sink refuses results, as the client reports it.
type Refusal struct {
	Reason string
	All    bool // the sink refuses whatever is written to it; else it may refuse only what one shard writes
}

func (r *Refused) Error() string {
	var all []string
	for _, sink := range slices.Sorted(maps.Keys(r.Sinks)) {
		all = append(all, r.Sinks[sink].Reason)
	}
	return strings.Join(all, "; ")
}

// refusalOf returns why a part of the commit is refused, by its sink or by the updates topic.
func (r *Refused) refusalOf(part commitPart) (Refusal, bool) {
	t := part.shard
	if why, ok := r.Sinks[t.sink]; ok && part.hasResults {
		return why, true
	}
	why, ok := r.Sinks[t.plan.Spec.Updates.TopicOf(t.sink)]
	return why, ok && (part.hasResults || part.hasPartials)
}

// Stopped is a shard that is blocked until its sink accepts results.
type Stopped struct {
	Shard  string
	Sink   string // the topic
	Reason string // why the sink refuses them, as the client reported it
	Since  int64  // ns, as Fetch.Now
	Next   int64  // when it is tried again, ns
}

// sinkBackoff is the state of a blocked shard.
type sinkBackoff struct {
	refusedShard *shard // whose results were refused; the shards of the other window sizes wait with it
	reason       string
	since        int64
	wait         int64
	retryAt      int64
	hadLastTry   bool // it was tried when nothing else was left to do
	ofPartials   bool // it was its partial results that were refused
}

// Stopped lists the blocked shards, in their order.
func (w *Worker) Stopped() []Stopped {
	z := w.firstSize()
	if z.pending.blockedShards == 0 {
		return nil
	}
	var all []Stopped
	for _, t := range z.shards {
		if s := t.blocked; s != nil {
			all = append(all, s.stopped())
		}
	}
	return all
}

func (s *sinkBackoff) stopped() Stopped {
	return Stopped{s.refusedShard.name, s.refusedShard.sink, s.reason, s.since, s.retryAt}
}

// blockRefused blocks the shards whose results were refused, or blocks them for longer. A shard
// that had no results for the sink goes on, and loses nothing by that. otherWork is as in send.
func (w *Worker) blockRefused(z *Size, r *Refused, otherWork bool) error {
	found := false
	for _, part := range z.builder.parts {
		if why, ok := r.refusalOf(part); ok {
			part.shard.block(why.Reason, w.now, otherWork)
			found, part.shard.blocked.ofPartials = true, part.hasPartials
		}
	}
	for sink, why := range r.Sinks {
		if why.All {
			z.shareBackoff(sink)
		}
	}
	if !found {
		return errors.New("sinks refuse results that the commit did not contain: " + r.Error())
	}
	for _, size := range w.sizes {
		size.sumPending()
	}
	return nil
}

// shareBackoff gives all blocked shards of a sink the longest backoff among them: they share the
// cause.
func (z *Size) shareBackoff(sink string) {
	wait, final := int64(0), false
	for _, t := range z.shards {
		if s := t.blocked; s != nil && s.refusedShard.sink == sink {
			wait, final = max(wait, s.wait), final || s.hadLastTry
		}
	}
	for _, t := range z.shards {
		if s := t.blocked; s != nil && s.refusedShard.sink == sink {
			s.wait, s.retryAt, s.hadLastTry = wait, z.now+wait, final
		}
	}
}

func (s *shard) block(reason string, now int64, otherWork bool) {
	if s.blocked == nil {
		s.blocked = &sinkBackoff{refusedShard: s, since: now, wait: minBackoff / 2}
	}
	b := s.blocked
	b.reason, b.wait, b.hadLastTry = reason, min(2*b.wait, maxBackoff), !otherWork
	b.retryAt = now + b.wait
	s.pending = s.pendingWork()
	for _, o := range s.otherSizes {
		o.blocked = b
		o.pending = o.pendingWork()
	}
}

// unblock lets a blocked shard go on. align then resumes its partitions.
func (s *shard) unblock() {
	if s.blocked != nil {
		s.blocked, s.anyPaused, s.changed = nil, true, true
		for _, o := range s.otherSizes {
			o.unblock()
		}
	}
}

// pauseAll asks to pause every partition of a blocked shard.
func (s *shard) pauseAll(r *Request) {
	for _, p := range s.partitions {
		if p.flow.resumed && !p.flow.paused {
			p.flow.paused = true
			r.Pause = append(r.Pause, p.ID)
		}
	}
}

// retryBlocked tries the shard whose retry has been due for longest. If the sink accepts its
// results again, the other blocked shards of the sink are due at once.
func (w *Worker) retryBlocked(z *Size) error {
	if z.pending.blockedShards == 0 {
		return nil
	}
	otherWork := !w.onlyBlockedLeft(z)
	t := z.nextRetry(otherWork)
	if t == nil {
		return nil
	}
	c, err := z.buildRetry(t)
	if err != nil {
		return err
	}
	if c != nil { // else nothing is left that could be refused
		if how, err := w.send(z, c, otherWork); how != committed || err != nil {
			return err
		}
	}
	hadResults := z.builder.parts[0].hasResults || z.builder.parts[0].hasPartials
	if z.builder.leftSomeOut && !hadResults { // the results follow in another commit
		z.applyCommitted()
		return nil
	}
	t.unblock()
	z.applyCommitted()
	for _, o := range z.shards {
		if s := o.blocked; s != nil && s.refusedShard.sink == t.sink && hadResults {
			s.retryAt = w.now
		}
	}
	return nil
}

// buildRetry makes a commit of what was refused of a blocked shard. Partial results that are outdated by now are
// tried again when it has caught up.
func (z *Size) buildRetry(t *shard) (*Commit, error) {
	if t.blocked.ofPartials && !t.inBacklog() {
		if c, err := z.buildPartials(func(o *shard) bool { return o == t }); c != nil || err != nil {
			return c, err
		}
	}
	return z.build(t)
}

// nextRetry is the blocked shard that is to be tried now, or nil. While a commit would have to
// wait for the one before it, a retry is put off, at most for as long as its own wait. When
// nothing else is left to do, each shard is tried once more at once.
func (z *Size) nextRetry(otherWork bool) *shard {
	var first *shard
	for _, t := range z.shards {
		s := t.blocked
		if s == nil || s.refusedShard != t || !t.readyToCommit() {
			continue
		}
		s.hadLastTry = s.hadLastTry && !otherWork
		late := z.now - s.retryAt
		if tried := late >= 0 && (!z.brokerBusy || late >= s.wait); !tried && (otherWork || s.hadLastTry) {
			continue
		}
		if first == nil || s.retryAt < first.blocked.retryAt {
			first = t
		}
	}
	return first
}
