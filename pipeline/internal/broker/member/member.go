package member

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/statetopic"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Session is one membership of the group, and the engine.Client of one worker. The
// worker's goroutine calls its methods. Readers have goroutines of their own (read.go),
// and kgo calls back from others. What these report goes through the queue. poll.go has
// Poll, and commit.go Commit.
type Session struct {
	*Pipeline
	ctx       context.Context
	cancel    context.CancelFunc
	tx        *kgo.GroupTransactSession
	clock     cluster.Clock
	queue     queue
	balancer  *balancer
	spans     spanFeed
	news      chan struct{} // signals events
	decoded   chan *chunk   // chunks that are ready for the worker
	chunkPool *chunkPool    // chunks that are free
	pool      recordPool
	pacer     *pacer
	small     atomic.Bool                          // the last results had few records each
	ends      chan map[stream.Partition]stream.End // the answers of ask, one at a time
	asking    atomic.Bool
	warned    time.Time                  // when it was logged that brokers do not answer ask; used by the goroutine that asks
	topicIDs  map[string][16]byte        // guarded by queue.mu
	fetched   *kmsg.OffsetFetchResponse  // used only by kgo's goroutine
	consumer  atomic.Pointer[kgo.Client] // tx's client, for the callbacks
	retry     connect.Backoff
	refused   int // commits that the broker refused in a row, without a reason
	wg        sync.WaitGroup
	state     *statetopic.Topic
	uploads   outcomes

	// Only the worker's goroutine uses the following fields.
	readers         []*reader
	assignments     map[stream.Partition]assignment
	number          int64 // of the last assignment
	startOffsets    map[stream.Partition]startOffset
	applied         *chunk // the chunk that the worker has
	empty           int    // polls in a row that brought no records
	timer           *time.Timer
	out             records.Outgoing
	compressor      compressor
	lastTransaction lastTransaction
	stateLog        state.Extent // as the worker knows it
	lettersReady    bool         // the topic of dead letters was there
}

// queue carries events from kgo's goroutines to the worker's, in order. changes counts
// them. A transaction is refused if an event came after it was built.
type queue struct {
	mu      sync.Mutex
	events  []engine.Event
	changes int64
	err     error
	told    func() // called after each event
}

func (q *queue) add(e engine.Event) {
	q.mu.Lock()
	q.events = append(q.events, e)
	q.changes++
	q.mu.Unlock()
	q.told()
}

func (q *queue) fail(err error) {
	q.mu.Lock()
	if q.err == nil {
		q.err = err
	}
	q.mu.Unlock()
	q.told()
}

func (q *queue) take() ([]engine.Event, int64, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	events := q.events
	q.events = nil
	return events, q.changes, q.err
}

func (q *queue) generation() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.changes
}

// Join opens a session.
func (p *Pipeline) Join(ctx context.Context) (*Session, error) {
	s := &Session{
		Pipeline: p, clock: cluster.NewClock(), pacer: newPacer(), compressor: compressor{unsent: newUnsent()},
		ends: make(chan map[stream.Partition]stream.End, 1),
		news: make(chan struct{}, 1), decoded: make(chan *chunk, chunks), chunkPool: newChunkPool(),
		topicIDs:    map[string][16]byte{},
		assignments: map[stream.Partition]assignment{}, startOffsets: map[stream.Partition]startOffset{}, timer: time.NewTimer(pollWait),
		retry: connect.Backoff{Least: 50 * time.Millisecond, Most: 5 * time.Second},
	}
	s.queue.told, s.state = s.tell, s.newStateTopic()
	s.ctx, s.cancel = context.WithCancel(ctx)
	if err := s.refreshState(); err != nil {
		s.cancel()
		return nil, err
	}
	s.balancer = &balancer{
		shard:   p.Plan.Shard,
		joining: s.joining,
		version: p.version(),
		loaded:  p.Loaded.UnixNano(),
		atWork:  p.atWork,
		large:   p.warnOfLargeGroup,
		worker:  p.Instance, pipeline: p.Plan.Spec.Identity(), pipelines: p.Pipelines,
		synced: func(owned []stream.Partition, counts map[string]int32) {
			p.Joined.Store(true)
			s.queue.add(engine.Synced{Owned: owned, Counts: counts})
		},
	}
	tx, err := kgo.NewGroupTransactSession(append(s.options(), p.Options...)...)
	if err != nil {
		s.cancel()
		return nil, fmt.Errorf("kafka session: %w", err)
	}
	s.tx = tx
	if err = s.compressor.follow(tx.Client()); err == nil {
		err = s.fence()
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	s.wg.Go(s.removePredecessors) // after fence, so that their offsets are no longer pending
	s.wg.Go(s.discovering)
	s.wg.Go(s.watching)
	return s, nil
}

// tell wakes the worker.
func (s *Session) tell() {
	select {
	case s.news <- struct{}{}:
	default:
	}
}

// fence takes over the transactional id before anything is read. kgo would do so only
// with the first transaction. But if a dead worker of this instance left a transaction
// open, the broker withholds the group's offsets until it ends, and this ends it.
func (s *Session) fence() error {
	_, _, err := s.tx.Client().ProducerID(s.ctx)
	if s.overrun.asked(err); err != nil {
		return cluster.Denied(err, "take over transactional id "+s.transactionalID())
	}
	return nil
}

// joining tells the worker which partitions it still owns. If the group has removed this
// member, kgo joins again with the partitions that it had, and does not fetch their
// offsets again, though another worker may have committed meanwhile. So the session ends.
func (s *Session) joining(owned []stream.Partition) {
	if client := s.consumer.Load(); client != nil && len(owned) > 0 {
		if member, _ := client.GroupMetadata(); member == "" {
			s.queue.fail(ErrForgotten)
		}
	}
	s.queue.add(engine.Joining{Owned: owned})
}

// ErrForgotten ends the session of a member that the group has removed.
var ErrForgotten = errors.New("the group has removed this member: joining again")

func (s *Session) options() []kgo.Opt {
	t := s.Timing
	lost := func(_ context.Context, _ *kgo.Client, m map[string][]int32) {
		s.queue.add(engine.Lost{Partitions: cluster.Sorted(m)})
	}
	compression := []kgo.CompressionCodec{kgo.SnappyCompression(), kgo.NoCompression()}
	if s.uncompressed {
		compression = compression[1:]
	}
	return []kgo.Opt{
		kgo.SeedBrokers(s.Brokers...),
		kgo.ProducerBatchCompression(compression...),
		kgo.WithCompressor(&s.compressor),
		kgo.ProducerBatchMaxBytesFn(s.sizes.of),
		kgo.ProducerLinger(linger),
		kgo.TransactionalID(s.transactionalID()),
		kgo.ConsumerGroup(s.Group),
		kgo.ConsumeTopics(s.Topics.Names()...),
		kgo.Balancers(s.balancer),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtCommitted()),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.SessionTimeout(t.Session),
		kgo.HeartbeatInterval(t.Heartbeat),
		kgo.RebalanceTimeout(t.Rebalance),
		kgo.TransactionTimeout(s.overrun.timeout),
		kgo.MetadataMaxAge(t.Discover),
		kgo.MetadataMinAge(min(t.MetadataMin, t.Discover)),
		kgo.OnOffsetsFetched(s.offsetsFetched),
		kgo.AdjustFetchOffsetsFn(s.assign),
		kgo.WithHooks(s.throttle, &s.overrun),
		kgo.OnPartitionsRevoked(lost),
		kgo.OnPartitionsLost(lost),
	}
}

// Close leaves the group. kgo waits for its callbacks, which never wait for us.
func (s *Session) Close() {
	s.cancel()
	s.wg.Wait()
	for _, r := range s.readers {
		if r.client != nil {
			r.client.Close()
		}
	}
	s.tx.Close()
	s.state.Close()
}

// discovering adds new topics to the subscription.
func (s *Session) discovering() {
	for cluster.Pause(s.ctx, s.Timing.Discover) == nil {
		_ = s.refreshState() // the next write reports what is wrong
		added, err := s.Owner.Discover(s.ctx)
		if s.ctx.Err() != nil {
			return
		}
		if len(added) > 0 {
			s.Log.Info("new topics", "topics", added)
			s.tx.Client().AddConsumeTopics(added...)
		}
		if err == nil {
			err = s.Owner.CheckDeleted(s.ctx, s.Timing.Discover/2)
		}
		if err != nil {
			s.queue.fail(err)
			return
		}
	}
}
