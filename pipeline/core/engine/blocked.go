package engine

import (
	"errors"
	"maps"
	"slices"
	"strings"
)

// This file blocks the shards whose sink refuses their results, so that the other shards can go on.
//
// A shard is the set of partitions whose records are aggregated together, and its sink is the topic that gets its
// results. A blocked shard is left out of the usual commits and its partitions are paused, but it keeps its windows. It
// is retried in a commit of its own, after a wait that doubles each time: if it is refused at 0 s, the retries come at
// about 1 s, 3 s, 7 s, 15 s and so on. If a sink refuses whatever is written to it, one shard is retried for all.
//
// With rollups, each window size (Size) has its own copy of a shard. The copies share their committed offsets, so they
// are blocked together.
//
// A bounded run, such as one under --until-end, cannot wait for ever. When only the work of blocked shards is left,
// each gets a last try at once, and if that fails the pipeline stops (bounded.go). The parameter otherWork is false
// only in that situation. All times are clock times in ns.
//
// A shard's field pending caches what it has waiting for a commit, and that of a size is the sum over its shards. Both
// depend on which shards are blocked. The builder of a size has one part for each shard in its last commit.

// The least and the longest wait before a blocked shard is retried, in ns.
const (
	minBackoff = int64(1e9)
	maxBackoff = int64(60e9)
)

// Refused is the error of a commit that was aborted because sinks refuse results, and will do so until somebody fixes
// the cause. Unlike most errors, it does not end the worker's membership of the consumer group.
type Refused struct {
	// Sinks has the reason for each topic that refuses results. An updates topic counts as a sink here.
	Sinks map[string]Refusal
}

// Refusal is the reason why a sink refuses results, as the client reports it.
type Refusal struct {
	Reason string
	// All is set if the sink refuses whatever is written to it. Otherwise it may refuse only the results of one shard.
	All bool
}

func (r *Refused) Error() string {
	var reasons []string
	for _, sink := range slices.Sorted(maps.Keys(r.Sinks)) {
		reasons = append(reasons, r.Sinks[sink].Reason)
	}
	return strings.Join(reasons, "; ")
}

// refusalOf reports whether a shard's part of the commit wrote to a topic that refuses results, and why it does. Final
// results go to both the sink and its updates topic, and partial results of open windows only to the updates topic.
func (r *Refused) refusalOf(part commitPart) (Refusal, bool) {
	s := part.shard
	if refusal, ok := r.Sinks[s.sink]; ok && part.hasResults {
		return refusal, true
	}
	updatesTopic := s.plan.Spec.Updates.TopicOf(s.sink) // It is "" without updates, which is never in Sinks.
	refusal, ok := r.Sinks[updatesTopic]
	return refusal, ok && (part.hasResults || part.hasPartials)
}

// Hold describes a shard that is blocked until its sink accepts results, or that is paused.
type Hold struct {
	Shard  string
	Sink   string // the topic that gets the shard's results
	Reason string // why they are refused, as the client reported it, or why the shard is paused
	Since  int64  // the clock time at which the shard was blocked, in ns like Fetch.Now
	Next   int64  // the clock time at which it is retried, unless it is paused
	Topics string // the source topics of a paused shard in words, or "" if it is blocked by its sink
}

// IsPaused reports whether the shard is paused because of its source or of max_samples, and so is not retried.
func (s Hold) IsPaused() bool { return s.Topics != "" }

// sinkBackoff is the state of a blocked shard. The copies of the shard in all window sizes share one.
type sinkBackoff struct {
	refusedShard *shard // the copy whose results were refused; the others only wait with it
	reason       string // the client's reason for the last refusal
	since        int64  // the clock time of the first refusal
	wait         int64  // the time from the last refusal to the next retry, in ns
	retryAt      int64  // the clock time at which the next retry is due
	hadLastTry   bool   // it was refused when a bounded run had nothing else to do, and no work has come since
	ofPartials   bool   // the last refusal was of partial results, not of final ones
}

// Holds lists the shards that are blocked or paused. Those that have been released come last.
func (w *Worker) Holds() []Hold {
	size := w.firstSize() // All sizes are blocked together, so one of them is enough.
	var all []Hold
	for _, s := range size.shards {
		if s.paused != nil {
			all = append(all, s.paused.stopped)
		} else if s.blocked != nil {
			all = append(all, s.blocked.stopped())
		}
	}
	for _, paused := range w.releasedShards() {
		all = append(all, paused.stopped)
	}
	return all
}

func (b *sinkBackoff) stopped() Hold {
	return Hold{
		Shard:  b.refusedShard.name,
		Sink:   b.refusedShard.sink,
		Reason: b.reason,
		Since:  b.since,
		Next:   b.retryAt,
	}
}

// blockRefused is called when sinks have refused the commit that a size has just built. It blocks the shards whose
// results were refused, or makes them wait longer if they are blocked already. A shard that had no results in the
// commit goes on even if it has the same sink, and loses nothing by that.
func (w *Worker) blockRefused(size *Size, refused *Refused, otherWork bool) error {
	anyBlocked := false
	for _, part := range size.builder.parts {
		if refusal, ok := refused.refusalOf(part); ok {
			part.shard.block(refusal.Reason, w.now, otherWork)
			part.shard.blocked.ofPartials = part.hasPartials
			anyBlocked = true
		}
	}
	for sink, refusal := range refused.Sinks {
		if refusal.All {
			size.shareBackoff(sink)
		}
	}
	if !anyBlocked { // The caller would otherwise repeat the same commit without end.
		return errors.New("sinks refuse results that the commit did not contain: " + refused.Error())
	}
	for _, each := range w.sizes {
		each.sumPending()
	}
	return nil
}

// shareBackoff is called when a sink refuses whatever is written to it. The refusal of one shard then stands for all
// blocked shards of that sink, so they all get the longest wait among them, and one last try counts for all.
func (size *Size) shareBackoff(sink string) {
	longestWait := int64(0)
	anyHadLastTry := false
	for _, s := range size.shards {
		if s.isBlockedBy(sink) {
			longestWait = max(longestWait, s.blocked.wait)
			anyHadLastTry = anyHadLastTry || s.blocked.hadLastTry
		}
	}
	for _, s := range size.shards {
		if s.isBlockedBy(sink) {
			s.blocked.wait = longestWait
			s.blocked.retryAt = size.now + longestWait
			s.blocked.hadLastTry = anyHadLastTry
		}
	}
}

// isBlockedBy reports whether the shard is blocked, and the copy whose results were refused has the given sink.
func (s *shard) isBlockedBy(sink string) bool {
	return s.blocked != nil && s.blocked.refusedShard.sink == sink
}

// block blocks the shard and its copies in the other window sizes. If it is blocked already, its wait doubles.
func (s *shard) block(reason string, now int64, otherWork bool) {
	if s.blocked == nil {
		s.blocked = &sinkBackoff{refusedShard: s, since: now, wait: minBackoff / 2} // The wait is doubled below.
	}
	backoff := s.blocked
	backoff.reason = reason
	backoff.wait = min(2*backoff.wait, maxBackoff)
	backoff.retryAt = now + backoff.wait
	backoff.hadLastTry = !otherWork

	s.pending = s.pendingWork()
	for _, other := range s.otherSizes {
		other.blocked = backoff
		other.pending = other.pendingWork()
	}
}

// unblock lets the shard and its copies in the other window sizes go on. It does nothing if they are not blocked.
func (s *shard) unblock() {
	if s.blocked == nil {
		return
	}
	s.blocked = nil
	s.anyPaused = true // This makes shard.align resume the partitions that pauseAll has paused.
	s.changed = true   // This makes the next step count again what the shard has waiting.
	for _, other := range s.otherSizes {
		other.unblock()
	}
}

// pauseAll asks the client to pause every partition of a blocked shard that it still fetches.
func (s *shard) pauseAll(r *Request) {
	for _, p := range s.partitions {
		if p.flow.resumed && !p.flow.paused { // resumed says that reading has started, and stays set during a pause.
			p.flow.paused = true
			r.Pause = append(r.Pause, p.ID)
		}
	}
}

// retryBlocked retries at most one blocked shard of a size, in a commit of its own. If the sink accepts its results,
// the shard goes on, and the other blocked shards of that sink become due for a retry at once.
func (w *Worker) retryBlocked(size *Size) error {
	if size.pending.blockedShards == 0 {
		return nil
	}
	otherWork := !w.onlyBlockedLeft(size)
	s := size.nextRetry(otherWork)
	if s == nil {
		return nil
	}
	c, err := size.buildRetry(s)
	if err != nil {
		return err
	}
	// If there is no commit, nothing is left that the sink could refuse, and the shard goes on without one.
	if c != nil {
		// If the sink refuses again, send doubles the shard's wait.
		status, err := w.send(size, c, otherWork)
		if status != committed || err != nil {
			return err
		}
	}

	part := size.builder.parts[0] // The builder has only this shard.
	hadResults := part.hasResults || part.hasPartials
	if size.builder.leftSomeOut && !hadResults {
		// The shard has too many offsets for one commit, and its results follow in another one (fit.go). The sink
		// has not been tried yet, so the shard stays blocked.
		size.applyCommitted()
		return nil
	}
	// applyCommitted makes the committed windows final, and counts what still waits. It has to follow unblock, because
	// a blocked shard counts as having nothing to commit.
	s.unblock()
	size.applyCommitted()
	if hadResults {
		for _, other := range size.shards {
			if other.isBlockedBy(s.sink) {
				other.blocked.retryAt = w.now
			}
		}
	}
	return nil
}

// buildRetry builds a commit with the kind of results, partial or final, that was refused for a blocked shard. It
// returns nil if the shard has nothing to commit.
//
// If the shard has fallen behind its source, its partial results are outdated. They are then left out, and are tried
// again when the shard has caught up.
func (size *Size) buildRetry(s *shard) (*Commit, error) {
	if s.blocked.ofPartials && !s.inBacklog() {
		c, err := size.buildPartials(func(other *shard) bool { return other == s })
		if c != nil || err != nil {
			return c, err
		}
	}
	return size.build(s)
}

// nextRetry returns the blocked shard to retry now, or nil. If several are due, it is the one with the earliest
// retryAt.
func (size *Size) nextRetry(otherWork bool) *shard {
	var earliest *shard
	for _, s := range size.shards {
		backoff := s.blocked
		// A copy that only waits with another window size is left to that size. A shard is not ready to commit while it
		// lacks a partition or is rebuilding its open windows.
		if backoff == nil || backoff.refusedShard != s || !s.readyToCommit() {
			continue
		}
		if otherWork {
			backoff.hadLastTry = false // New work has come, so the shard gets another last try after it.
		}

		// While the broker is completing the last transaction, a retry would have to wait for it. So the retry is put
		// off, but at most for as long again as its own wait.
		overdue := size.now - backoff.retryAt
		isDue := overdue >= 0 && (!size.brokerBusy || overdue >= backoff.wait)
		getsLastTry := !otherWork && !backoff.hadLastTry
		if !isDue && !getsLastTry {
			continue
		}
		if earliest == nil || backoff.retryAt < earliest.blocked.retryAt {
			earliest = s
		}
	}
	return earliest
}
