package feed

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the Feed, and what it needs from Kafka, from the database and from its owner.

// Log reads topics. If fresh is set, the answer must have been asked for after the call began.
type Log interface {
	// Topics describes those of the named topics that exist.
	Topics(ctx context.Context, names []string, fresh bool) (map[string]Topic, error)
	Starts(ctx context.Context, ids []stream.Partition) (map[stream.Partition]int64, error)
	Ends(ctx context.Context, ids []stream.Partition, fresh bool) (map[stream.Partition]stream.End, error)
	// Committed returns the offsets of the export's consumer group.
	Committed(ctx context.Context) (map[stream.Partition]int64, error)
	// Fetch returns committed records from the given offsets of some partitions of one topic, without waiting for new
	// ones. It may leave partitions out. It returns ErrStale if an offset is not in its log. It fails if there has been an
	// election since the last fresh answer of Topics.
	Fetch(ctx context.Context, from map[stream.Partition]int64) (map[stream.Partition]Fetched, error)
	// Intact takes the offset up to which a partition has been read, and returns it unless the log has been truncated below
	// it. In that case it returns the offset of the first lost record, or Unread if that is not known. After an election, it
	// has to be called before the partition is fetched again.
	Intact(ctx context.Context, id stream.Partition, offset int64) (int64, error)
}

// Topic describes a topic. ID is empty if the brokers have no topic ids.
type Topic struct {
	ID         string
	Partitions int
	Elections  int64 // the sum of the leader epochs, which changes with every election in any partition
}

// Fetched is what a fetch has brought from one partition. Next is the offset after the records, and after any aborted
// records and transaction markers that follow them.
type Fetched struct {
	Records []*kgo.Record
	Next    int64
}

// Store is the table of a sink, with the positions of its feed.
type Store interface {
	// Prepare makes the table ready for writing, as far as it is allowed to.
	Prepare(ctx context.Context) error
	// Positions returns the stored positions, or ErrStale if the table is no longer the one that was prepared.
	Positions(ctx context.Context) ([]Position, error)
	// IsInherited reports whether another consumer group has filled the table, so that a first load is like a rewind.
	IsInherited() bool
	// Write applies all of a batch or nothing. It returns ErrStale unless the stored offsets are those of batch.From.
	Write(ctx context.Context, batch *Batch) error
}

// ErrStale says that the positions, the table or the topics are no longer as the Feed knows them. That is no failure,
// and a new Feed continues from the present state.
var ErrStale = errors.New("the offsets, the table or the topics keep changing while results are being written")

// Observer learns what a Feed does.
type Observer interface {
	// Moved is called whenever the positions or the ends of the partitions have been learnt anew. rows and withdrawn
	// count what has just been written.
	Moved(positions []Position, ends map[stream.Partition]stream.End, rows, withdrawn int)
	// Lacks is called with the period in which the table lacks results, or with the zero Period.
	Lacks(missing Period)
	// Begins is called when a topic is first read and has already lost its oldest records.
	Begins(topic string)
	// Reloads is called when a topic has been rewound and has already lost its oldest records.
	Reloads(topic string)
	// ChangedText is called for a value that the table cannot store as it is.
	ChangedText(field string)
}

// Config says what a Feed copies.
type Config struct {
	Target   table.Target
	Log      Log
	Store    Store
	Observer Observer
	Registry *registry.Client // has the schemas of the results; nil if there is none
	Size     *BatchSize
	// Slots limits how many feeds of a process hold fetched records at once. Each puts a token into it for that time.
	Slots chan struct{}
	// Start begins a write, and returns the function that waits for its end. Meanwhile the Feed decodes the next batch.
	Start func(write func() error) (wait func() error)
}

// Feed copies the records of a sink and its updates topics to a table. Only one goroutine may use it.
type Feed struct {
	Config
	decoder *decoder

	lanes     []lane                          // the sink, then any former updates topics, and then the present one
	names     []string                        // the topics that may be lanes, whether they exist or not
	topics    map[string]Topic                // those of names that existed when the Feed was opened
	positions map[stream.Partition]Position   // all that are stored, without their Missing
	starts    map[stream.Partition]int64      // where the logs began when the Feed was opened
	ends      map[stream.Partition]stream.End // as last sampled

	// pending waits for the write that is under way, and reports it. It is nil if there is none. positions already has
	// the offsets of that write, since a Feed is not used again after a failure.
	pending func() error

	hasCaughtUp bool // the first round, which applies the moved records first, is complete
}

// lane is one of the topics of a feed.
type lane struct {
	topic      string
	role       role
	partitions []stream.Partition
}

type role uint8

const (
	formerUpdates role = iota // an updates topic that has positions, but is no longer in the spec
	sink
	updates
)

// Partitions returns the partitions that the Feed reads.
func (f *Feed) Partitions() (all []stream.Partition) {
	for _, l := range f.lanes {
		all = append(all, l.partitions...)
	}
	return all
}

// Verify returns ErrStale if somebody else has changed the positions or the table. Without it, a Feed that has nothing
// to write would never notice that the database has been restored from a backup.
func (f *Feed) Verify(ctx context.Context) error {
	stored, err := f.Store.Positions(ctx)
	if err != nil {
		return err
	}
	differs := func(p Position) bool { return !p.hasOffsetsOf(f.positions[p.Partition]) }
	if len(stored) != len(f.positions) || slices.ContainsFunc(stored, differs) {
		return ErrStale
	}
	f.Observer.Lacks(missingIn(stored))
	return nil
}

// write begins to store a batch together with new positions, once the previous one has been stored.
func (f *Feed) write(ctx context.Context, batch *Batch, to []Position) error {
	if err := f.awaitWrite(); err != nil {
		return err
	}
	batch.From = slices.Collect(maps.Values(f.positions))
	batch.To = to
	for _, p := range to {
		p.Missing = Period{} // An operator may clear the period, and the next write must not bring it back.
		f.positions[p.Partition] = p
	}
	rows, withdrawn := len(batch.Rows), len(batch.Withdrawals)
	var took time.Duration
	wait := f.Start(func() error {
		began := time.Now()
		err := f.Store.Write(ctx, batch)
		took = time.Since(began)
		return err
	})
	f.pending = func() error {
		err := wait()
		f.Size.learn(len(batch.changes), took, err)
		if err != nil {
			return err
		}
		f.report(rows, withdrawn)
		return nil
	}
	return nil
}

// awaitWrite waits for the write that is under way, if any.
func (f *Feed) awaitWrite() error {
	pending := f.pending
	f.pending = nil
	if pending == nil {
		return nil
	}
	return pending()
}

func (f *Feed) report(rows, withdrawn int) {
	var current []Position
	for _, id := range f.Partitions() {
		p := f.positions[id]
		p.Next = max(p.Next, f.starts[id])
		current = append(current, p)
	}
	f.Observer.Moved(current, f.ends, rows, withdrawn)
}
