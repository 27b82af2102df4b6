package main

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/aggrun/aggrun/embedded"
	"github.com/aggrun/aggrun/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/kafka"
)

// These tests check that reset deletes a thing only on evidence that the pipeline made it on this cluster.

// anotherCluster starts an embedded cluster that has the same names and the same registries as the stage.
func (s *stage) anotherCluster() *stage {
	s.t.Helper()
	e, err := embedded.Start(embedded.Options{})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = e.Close() })
	return newStageOn(s.t, &testcluster.Cluster{
		Prefix: s.Prefix, Brokers: e.Brokers(), SourceRegistry: s.SourceRegistry, SinkRegistry: s.SinkRegistry, Embedded: e,
	})
}

// mirror creates a topic with copies of some records, including their headers, as MirrorMaker does. With a
// transactional id it writes them in a transaction, like MirrorMaker with exactly-once delivery.
func (s *stage) mirror(originals []*kgo.Record, name, transactionalID string) {
	s.t.Helper()
	topic := s.CreateTopic(s.t, name, 1)
	var copies []*kgo.Record
	for _, r := range originals {
		copies = append(copies, &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
	}
	if transactionalID == "" {
		s.produce(copies...)
		return
	}
	s.produceInTransaction(transactionalID, copies...)
}

func (s *stage) produceInTransaction(transactionalID string, records ...*kgo.Record) {
	s.t.Helper()
	client := s.Client(s.t, kgo.TransactionalID(s.Prefix+transactionalID))
	if err := client.BeginTransaction(); err != nil {
		s.t.Fatal(err)
	}
	if err := client.ProduceSync(s.context(), records...).FirstErr(); err != nil {
		s.t.Fatal(err)
	}
	if err := client.EndTransaction(s.context(), kgo.TryCommit); err != nil {
		s.t.Fatal(err)
	}
}

// groupName returns the full name of a group such as group.p, in which both the --group and the id have the test's prefix.
func (s *stage) groupName(short string) string {
	if before, ofPipeline := strings.CutSuffix(short, "p"); ofPipeline {
		return s.Prefix + before + s.Prefix + "p"
	}
	return s.Prefix + short
}

// commitTo commits an offset of a topic's first partition, as another program or an operator would.
func (s *stage) commitTo(group, topic string, offset int64, metadata string) {
	s.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: s.Prefix + topic, At: offset, LeaderEpoch: -1, Metadata: metadata})
	if err := s.admin.CommitAllOffsets(s.context(), s.groupName(group), offsets); err != nil {
		s.t.Fatal(err)
	}
}

func (s *stage) offsetsOf(group string) kadm.OffsetResponses {
	s.t.Helper()
	offsets, err := s.admin.FetchOffsets(s.context(), s.groupName(group))
	if err != nil {
		s.t.Fatal(err)
	}
	return offsets
}

func (s *stage) deleteByHand(topic string) {
	s.t.Helper()
	if _, err := s.admin.DeleteTopic(s.context(), s.Prefix+topic); err != nil {
		s.t.Fatal(err)
	}
	s.client.PurgeTopicsFromClient(s.Prefix + topic) // a new topic of this name has another id
	testcluster.Eventually(s.t, func() bool {
		return !slices.Contains(strings.Fields(s.left()), topic)
	})
}

// expireOffsets removes the pipeline's group, as brokers do a week after its last worker has stopped.
func (s *stage) expireOffsets() {
	s.t.Helper()
	if _, err := s.admin.DeleteGroup(s.context(), s.groupName("group.p")); err != nil {
		s.t.Fatal(err)
	}
}

// hideTransactionalIDs makes the embedded broker list none, as if they had expired or could not be described.
func (s *stage) hideTransactionalIDs() {
	s.Embedded.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListTransactions}, Err: kerr.TransactionalIDAuthorizationFailed, Count: -1})
}

func TestEndToEndResetKeepsCopies(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters(`sink: "{topic}-out"`)
	s.runAll(spec)
	results := s.records(s.Prefix + "m-out")
	s.mirror(results, "m-archive-out", "")
	s.mirror(results, "m-mirror-out", "mm2")
	reason := `transactional id "mm2"`
	if _, err := s.admin.ListTransactions(s.context(), nil, nil); err != nil {
		reason = "it may be a copy" // brokers before 3.0 cannot list transactional ids
	}
	s.resets(0, `(?s)m-archive-out +keep: its records look like copies.*m-mirror-out +keep: .*`+reason+`.*kafka-topics.sh .* --delete`, spec)
	s.leftAre("m m-archive-out m-mirror-out")
}

// Brokers do not tell who wrote the copy, so only the source topics that the group has read can tell it from a sink.
func TestResetKeepsCopyOfUnknownProducer(t *testing.T) {
	s := newStage(t).anotherCluster()
	s.fillMeters()
	spec := s.meters(`sink: "{topic}-out"`)
	s.runAll(spec)
	s.mirror(s.records(s.Prefix+"m"), "m-mirror", "mm2")
	s.mirror(s.records(s.Prefix+"m-out"), "m-mirror-out", "mm2")
	s.hideTransactionalIDs()
	s.resets(0, `m-mirror-out +keep: it may be a copy`, spec)
	s.leftAre("m m-mirror m-mirror-out")
}

// A standby cluster has everything under the same names, including the checkpoints, but the pipeline has never run there.
func TestEndToEndResetKeepsStandbyCluster(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters(`rollups: [10s], updates: 5s, sink: {topic: "MY-out-{size}", format: avro}, series: meter, aggregates: {used: increase(kwh)}`)
	s.runAll(spec)
	standby := s.anotherCluster()
	for _, name := range []string{"m", "out-1s", "out-10s", "out-1s-updates", "out-10s-updates", "p-dead-letter"} {
		standby.mirror(s.records(s.Prefix+name), name, "")
	}
	if _, err := standby.admin.CreateTopic(s.context(), 1, 1, nil, "aggrun-state."+s.groupName("group.p")); err != nil {
		t.Fatal(err)
	}
	commit := s.offsetsOf("group.p")[s.Prefix+"m"][0]
	standby.commitTo("group.p", "m", commit.At, commit.Metadata)
	before := standby.left()
	standby.resets(0, "nothing to delete", spec)
	standby.leftAre(before)
}

func TestEndToEndResetKeepsEmptyTopicsOfOthers(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	for _, name := range []string{"out-1s", "out-1s-updates", "out-10s"} {
		s.CreateTopic(t, name, 1)
	}
	s.CreateTopicWith(t, "out-10s-updates", 1, map[string]string{"message.timestamp.type": "CreateTime"})
	s.CreateTopic(t, "p-dead-letter", 1)
	const all = "m out-10s out-10s-updates out-1s out-1s-updates p-dead-letter"
	spec := s.meters(`rollups: [10s], updates: 5s, sink: "MY-out-{size}"`)
	s.resets(0, "(?s)out-1s +keep: it is empty, and there is no evidence that the pipeline has run with it.*nothing to delete", spec)
	s.leftAre(all)

	// It is not enough that the pipeline has run, if it had another sink then.
	s.runAll(s.meters("sink: MY-former, on_error: skip"))
	s.resets(0, "deleted 1 item", spec)
	s.leftAre("former " + all)
}

func TestEndToEndResetKeepsGroupsOfOthers(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	s.commitTo("group.p", "m", 3, "")
	s.commitTo("group-backfill-p", "m", 3, "member-1")
	s.resets(0, `(?s)group.p +keep: its offsets for m have no checkpoint.*kafka-consumer-groups.sh .* --delete.*nothing to delete`, s.meters("sink: MY-out"))
	s.leftAre("group-backfill-p group.p m")
}

// If the pipeline's offsets stayed in a group that it shares, the next run would not compute the deleted results again.
func TestEndToEndResetOfSharedGroup(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	s.CreateTopic(t, "orders", 1)
	s.commitTo("group.p", "orders", 0, "")
	s.resets(0, `group.p +keep: its offsets for orders have no checkpoint.*\n.*offsets +group.p +delete`, spec)
	if topics := slices.Collect(maps.Keys(s.offsetsOf("group.p"))); !slices.Equal(topics, []string{s.Prefix + "orders"}) {
		t.Errorf("the group has offsets of %q", topics)
	}
	s.runAll(spec)
	if n := len(s.records(s.Prefix + "out")); n != 5 {
		t.Errorf("%d results of five windows", n)
	}
}

func TestEndToEndResetKeepsSubjectsOfOtherClusters(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("updates: {revise: 1m}, sink: {topic: MY-out, format: avro}")
	s.runAll(spec)
	const subjects = "out-updates-value out-value"

	dev := s.anotherCluster()
	dev.fillMeters()
	dev.resets(0, "(?s)out-value +keep: .*another cluster.*curl -X DELETE", spec)
	dev.leftAre("m " + subjects)

	// Here the pipeline wrote JSON, so it has not registered the subjects.
	dev.runAll(dev.meters("updates: {revise: 1m}, sink: {topic: MY-out, format: json}"))
	dev.resets(0, "out-value +keep: .*another cluster", spec)
	dev.leftAre("m " + subjects)

	// Once both clusters have used a subject, only the user can know.
	dev.runAll(spec)
	if o := dev.must("reset", "-f", spec); !strings.Contains(o.stderr, "--keep-subjects") {
		t.Errorf("no warning of a shared registry:\n%s", o.stderr)
	}
	dev.resets(0, "out-value +keep: --keep-subjects", spec, "--keep-subjects")
	dev.leftAre("m " + subjects)
}

// Each case removes some of the evidence. What is left still shows that everything is the pipeline's own.
func TestResetDeletesWithLessEvidence(t *testing.T) {
	const counters = `rollups: [10s], updates: 5s, sink: {topic: "{topic}-out-{size}", format: avro}, series: meter, aggregates: {used: increase(kwh)}`
	for _, c := range []struct {
		name, settings, left string
		change               func(*stage)
	}{
		{"offsets and transactional ids have expired", counters, "m", func(s *stage) {
			s.expireOffsets()
			s.hideTransactionalIDs()
		}},
		{"an operator has moved the offsets", counters, "m", func(s *stage) { s.commitTo("group.p", "m", 0, "") }},
		{"the source was deleted", `group_by: meter, sink: "{topic}-out"`, "", func(s *stage) {
			s.deleteByHand("m")
			s.expireOffsets()
		}},
		{"the source was deleted long ago", `sink: "{topic}-out"`, "", func(s *stage) {
			s.deleteByHand("m")
			s.expireOffsets()
			s.hideTransactionalIDs()
		}},
		{"the sink was deleted", "sink: {topic: MY-out, format: avro}", "m", func(s *stage) { s.deleteByHand("out") }},
		{"only state is left", "sink: MY-out, on_error: skip, series: meter, aggregates: {used: increase(kwh)}", "m", func(s *stage) {
			s.deleteByHand("out")
			s.expireOffsets()
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newStage(t).anotherCluster()
			s.fillMeters()
			spec := s.meters(c.settings)
			s.runAll(spec)
			c.change(s)
			s.resets(0, `deleted \d+ items? on [^ ]+\n`, spec)
			s.leftAre(c.left)
		})
	}
}

// A run that writes no result still creates topics and registers their schemas, which the next spec may not fit.
func TestEndToEndResetAfterRunWithoutResults(t *testing.T) {
	s := newStage(t)
	s.must("init-example", "--name", s.Prefix+"m", "--topics", "1", "--fields", "1")
	spec := s.spec(`pipelines: {MY-p: {source: {regex: "MY-m-([0-9]+)"}, window: 1s, rollups: [10s], updates: 5s, operations: mean, sink: "MY-out-{1}-{size}"}}`)
	s.runAll(spec)
	s.resets(0, `deleted 9 items on [^ ]+\n`, spec)
	s.leftAre("m-000")
}

// The group is the evidence for empty topics and subjects, so a reset that fails must not have deleted it.
func TestResetContinuesAfterError(t *testing.T) {
	s := newStage(t).anotherCluster()
	s.must("init-example", "--name", s.Prefix+"m", "--topics", "1", "--fields", "1")
	spec := s.spec("pipelines: {MY-p: {source: MY-m-000, window: 1s, operations: mean, sink: MY-out}}")
	s.runAll(spec)
	s.Embedded.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DeleteTopics}, Err: kerr.TopicAuthorizationFailed})
	s.resets(1, "run the command again to delete the remaining items", spec)
	s.resets(0, `deleted \d items on [^ ]+\n`, spec)
	s.leftAre("m-000")
}

// Groups are deleted last, so a missing permission for them has to be found before the results are gone.
func TestResetWithoutPermissionForGroup(t *testing.T) {
	s := newSecured(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	for _, operation := range []string{"Read", "Delete"} {
		s.grant(kafka.ACL{Resource: "topic", Name: s.Prefix, Prefixed: true, Operation: operation})
	}
	s.grant(kafka.ACL{Resource: "group", Name: s.Prefix, Prefixed: true, Operation: "Describe"})
	testcluster.Eventually(t, func() bool {
		return strings.Contains(s.as(nil, "reset", "-f", spec).stderr, "add --yes to delete 3 items")
	})
	s.login(nil).resets(1, "nothing was deleted: .*delete consumer group group.p", spec)
	s.leftAre("group.p m out p-dead-letter")
}
