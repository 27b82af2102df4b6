package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/broker/statetopic"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file opens and closes a membership of the consumer group, and starts its background goroutines.
//
// The worker is the engine's loop, which polls, aggregates and commits in one goroutine. Readers fetch and decode
// records for it, and hand them over in chunks. The group's client is the kgo client that is the member of the group
// and runs the transactions; it reads no records itself. The state topic holds snapshots of open windows, and the
// series state, or carry. queue.fail ends the membership: it keeps the first error that it gets, and the worker's next
// poll returns that error.

// Membership lasts from joining the consumer group to leaving it. It is the engine.Client of one worker (see poll.go
// and commit.go), and only the worker's goroutine may call its exported methods. All other goroutines report to the
// worker through the queue or through channels, and end the membership by calling queue.fail.
type Membership struct {
	*Pipeline

	// Join sets the following fields, and they do not change afterwards. Any goroutine may use them.

	ctx        context.Context // ends with the membership
	cancel     context.CancelFunc
	clock      cluster.Clock     // the time that the worker sees, in ns since the epoch; it never goes back
	balancer   *balancer         // speaks the group's protocol
	stateTopic *statetopic.Topic // reads and writes the state topic
	pacer      *pacer            // spaces out the fetches of all readers
	compressor compressor        // compresses the batches that tx produces
	// smallRequests says that the client of tx sends no request of more than cluster.MaxRequest bytes.
	smallRequests bool
	// tx is the group's client. kgo starts to join the group before Join has set this field, so kgo's callbacks must
	// use groupClient instead.
	tx *kgo.GroupTransactSession

	// Goroutines talk to each other through the following fields. Each is a channel, is atomic, or has its own lock.

	queue      eventQueue     // changes of the assignment for the worker, and the error that ends the membership
	spans      spanFeed       // windows that another topic declares, for the worker
	marks      markQueue      // how far the earlier stages have come, for the worker
	uploads    uploadOutcomes // how the uploads of snapshots have ended, for the worker
	wakeUps    chan struct{}  // tells a waiting worker that one of the four above has something new
	decoded    chan *chunk    // chunks from the readers to the worker; it has room for all chunks
	chunkPool  *chunkPool     // chunks that nobody is using
	recordPool recordPool     // the memory of the records that the readers' clients fetch
	roster     roster         // the workers of the group, for watchWorkers
	closings   closings       // how often brokers have closed the connection during the current transaction
	wg         sync.WaitGroup // counts the goroutines of spawn
	// smallResults says that results aggregate only a few records each, judging by the last commit or by the number of
	// open groups. The worker sets it, and the readers then fetch less at once.
	smallResults atomic.Bool
	readerCount  atomic.Int64 // the length of readers
	// askingForEnds is true from when the worker asks where partitions end until it takes the answer from endAnswers.
	// So at most one such question is under way.
	askingForEnds atomic.Bool
	endAnswers    chan map[stream.Partition]stream.End
	// ownsPartitions says whether the worker had any partition at its last poll.
	ownsPartitions atomic.Bool
	// groupClient is the client of tx, for kgo's callbacks. It is nil until kgo has first fetched the group's offsets.
	groupClient atomic.Pointer[kgo.Client]

	// topicIDs has the ids of the source topics by name, for requests that commit offsets. kgo's goroutine writes it,
	// the worker reads it, and queue.mu guards it.
	topicIDs map[string][16]byte
	// offsetFetch is the broker's answer with the committed offsets of the partitions that are being assigned. Only the
	// goroutine in which kgo has fetched them uses it.
	offsetFetch *kmsg.OffsetFetchResponse

	// Only the worker's goroutine uses the following fields.

	readers              []*reader
	lettersRefused       bool                             // the last commit with dead letters has failed, and no poll has followed yet
	furtherReaders       int64                            // its part of the process's count (crowd.go)
	startOffsets         map[stream.Partition]startOffset // of each partition that the group has assigned to us
	assignments          map[stream.Partition]assignment  // those of them that a reader was told to read
	lastAssignmentNumber int64                            // the number of the newest assignment; the first one gets 1
	workerChunk          *chunk                           // the chunk that the last poll has returned, or nil
	emptyPolls           int                              // how many polls in a row have brought no chunk
	pollTimer            *time.Timer                      // limits the wait of a poll
	outgoing             records.Outgoing                 // memory for the records of a commit
	backoff              connect.Backoff                  // the wait before a failed commit is tried again
	unexplainedAborts    int                              // aborts without a known reason since the last commit
	lastTransaction      lastTransaction                  // whether the broker has completed the previous transaction
	lease                lease                            // how long we may assume that we are still in the group
	stateExtent          state.Extent                     // the state topic's offsets, as the last poll reported them
	deadLetterReady      bool                             // the dead-letter topic needs no more preparation
}

// Join opens a membership, which the caller has to close. It does not wait for an assignment: kgo joins the group in
// the background, and Poll reports the partitions as events.
func (p *Pipeline) Join(ctx context.Context) (*Membership, error) {
	m := &Membership{
		Pipeline:     p,
		clock:        cluster.NewClock(),
		pacer:        newPacer(p.mayRelax),
		compressor:   compressor{unsent: newUnsent()},
		endAnswers:   make(chan map[stream.Partition]stream.End, 1),
		wakeUps:      make(chan struct{}, 1),
		decoded:      make(chan *chunk, maxChunks),
		chunkPool:    newChunkPool(),
		roster:       roster{changed: make(chan struct{}, 1)},
		topicIDs:     map[string][16]byte{},
		assignments:  map[stream.Partition]assignment{},
		startOffsets: map[stream.Partition]startOffset{},
		pollTimer:    time.NewTimer(pollWait),
		backoff:      connect.Backoff{Least: 50 * time.Millisecond, Most: 5 * time.Second},
	}
	m.queue.wakeWorker = m.wakeWorker
	m.smallRequests = !p.largeRequests.Load()
	m.closings.problems = p.Problems
	m.stateTopic = m.newStateTopic()
	m.lease = newLease(p.Timing, m.clock.Now)
	m.ctx, m.cancel = context.WithCancel(ctx)
	// If the pipeline depends on the state topic, the worker needs that topic's offsets from its first poll on.
	if err := m.refreshState(); err != nil {
		m.cancel()
		return nil, err
	}

	m.balancer = m.newBalancer()
	options := slices.Concat(m.connectionOptions(), m.groupClientOptions(), m.requestOptions(), p.Options)
	if p.Backfill != nil {
		options = append(options, kgo.RecordPartitioner(backfillPartitioner()))
	}
	tx, err := kgo.NewGroupTransactSession(options...)
	if err != nil {
		m.cancel()
		return nil, fmt.Errorf("cannot create a Kafka client: %w", err)
	}
	m.tx = tx
	if err := m.compressor.adoptCodecs(tx.Client()); err != nil {
		m.Close()
		return nil, err
	}
	if err := m.takeOverTransactionalID(); err != nil {
		m.Close()
		return nil, err
	}

	// Predecessors are removed only now, because taking over the transactional id has ended their transaction. So their
	// offsets are no longer pending when their partitions are assigned again.
	m.spawn(m.removePredecessors)
	m.spawn(m.discoverTopics)
	m.spawn(m.watchGroupClient)
	m.spawn(m.watchWorkers)
	m.spawn(m.followStages)
	return m, nil
}

// newBalancer returns a balancer that reports the progress of each rebalance to this membership.
func (m *Membership) newBalancer() *balancer {
	return &balancer{
		shardOf:         m.Plan.Shard,
		onJoining:       m.onJoining,
		onSynced:        m.onSynced,
		onActiveVersion: m.onActiveVersion,
		onActiveTopics:  m.onActiveTopics,
		onLargeGroup:    m.warnOfLargeGroup,
		onMessage:       m.onGroupMessage,
		onRoster:        m.roster.update,
		signsOff:        m.signsOff(),
		guarded:         m.guarded,
		version:         m.version(),
		loadedAt:        m.Loaded.UnixNano(),
		worker:          m.Instance,
		pipeline:        m.Plan.Spec.Identity(),
		pipelines:       m.Pipelines,
	}
}

// groupClientOptions returns the options of the group's client.
func (m *Membership) groupClientOptions() []kgo.Opt {
	onLost := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		m.queue.add(engine.Lost{Partitions: cluster.Sorted(partitions)})
	}
	return []kgo.Opt{
		kgo.ProducerBatchCompression(m.compression()...),
		kgo.WithCompressor(&m.compressor),
		kgo.ProducerBatchMaxBytesFn(m.batchLimits.of),
		kgo.ProducerLinger(linger),
		kgo.TransactionalID(m.transactionalID()),
		kgo.ConsumerGroup(m.Group),
		kgo.ConsumeTopics(m.Topics.Names()...),
		kgo.Balancers(m.balancer),
		// kgo must not choose offsets by itself. onAssigned finds out where each partition continues.
		kgo.ConsumeStartOffset(kgo.NewOffset().AtCommitted()),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.SessionTimeout(m.Timing.Session),
		kgo.HeartbeatInterval(m.Timing.Heartbeat),
		kgo.RebalanceTimeout(m.Timing.Rebalance),
		// This timeout begins as Timing.Transaction, and grows if results take longer to write.
		kgo.TransactionTimeout(m.overrun.timeout),
		kgo.MetadataMaxAge(m.Timing.Discover),
		kgo.MetadataMinAge(min(m.Timing.MetadataMin, m.Timing.Discover)),
		kgo.OnOffsetsFetched(m.onOffsetsFetched),
		kgo.AdjustFetchOffsetsFn(m.onAssigned),
		// The hooks report the pauses that brokers ask for under a quota, when they last accepted a batch, and when they
		// close a connection.
		kgo.WithHooks(m.throttle, &m.overrun, &m.closings),
		kgo.OnPartitionsRevoked(onLost),
		kgo.OnPartitionsLost(onLost),
	}
}

// takeOverTransactionalID gets a producer id before anything is read. By itself, kgo would do so only for the first
// transaction. But if a dead process of this instance has left a transaction open, the broker withholds the group's
// offsets until that transaction ends, and taking over its transactional id aborts it.
func (m *Membership) takeOverTransactionalID() error {
	_, _, err := m.tx.Client().ProducerID(m.ctx)
	m.overrun.noteAnswer(err) // The same request asks for the transaction timeout, which the broker may refuse.
	if err != nil {
		err = cluster.ExplainNoCoordinator(err, cluster.TransactionSettings)
		return cluster.Denied(err, "take over transactional id "+m.transactionalID())
	}
	return nil
}

// ErrForgotten says that the group has removed this member.
var ErrForgotten = errors.New("the consumer group has removed this worker, probably because it missed its " +
	"heartbeats")

// onJoining tells the worker which partitions it still owns. kgo calls it before each JoinGroup request.
//
// It ends the membership if kgo joins without a member id but with partitions, because this would have happened:
//
//  1. The group removed this member, and gave its partitions to another worker, which committed later offsets.
//  2. kgo joins as a new member, claims its old partitions, and may get them back.
//  3. kgo does not fetch the offsets of partitions that it believes it has kept, so the worker would continue from a
//     state that is out of date.
//
// kgo 1.22.4 avoids this by itself: it gives up the partitions and reports an error, which also ends the membership.
func (m *Membership) onJoining(owned []stream.Partition) {
	client := m.groupClient.Load()
	if client != nil && len(owned) > 0 {
		memberID, _ := client.GroupMetadata()
		if memberID == "" {
			m.queue.fail(ErrForgotten)
		}
	}
	m.queue.add(engine.Joining{Owned: owned})
}

// onSynced tells the worker which partitions the group's leader has given to this member.
func (m *Membership) onSynced(decision engine.Synced) {
	m.Joined.Store(true)
	m.queue.add(decision)
}

// spawn calls work in a goroutine that Close waits for.
func (m *Membership) spawn(work func()) {
	m.wg.Go(func() {
		_ = m.guarded(work) // The worker gets the error from its next poll.
	})
}

// guarded calls work, and is meant for goroutines other than the worker's. If work panics, the panic does not end the
// process. It becomes an error, which guarded returns, and which the worker's next poll returns too.
func (m *Membership) guarded(work func()) error {
	err := guard.Do(m.Log, work)
	if err != nil {
		m.queue.fail(err)
	}
	return err
}

// wakeWorker ends the wait of the worker's current poll, or else of its next one. It never blocks: if the channel is
// full, a wake-up is already pending.
func (m *Membership) wakeWorker() {
	signal(m.wakeUps)
}

// signal puts a token into a channel that has room for one, unless it has one already.
func signal(tokens chan<- struct{}) {
	select {
	case tokens <- struct{}{}:
	default:
	}
}

// Close leaves the group, and waits for the goroutines of spawn. Closing the group's client waits for kgo's callbacks.
// That cannot deadlock, because our callbacks never wait for the worker.
func (m *Membership) Close() {
	m.cancel()
	m.pacer.stir() // Closing a client may wait for a fetch that is being held back.
	// A reader's client belongs to the reader's goroutine, so we wait for those goroutines before we touch the clients.
	m.wg.Wait()
	m.countFurtherReaders(0)
	m.releaseAllChunks()
	for _, r := range m.readers {
		if r.client != nil { // A reader has no client until it has begun to read its first partition.
			m.spawn(r.client.Close) // Each client waits for its brokers, so they are closed at the same time.
		}
	}
	if err := m.signOff(); err != nil {
		m.Log.Debug("Could not record a clean shutdown, so other workers may report this one as lost.", "error", err)
	}
	m.tx.Close()
	// Close waits for the answer to the request to leave, but drops its error. Asking again only returns that error.
	if err := m.tx.Client().LeaveGroupContext(context.WithoutCancel(m.ctx)); err != nil && !errors.Is(err, kerr.UnknownMemberID) {
		m.Log.Info("Could not leave the consumer group, so the brokers may count this worker as a member until its "+
			"session times out.", "error", err)
	}
	m.stateTopic.Close()
	m.wg.Wait()
}

// discoverTopics runs in the background until the membership ends. At each interval it adds new source topics to the
// subscription, and ends the membership if a source topic was deleted.
func (m *Membership) discoverTopics() {
	for cluster.Pause(m.ctx, m.Timing.Discover) == nil {
		// This notices a state topic that was deleted or truncated. If something else is wrong with that topic, the
		// next write to it reports that.
		_ = m.refreshState()
		added, err := m.Owner.Discover(m.ctx)
		if m.ctx.Err() != nil {
			return
		}
		if len(added) > 0 {
			m.Problems.Info("The search for new topics has found "+words.List(added, 3)+".", "topics", added)
			m.tx.Client().AddConsumeTopics(added...)
		}
		if err == nil {
			maxAnswerAge := m.Timing.Discover / 2
			err = m.Owner.CheckDeleted(m.ctx, maxAnswerAge)
		}
		if err != nil {
			m.queue.fail(err)
			return
		}
	}
}

// watchGroupClient polls the group's client in the background, because kgo reports the errors of the group through
// polls. That client keeps all its partitions paused, so a poll brings nothing but errors.
func (m *Membership) watchGroupClient() {
	for m.ctx.Err() == nil {
		fetches := m.tx.PollFetches(m.ctx)
		if err := m.firstFetchError(fetches); err != nil {
			m.queue.fail(err)
			return
		}
	}
}
