package engine

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/serieschecks"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the worker and its poll loop.
//
// A worker has one Size for each window size: first that of window, and then those of the rollups. Each size has its
// own copy of the worker's shards. A shard is the set of partitions whose records are aggregated together.

// Worker runs those shards of a plan that one member of the consumer group owns. Only one goroutine may use it, and it
// starts none. Its owner calls Step in a loop.
type Worker struct {
	*lastPoll
	client Client
	// sizes has the size of window, and then those of the rollups.
	sizes []*Size
	// dedup is the working memory of source.unique.
	dedup dedupWork
	// endsAskedAt is the clock time at which a request last asked for the end offsets of partitions, or None.
	endsAskedAt int64
}

// lastPoll is what the client reported in its last Fetch. A worker shares it with its sizes.
type lastPoll struct {
	now         int64        // the clock time in ns, or None before the first poll
	generation  int64        // how often the assignment has changed
	brokerBusy  bool         // whether the broker is still completing the last transaction
	relaxed     bool         // whether commits of offsets alone can be rare
	resultLimit int          // roughly how many results the client takes in one commit, or 0 for any number
	stateTopic  state.Extent // the offsets that the state topic has
}

// NewWorker returns a worker that owns no partitions yet. closeOpen matters only under --until-end, where it makes the
// worker close the windows that are still open when everything has been read.
func NewWorker(plan *planner.Plan, client Client, closeOpen bool) *Worker {
	w := &Worker{
		lastPoll:    &lastPoll{now: stream.None},
		client:      client,
		endsAskedAt: stream.None,
		dedup:       newDedupWork(plan),
	}
	for i, planOfSize := range plan.Sizes() {
		size := newSize(planOfSize, w.lastPoll, closeOpen)
		size.isRollup = i > 0
		size.rollups = len(plan.Sizes()) - 1
		size.readsTables = plan.ReadsTables()
		// Such a client takes the results of a very large window in several pages, so they need not all be listed at
		// once.
		if paged, ok := client.(Paged); ok && paged.TakesPages() {
			size.store.ListInPages()
		}
		w.sizes = append(w.sizes, size)
	}
	// The observers look for signs that the spec does not fit its counters and gauges.
	w.firstSize().observer = serieschecks.NewObserver(plan)
	for _, rollup := range w.sizes[1:] {
		rollup.observer = w.firstSize().observer.ForRollup(rollup.plan)
	}
	return w
}

// Step polls once, applies what has come, closes windows, and commits if a commit is due. After an error the worker
// must not be used again: its membership of the consumer group ends. If the error is a *stream.Stop, the whole
// pipeline ends.
func (w *Worker) Step() error {
	fetch, err := w.client.Poll(w.request())
	if err != nil {
		return err
	}
	w.releasePaused()
	w.applyEvents(&fetch)
	fetch.Batches, err = w.withoutPaused(fetch.Batches)
	if err != nil {
		return err
	}
	if err := w.findDuplicates(&fetch); err != nil {
		return err
	}
	ignoreRewritten(fetch.Batches)

	// Each phase runs for all sizes before the next one begins, because a commit of one size also commits the
	// offsets of the others.
	phases := [...]func(*Size) error{
		func(size *Size) error { return size.applyFetch(&fetch) },
		(*Size).closeWindows,
		// This ends a run under --until-end that has only blocked or paused shards left.
		w.stopIfOnlyBlockedLeft,
		w.commit,
		w.commitPartials,     // writes the current values of open windows, under updates.every
		(*Size).checkSamples, // enforces max_samples in the open windows
		(*Size).checkKeepers, // enforces it for the last samples of counters and gauges
	}
	for _, phase := range phases {
		for _, size := range w.sizes {
			if err := phase(size); err != nil {
				return err
			}
		}
	}
	return nil
}

// applyEvents stores the clock time and the other readings of a poll, and applies its changes of the assignment to all
// sizes.
func (w *Worker) applyEvents(fetch *Fetch) {
	*w.lastPoll = lastPoll{
		now:         fetch.Now,
		generation:  fetch.Generation,
		brokerBusy:  fetch.Busy,
		relaxed:     fetch.Relaxed,
		resultLimit: fetch.Most,
		stateTopic:  fetch.State,
	}
	assignmentChanged := len(fetch.Events) > 0
	for i, size := range w.sizes {
		size.letterLimit = fetch.Letters
		size.cadence.startInterval(w.now) // If the last step has committed, the wait for the next commit begins now.
		for _, event := range fetch.Events {
			w.eventForSize(event, i).apply(size) // Each size resumes from its own checkpoints.
		}
		if assignmentChanged {
			size.updateShardCounts()
		}
		size.takeTopics(fetch)
	}
	if assignmentChanged {
		w.linkShards() // This tells each shard where its copies in the other sizes are.
	}
}

// firstSize returns the size of window, as opposed to those of the rollups. The methods of Worker report on
// this size unless they say otherwise.
func (w *Worker) firstSize() *Size { return w.sizes[0] }

// anyShard reports whether a shard of any size meets a condition.
func (w *Worker) anyShard(condition func(*shard) bool) bool {
	return slices.ContainsFunc(w.sizes, func(size *Size) bool {
		return slices.ContainsFunc(size.shards, condition)
	})
}

// Sizes returns the window sizes of a worker: that of window, and then those of the rollups.
func (w *Worker) Sizes() []*Size { return w.sizes }

// Totals returns, for each partition, the outcomes of the offsets that this worker has committed.
func (w *Worker) Totals() map[stream.Partition]Counts { return w.firstSize().Totals() }

// Losses returns the counts of the records that this worker has committed and that are in no result.
func (w *Worker) Losses() *Losses { return w.firstSize().Losses() }

// Held returns the number of group states in the open windows of all sizes. There is one for each combination of group,
// pane and partition, where a pane is a stretch of event time that no window boundary divides.
func (w *Worker) Held() int {
	states := 0
	for _, size := range w.sizes {
		states += size.store.Held
	}
	return states
}

// Symptoms returns the signs found so far that the spec does not fit the counters and gauges which it reads. The list
// only grows.
func (w *Worker) Symptoms() []finding.Finding { return w.firstSize().observer.Findings() }
