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
	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
	"github.com/aggrun/aggrun/pipeline/internal/broker/statetopic"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Membership lasts from joining the group to leaving it. It is the engine.Client of one worker. The
// worker's goroutine calls its methods. Readers have goroutines of their own (read.go),
// and kgo calls back from others. What these report goes through the queue. poll.go has
// Poll, and commit.go Commit.
type Membership struct {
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
	lease           lease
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

// Join opens a membership.
func (p *Pipeline) Join(ctx context.Context) (*Membership, error) {
	m := &Membership{
		Pipeline: p, clock: cluster.NewClock(), pacer: newPacer(), compressor: compressor{unsent: newUnsent()},
		ends: make(chan map[stream.Partition]stream.End, 1),
		news: make(chan struct{}, 1), decoded: make(chan *chunk, mostChunks), chunkPool: newChunkPool(),
		topicIDs:    map[string][16]byte{},
		assignments: map[stream.Partition]assignment{}, startOffsets: map[stream.Partition]startOffset{}, timer: time.NewTimer(pollWait),
		retry: connect.Backoff{Least: 50 * time.Millisecond, Most: 5 * time.Second},
	}
	m.queue.told, m.state = m.tell, m.newStateTopic()
	m.lease = newLease(p.Timing, m.clock.Now)
	m.ctx, m.cancel = context.WithCancel(ctx)
	if err := m.refreshState(); err != nil {
		m.cancel()
		return nil, err
	}
	m.balancer = &balancer{
		shard:   p.Plan.Shard,
		joining: m.joining,
		guarded: m.guarded,
		version: p.version(),
		loaded:  p.Loaded.UnixNano(),
		atWork:  p.atWork,
		large:   p.warnOfLargeGroup,
		worker:  p.Instance, pipeline: p.Plan.Spec.Identity(), pipelines: p.Pipelines,
		synced: func(owned []stream.Partition, counts map[string]int32) {
			p.Joined.Store(true)
			m.queue.add(engine.Synced{Owned: owned, Counts: counts})
		},
	}
	tx, err := kgo.NewGroupTransactSession(append(m.options(), p.Options...)...)
	if err != nil {
		m.cancel()
		return nil, fmt.Errorf("kafka client: %w", err)
	}
	m.tx = tx
	if err = m.compressor.follow(tx.Client()); err == nil {
		err = m.fence()
	}
	if err != nil {
		m.Close()
		return nil, err
	}
	m.spawn(m.removePredecessors) // after fence, so that their offsets are no longer pending
	m.spawn(m.discovering)
	m.spawn(m.watching)
	return m, nil
}

// spawn calls work in a goroutine that Close waits for.
func (m *Membership) spawn(work func()) {
	m.wg.Go(func() { _ = m.guarded(work) }) // the worker gets the error
}

// guarded calls work outside of the worker's goroutine. A panic becomes the error of the worker's next poll.
func (m *Membership) guarded(work func()) error {
	err := guard.Do(m.Log, work)
	if err != nil {
		m.queue.fail(err)
	}
	return err
}

// tell wakes the worker.
func (m *Membership) tell() {
	select {
	case m.news <- struct{}{}:
	default:
	}
}

// fence takes over the transactional id before anything is read. kgo would do so only
// with the first transaction. But if a dead worker of this instance left a transaction
// open, the broker withholds the group's offsets until it ends, and this ends it.
func (m *Membership) fence() error {
	_, _, err := m.tx.Client().ProducerID(m.ctx)
	if m.overrun.asked(err); err != nil {
		return cluster.Denied(err, "take over transactional id "+m.transactionalID())
	}
	return nil
}

// joining tells the worker which partitions it still owns. If the group has removed this
// member, kgo joins again with the partitions that it had, and does not fetch their
// offsets again, though another worker may have committed meanwhile. So the membership ends.
func (m *Membership) joining(owned []stream.Partition) {
	if client := m.consumer.Load(); client != nil && len(owned) > 0 {
		if member, _ := client.GroupMetadata(); member == "" {
			m.queue.fail(ErrForgotten)
		}
	}
	m.queue.add(engine.Joining{Owned: owned})
}

// ErrForgotten says that the group has removed this member.
var ErrForgotten = errors.New("the group has removed this member: joining again")

func (m *Membership) options() []kgo.Opt {
	t := m.Timing
	lost := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		m.queue.add(engine.Lost{Partitions: cluster.Sorted(partitions)})
	}
	return []kgo.Opt{
		kgo.SeedBrokers(m.Brokers...),
		kgo.ProducerBatchCompression(m.compression()...),
		kgo.WithCompressor(&m.compressor),
		kgo.ProducerBatchMaxBytesFn(m.sizes.of),
		kgo.ProducerLinger(linger),
		kgo.TransactionalID(m.transactionalID()),
		kgo.ConsumerGroup(m.Group),
		kgo.ConsumeTopics(m.Topics.Names()...),
		kgo.Balancers(m.balancer),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtCommitted()),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.SessionTimeout(t.Session),
		kgo.HeartbeatInterval(t.Heartbeat),
		kgo.RebalanceTimeout(t.Rebalance),
		kgo.TransactionTimeout(m.overrun.timeout),
		kgo.MetadataMaxAge(t.Discover),
		kgo.MetadataMinAge(min(t.MetadataMin, t.Discover)),
		kgo.OnOffsetsFetched(m.offsetsFetched),
		kgo.AdjustFetchOffsetsFn(m.assign),
		kgo.WithHooks(m.throttle, &m.overrun),
		kgo.OnPartitionsRevoked(lost),
		kgo.OnPartitionsLost(lost),
	}
}

// Close leaves the group. kgo waits for its callbacks, which never wait for us.
func (m *Membership) Close() {
	m.cancel()
	m.wg.Wait()
	for _, r := range m.readers {
		if r.client != nil {
			m.spawn(r.client.Close) // each waits for its brokers
		}
	}
	m.tx.Close()
	m.state.Close()
	m.wg.Wait()
}

// discovering adds new topics to the subscription.
func (m *Membership) discovering() {
	for cluster.Pause(m.ctx, m.Timing.Discover) == nil {
		_ = m.refreshState() // the next write reports what is wrong
		added, err := m.Owner.Discover(m.ctx)
		if m.ctx.Err() != nil {
			return
		}
		if len(added) > 0 {
			m.Log.Info("new topics", "topics", added)
			m.tx.Client().AddConsumeTopics(added...)
		}
		if err == nil {
			err = m.Owner.CheckDeleted(m.ctx, m.Timing.Discover/2)
		}
		if err != nil {
			m.queue.fail(err)
			return
		}
	}
}
