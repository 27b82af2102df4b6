package engine

import (
	"slices"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/symptoms"
)

// Worker runs the shards of a plan that one member of the group owns. It is used by one
// goroutine and starts none: each Step is one round.
type Worker struct {
	*lastPoll
	client      Client
	sizes       []*Size   // that of window, and then those of the rollups
	dedup       dedupWork // of duplicates
	endsAskedAt int64     // when the ends of partitions were last asked for; None
}

// lastPoll is what the client said last. A worker shares it with its sizes.
type lastPoll struct {
	now         int64
	generation  int64
	brokerBusy  bool // the broker still completes the last transaction
	resultLimit int  // about how many results the client takes at once; 0: any number
	stateTopic  state.Extent
}

// NewWorker makes a worker that owns nothing yet. Under --until-end, closeOpen closes the
// windows that are still open when everything is read.
func NewWorker(plan *planner.Plan, client Client, closeOpen bool) *Worker {
	w := &Worker{lastPoll: &lastPoll{now: stream.None}, client: client, endsAskedAt: stream.None, dedup: newDedupWork(planner.Open(plan))}
	for i, of := range plan.Sizes() {
		size := newSize(planner.Open(of), w.lastPoll, closeOpen)
		size.isRollup = i > 0
		if c, ok := client.(Paged); ok && c.TakesPages() {
			size.store.ListInPages()
		}
		w.sizes = append(w.sizes, size)
	}
	w.firstSize().observer = symptoms.NewObserver(planner.Open(plan)) // all sizes have the same rows, and its windows close soonest
	return w
}

// Step polls once, applies what came, closes windows, and commits when a commit is due. An error
// ends the membership; a Stop ends the pipeline.
func (w *Worker) Step() error {
	f, err := w.client.Poll(w.request())
	if err != nil {
		return err
	}
	w.applyEvents(&f)
	if err := w.findDuplicates(&f); err != nil {
		return err
	}
	for _, phase := range [...]func(*Size) error{
		func(z *Size) error { return z.applyFetch(&f) }, (*Size).closeWindows, w.stopIfOnlyBlockedLeft, w.commit, w.commitPartials, (*Size).checkSamples, (*Size).checkKeepers,
	} {
		for _, size := range w.sizes {
			if err := phase(size); err != nil {
				return err
			}
		}
	}
	return nil
}

// applyEvents takes the time of a poll, and passes its events to all sizes.
func (w *Worker) applyEvents(f *Fetch) {
	*w.lastPoll = lastPoll{now: f.Now, generation: f.Generation, brokerBusy: f.Busy, resultLimit: f.Most, stateTopic: f.State}
	for i, size := range w.sizes {
		size.cadence.startInterval(w.now)
		for _, e := range f.Events {
			eventForSize(e, i).apply(size)
		}
		if len(f.Events) > 0 {
			size.updateShardCounts()
		}
	}
	if len(f.Events) > 0 {
		w.linkShards()
	}
}

// firstSize is the size of window. The released methods of a worker report on it, unless they say otherwise.
func (w *Worker) firstSize() *Size { return w.sizes[0] }

// anyShard reports whether a shard of any size is as asked.
func (w *Worker) anyShard(is func(*shard) bool) bool {
	return slices.ContainsFunc(w.sizes, func(size *Size) bool { return slices.ContainsFunc(size.shards, is) })
}

// Sizes returns the window sizes of a worker: that of window, and then those of the rollups. It is a
// function, like some others here, since the methods of Worker are public API.
func Sizes(w *Worker) []*Size { return w.sizes }

// Totals says what happened to the offsets that this worker committed.
func (w *Worker) Totals() map[stream.Partition]Counts { return w.firstSize().Totals() }

// Losses are the records that this worker committed and that are in no result.
func (w *Worker) Losses() *Losses { return w.firstSize().Losses() }

// Held is the number of group states in the open windows of all sizes, one for each group, pane and partition.
func (w *Worker) Held() (n int) {
	for _, size := range w.sizes {
		n += size.store.Held
	}
	return n
}

// Symptoms returns what the samples of counters and gauges have shown so far. The list only grows.
func Symptoms(w *Worker) []finding.Finding { return w.firstSize().observer.Findings() }
