package reset_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/command/reset"
)

// These tests check that reset deletes a thing only on evidence that the pipeline made it on this cluster.

func TestEndToEndResetKeepsCopies(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters(`sink: "{topic}-out"`)
	s.runAll(spec)
	results := s.Records(s.Prefix + "m-out")
	s.mirror(results, "m-archive-out", "")
	s.mirror(results, "m-mirror-out", "mm2")
	reason := `transactional id "mm2"`
	if _, err := s.Admin.ListTransactions(s.Context(), nil, nil); err != nil {
		reason = "it may be a copy" // brokers before 3.0 cannot list transactional ids
	}
	s.reset(spec).keeps("m-archive-out", "its records look like copies").keeps("m-mirror-out", ".*"+reason).notes("kafka-topics.sh .* --delete")
	s.leftAre("m m-archive-out m-mirror-out")
}

// Brokers do not tell who wrote the copy, so only the source topics that the group has read can tell it from a sink.
func TestResetKeepsCopyOfUnknownProducer(t *testing.T) {
	s := newStage(t).anotherCluster()
	s.fillMeters()
	spec := s.meters(`sink: "{topic}-out"`)
	s.runAll(spec)
	s.mirror(s.Records(s.Prefix+"m"), "m-mirror", "mm2")
	s.mirror(s.Records(s.Prefix+"m-out"), "m-mirror-out", "mm2")
	s.hideTransactionalIDs()
	s.reset(spec).keeps("m-mirror-out", "it may be a copy")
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
		standby.mirror(s.Records(s.Prefix+name), name, "")
	}
	if _, err := standby.Admin.CreateTopic(s.Context(), 1, 1, nil, "aggrun-state."+s.Expand(ofWorkers)); err != nil {
		t.Fatal(err)
	}
	commit := s.offsetsOf(ofWorkers)[s.Prefix+"m"][0]
	standby.commitTo(ofWorkers, "m", commit.At, commit.Metadata)
	before := standby.left()
	standby.reset(spec).deletes(0)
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
	s.reset(spec).keeps("out-1s", "it is empty, and there is no evidence that the pipeline has run with it").deletes(0)
	s.leftAre(all)

	// It is not enough that the pipeline has run, if it had another sink then.
	s.runAll(s.meters("sink: MY-former, on_error: skip"))
	s.reset(spec).deletes(1)
	s.leftAre("former " + all)
}

func TestEndToEndResetKeepsGroupsOfOthers(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	s.commitTo(ofWorkers, "m", 3, "")
	s.commitTo(ofBackfills, "m", 3, "member-1")
	s.reset(s.meters("sink: MY-out")).keeps("group.p", "its offsets for m have no checkpoint").notes("kafka-consumer-groups.sh .* --delete").deletes(0)
	s.leftAre("group-backfill-p group.p m")
}

// If the pipeline's offsets stayed in a group that it shares, the next run would not compute the deleted results again.
func TestEndToEndResetOfSharedGroup(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	s.CreateTopic(t, "orders", 1)
	s.commitTo(ofWorkers, "orders", 0, "")
	s.reset(spec).has(`group.p: keep: its offsets for orders have no checkpoint.*\noffsets group.p: delete`)
	if topics := slices.Collect(maps.Keys(s.offsetsOf(ofWorkers))); !slices.Equal(topics, []string{s.Prefix + "orders"}) {
		t.Errorf("the group has offsets of %q", topics)
	}
	s.runAll(spec)
	if n := len(s.Records(s.Prefix + "out")); n != 5 {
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
	dev.reset(spec).keeps("out-value", ".*another cluster").notes("curl -X DELETE")
	dev.leftAre("m " + subjects)

	// Here the pipeline wrote JSON, so it has not registered the subjects.
	dev.runAll(dev.meters("updates: {revise: 1m}, sink: {topic: MY-out, format: json}"))
	dev.reset(spec).keeps("out-value", ".*another cluster")
	dev.leftAre("m " + subjects)

	// Once both clusters have used a subject, only the user can know.
	dev.runAll(spec)
	dev.list(spec).notes("--keep-subjects")
	dev.mustFind(spec, func(list *reset.List) error {
		list.KeepSubjects()
		return dev.deleteAll(list)
	}).keeps("out-value", "--keep-subjects")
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
			s.ExpireOffsets()
			s.hideTransactionalIDs()
		}},
		{"an operator has moved the offsets", counters, "m", func(s *stage) { s.commitTo(ofWorkers, "m", 0, "") }},
		{"the source was deleted", `group_by: meter, sink: "{topic}-out"`, "", func(s *stage) {
			s.DeleteByHand("m")
			s.ExpireOffsets()
		}},
		{"the source was deleted long ago", `sink: "{topic}-out"`, "", func(s *stage) {
			s.DeleteByHand("m")
			s.ExpireOffsets()
			s.hideTransactionalIDs()
		}},
		{"the sink was deleted", "sink: {topic: MY-out, format: avro}", "m", func(s *stage) { s.DeleteByHand("out") }},
		{"only state is left", "sink: MY-out, on_error: skip, series: meter, aggregates: {used: increase(kwh)}", "m", func(s *stage) {
			s.DeleteByHand("out")
			s.ExpireOffsets()
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newStage(t).anotherCluster()
			s.fillMeters()
			spec := s.meters(c.settings)
			s.runAll(spec)
			c.change(s)
			s.reset(spec).keepsNothing()
			s.leftAre(c.left)
		})
	}
}

// A run that writes no result still creates topics and registers their schemas, which the next spec may not fit.
func TestEndToEndResetAfterRunWithoutResults(t *testing.T) {
	s := newStage(t)
	s.createAvroSource()
	spec := s.Spec(`pipelines: {MY-p: {source: {regex: "MY-m-([0-9]+)"}, window: 1s, rollups: [10s], updates: 5s, operations: mean, sink: "MY-out-{1}-{size}"}}`)
	s.runAll(spec)
	s.reset(spec).deletes(9).keepsNothing()
	s.leftAre("m-000")
}

func TestResetKeepsSubjectsOfOtherRecords(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	inAvro := func(sink string) string { return s.meters("sink: {topic: MY-" + sink + ", format: avro}") }
	s.Register(s.SinkRegistry, s.Prefix+"orders", `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`)
	s.Register(s.SinkRegistry, s.Prefix+"words", `"string"`)
	s.list(inAvro("orders")).keeps("orders-value", "its schema does not describe aggrun results")
	s.list(inAvro("words")).keeps("words-value", "its schema does not describe aggrun results")

	s.runAll(inAvro("out"))
	_, err := s.Registry(s.SinkRegistry).DeleteSubject(s.Context(), s.Prefix+"out-value", false)
	s.Must(err)
	s.Register(s.SinkRegistry, s.Prefix+"out", `{"type":"record","name":"Other","fields":[{"name":"window_size","type":"double"}]}`)
	s.list(inAvro("out")).keeps("out-value", "no record in its topic uses one of its schemas")
	s.Produce(&kgo.Record{Topic: s.Prefix + "out", Value: []byte("mine")})
	s.list(inAvro("out")).keeps("out-value", "its topic is kept")
}

// An operator has created the sink, but the pipeline has registered its schema.
func TestResetDeletesSubjectOfEmptySinkThatItKeeps(t *testing.T) {
	s := newStage(t)
	s.createAvroSource()
	s.CreateTopic(t, "out", 1)
	spec := s.Spec("pipelines: {MY-p: {source: MY-m-000, window: 1s, operations: mean, sink: MY-out}}")
	s.runAll(spec)
	if notes := s.reset(spec).keeps("out", "it is empty, and aggrun does not seem").Notes(); strings.Contains(fmt.Sprint(notes), "are kept") {
		t.Errorf("the sink has no results, but the notes are %q", notes)
	}
	s.leftAre("m-000 out")
}
