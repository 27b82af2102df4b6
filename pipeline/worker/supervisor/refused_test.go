package supervisor_test

import (
	"context"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	denied = "Results are being held back"
	healed = "Cleared: Results cannot be written"
)

// If a sink refuses results, only its shard stops, and the log names it. The shard
// continues when the sink accepts results again. Nothing is lost, and nothing comes
// twice.
func TestOneSinkIsDenied(t *testing.T) {
	for name, err := range map[string]*kerr.Error{"denied": kerr.TopicAuthorizationFailed, "too large": kerr.MessageTooLarge, "gone": kerr.UnknownTopicOrPartition} {
		t.Run(name, func(t *testing.T) {
			w := world.New(t, 40, world.FedTopics())
			w.FeedAll(50, world.Sources...)
			log, stop := program.Start(w, w.Plan(nil))
			w.Await("both sinks have results", func() bool { return w.Count("src-a-aggregated") > 0 && w.Count("src-b-aggregated") > 0 })
			fault := w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "src-a-aggregated", Err: err, Count: -1})
			w.FeedAll(100, world.Sources...)
			w.Await("the log tells of it", func() bool { return log.Count(denied) > 0 })
			a, b := w.Count("src-a-aggregated"), w.Count("src-b-aggregated")
			w.FeedAll(100, world.Sources...)
			w.Await("the other sink goes on", func() bool { return w.Count("src-b-aggregated") > b })
			if n := w.Count("src-a-aggregated"); n > a {
				t.Errorf("%d results became %d in the sink that refuses them", a, n)
			}
			fault.Remove()
			w.Await("the log tells that it goes on", func() bool { return log.Count(healed) > 0 })
			w.Await("the sink has results again", func() bool { return w.Count("src-a-aggregated") > a })
			stop()
			if n, m := log.Count(denied), log.Count("shard=src-a-aggregated"); n != 1 || m != 1 || log.Count(healed) != 1 || log.Count("shard=src-b-aggregated") > 0 {
				t.Errorf("logged %d times that a shard is blocked, of this one %d lines:\n%s", n, m, log)
			}
			if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.Instance = "last" }); err != nil {
				t.Fatal(err)
			}
			w.Check(w.Results(w.Topics()...), math.MaxInt64)
		})
	}
}

// Under --until-end the other shards are finished, and the run ends with an error that
// names the stopped one. The next run writes what is left.
func TestUntilEndWithASinkDenied(t *testing.T) {
	w := world.New(t, 41, world.TwoTopics())
	w.FeedAll(300, world.Sources...)
	fault := w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "src-a-aggregated", Err: kerr.TopicAuthorizationFailed, Count: -1})
	_, err := program.UntilEnd(w, nil)
	want := "pipeline t: results for src-a-aggregated: cannot write to topic src-a-aggregated: not authorized"
	if err == nil || !strings.HasPrefix(err.Error(), want) || !strings.Contains(err.Error(), "Kafka user the Write permission") || strings.Contains(err.Error(), "src-b") {
		t.Fatalf("got %v, want %s...", err, want)
	}
	results := w.Results(w.Topics()...)
	if len(results) == 0 || results[0].Sink != "src-b-aggregated" {
		t.Errorf("%d results: %v", len(results), results)
	}
	fault.Remove()
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// If each partition is a shard, all shards that write to the sink stop.
func TestPartitionShardsOfADeniedSink(t *testing.T) {
	w := world.New(t, 42, world.TwoTopics())
	w.FeedAll(100, world.Sources...)
	w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "src-a-aggregated", Err: kerr.TopicAuthorizationFailed, Count: -1})
	plan := w.Plan(func(p *spec.Pipeline) { p.Shard, p.GroupBy = spec.ShardPartition, []string{"$partition"} })
	cfg := program.Config(w, "w")
	cfg.UntilEnd, cfg.CloseOpen = true, true
	_, err := kafka.Run(context.Background(), cfg, []*planner.Plan{plan})
	if err == nil || strings.Contains(err.Error(), "src-b") {
		t.Fatalf("got %v", err)
	}
	for _, shard := range []string{"results for topic src-a, partition 0: ", "results for topic src-a, partition 1: "} {
		if !strings.Contains(err.Error(), shard) {
			t.Errorf("got %v, want ...%s...", err, shard)
		}
	}
	if w.Count("src-b-aggregated") == 0 {
		t.Error("the other sink has nothing")
	}
}

// If dead letters cannot be written, the pipeline waits, and nothing is dropped.
func TestDeadLettersWait(t *testing.T) {
	w := world.New(t, 43, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	fault := w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "t-dead-letter", Err: kerr.TopicAuthorizationFailed, Count: -1})
	if err := w.Client.ProduceSync(context.Background(), &kgo.Record{Topic: "src-a", Value: []byte("x"), Timestamp: time.UnixMilli(world.EpochMS)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	log, stop := program.Start(w, w.Plan(nil))
	w.Await("the log tells of it", func() bool { return log.Count("Cannot write to the dead-letter topic") == 1 && fault.Hits() > 1 })
	if n := w.Count("src-a-aggregated"); n > 0 {
		t.Errorf("%d results without the dead letter", n)
	}
	fault.Remove()
	w.Await("results", func() bool { return w.Count("src-a-aggregated") > 0 })
	stop()
	if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.Instance = "last" }); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// write allows or denies the worker's user to write to a topic.
func write(w *world.World, topic string, may bool) {
	w.T.Helper()
	b := kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite).Deny("User:worker").DenyHosts("*")
	admin := kadm.NewClient(w.Client)
	_, err := admin.CreateACLs(context.Background(), b)
	if may {
		_, err = admin.DeleteACLs(context.Background(), b)
	}
	if err != nil {
		w.T.Fatal(err)
	}
}

// oldWorker returns the options of a worker before transaction.version 2.
func oldWorker() []kgo.Opt {
	return []kgo.Opt{world.AsUser("worker"), kgo.MaxVersions(kversion.V3_9_0())}
}

// Before transaction.version 2, brokers refuse every record of a transaction if one of
// its topics may not be written to, and its producer can no longer be used. The worker
// asks which topic it is, and keeps it out of the next session's transactions.
func TestOneSinkIsDeniedByAnOldBroker(t *testing.T) {
	w := world.NewWithACLs(t, 44, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	options := oldWorker()
	log, stop := program.Start(w, w.Plan(nil), options...)
	w.Await("both sinks have results", func() bool { return w.Count("src-a-aggregated") > 0 && w.Count("src-b-aggregated") > 0 })
	write(w, "src-a-aggregated", false)
	w.FeedAll(100, world.Sources...)
	w.Await("the log tells of it", func() bool { return log.Count(denied) > 0 })
	b := w.Count("src-b-aggregated")
	w.FeedAll(100, world.Sources...)
	w.Await("the other sink goes on", func() bool { return w.Count("src-b-aggregated") > b })
	if n := log.Count("code=group-rejoined"); n != 1 {
		t.Errorf("%d sessions ended for it, want one", n)
	}
	a := w.Count("src-a-aggregated")
	write(w, "src-a-aggregated", true)
	w.Await("the sink has results again", func() bool { return w.Count("src-a-aggregated") > a })
	stop()
	write(w, "src-a-aggregated", false)
	w.FeedAll(100, world.Sources...)
	ending := func(c *kafka.Config) { c.Options = options }
	if _, err := program.UntilEnd(w, ending); err == nil || !strings.Contains(err.Error(), "results for src-a-aggregated: ") || strings.Contains(err.Error(), "src-b") {
		t.Errorf("under --until-end: %v", err)
	}
	write(w, "src-a-aggregated", true)
	if _, err := program.UntilEnd(w, ending); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// When a second topic is denied, the worker still remembers the first. Each of them
// ends one session.
func TestSinksAreDeniedOneAfterTheOtherByAnOldBroker(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.NewWithACLs(t, 45, map[string]int32{"src-a": 1, "src-b": 1, "src-c": 1})
		ids := []stream.Partition{{Topic: "src-a"}, {Topic: "src-b"}, {Topic: "src-c"}}
		w.FeedAll(50, ids...)
		log, stop := program.Start(w, w.Plan(nil), oldWorker()...)
		w.Await("all sinks have results", func() bool {
			return w.Count("src-a-aggregated") > 0 && w.Count("src-b-aggregated") > 0 && w.Count("src-c-aggregated") > 0
		})
		for i, sink := range []string{"src-a-aggregated", "src-b-aggregated"} {
			write(w, sink, false)
			w.FeedAll(100, ids...)
			w.Await("the log tells of "+sink, func() bool { return log.Count("annot write to topic "+sink+": not authorized") > 0 })
			for range 2 {
				c := w.Count("src-c-aggregated")
				w.FeedAll(100, ids...)
				w.Await("the third sink goes on", func() bool { return w.Count("src-c-aggregated") > c })
			}
			if n := log.Count("code=group-rejoined"); n != i+1 {
				t.Errorf("%d sessions ended for %d sinks", n, i+1)
			}
		}
		stop()
		write(w, "src-a-aggregated", true)
		write(w, "src-b-aggregated", true)
		if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.Options = append(c.Options, oldWorker()...) }); err != nil {
			t.Fatal(err)
		}
		w.Check(w.Results(w.Topics()...), math.MaxInt64)
	})
}

// One broker may not know yet that a topic may not be written to, while another refuses
// everything for it. That ends sessions, but not the pipeline. Meanwhile the worker
// counts as waiting for brokers, as for any of their answers.
func TestABrokerKnowsLaterWhatIsDenied(t *testing.T) {
	w := world.NewWithACLs(t, 46, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	log, stop := program.Start(w, w.Plan(nil), oldWorker()...)
	w.Await("both sinks have results", func() bool { return w.Count("src-a-aggregated") > 0 && w.Count("src-b-aggregated") > 0 })
	asked := 0
	w.Fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		m := req.(*kmsg.MetadataRequest)
		w.Fake.KeepControl()
		if !m.IncludeTopicAuthorizedOperations || asked == 2 {
			return nil, nil, false
		}
		asked++
		if at := w.Monitor.Pipelines()[0].Work; at != status.Committing {
			t.Errorf("the worker's work is %d", at)
		}
		r := m.ResponseKind().(*kmsg.MetadataResponse)
		for _, topic := range m.Topics {
			o := kmsg.NewMetadataResponseTopic()
			o.Topic, o.AuthorizedOperations = topic.Topic, -1
			r.Topics = append(r.Topics, o)
		}
		return r, nil, true
	})
	write(w, "src-a-aggregated", false)
	b := w.Count("src-b-aggregated")
	w.FeedAll(100, world.Sources...)
	w.Await("the log tells of it", func() bool { return log.Count(denied) > 0 })
	w.Await("the other sink goes on", func() bool { return w.Count("src-b-aggregated") > b })
	if n, m := log.Count("the broker does not say to which topic"), log.Count("The pipeline has stopped: "); n == 0 || m > 0 {
		t.Errorf("%d lines about a topic that was not known, and %d about a stop", n, m)
	}
	stop()
}
