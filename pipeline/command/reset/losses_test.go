package reset_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/spec"
)

// These tests check what reset says before it asks for confirmation, and what the next start says.

// lostResults returns the warning about the windows of a sink that end between two times.
func lostResults(sink string, from, to time.Time) string {
	return fmt.Sprintf("the results in %s whose windows end from %s to %s cannot be recomputed",
		sink, from.UTC().Format(time.RFC3339), to.UTC().Format(time.RFC3339))
}

func TestEndToEndResetNamesResultsThatAreLost(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters(`group_by: meter, rollups: [10s], sink: "MY-out-{size}"`,
		"MY-q: {source: {topics: MY-out-1s, format: json}, window: 2s, operations: max, sink: MY-next}")
	s.pipelines("MY-p").runAll(spec)
	s.pipelines("MY-q").runAll(spec)
	s.list(spec).warnsOfNothing().keepsNothing()

	// This removes the bad record, two windows, and the first half of the third.
	s.RemoveBefore("m", 6)
	from := s.Records(s.Prefix + "out-1s")[0].Timestamp.Truncate(time.Second)
	s.list(spec).
		warns("none of the results in out-10s can be recomputed").
		warns(lostResults("out-1s", from.Add(time.Second), from.Add(3*time.Second))).
		warns(lostResults("next", from.Add(2*time.Second), from.Add(4*time.Second))).
		warns("some dead letters in p-dead-letter cannot be recreated")

	// The warnings are right: the next run writes all the other results.
	s.reset(spec).keepsNothing()
	s.pipelines("MY-p").runAll(spec)
	if n := len(s.Records(s.Prefix + "out-1s")); n != 10-6 {
		t.Errorf("%d of 10 results were computed again", n)
	}
}

func TestEndToEndResetNamesResultsOfDeletedSource(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	last := s.Records(s.Prefix + "m")[10]
	s.DeleteByHand("m")
	s.list(spec).warns("none of the results in out can be recomputed, because the source topics no longer exist")

	// The new topic begins at offset 0, so only the times of its records show that something is missing.
	s.Produce(&kgo.Record{Topic: s.CreateTopic(t, "m", 1), Value: last.Value, Timestamp: last.Timestamp})
	from := last.Timestamp.Truncate(10 * time.Second)
	s.list(spec).warns(lostResults("out", from.Add(time.Second), from.Add(4*time.Second)))
}

// The broker knows nothing about the records of a purged topic, and its retention suggests that they were a week old.
// Only the checkpoints show that the results were computed from them.
func TestEndToEndResetNamesResultsOfPurgedSource(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters(`rollups: [10s], sink: "MY-out-{size}"`)
	s.runAll(spec)
	s.Configure(s.Prefix+"m", "retention.ms", "604800000")
	s.RemoveBefore("m", int64(len(s.Records(s.Prefix+"m"))))
	s.list(spec).
		warns("none of the results in out-1s can be recomputed").
		warns("none of the results in out-10s can be recomputed")
}

// Imported history has today's timestamps, so only the event times say which windows have lost records.
func TestEndToEndResetJudgesHistoryByEventTime(t *testing.T) {
	s := newStage(t)
	topic := s.CreateTopic(t, "m", 1)
	for i := range 10 {
		s.Produce(&kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"at":%d,"kwh":1}`, time.Now().Add(time.Duration(i-20)*time.Hour).Unix())})
	}
	spec := s.Spec("pipelines: {MY-p: {source: {topics: MY-m, format: json, time: {field: at, unit: s}}, window: 1m, operations: mean, sink: MY-out}}")
	s.runAll(spec)
	s.list(spec).has("out: delete 10 records").warnsOfNothing()
	s.RemoveBefore("m", 4)
	before := s.Records(s.Prefix + "out")
	list := s.reset(spec).warns("results in out").keepsNothing()
	s.runAll(spec)
	lost := before[:len(before)-len(s.Records(s.Prefix+"out"))]
	if len(lost) < 4 {
		t.Fatalf("only %d results were lost", len(lost))
	}
	want := "none of the results in out can be recomputed"
	if len(lost) < len(before) {
		want = fmt.Sprintf("the results in out whose windows end from %s to ", lost[0].Timestamp.Add(30*time.Second).UTC().Format(time.RFC3339))
	}
	list.warns(want)
}

func TestEndToEndResetSaysToRestartConsumers(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	s.list(spec).notes("restart the running consumers of the deleted topics.*new results$")
	s.commitTo("MY-dashboard", "out", 1, "")
	s.list(spec).notes("restart the running consumers.* dashboard")
}

func fromEarliest(cfg *kafka.Config) { cfg.Start = &spec.Start{Kind: spec.StartEarliest} }

func TestEndToEndStartAfterResetOfSharedSink(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	s.Produce(&kgo.Record{Topic: s.Prefix + "out", Value: []byte(`{"note":"mine"}`)})
	s.reset(spec).keeps("out", "it contains records from another program")

	cfg, plans := s.Load(spec)
	cfg.UntilEnd = true
	_, err := kafka.Run(s.Context(), cfg, plans)
	s.wantError(err, "--start earliest")
	if strings.Contains(err.Error(), "delete the results with `aggrun reset") {
		t.Fatalf("the refusal advises another reset: %v", err)
	}
	s.list(spec).notes("the results in out are kept.*--start earliest")
	s.with(fromEarliest).runAll(spec)
	if n := len(s.Records(s.Prefix + "out")); n != 5+1+5 {
		t.Errorf("%d records, want five windows twice and the stranger's record", n)
	}
}

func TestResetNamesResultsOfOtherTopics(t *testing.T) {
	s := newStage(t)
	from := s.fillMeters()
	s.mirror(s.Records(s.Prefix + "m")[1:], "n", "")
	reading := func(topics string) string {
		return s.Spec("pipelines: {MY-p: {source: {topics: [" + topics + "], format: json}, window: 1s, operations: mean, " +
			"group_by: meter, sink: MY-out}}")
	}
	both := reading("MY-m, MY-n")
	s.runAll(both)
	s.list(both).warnsOfNothing()
	otherBasis := "the results in out whose windows end by " + from.Add(5*time.Second).UTC().Format(time.RFC3339) + " were computed from other topics"
	s.list(reading("MY-m")).warns(otherBasis)
	s.runAll(reading("MY-m"))
	s.list(reading("MY-m")).warns(otherBasis)
	s.DeleteByHand("n")
	s.list(both).warns("could not determine whether the records in out can be recreated: some of its source topics do not exist.*: n$")
}

func TestResetNamesResultsOfRecreatedSource(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	s.DeleteByHand("m")
	topic := s.CreateTopic(t, "m", 1)
	s.list(spec).
		warns("none of the results in out can be recomputed, because the source topics have no records that old").
		warns("some dead letters in p-dead-letter cannot be recreated")
	s.Produce(&kgo.Record{Topic: topic, Value: []byte("{")})
	s.list(spec).warns("could not determine .* in out .*: the first records of its source topics cannot be read")
}

func TestResetNamesResultsOfLostSpans(t *testing.T) {
	s := newStage(t)
	from := s.fillMeters()
	jobs := s.CreateTopic(t, "jobs", 1)
	for i := range time.Duration(2) {
		start := from.Add(i * time.Second)
		end := start.Add(time.Second)
		s.Produce(&kgo.Record{Topic: jobs, Timestamp: end, Value: fmt.Appendf(nil, `{"s":%q,"e":%q}`, start.Format(time.RFC3339), end.Format(time.RFC3339))})
	}
	spec := s.Spec("pipelines: {MY-p: {source: {topics: MY-m, format: json}, operations: mean, sink: MY-out, " +
		"window: {from: {topic: MY-jobs, format: json}, start: s, end: e, wait: 2s}}}")
	s.runAll(spec)
	s.list(spec).has("out: delete 2 records").warnsOfNothing()
	s.RemoveBefore("jobs", 1)
	s.list(spec).warns("could not determine .* in out .*: retention has removed records of jobs, which declares its windows")
}

// A dead letter is a copy for as long as the source has the offset of its original.
func TestResetNamesDeadLettersThatAreLost(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	s.Produce(&kgo.Record{Topic: s.Prefix + "m", Value: []byte("{")})
	originals := s.Records(s.Prefix + "m")
	s.RemoveBefore("m", 1)
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	isLost := func() bool { return strings.Contains(fmt.Sprint(s.list(spec).Warnings()), "some dead letters") }
	s.RemoveBefore("m", 11)
	if isLost() {
		t.Error("the source begins with the original, but the dead letter is called lost")
	}
	s.DeleteByHand("m")
	s.mirror(originals[:11], "m", "")
	if !isLost() {
		t.Error("the source ends before the original, but the dead letter is not called lost")
	}
}
