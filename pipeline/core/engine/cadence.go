package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file decides when a commit is due. A transaction is expensive, so commits are spaced out and results share them.
//
// Each window size (Size) decides for itself, by what waits in all its shards together (Size.pending). A shard is the
// set of partitions whose records are aggregated together. Its results wait for a commit once their windows end at or
// before closed-through, which is the watermark minus grace. A group state is what one group holds in one part of an
// open window. Samples are the values that count against max_samples: those that exact quantiles, counters and gauges
// keep.
//
// A commit is urgent if a partition has no commit yet, if many results wait, if it would free much memory, or if a
// bounded run, such as one under --until-end, has read everything. Any other commit waits until the broker has
// completed the previous transaction, while reading goes on. It is then due when live results have waited for 200 ms,
// or when the commit interval has passed.
//
// For example, if the last commit with results took 300 ms, the interval is 3 s. A worker that reads a backlog, or has
// only offsets to commit, makes its next commit 3 s after that one ended. If 40 shards have results, it waits for 5 s.

const (
	// liveDelay is how long live results wait for others, so that they share a commit, in ns.
	liveDelay = int64(200e6)
	// backlogLag tells live results from those of a backlog, in ns. In a backlog, closed-through is behind the clock by
	// at least this plus the spec's grace and idle.
	backlogLag = int64(30e9)
	// maxCostFactor is the largest result of Size.costFactor.
	maxCostFactor = 8
)

// The commit interval applies to offsets alone, and to the results of a backlog. It begins when a commit has ended. It
// is intervalFactor times as long as the last commit that wrote something took, but lies between minInterval and
// maxInterval, which are in ns.
//
// That duration does not show how long Kafka goes on with the transaction in the background. So the minimum is longer
// when there are more than fifteen sinks (Size.commitInterval).
const (
	minInterval    = int64(1e9)
	maxInterval    = int64(10e9)
	intervalFactor = 10
)

// relaxedInterval is the least time from one commit to the next one of offsets alone while the client is relaxed, in ns.
// Such a commit takes three or four requests, and only keeps the counts and the consumer lag up to date.
const relaxedInterval = int64(7e9)

// cadence is the timing of a size's commits. Its times are clock times in ns.
type cadence struct {
	// pendingSince is when results or dead letters began to wait for a commit, or None if none wait.
	pendingSince int64
	// lastCommitAt is when the commit interval began: when the last commit ended, or when it was built if it was empty
	// or failed. It is None before the first attempt, and after endInterval.
	lastCommitAt int64
	// commitBeganAt is when the last successful commit was built. The engine learns the time only from a poll, so the
	// next poll has to show when that commit ended. From then on, this field is None.
	commitBeganAt int64
	// commitWrote is set if that commit had results or dead letters, and not only offsets.
	commitWrote bool
	// interval is the commit interval in ns, before it is made longer for many sinks.
	interval int64
	// samplesLeft is how many samples the open windows still kept after the last commit.
	samplesLeft int64
}

func newCadence() cadence {
	return cadence{
		pendingSince:  stream.None,
		lastCommitAt:  stream.None,
		commitBeganAt: stream.None,
		interval:      minInterval,
	}
}

// noteCommit notes that a commit has succeeded which was built at the clock time beganAt. wrote says whether it had
// results or dead letters. Those that wait from now on start a new wait.
func (c *cadence) noteCommit(beganAt int64, wrote bool) {
	c.pendingSince = stream.None
	c.lastCommitAt = beganAt
	c.commitBeganAt = beganAt
	c.commitWrote = wrote
}

// startInterval is called with the clock time of each poll. If it is the first poll after a commit, that time counts as
// the end of the commit, and the interval up to the next one begins.
func (c *cadence) startInterval(now int64) {
	if c.commitBeganAt == stream.None {
		return
	}
	// A commit of offsets alone does not show what one with results costs.
	if c.commitWrote {
		duration := now - c.commitBeganAt // This includes the wait of the poll, so it errs on the long side.
		c.interval = min(max(intervalFactor*duration, minInterval), maxInterval)
	}
	c.lastCommitAt = now
	c.commitBeganAt = stream.None
}

// endInterval makes the next commit due as soon as the broker is ready for it.
func (c *cadence) endInterval() { c.lastCommitAt = stream.None }

// noteWaiting returns how many results and dead letters wait for a commit, and notes since when they have.
func (size *Size) noteWaiting() int {
	c := &size.cadence
	waiting := size.pending.results + size.pending.deadLetters
	switch {
	case waiting == 0:
		c.pendingSince = stream.None
	case c.pendingSince == stream.None:
		c.pendingSince = size.now
	}
	return waiting
}

// shouldCommit reports whether it is time for a transaction. It also notes since when results have been waiting.
func (size *Size) shouldCommit() bool {
	c := &size.cadence
	waiting := size.noteWaiting()
	if size.relaxed && waiting > 0 && size.now-c.pendingSince < liveDelay {
		return false // The client needs that time to fetch what it has held back (Request.ResultsWait).
	}

	// A new partition is urgent because it is not read before the offset where it begins is committed. allRead says
	// that a bounded run has read everything.
	urgent := size.pending.hasNewPartition || size.enoughPending() || size.freesEnoughSamples() || size.allRead()
	if urgent {
		return true
	}
	if size.brokerBusy {
		return false // A commit would have to wait for the broker, and reading would stop in the meantime.
	}
	interval := size.commitInterval()
	if size.relaxed && waiting == 0 {
		interval = max(interval, relaxedInterval)
	}
	intervalIsOver := c.lastCommitAt == stream.None || size.now-c.lastCommitAt >= interval
	waitedLongEnough := c.pendingSince != stream.None && size.now-c.pendingSince >= size.maxDelay()
	return intervalIsOver || waitedLongEnough
}

// shouldCommitAgain reports whether the results that did not fit into the last commit are worth another one right away,
// before the next poll.
func (size *Size) shouldCommitAgain() bool {
	urgent := size.enoughPending() || size.allRead()
	if !urgent || size.pending.results <= 0 {
		return false
	}
	size.noteWaiting()
	return true
}

// enoughPending reports whether a commit is urgent because many results and dead letters wait, or because it would free
// many group states. Both thresholds rise with the cost of a commit. It is urgent too if dead letters exceed
// their limit on memory.
func (size *Size) enoughPending() bool {
	pending := &size.pending
	if pending.letterBytes > size.letterLimit.Bytes {
		return true
	}
	cost := int(size.costFactor())

	// Urgent is a quarter of the results that a commit usually takes. The weight says how many times the usual memory a
	// result takes because its records are wide.
	worthACommit := max(size.plan.Urgent()*cost/size.store.Weight(), 1)
	if pending.results+pending.deadLetters >= min(worthACommit, size.maxResults()) {
		return true
	}

	// plan.Cells is the bound on group states. The threshold is a quarter of it or more, but stays below twice the
	// bound, where partitions are paused (align.go). Store.Share weighs the states by their memory.
	enoughStates := min(size.plan.Cells/4*cost, size.plan.Cells)
	return pending.states > 0 && size.store.Share(pending.states) >= enoughStates
}

// maxResults returns roughly how many results one commit takes. That is the plan's limit, which is lower for wide
// results. Under a broker quota the client may report a lower one in resultLimit, where 0 means none.
func (size *Size) maxResults() int {
	if size.resultLimit > 0 {
		return min(size.resultLimit, size.store.MostResults())
	}
	return size.store.MostResults()
}

// costFactor returns how many times more results, or time, than usual it takes to make a commit worth its cost. A
// commit costs more when it writes to many sinks, so the factor is 1 for every eight shards with results, and at
// least 1. It doubles while the broker is completing the last transaction.
func (size *Size) costFactor() int64 {
	factor := max(int64(size.pending.shardsWithResults/8), 1)
	if size.brokerBusy {
		factor *= 2
	}
	return min(factor, maxCostFactor)
}

// commitInterval returns the interval between commits in ns, which is longer if there are many sinks.
func (size *Size) commitInterval() int64 {
	return max(size.cadence.interval, minInterval*size.costFactor())
}

// freesEnoughSamples reports whether a commit is urgent because it would free many samples: 1/24 of max_samples, or
// 1/12 while the broker is completing the last transaction.
func (size *Size) freesEnoughSamples() bool {
	store := size.store
	if store.Samples == 0 || size.pending.results == 0 {
		return false
	}
	enough := size.plan.MaxSamples / 24
	if size.brokerBusy {
		enough *= 2
	}

	// If all group states keep the same number of values, a commit frees Samples * pending.states / Held of them. Held
	// counts the group states of all open windows.
	if float64(store.Samples)*float64(size.pending.states) >= float64(store.Held)*float64(enough) {
		return true
	}

	// That estimate may be too low. So once the windows keep more than half of max_samples, it is enough that so many
	// values have come since the last commit. Above max_samples, any commit with results is urgent.
	addedSinceCommit := store.Samples - size.cadence.samplesLeft
	return store.Overfull() && (addedSinceCommit >= enough || store.Full())
}

// maxDelay returns how long results wait for others, in ns. Live results wait a moment, and those of a backlog a whole
// commit interval. Dead letters wait as long as the results of their shard would.
func (size *Size) maxDelay() int64 {
	// These are floats so that they cannot overflow. closedThrough is the latest of the shards in which something
	// waits. If it is None, the lag is that of a backlog.
	lag := float64(size.now) - float64(size.pending.closedThrough)
	lagOfBacklog := float64(backlogLag) + float64(size.plan.Grace) + float64(size.plan.Idle)
	if lag < lagOfBacklog {
		return liveDelay
	}
	return size.commitInterval()
}
