// Package engine has the Worker, which runs the shards that one member of the group owns.
//
//	Client.Poll -> Worker.Step: apply batches, close windows, decide on a commit -> Client.Commit
//
// worker.go owns shards, and shard.go applies records. progress.go computes the watermark of a
// partition, and watermark.go that of a shard. cadence.go decides when a commit is due, and
// commit.go builds it. align.go pauses partitions that are read far ahead. blocked.go holds back
// shards whose sink refuses results. kind.go has what differs between kinds of windows. rollups.go
// runs one worker for each window size.
package engine

import (
	"cmp"
	"errors"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
)

// Client is the broker as a worker sees it, and the clock.
type Client interface {
	// Poll waits a moment for records of the resumed partitions. An error ends the session.
	Poll(Request) (Fetch, error)
	// Commit runs one transaction: results, dead letters and offsets become visible together, or
	// none does. It is refused if the assignment changed after the Fetch of c.Generation. false
	// means that it was aborted, and can be tried again. The error Refused means that it was
	// aborted because sinks refuse results for good, and ErrOffsetsRefused that its offsets may be too many.
	// Any other error means that the outcome is
	// unknown: the session ends, and the worker's state is dropped. The results are valid until
	// Commit returns: the next commit uses their memory again.
	Commit(c *Commit) (committed bool, err error)
}

// Gradual is a client that sends the first results of a commit before the last ones are computed,
// so that the broker works at the same time as the worker.
type Gradual interface {
	// CommitGradually is called in place of Commit. The results lack Fields and Aggregates
	// until compute gives them to the first n.
	CommitGradually(c *Commit, compute func(n int)) (committed bool, err error)
}

// Paged is a gradual client that also writes the unlisted results of a commit, if TakesPages says so.
// After Commit.NextPage, compute counts in that page.
type Paged interface {
	Gradual
	TakesPages() bool
}

// Request is what a worker asks of the next poll.
type Request struct {
	Resume  []stream.Partition // to be read from now on
	Pause   []stream.Partition // not to be read any more
	Ends    []stream.Partition // whose ends are to be asked for
	Save    []*Upload          // to be written in the background
	Again   []Offset           // to be read from these offsets on, paused or not; what was fetched of them is dropped
	Decided int64              // the least committed C of the shards, or None: spans that end by then are not needed
}

// Fetch is what a poll brings. Events happened before the poll, and are applied first.
type Fetch struct {
	Now        int64 // ns; never goes back within a session
	Generation int64 // counts the changes of the assignment up to here
	Busy       bool  // a commit would have to wait until the one before it is complete, for seconds at most
	Most       int   // about how many results a commit may have; 0: as many as the plan says
	Events     []Event
	Ends       map[stream.Partition]stream.End
	Batches    []stream.Batch
	Saves      bool // the client writes snapshots
	Saved      []Saved
	Spans      spans.News   // from the topic that declares windows; a Ledger comes with each Assigned
	State      state.Extent // of the state topic, if the plan depends on it
}

// Event is a change of what the worker owns.
type Event interface{ apply(w *Worker) }

// Joining says what the member still owns when it joins again. It has lost the rest.
type Joining struct{ Owned []stream.Partition }

// Synced says what the leader assigned, and how many partitions each topic of the group has.
type Synced struct {
	Owned  []stream.Partition
	Counts map[string]int32
}

// Lost says which partitions were taken away.
type Lost struct{ Partitions []stream.Partition }

// Assigned brings partitions with the positions from which they are read, and the number of
// partitions of each topic that the group has committed (Plan.Counts).
type Assigned struct {
	Positions []checkpoint.Position
	Counts    map[string]int32
}

// ErrTorn ends a session in which another member has had part of a shard for so long that no
// rebalance seems to correct it.
var ErrTorn = errors.New("a shard was torn between members for too long: joining the group again")

// ErrEarly ends a session in which records came before their partition was resumed: its client
// has mixed up two assignments.
var ErrEarly = errors.New("a partition was assigned again while it was read: joining the group again")

const tornLimit = int64(10e9) // ns

// Worker runs the shards of a plan that one member of the group owns. It is used by one
// goroutine and starts none: each Step is one round.
type Worker struct {
	plan      planner.Opened
	client    Client
	closeOpen bool
	sizes     []*Worker // of all window sizes: the one that polls, and then those of its rollups (rollups.go)
	others    []*Worker // the same without this one
	rides     bool      // it adds its offsets to the commit of another size

	shards         map[string]*shard // by name
	sorted         []*shard          // the same, sorted by name
	store          *windows.Store
	scratch        scratch
	shardNames     map[stream.Partition]string // of the partitions seen so far
	topicSizes     map[string]int32            // partitions of each topic, as the leader knows them
	committedSizes map[string]int32            // partitions of each topic that the group has committed
	shardSizes     map[string]int              // partitions of each shard
	assigned       map[string]int              // how many of them the leader has assigned to this worker
	awaitsShard    bool                        // an assigned shard is not here yet
	pending        pending                     // of all shards together
	synced         bool
	now            int64
	generation     int64
	busy           bool  // the broker still completes the last transaction
	most           int   // about how many results the client takes at once; 0: any number
	pendingSince   int64 // when something began to wait for a commit; None
	lastCommit     int64 // when the last commit ended, or turned out to be empty
	commitBegan    int64 // when it was built, until the time of its end is known; None
	commitWrote    bool  // it had results or dead letters
	interval       int64
	endsAsked      int64
	samplesLeft    int64 // values that exact quantiles kept after the last commit
	totals         map[stream.Partition]Counts
	losses         Losses
	stateLog       state.Extent
	snapshots      snapshots
	failure        error // of an event

	room   int  // for the offsets of a commit, bytes
	fitted int  // commits since offsets were last refused
	taken  int  // by the offsets of the last commit that was built
	left   bool // something was ready, and did not fit in it
	found  bool // the broker has an offset already that was to be in it

	metadata []byte // of the commit that is being built
	lengths  []int  // how long the metadata of each offset is, in this commit or the one before
}

// NewWorker makes a worker that owns nothing yet. Under --until-end, closeOpen closes the
// windows that are still open when everything is read.
func NewWorker(plan *planner.Plan, client Client, closeOpen bool) *Worker {
	var sizes []*Worker
	for _, size := range plan.Sizes() {
		sizes = append(sizes, newWorker(size, client, closeOpen))
	}
	for i, w := range sizes {
		w.sizes, w.others = sizes, without(sizes, i)
	}
	return sizes[0]
}

// newWorker makes the worker of one window size.
func newWorker(plan *planner.Plan, client Client, closeOpen bool) *Worker {
	w := &Worker{
		plan: planner.Open(plan), client: client, closeOpen: closeOpen, scratch: scratch{declared: declared{closeOpen: closeOpen, decided: stream.None}},
		shards: map[string]*shard{}, store: windows.NewStore(planner.Open(plan)),
		shardNames: map[stream.Partition]string{}, totals: map[stream.Partition]Counts{}, room: planner.Open(plan).MaxOffsets,
		now: stream.None, pendingSince: stream.None, lastCommit: stream.None, commitBegan: stream.None, interval: minInterval, endsAsked: stream.None,
	}
	if c, ok := client.(Paged); ok && c.TakesPages() {
		w.store.ListInPages()
	}
	return w
}

// Step polls once, applies what came, closes windows, and commits when a commit is due. An error
// ends the session; a Stop ends the pipeline.
func (w *Worker) Step() error {
	f, err := w.client.Poll(w.requestAll())
	if err != nil {
		return err
	}
	w.follow(&f)
	for _, phase := range [...]func(*Worker) error{
		func(w *Worker) error { return w.take(&f) }, (*Worker).advance, (*Worker).checkStopped, (*Worker).commit, (*Worker).checkSamples, (*Worker).checkCarry,
	} {
		for _, size := range w.sizes {
			if err := phase(size); err != nil {
				return err
			}
		}
	}
	return nil
}

// follow passes the time and the events of a poll to the workers of all sizes.
func (w *Worker) follow(f *Fetch) {
	for i, size := range w.sizes {
		size.now, size.generation, size.busy, size.most = f.Now, f.Generation, f.Busy, f.Most
		size.stateLog = f.State
		size.startInterval()
		for _, e := range f.Events {
			ofSize(e, i).apply(size)
		}
		if len(f.Events) > 0 {
			size.reassigned()
		}
	}
	if len(f.Events) > 0 {
		w.linkShards()
	}
}

// take applies the rest of what a poll has brought.
func (w *Worker) take(f *Fetch) error {
	if err := cmp.Or(w.failure, w.takeSaved(f), w.takeSpans(f.Spans)); err != nil {
		return err
	}
	for id, end := range f.Ends {
		if t, p := w.find(id); p != nil {
			p.hear(end, p.reached())
			t.changed = true
		}
	}
	return w.apply(f.Batches)
}

// request asks to read the shards that became complete, to pause partitions that are far ahead,
// and for the ends of silent partitions. A partition is not read before the offset where it
// begins is committed. Until then, a partition that joins may still move the C at which the
// shard begins, and a record that was counted in a window must not be skipped afterwards.
func (w *Worker) request() Request {
	r := Request{Decided: w.scratch.declared.decided}
	ask := w.now != stream.None && (w.endsAsked == stream.None || w.now-w.endsAsked >= w.plan.AskEvery())
	for _, t := range w.sorted {
		if t.blocked != nil {
			t.pauseAll(&r)
			continue
		}
		if !t.allResumed || ask {
			t.request(w.now, ask, &r)
		}
		r = t.kind.request(r)
		if w.polls() {
			t.align(w.now, &r)
		}
	}
	w.requestSnapshot(&r)
	if len(r.Ends) > 0 {
		w.endsAsked = w.now
	}
	return r
}

// request asks to read partitions that may be read. If ask is set, it also asks for the ends
// that are needed.
func (s *shard) request(now int64, ask bool, r *Request) {
	s.allResumed = true
	for _, p := range s.partitions {
		if s.wasComplete && !p.resumed && p.lastCommit.offset != stream.None {
			p.resumed = true
			r.Resume = append(r.Resume, p.ID)
		}
		s.allResumed = s.allResumed && p.resumed
		if ask && s.needsEnd(p, now) {
			r.Ends = append(r.Ends, p.ID)
		}
	}
}

// shardName names the shard of a partition.
func (w *Worker) shardName(id stream.Partition) string {
	shard, ok := w.shardNames[id]
	if !ok {
		shard = w.plan.Shard(id)
		w.shardNames[id] = shard
	}
	return shard
}

// find gives a partition and its shard, or nil if the worker does not have it.
func (w *Worker) find(id stream.Partition) (*shard, *partition) {
	if t := w.shards[w.shardName(id)]; t != nil {
		return t, t.partition(id)
	}
	return nil, nil
}

// apply passes the batches to their shards. Records of a partition that the worker no longer has
// are dropped. Records of a partition that was not resumed yet are an error: they are of an
// earlier assignment, or an old request resumed the partition. In the latter case the client is
// past records that were never applied, and only a new session reads them.
func (w *Worker) apply(batches []stream.Batch) error {
	for i := range batches {
		b := &batches[i]
		t, p := w.find(b.Partition)
		if p == nil {
			continue
		}
		if !p.resumed {
			return ErrEarly
		}
		if p.stopAt != stream.None && b.Next > p.stopAt {
			cut(b, p.stopAt)
		}
		t.changed = true
		if err := t.kind.take(p, b, w.now); err != nil {
			return err
		}
	}
	return nil
}

// cut drops the records at or after an offset.
func cut(b *stream.Batch, stop int64) {
	n, _ := slices.BinarySearch(b.Offsets, stop)
	b.Offsets = b.Offsets[:n]
	for i := range b.Bad {
		if b.Bad[i].Offset >= stop {
			b.Bad = b.Bad[:i]
			break
		}
	}
	b.Next = min(b.Next, stop)
}

// advance closes windows of the complete shards. A split shard closes none. If nothing came for
// a shard, its C stays where it is. Time alone only makes answers about ends too old to be
// trusted; partitions then count as active again, which does not raise C.
func (w *Worker) advance() error {
	for _, t := range w.sorted {
		if !t.changed {
			continue
		}
		if t.isSplit() {
			t.pending = t.pendingWork()
			if t.splitSince == stream.None {
				t.splitSince = w.now
			} else if w.now-t.splitSince > tornLimit {
				return ErrTorn
			}
			continue
		}
		t.splitSince = stream.None
		if t.isComplete() {
			t.wasComplete = true
			t.advance(w.now, w.closeOpen)
		}
		t.changed = false
		t.pending = t.pendingWork()
	}
	w.sumPending()
	return nil
}

// Read reports whether, under --until-end, this member has read and applied everything that was
// there at the start, except in blocked shards.
func (w *Worker) Read() bool {
	return w.synced && !w.awaitsShard && w.pending.allRead
}

// Finished reports whether, under --until-end, what was read is committed too.
func (w *Worker) Finished() bool {
	if !w.Read() || slices.ContainsFunc(w.sizes, (*Worker).awaitsSnapshot) {
		return false
	}
	return !w.anyShard(func(t *shard) bool { return !t.finished() })
}

// Totals says what happened to the offsets that this worker committed.
func (w *Worker) Totals() map[stream.Partition]Counts { return w.totals }

// Held is the number of group states in open windows, one for each group, pane and partition.
func (w *Worker) Held() (n int) {
	for _, size := range w.sizes {
		n += size.store.Held
	}
	return n
}
