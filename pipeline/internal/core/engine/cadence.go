package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file decides when a commit is due.

const (
	liveDelay     = int64(200e6) // ns; live results wait this long for others, so that they share a commit
	backlogLag    = int64(30e9)  // ns; results belong to a backlog when closed-through is further behind the clock than grace, idle and this
	maxCostFactor = 8            // the largest costFactor
)

// The interval between commits when nothing urges one, ns. It applies to offsets alone, and to
// the results of a backlog. It begins when a commit has ended. It is ten times as long as the
// last commit that wrote something took, within these bounds. That duration does not show how
// long Kafka goes on with the transaction in the background, so the minimum is longer when there
// are many sinks.
const (
	minInterval    = int64(1e9) // for up to fifteen sinks (Size.costFactor)
	maxInterval    = int64(10e9)
	intervalFactor = 10
)

// cadence is the timing of a size's commits. Times are ns, or None.
type cadence struct {
	pendingSince  int64 // when something began to wait for a commit
	lastCommitAt  int64 // when the last commit ended, or turned out to be empty
	commitBeganAt int64 // when it was built, until the time of its end is known
	commitWrote   bool  // it had results or dead letters
	interval      int64
	samplesLeft   int64 // values that exact quantiles kept after it
}

func newCadence() cadence {
	return cadence{pendingSince: stream.None, lastCommitAt: stream.None, commitBeganAt: stream.None, interval: minInterval}
}

// noteCommit notes a commit that was built at began. Results that come from now on start a new wait.
func (c *cadence) noteCommit(began int64, wrote bool) {
	c.pendingSince, c.lastCommitAt, c.commitBeganAt, c.commitWrote = stream.None, began, began, wrote
}

// startInterval starts the interval up to the next commit. It is called with the first time that
// is known after the last commit.
func (c *cadence) startInterval(now int64) {
	if c.commitBeganAt == stream.None {
		return
	}
	if c.commitWrote {
		c.interval = min(max(intervalFactor*(now-c.commitBeganAt), minInterval), maxInterval)
	}
	c.lastCommitAt, c.commitBeganAt = now, stream.None
}

// shouldCommit reports whether it is time for a transaction. While the broker completes the last
// one, only urgent commits are made: the first commit of a partition, a full buffer, and the end
// of a bounded run. Others wait, and reading goes on.
func (z *Size) shouldCommit() bool {
	waiting := z.pending.results + z.pending.deadLetters
	switch {
	case waiting == 0:
		z.cadence.pendingSince = stream.None
	case z.cadence.pendingSince == stream.None:
		z.cadence.pendingSince = z.now
	}
	if z.pending.hasNewPartition || z.enoughPending() || z.freesEnoughSamples() || z.allRead() {
		return true
	}
	return !z.brokerBusy && (z.cadence.lastCommitAt == stream.None || z.now-z.cadence.lastCommitAt >= z.commitInterval() || z.cadence.pendingSince != stream.None && z.now-z.cadence.pendingSince >= z.maxDelay())
}

// shouldCommitAgain reports whether the results that the last commit has left are worth another, before a poll.
func (z *Size) shouldCommitAgain() bool {
	return (z.enoughPending() || z.allRead()) && z.pending.results > 0 && z.shouldCommit()
}

// enoughPending reports whether enough results wait, or a commit would free enough groups: a
// quarter of the bound or more, but less than the limit at which partitions are paused.
func (z *Size) enoughPending() bool {
	d, more := &z.pending, int(z.costFactor())
	return d.results+d.deadLetters >= min(max(z.plan.Urgent()*more/z.store.Weight(), 1), z.maxResults()) || d.states > 0 && z.store.Share(d.states) >= min(z.plan.Cells/4*more, z.plan.Cells)
}

// maxResults is about how many results one commit takes.
func (z *Size) maxResults() int {
	if z.resultLimit > 0 {
		return min(z.resultLimit, z.store.MostResults())
	}
	return z.store.MostResults()
}

// costFactor is how many times more results, or time, a commit is worth. A commit costs more
// when it writes to many sinks. The factor doubles while the last commit is not complete.
func (z *Size) costFactor() int64 {
	more := max(int64(z.pending.shardsWithResults/8), 1)
	if z.brokerBusy {
		more *= 2
	}
	return min(more, maxCostFactor)
}

// commitInterval is the interval between commits, which is longer for many sinks.
func (z *Size) commitInterval() int64 {
	return max(z.cadence.interval, minInterval*z.costFactor())
}

// freesEnoughSamples reports whether a commit now would free enough values of exact quantiles: 1/24
// of max_samples, or 1/12 while the last transaction is being completed. It assumes that all
// groups hold the same number of values. When windows hold too many, it counts those that came
// since the last commit instead.
func (z *Size) freesEnoughSamples() bool {
	cs, share := z.store, z.plan.MaxSamples/24
	if z.brokerBusy {
		share *= 2
	}
	switch {
	case cs.Samples == 0 || z.pending.results == 0:
		return false
	case float64(cs.Samples)*float64(z.pending.states) >= float64(cs.Held)*float64(share):
		return true
	}
	return cs.Overfull() && (cs.Samples-z.cadence.samplesLeft >= share || cs.Full())
}

// maxDelay is how long results wait for others. Live results wait a moment, results of a backlog
// a whole interval. Dead letters wait as long as results of their shard would.
func (z *Size) maxDelay() int64 {
	if float64(z.now)-float64(z.pending.closedThrough) < float64(backlogLag)+float64(z.plan.Grace)+float64(z.plan.Idle) {
		return liveDelay
	}
	return z.commitInterval()
}
