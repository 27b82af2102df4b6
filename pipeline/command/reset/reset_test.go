package reset_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/command/reset"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/commandtest"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// These tests check what a reset refuses, what it keeps for others, and how it deletes the rest.

func TestEndToEndResetRefuses(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	const all = "group.p m out p-dead-letter"
	spec := s.meters("sink: MY-out")
	forgotten := s.inGroup("MY-forgotten")
	stop := s.startWorker(spec)
	testcluster.Eventually(t, func() bool { return slices.Contains(s.Topics(), s.Prefix+"out") && len(s.Records(s.Prefix+"out")) > 0 })
	s.refuses(spec, "pipeline p is running: consumer group group.p has a member")
	forgotten.refuses(spec, "pipeline p is running: consumer group group.p has a member")
	stop()
	s.leftAre(all)

	s.list(spec).has(`sink out: delete [1-5] records`)
	forgotten.reset(spec).keeps("out", "the pipeline has also run with --group group").deletes(0)
	const second = "MY-q: {source: {topics: MY-out, format: json}, window: 10s, operations: max, sink: MY-next}"
	both := s.meters("sink: MY-out", second)
	s.pipelines("MY-p").refuses(both, "out is a source of pipeline q. Reset both with `--pipeline p,q`")
	s.leftAre(all)

	s.pipelines("MY-q").runAll(both)
	s.refuses(spec, "out is a source of the pipeline with the consumer group group.q")
	s.leftAre("group.p group.q m next out p-dead-letter")
	s.reset(both).deletes(5)
	s.leftAre("m")
}

func TestEndToEndResetKeeps(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	// The stranger's record is the first of many.
	s.Produce(&kgo.Record{Topic: s.CreateTopic(t, "m-out", 1), Value: []byte(`{"note":"mine"}`)})
	writtenBy := func(pipeline string) []kgo.RecordHeader {
		return []kgo.RecordHeader{{Key: "aggrun-pipeline", Value: []byte(pipeline)}}
	}
	var results []*kgo.Record
	for range 40 {
		results = append(results, &kgo.Record{Topic: s.Prefix + "m-out", Value: []byte("{}"), Headers: writtenBy(s.Prefix + "p")})
	}
	s.produceInTransaction("group."+s.Prefix+"p.worker", results...)
	s.CreateTopic(t, "mx-out", 1)
	s.CreateTopic(t, "letters", 1)
	s.Produce(&kgo.Record{Topic: s.CreateTopic(t, "p-dead-letter", 1), Headers: writtenBy("other")})
	s.reset(s.meters(`sink: "{topic}-out"`)).
		has(`m-out: keep: it contains records from another program\n.* mx-out: keep: it is empty.*\n.* p-dead-letter: keep: `).
		keeps("p-dead-letter", `it contains records from pipeline "other"`)
	sharing := s.meters("dead_letter_topic: MY-letters", "MY-q: {source: MY-x, window: 1s, operations: max, dead_letter_topic: MY-letters}")
	s.pipelines("MY-p").reset(sharing).keeps("letters", "pipeline q also writes to it")
	s.reset(s.meters("dead_letter_topic: MY-letters")).keeps("letters", "it is empty, and pipelines in other spec files")
	s.reset(s.meters("sink: MY-m")).keeps("m", "")
	reading := s.Spec(`pipelines: {MY-p: {source: {topics: [MY-mx, MY-mx-out], format: json}, window: 1s, operations: mean, sink: "{topic}-out"}}`)
	s.reset(reading).keeps("mx-out", "it is a source of the pipeline")
	s.leftAre("letters m m-out mx-out p-dead-letter")
}

// A question can wait long for its answer.
func TestEndToEndResetOfTopicThatChanges(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	err := s.find(spec, func(list *reset.List) error {
		s.Produce(&kgo.Record{Topic: s.Prefix + "out", Value: []byte("new")})
		return s.deleteAll(list)
	})
	s.wantError(err, "nothing was deleted: topic out has received new records")
	s.leftAre("group.p m out p-dead-letter")
}

// After a reset, the corrected spec writes all windows, in a schema that the old subject would refuse.
func TestEndToEndResetStartsOver(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	const settings = `rollups: [10s], updates: 5s, sink: {topic: "MY-out-{size}", format: avro}, aggregates: {used: `
	typo := s.meters("group_by: metre, series: meter, " + settings + "increase(kwh)}")
	s.runAll(typo)
	s.overwrite(typo)
	s.leftAre("group-backfill-p group.p aggrun-state.group.p m out-10s out-10s-updates out-1s out-1s-updates p-dead-letter " +
		"out-10s-updates-value out-10s-value out-1s-updates-value out-1s-value")
	corrected := s.meters("group_by: meter, " + settings + "last(meter)}")
	s.reset(corrected).has("updates topic out-1s-updates: delete").deletes(12)
	s.leftAre("m")
	s.runAll(corrected)
	if n := len(s.Records(s.Prefix + "out-1s")); n != 10 {
		t.Errorf("%d results of five windows and two meters", n)
	}
}

// overwrite backfills the last hour.
func (s *stage) overwrite(spec string) {
	s.T.Helper()
	cfg, plans := s.Load(spec)
	request := backfill.Request{From: time.Now().Add(-time.Hour), To: time.Now(), Mode: backfill.Overwrite}
	_, err := supervisor.Backfill(s.Context(), cfg, plans, request)
	s.Must(err)
}

// The group is the evidence for empty topics and subjects, so a reset that fails must not have deleted it.
func TestResetContinuesAfterError(t *testing.T) {
	s := newStage(t).anotherCluster()
	s.createAvroSource()
	spec := s.Spec("pipelines: {MY-p: {source: MY-m-000, window: 1s, operations: mean, sink: MY-out}}")
	s.runAll(spec)
	s.Embedded.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DeleteTopics}, Err: kerr.TopicAuthorizationFailed})
	s.refuses(spec, "run the command again to delete the remaining items")
	s.reset(spec).keepsNothing()
	s.leftAre("m-000")
}

// Groups are deleted last, so a missing permission for them has to be found before the results are gone.
func TestResetWithoutPermissionForGroup(t *testing.T) {
	t.Parallel()
	s := &stage{Stage: commandtest.On(t, testcluster.NewSecure(t).Cluster)}
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)

	login := scram.Auth{User: "operator", Pass: "operator-secret"}
	user := kadm.UpsertSCRAM{User: login.User, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: login.Pass}
	_, err := s.Admin.AlterUserSCRAMs(s.Context(), nil, []kadm.UpsertSCRAM{user})
	s.Must(err)
	for _, granted := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics(s.Prefix).Operations(kadm.OpRead, kadm.OpDelete),
		kadm.NewACLs().Groups(s.Prefix).Operations(kadm.OpDescribe),
	} {
		_, err := s.Admin.CreateACLs(s.Context(), granted.Allow("User:"+login.User).AllowHosts().ResourcePatternType(kadm.ACLPatternPrefixed))
		s.Must(err)
	}
	withTLS := s.Options[0]
	operator := s.with(func(cfg *kafka.Config) { cfg.Options = []kgo.Opt{withTLS, kgo.SASL(login.AsSha512Mechanism())} })
	operator.list(spec).deletes(3)
	operator.refuses(spec, "nothing was deleted: .*delete consumer group group.p")
	s.leftAre("group.p m out p-dead-letter")
}

// A question can wait long for its answer.
func TestResetAfterAWorkerHasStarted(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	err := s.find(spec, func(list *reset.List) error {
		defer s.startWorker(spec)()
		testcluster.Eventually(t, func() bool {
			groups, err := s.Admin.DescribeGroups(s.Context(), s.Expand(ofWorkers))
			return err == nil && len(groups[s.Expand(ofWorkers)].Members) > 0
		})
		return s.deleteAll(list)
	})
	s.wantError(err, "nothing was deleted: pipeline p is running")
	s.leftAre("group.p m out p-dead-letter")
}

// Each item is deleted before the evidence for it, so that the same reset finds the rest after an error.
func TestOrderOfDeletions(t *testing.T) {
	s := newStage(t).anotherCluster()
	s.fillMeters()
	spec := s.meters("sink: {topic: MY-out, format: avro}, on_error: skip, series: meter, aggregates: {used: increase(kwh)}")
	s.runAll(spec)
	s.commitTo(ofExport, "out", 1, "")
	for _, step := range []struct {
		fault      kfake.Fault
		item, left string
	}{
		{kfake.Fault{Keys: []kmsg.Key{kmsg.DeleteTopics}}, "state topic aggrun-state.group.p", "group.p group.p.export aggrun-state.group.p m out"},
		{kfake.Fault{Keys: []kmsg.Key{kmsg.DeleteTopics}, Topic: s.Prefix + "out"}, "sink out", "group.p group.p.export m out"},
		{kfake.Fault{Keys: []kmsg.Key{kmsg.DeleteGroups}}, "export group group.p.export", "group.p group.p.export m"},
		{kfake.Fault{Keys: []kmsg.Key{kmsg.DeleteGroups}, Group: s.Expand(ofWorkers)}, "consumer group group.p", "group.p m"},
	} {
		step.fault.Err = kerr.ClusterAuthorizationFailed
		s.Embedded.Fake().Fault(step.fault)
		s.refuses(spec, "delete "+step.item+`\b.*run the command again`)
		s.leftAre(step.left)
	}
	s.reset(spec).deletes(1)
	s.leftAre("m")
}

func TestResetOfGroupThatHasExpiredMeanwhile(t *testing.T) {
	s := newStage(t).anotherCluster()
	s.fillMeters()
	spec := s.meters("sink: MY-out, series: meter, aggregates: {used: increase(kwh)}")
	s.runAll(spec)
	s.mustFind(spec, func(list *reset.List) error {
		s.ExpireOffsets()
		return s.deleteAll(list)
	})
	s.leftAre("m")
}

// A client may create a topic again at once, and brokers list a deleted one for a moment longer.
func TestResetWaitsUntilTopicsAreGone(t *testing.T) {
	s := newStage(t).anotherCluster()
	s.fillMeters()
	spec := s.meters("sink: MY-out, on_error: skip")
	s.runAll(spec)
	s.Embedded.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DeleteTopics}, Err: kerr.UnknownTopicOrPartition}) // The topic stays.
	s.mustFind(spec, func(list *reset.List) error {
		ended := make(chan error, 1)
		go func() { ended <- s.deleteAll(list) }()
		s.leftAre("m out")
		select {
		case err := <-ended:
			t.Fatalf("the reset has ended with the error %v, although its sink exists", err)
		case <-time.After(300 * time.Millisecond):
		}
		s.DeleteByHand("out")
		return <-ended
	})
}

func TestResetOfOffsetsThatCannotBeDeleted(t *testing.T) {
	s := newStage(t).anotherCluster()
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	s.CreateTopic(t, "orders", 1)
	s.commitTo(ofWorkers, "orders", 0, "")
	fail := func(err *kerr.Error) {
		s.Embedded.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetDelete}, Topic: s.Prefix + "m", Err: err})
	}
	fail(kerr.TopicAuthorizationFailed)
	s.refuses(spec, "delete offsets group.p")
	fail(kerr.UnknownTopicOrPartition) // The source may be the sink of a pipeline that is reset too.
	s.reset(spec).deletes(1)
}

func TestResetKeepsTopicsThatItCannotCheck(t *testing.T) {
	s := newStage(t).anotherCluster()
	s.fillMeters()
	spec := s.meters("sink: MY-out, series: meter, aggregates: {used: increase(kwh)}")
	s.runAll(spec)
	deny := func(key kmsg.Key, topic string) {
		s.Embedded.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: s.Expand(topic), Err: kerr.TopicAuthorizationFailed, Count: -1})
	}
	deny(kmsg.Fetch, "MY-out")
	s.list(spec).keeps("out", "its records cannot be checked").notes("the results in out are kept")
	deny(kmsg.Metadata, "MY-hidden")
	s.list(s.meters("sink: MY-hidden")).keeps("hidden", "could not check whether it exists")

	// This pipeline has never run, so the brokers do not list its state topic.
	state := planner.StateTopic(s.Expand("MY-other.MY-p"))
	deny(kmsg.Metadata, state)
	s.inGroup("MY-other").list(spec).has("state topic .*could not check whether it exists")
}

// Only the offsets show that a pattern has matched the topic.
func TestResetKeepsFormerSource(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	s.runAll(s.meters("sink: MY-out"))
	s.list(s.meters("sink: MY-m")).keeps("m", "it is a source of the pipeline")
}

// Under another --group, the pipeline has the same dead letters even if it has other sinks.
func TestResetBesideAnotherGroup(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out, series: meter, aggregates: {used: increase(kwh)}")
	s.runAll(spec)
	s.inGroup("MY-trial").runAll(s.meters("sink: MY-tried"))
	s.list(spec).keeps("p-dead-letter", "the pipeline has also run with --group trial;").has("sink out: delete 5 records").deletes(3)
	s.with(func(cfg *kafka.Config) {
		cfg.Group = s.Expand("MY-twin")
		fromEarliest(cfg)
	}).runAll(s.meters("sink: MY-out"))
	s.list(spec).keeps("out", "the pipeline has also run with --group twin;").has("state topic .*: delete").deletes(2)
}

func TestResetListsEachPipelineInTurn(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	const shared = "dead_letter_topic: MY-letters"
	spec := s.meters("sink: MY-out, "+shared, "MY-q: {source: {topics: MY-out, format: json}, window: 10s, operations: max, sink: MY-next, "+shared+"}")
	s.pipelines("MY-p").runAll(spec)
	s.pipelines("MY-q").runAll(spec)
	want := []string{
		"consumer group group.p: delete 0 records", "dead-letter topic letters: delete 1 records", "sink out: delete 5 records",
		"consumer group group.q: delete 0 records", "dead-letter topic letters: delete 0 records", "sink next: delete 1 records",
	}
	if got := s.reset(spec).items(); !slices.Equal(got, want) {
		t.Errorf("the items are %q, want %q", got, want)
	}
	s.leftAre("m")
}

func TestResetWithoutPermissionForOffsets(t *testing.T) {
	s := newStage(t).anotherCluster()
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	s.commitTo("MY-stranger", "m", 1, "")
	deny := func(group string) {
		s.Embedded.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Group: s.Expand(group), Err: kerr.GroupAuthorizationFailed, Count: -1})
	}
	deny("MY-stranger")
	s.list(spec).deletes(3)
	deny(ofWorkers)
	s.refuses(spec, "group.p")
}

// A group whose name ends in the pipeline's id shares the sink only if it has read a source, or has a checkpoint.
func TestResetBesideGroupsWithTheSameID(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	s.CreateTopic(t, "orders", 1)
	s.commitTo("MY-shop.MY-p", "orders", 0, "")
	s.list(spec).deletes(3)

	s.mirror(s.Records(s.Prefix + "m")[1:], "other", "")
	s.with(func(cfg *kafka.Config) {
		cfg.Group = s.Expand("MY-twin")
		fromEarliest(cfg)
	}).runAll(s.Spec("pipelines: {MY-p: {source: {topics: MY-other, format: json}, window: 1s, operations: mean, sink: MY-out}}"))
	s.list(spec).keeps("out", "the pipeline has also run with --group twin;")
}
