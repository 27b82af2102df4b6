package supervisor_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// feedSome writes some records to every partition.
func feedSome(w *world.World, rng *rand.Rand) {
	for _, id := range world.Sources {
		w.Feed(id, 10+rng.IntN(30))
	}
}

func TestRunUntilEnd(t *testing.T) {
	w := world.New(t, 1, world.TwoTopics())
	w.FeedAll(300, world.Sources...)
	report, err := program.UntilEnd(w, nil)
	if err != nil {
		t.Fatal(err)
	}
	results := w.Results(w.Topics()...)
	w.Check(results, math.MaxInt64)
	var all engine.Counts
	for _, c := range report.Counts {
		all.Add(c)
	}
	if all.Aggregated != 1200 || all.Offsets() != 1200 || report.Results != int64(len(results)) {
		t.Errorf("counted %+v and %d results of %d", all, report.Results, len(results))
	}
}

// If the clock of a producer is ahead, --close-open writes the windows that have ended,
// and logs that others stay open. Otherwise it writes all windows.
func TestCloseOpenBesideAFastClock(t *testing.T) {
	for ahead, want := range map[time.Duration]int{0: 2, time.Minute: 1} {
		w := world.New(t, 1, map[string]int32{"wells": 1})
		w.PutTexts("wells", 0, time.Now().Add(-time.Hour), `{"n":1}`)
		w.PutTexts("wells", 0, time.Now().Add(ahead), `{"n":2}`)
		var log bytes.Buffer
		cfg := program.Config(w, "w")
		cfg.UntilEnd, cfg.CloseOpen, cfg.Registries, cfg.Log = true, true, nil, slog.New(slog.NewTextHandler(&log, nil))
		ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
		defer cancel()
		plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: [wells], format: json}, window: 10s, operations: [max], sink: {topic: out}}}")
		if _, err := kafka.Run(ctx, cfg, []*planner.Plan{plan}); err != nil {
			t.Fatal(err)
		}
		if results := w.Texts("out"); len(results) != want {
			t.Errorf("a record %v ahead: %q", ahead, results)
		}
		if told := strings.Contains(log.String(), "code=windows-left-open"); told != (want == 1) {
			t.Errorf("a record %v ahead: the log says %s", ahead, &log)
		}
	}
}

// The answer of a transaction may be lost, whether the transaction is committed or not.
// The same results must neither come twice nor be lost. Each fault hits one request at
// a time.
func TestRunUnderFaults(t *testing.T) {
	for name, fault := range map[string]kfake.Fault{
		"EndTxn is done and answered as failed": {Keys: []kmsg.Key{kmsg.EndTxn}, Err: kerr.RequestTimedOut},
		"EndTxn fails":                          {Keys: []kmsg.Key{kmsg.EndTxn}, Err: kerr.UnknownServerError},
		"EndTxn at a moved coordinator":         {Keys: []kmsg.Key{kmsg.EndTxn}, Err: kerr.NotCoordinator},
		"offsets of an older generation":        {Keys: []kmsg.Key{kmsg.TxnOffsetCommit}, Err: kerr.IllegalGeneration},
		"results are refused for now":           {Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotLeaderForPartition},
		"the producer is fenced":                {Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.InvalidProducerEpoch},
		"a fetch fails":                         {Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.UnknownServerError},
		"a fetch ends the membership":           {Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.UnsupportedCompressionType},
		"offsets are unstable":                  {Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.UnstableOffsetCommit},
		"the group is not there":                {Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID},
	} {
		t.Run(name, func(t *testing.T) {
			w := world.New(t, 2, world.FedTopics())
			w.FeedAll(10, world.Sources...) // a partition that never had a record is not waited for
			rng := rand.New(rand.NewPCG(2, 3))
			ctx, cancel := context.WithCancel(context.Background())
			done := make(chan error, 1)
			go func() {
				_, err := kafka.Run(ctx, program.Config(w, ""), []*planner.Plan{w.Plan(nil)})
				done <- err
			}()
			for range testsize.Rounds(3, 6) {
				hit := w.Fake.Fault(fault)
				feedSome(w, rng)
				w.Await("the fault is met, or the records are read without it", func() bool { return hit.Hits() > 0 || !w.Behind(world.Sources...) })
			}
			cancel()
			if err := <-done; err != nil {
				t.Fatal(err)
			}
			if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.Instance = "last" }); err != nil {
				t.Fatal(err)
			}
			w.Check(w.Results(w.Topics()...), math.MaxInt64)
		})
	}
}

// If the broker commits a transaction and reports a failure, the results are not written
// again.
func TestCommittedThoughItFailed(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 12, world.TwoTopics())
		w.FeedAll(100, world.Sources...)
		broker, err := kgo.NewClient(append(world.NetworkOf(t).ClientOptions(), kgo.SeedBrokers(w.Fake.ListenAddrs()...))...)
		if err != nil {
			t.Fatal(err)
		}
		defer broker.Close()
		const second = 2 // the first transaction has no results
		var ends atomic.Int64
		var committed atomic.Bool
		w.Fake.ControlKey(int16(kmsg.EndTxn), func(req kmsg.Request) (kmsg.Response, error, bool) {
			end := req.(*kmsg.EndTxnRequest)
			if !end.Commit || ends.Add(1) != second {
				return nil, nil, false
			}
			w.Fake.SleepControl(func() {
				again := *end
				resp, err := again.RequestWith(context.Background(), broker)
				committed.Store(err == nil && resp.ErrorCode == 0)
			})
			resp := end.ResponseKind().(*kmsg.EndTxnResponse)
			resp.ErrorCode = kerr.UnknownServerError.Code
			return resp, nil, true
		})
		if _, err := program.UntilEnd(w, nil); err != nil {
			t.Fatal(err)
		}
		if !committed.Load() {
			t.Error("no results were committed and called failed")
		}
		w.Check(w.Results(w.Topics()...), math.MaxInt64)
	})
}

// kgo repeats the end of a transaction until the coordinator answers. If it does not, a new
// session begins, and the process goes on.
func TestEndWithoutAnswer(t *testing.T) {
	w := world.New(t, 14, world.TwoTopics())
	w.FeedAll(100, world.Sources...)
	var begun, refused atomic.Int64 // sessions, ends
	w.Fake.ControlKey(int16(kmsg.InitProducerID), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if req.(*kmsg.InitProducerIDRequest).TransactionalID != nil && refused.Load() > 0 {
			begun.Add(1)
		}
		return nil, nil, false
	})
	w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.EndTxn}, Err: kerr.CoordinatorLoadInProgress, Count: -1, When: func(kmsg.Request) bool {
		return begun.Load() == 0 && refused.Add(1) > 0
	}})
	monitor := kafka.NewMonitor()
	if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.Monitor, c.Timing.Transaction = monitor, time.Second }); err != nil {
		t.Fatal(err)
	}
	if is := monitor.Pipelines()[0]; is.InDoubt == 0 || is.Ended[status.Doubtful] == 0 {
		t.Errorf("%d commits were in doubt, and %d sessions ended for that", is.InDoubt, is.Ended[status.Doubtful])
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// If a broker cannot describe a topic at the moment, it is unknown what the group has
// committed of it. No run may begin anew, or report that the offsets are gone.
func TestTopicsThatCannotBeDescribed(t *testing.T) {
	w := world.New(t, 10, world.TwoTopics())
	w.FeedAll(50, world.Sources...)
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	r, err := newRun(program.Config(w, "again"), w.Plan(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	r.Topics.Add("src-a", [16]byte{})
	r.Topics.Add("src-b", [16]byte{})
	unknown := kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Err: kerr.LeaderNotAvailable, When: func(q kmsg.Request) bool {
		return len(q.(*kmsg.MetadataRequest).Topics) > 0
	}}
	w.Fake.Fault(unknown)
	if _, err := r.Cluster.Bounds(context.Background(), []string{"src-a", "src-b"}); !errors.Is(err, kerr.LeaderNotAvailable) {
		t.Errorf("settled with %v", err)
	}
	w.Fake.Fault(unknown)
	if have, err := r.Cluster.StableCommits(context.Background(), r.Group, world.Sources); !errors.Is(err, kerr.LeaderNotAvailable) {
		t.Errorf("commits are %v, %v", have, err)
	}
}

// Two workers may begin together. One of them may find no commit, and then the other's
// results. Then no offsets are gone.
func TestBegunMeanwhile(t *testing.T) {
	w := world.New(t, 11, world.TwoTopics())
	w.FeedAll(50, world.Sources...)
	r, err := newRun(program.Config(w, "slow"), w.Plan(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	r.Topics.Add("src-a", [16]byte{})
	r.Topics.Add("src-b", [16]byte{})
	if errs := r.CreateSinks(t.Context(), w.Topics()); errs["src-a-aggregated"] != nil {
		t.Fatal(errs)
	}
	w.KeepForEver(w.Topics()...)
	asked, begun := make(chan struct{}), make(chan struct{})
	var fetched, held atomic.Bool // other checks read the sinks before the commits are fetched
	w.Fake.ControlKey(int16(kmsg.OffsetFetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		fetched.Store(true)
		return nil, nil, false
	})
	w.Fake.ControlKey(int16(kmsg.ListOffsets), func(q kmsg.Request) (kmsg.Response, error, bool) {
		if fetched.Load() && slices.Contains(w.Topics(), q.(*kmsg.ListOffsetsRequest).Topics[0].Topic) && held.CompareAndSwap(false, true) {
			w.Fake.SleepControl(func() { close(asked); <-begun })
		}
		return nil, nil, false
	})
	settled := make(chan error, 1)
	go func() { settled <- r.Prepare(context.Background()) }()
	<-asked // the commits were read
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	close(begun)
	if err := <-settled; err != nil {
		t.Error(err)
	}
	if r.Origin.Present != nil {
		t.Error("what the group has not committed by now is not new")
	}
}

// An error that trying again does not resolve ends the run, and says what to do.
func TestRunStops(t *testing.T) {
	for want, fault := range map[string]kfake.Fault{
		"Raise offset.metadata.max.bytes":                                  {Keys: []kmsg.Key{kmsg.TxnOffsetCommit}, Err: kerr.OffsetMetadataTooLarge, Count: -1},
		"no permission to end a transaction":                               {Keys: []kmsg.Key{kmsg.TxnOffsetCommit}, Err: kerr.TopicAuthorizationFailed, Count: -1},
		"no permission to take over transactional id g.t.w":                {Keys: []kmsg.Key{kmsg.InitProducerID}, Err: kerr.TransactionalIDAuthorizationFailed, Count: -1},
		"no permission to use consumer group g.t":                          {Keys: []kmsg.Key{kmsg.JoinGroup}, Err: kerr.GroupAuthorizationFailed, Count: -1},
		"results cannot be written: TRANSACTIONAL_ID_AUTHORIZATION_FAILED": {Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.TransactionalIDAuthorizationFailed, Count: -1},
		"cannot write to topic t-dead-letter: a record is too large":       {Keys: []kmsg.Key{kmsg.Produce}, Topic: "t-dead-letter", Err: kerr.MessageTooLarge, Count: -1},
	} {
		t.Run(want, func(t *testing.T) {
			w := world.New(t, 6, world.TwoTopics())
			w.FeedAll(50, world.Sources...)
			if err := w.Client.ProduceSync(context.Background(), &kgo.Record{Topic: "src-a", Value: []byte("x"), Timestamp: time.UnixMilli(world.EpochMS)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			w.Fake.Fault(fault)
			_, err := program.UntilEnd(w, nil)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want ...%s...", err, want)
			}
		})
	}
}

// Topics with different fields run side by side.
func TestRunWithUnlikeTopics(t *testing.T) {
	w := world.New(t, 7, world.TwoTopics())
	w.DescribeWide("src-b", 4)
	w.FeedAll(100, world.Sources...)
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// A registry URL with a wrong path answers 404 to everything. That is not an answer
// about a schema, and no record is given up for it.
func TestRunWithAWrongRegistryPath(t *testing.T) {
	w := world.New(t, 8, world.TwoTopics())
	w.FeedAll(20, world.Sources...)
	w.Source += "/apis"
	report, err := program.UntilEnd(w, nil)
	if err == nil || !strings.Contains(err.Error(), "no schema registry answers at the URL of the source registry") || len(report.Counts) != 0 {
		t.Errorf("got %v and %v", err, report.Counts)
	}
}

// Workers come and go. Others take over their shards.
func TestRunWithTwoWorkers(t *testing.T) {
	w := world.New(t, 4, world.FedTopics())
	w.FeedAll(10, world.Sources...)
	rng := rand.New(rand.NewPCG(4, 5))
	stopped := make(chan error, 100)
	start := func(name string) context.CancelFunc {
		ctx, cancel := context.WithCancel(context.Background())
		go func() {
			_, err := kafka.Run(ctx, program.Config(w, name), []*planner.Plan{w.Plan(nil)})
			stopped <- err
		}()
		return cancel
	}
	workers := []context.CancelFunc{start("w0"), start("w1")}
	n := len(workers)
	for range testsize.Rounds(3, 8) {
		feedSome(w, rng)
		if rng.IntN(2) == 0 {
			w.CaughtUp(world.Sources...)
		}
		i := rng.IntN(2)
		workers[i]()
		workers[i] = start(fmt.Sprint("w", n))
		n++
	}
	for _, stop := range workers {
		stop()
	}
	for range n {
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	}
	if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.Instance = "last" }); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// If a bad record is too large for its dead-letter topic, only parts of it are kept,
// and the run continues.
func TestRunKeepsThePartsOfALargeBadRecord(t *testing.T) {
	w := world.New(t, 9, world.TwoTopics())
	w.FeedAll(50, world.Sources...)
	large := make([]byte, 990_000)
	for _, r := range []*kgo.Record{
		{Key: large[:950_000], Value: []byte("x")},
		{Key: []byte("k"), Value: large},
		{Key: []byte("k"), Value: []byte("x"), Headers: []kgo.RecordHeader{{Key: "h", Value: large[:950_000]}}},
	} {
		r.Topic, r.Timestamp = "src-a", time.UnixMilli(world.EpochMS)
		if err := w.Client.ProduceSync(context.Background(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
	letters := w.InOrder("t-dead-letter")
	if len(letters) != 3 {
		t.Fatalf("%d dead letters, want 3", len(letters))
	}
	for _, l := range letters {
		if !slices.ContainsFunc(l.Headers, func(h kgo.RecordHeader) bool { return h.Key == "aggrun-truncated" }) {
			t.Errorf("offset %d does not say that it was cut", l.Offset)
		}
	}
}

// Brokers write the offsets of a commit as one batch, and refuse one that is too large without a
// reason. Then fewer partitions are committed at once.
func TestTooManyOffsets(t *testing.T) {
	const partitions, most = 60, 25
	w := world.New(t, 13, map[string]int32{"src-a": partitions})
	var all []stream.Partition
	for id := range int32(partitions) {
		all = append(all, stream.Partition{Topic: "src-a", ID: id})
	}
	w.FeedAll(20, all...)
	w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.TxnOffsetCommit}, Err: kerr.UnknownServerError, Count: -1, When: func(q kmsg.Request) bool {
		n := 0
		for _, t := range q.(*kmsg.TxnOffsetCommitRequest).Topics {
			n += len(t.Partitions)
		}
		return n > most
	}})
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}
