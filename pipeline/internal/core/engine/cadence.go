package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file decides when a commit is due.

const (
	liveDelay     = int64(200e6) // ns; live results wait this long for others, so that they share a commit
	backlogLag    = int64(30e9)  // ns; results belong to a backlog when C is further behind the clock than grace, idle and this
	maxCostFactor = 8            // the largest costFactor
)

// The interval between commits when nothing urges one, ns. It applies to offsets alone, and to
// the results of a backlog. It begins when a commit has ended. It is ten times as long as the
// last commit that wrote something took, within these bounds. That duration does not show how
// long Kafka goes on with the transaction in the background, so the minimum is longer when there
// are many sinks.
const (
	minInterval    = int64(1e9) // for up to fifteen sinks (Worker.costFactor)
	maxInterval    = int64(10e9)
	intervalFactor = 10
)

// startInterval starts the interval up to the next commit. It is called with the first time that
// is known after the last commit.
func (w *Worker) startInterval() {
	if w.commitBegan == stream.None {
		return
	}
	if w.commitWrote {
		w.interval = min(max(intervalFactor*(w.now-w.commitBegan), minInterval), maxInterval)
	}
	w.lastCommit, w.commitBegan = w.now, stream.None
}

// shouldCommit reports whether it is time for a transaction. While the broker completes the last
// one, only urgent commits are made: the first commit of a partition, a full buffer, and the end
// under --until-end. Others wait, and reading goes on.
func (w *Worker) shouldCommit() bool {
	waiting := w.pending.results + w.pending.deadLetters
	switch {
	case waiting == 0:
		w.pendingSince = stream.None
	case w.pendingSince == stream.None:
		w.pendingSince = w.now
	}
	if w.pending.newPartition || w.enoughPending() || w.samplesTrigger() || w.Read() {
		return true
	}
	return !w.busy && (w.lastCommit == stream.None || w.now-w.lastCommit >= w.commitInterval() || w.pendingSince != stream.None && w.now-w.pendingSince >= w.maxDelay())
}

// enoughPending reports whether enough results wait, or a commit would free enough groups: a
// quarter of the bound or more, but less than the limit at which partitions are paused.
func (w *Worker) enoughPending() bool {
	d, more := &w.pending, int(w.costFactor())
	return d.results+d.deadLetters >= min(max(w.plan.Urgent()*more/w.store.Weight(), 1), w.mostResults()) || d.states > 0 && w.store.Share(d.states) >= min(w.plan.Cells/4*more, w.plan.Cells)
}

// mostResults is about how many results one commit takes.
func (w *Worker) mostResults() int {
	if w.most > 0 {
		return min(w.most, w.store.MostResults())
	}
	return w.store.MostResults()
}

// costFactor is how many times more results, or time, a commit is worth. A commit costs more
// when it writes to many sinks. The factor doubles while the last commit is not complete.
func (w *Worker) costFactor() int64 {
	more := max(int64(w.pending.shards/8), 1)
	if w.busy {
		more *= 2
	}
	return min(more, maxCostFactor)
}

// commitInterval is the interval between commits, which is longer for many sinks.
func (w *Worker) commitInterval() int64 {
	return max(w.interval, minInterval*w.costFactor())
}

// samplesTrigger reports whether a commit now would free enough values of exact quantiles: 1/24
// of max_samples, or 1/12 while the last transaction is being completed. It assumes that all
// groups hold the same number of values. When windows hold too many, it counts those that came
// since the last commit instead.
func (w *Worker) samplesTrigger() bool {
	cs, share := w.store, w.plan.MaxSamples/24
	if w.busy {
		share *= 2
	}
	switch {
	case cs.Samples == 0 || w.pending.results == 0:
		return false
	case float64(cs.Samples)*float64(w.pending.states) >= float64(cs.Held)*float64(share):
		return true
	}
	return cs.Overfull() && (cs.Samples-w.samplesLeft >= share || cs.Full())
}

// maxDelay is how long results wait for others. Live results wait a moment, results of a backlog
// a whole interval. Dead letters wait as long as results of their shard would.
func (w *Worker) maxDelay() int64 {
	if float64(w.now)-float64(w.pending.closedThrough) < float64(backlogLag)+float64(w.plan.Grace)+float64(w.plan.Idle) {
		return liveDelay
	}
	return w.commitInterval()
}
