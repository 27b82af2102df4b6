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

	"github.com/aggrun/aggrun/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/internal/verify/commandtest"
	"github.com/aggrun/aggrun/pipeline/kafka"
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
	err := s.find(spec, func(list *kafka.ResetList) error {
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
	request := kafka.BackfillRequest{From: time.Now().Add(-time.Hour), To: time.Now(), Mode: kafka.BackfillOverwrite}
	_, err := kafka.Backfill(s.Context(), cfg, plans, request)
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
