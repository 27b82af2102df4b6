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
	ctx               context.Context
	cancel            context.CancelFunc
	tx                *kgo.GroupTransactSession
	clock             cluster.Clock
	queue             eventQueue
	balancer          *balancer
	spans             spanFeed
	wakeUps           chan struct{} // signals events
	decoded           chan *chunk   // chunks that are ready for the worker
	chunkPool         *chunkPool    // chunks that are free
	recordPool        recordPool
	pacer             *pacer
	smallResults      atomic.Bool                          // the last results had few records each
	endAnswers        chan map[stream.Partition]stream.End // the answers of ask, one at a time
	askingForEnds     atomic.Bool
	endsWarnedAt      time.Time                  // when it was logged that brokers do not answer ask; used by the goroutine that asks
	topicIDs          map[string][16]byte        // guarded by queue.mu
	offsetFetch       *kmsg.OffsetFetchResponse  // used only by kgo's goroutine
	groupClient       atomic.Pointer[kgo.Client] // tx's client, for the callbacks
	backoff           connect.Backoff
	unexplainedAborts int // commits that the broker refused in a row, without a reason
	wg                sync.WaitGroup
	stateTopic        *statetopic.Topic
	uploads           uploadOutcomes

	// Only the worker's goroutine uses the following fields.
	readers              []*reader
	assignments          map[stream.Partition]assignment
	lastAssignmentNumber int64 // of the last assignment
	startOffsets         map[stream.Partition]startOffset
	workerChunk          *chunk // the chunk that the worker has
	emptyPolls           int    // polls in a row that brought no records
	pollTimer            *time.Timer
	outgoing             records.Outgoing
	compressor           compressor
	lastTransaction      lastTransaction
	lease                lease
	stateExtent          state.Extent // as the worker knows it
	deadLetterReady      bool         // the topic of dead letters was there
}

// eventQueue carries events from kgo's goroutines to the worker's, in order. changes counts
// them. A transaction is refused if an event came after it was built.
type eventQueue struct {
	mu         sync.Mutex
	events     []engine.Event
	added      int64
	err        error
	wakeWorker func() // called after each event
}

func (q *eventQueue) add(e engine.Event) {
	q.mu.Lock()
	q.events = append(q.events, e)
	q.added++
	q.mu.Unlock()
	q.wakeWorker()
}

func (q *eventQueue) fail(err error) {
	q.mu.Lock()
	if q.err == nil {
		q.err = err
	}
	q.mu.Unlock()
	q.wakeWorker()
}

func (q *eventQueue) take() ([]engine.Event, int64, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	events := q.events
	q.events = nil
	return events, q.added, q.err
}

func (q *eventQueue) generation() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.added
}

// Join opens a membership.
func (p *Pipeline) Join(ctx context.Context) (*Membership, error) {
	m := &Membership{
		Pipeline: p, clock: cluster.NewClock(), pacer: newPacer(), compressor: compressor{unsent: newUnsent()},
		endAnswers: make(chan map[stream.Partition]stream.End, 1),
		wakeUps:    make(chan struct{}, 1), decoded: make(chan *chunk, maxChunks), chunkPool: newChunkPool(),
		topicIDs:    map[string][16]byte{},
		assignments: map[stream.Partition]assignment{}, startOffsets: map[stream.Partition]startOffset{}, pollTimer: time.NewTimer(pollWait),
		backoff: connect.Backoff{Least: 50 * time.Millisecond, Most: 5 * time.Second},
	}
	m.queue.wakeWorker, m.stateTopic = m.wakeWorker, m.newStateTopic()
	m.lease = newLease(p.Timing, m.clock.Now)
	m.ctx, m.cancel = context.WithCancel(ctx)
	if err := m.refreshState(); err != nil {
		m.cancel()
		return nil, err
	}
	m.balancer = &balancer{
		shardOf:         p.Plan.Shard,
		onJoining:       m.onJoining,
		guarded:         m.guarded,
		version:         p.version(),
		loadedAt:        p.Loaded.UnixNano(),
		onActiveVersion: p.onActiveVersion,
		onLargeGroup:    p.warnOfLargeGroup,
		worker:          p.Instance, pipeline: p.Plan.Spec.Identity(), pipelines: p.Pipelines,
		onSynced: func(owned []stream.Partition, counts map[string]int32) {
			p.Joined.Store(true)
			m.queue.add(engine.Synced{Owned: owned, Counts: counts})
		},
	}
	tx, err := kgo.NewGroupTransactSession(append(m.groupClientOptions(), p.Options...)...)
	if err != nil {
		m.cancel()
		return nil, fmt.Errorf("kafka client: %w", err)
	}
	m.tx = tx
	if err = m.compressor.adoptCodecs(tx.Client()); err == nil {
		err = m.takeOverTransactionalID()
	}
	if err != nil {
		m.Close()
		return nil, err
	}
	m.spawn(m.removePredecessors) // after fence, so that their offsets are no longer pending
	m.spawn(m.discoverTopics)
	m.spawn(m.watchGroupClient)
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

// wakeWorker wakes the worker.
func (m *Membership) wakeWorker() {
	select {
	case m.wakeUps <- struct{}{}:
	default:
	}
}

// takeOverTransactionalID takes over the transactional id before anything is read. kgo would do so only
// with the first transaction. But if a dead worker of this instance left a transaction
// open, the broker withholds the group's offsets until it ends, and this ends it.
func (m *Membership) takeOverTransactionalID() error {
	_, _, err := m.tx.Client().ProducerID(m.ctx)
	if m.overrun.noteAnswer(err); err != nil {
		return cluster.Denied(err, "take over transactional id "+m.transactionalID())
	}
	return nil
}

// onJoining tells the worker which partitions it still owns. If the group has removed this
// member, kgo joins again with the partitions that it had, and does not fetch their
// offsets again, though another worker may have committed meanwhile. So the membership ends.
func (m *Membership) onJoining(owned []stream.Partition) {
	if client := m.groupClient.Load(); client != nil && len(owned) > 0 {
		if member, _ := client.GroupMetadata(); member == "" {
			m.queue.fail(ErrForgotten)
		}
	}
	m.queue.add(engine.Joining{Owned: owned})
}

// ErrForgotten says that the group has removed this member.
var ErrForgotten = errors.New("the group has removed this member: joining again")

func (m *Membership) groupClientOptions() []kgo.Opt {
	t := m.Timing
	lost := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		m.queue.add(engine.Lost{Partitions: cluster.Sorted(partitions)})
	}
	return []kgo.Opt{
		kgo.SeedBrokers(m.Brokers...),
		kgo.ProducerBatchCompression(m.compression()...),
		kgo.WithCompressor(&m.compressor),
		kgo.ProducerBatchMaxBytesFn(m.batchLimits.of),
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
		kgo.OnOffsetsFetched(m.onOffsetsFetched),
		kgo.AdjustFetchOffsetsFn(m.onAssigned),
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
	m.stateTopic.Close()
	m.wg.Wait()
}

// discoverTopics adds new topics to the subscription.
func (m *Membership) discoverTopics() {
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
