package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// These tests check what reset says before it asks for confirmation, and what the next start says.

// lists runs a reset that is not confirmed, checks what it says, and returns that.
func (s *stage) lists(says, spec string, flags ...string) string {
	s.t.Helper()
	o := s.must(append([]string{"reset", "-f", spec}, flags...)...)
	text := strings.ReplaceAll(o.stdout+o.stderr, s.Prefix, "")
	if !regexp.MustCompile(says).MatchString(text) {
		s.t.Fatalf("want %q before the confirmation:\n%s", says, text)
	}
	return text
}

// lostResults returns the warning about the windows of a sink that end between two times.
func lostResults(sink string, from, to time.Time) string {
	return fmt.Sprintf("warning: the results in %s whose windows end from %s to %s cannot be recomputed",
		sink, from.UTC().Format(time.RFC3339), to.UTC().Format(time.RFC3339))
}

// removeBefore removes the first records of a topic with one partition, as retention does.
func (s *stage) removeBefore(topic string, offset int64) {
	s.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: s.Prefix + topic, At: offset})
	removed, err := s.admin.DeleteRecords(s.context(), offsets)
	if err != nil || removed.Error() != nil {
		s.t.Fatal(err, removed.Error())
	}
}

func TestEndToEndResetNamesResultsThatAreLost(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters(`group_by: meter, rollups: [10s], sink: "MY-out-{size}"`,
		"MY-q: {source: {topics: MY-out-1s, format: json}, window: 2s, operations: max, sink: MY-next}")
	both := []string{"--pipeline", s.Prefix + "p," + s.Prefix + "q"}
	s.runAll(spec, "--pipeline", s.Prefix+"p")
	s.runAll(spec, "--pipeline", s.Prefix+"q")
	if text := s.lists("nothing was deleted", spec, both...); strings.Contains(text, "warning") {
		t.Errorf("the source is complete:\n%s", text)
	}

	// This removes the bad record, two windows, and the first half of the third.
	s.removeBefore("m", 6)
	from := s.records(s.Prefix + "out-1s")[0].Timestamp.Truncate(time.Second)
	s.lists("warning: none of the results in out-10s can be recomputed", spec, both...)
	s.lists(lostResults("out-1s", from.Add(time.Second), from.Add(3*time.Second)), spec, both...)
	s.lists(lostResults("next", from.Add(2*time.Second), from.Add(4*time.Second)), spec, both...)
	s.lists("warning: some dead letters in p-dead-letter cannot be recreated", spec, both...)

	// The warnings are right: the next run writes all the other results.
	s.resets(0, "deleted", spec, both...)
	s.runAll(spec, "--pipeline", s.Prefix+"p")
	if n := len(s.records(s.Prefix + "out-1s")); n != 10-6 {
		t.Errorf("%d of 10 results were computed again", n)
	}
}

func TestEndToEndResetNamesResultsOfDeletedSource(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	last := s.records(s.Prefix + "m")[10]
	s.deleteByHand("m")
	s.lists("warning: none of the results in out can be recomputed, because the source topics no longer exist", spec)

	// The new topic begins at offset 0, so only the times of its records show that something is missing.
	s.produce(&kgo.Record{Topic: s.CreateTopic(t, "m", 1), Value: last.Value, Timestamp: last.Timestamp})
	from := last.Timestamp.Truncate(10 * time.Second)
	s.lists(lostResults("out", from.Add(time.Second), from.Add(4*time.Second)), spec)
}

// The broker knows nothing about the records of a purged topic, and its retention suggests that they were a week old.
// Only the checkpoints show that the results were computed from them.
func TestEndToEndResetNamesResultsOfPurgedSource(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters(`rollups: [10s], sink: "MY-out-{size}"`)
	s.runAll(spec)
	week := []kadm.AlterConfig{{Name: "retention.ms", Value: new("604800000")}}
	if _, err := s.admin.AlterTopicConfigs(s.context(), week, s.Prefix+"m"); err != nil {
		t.Fatal(err)
	}
	s.removeBefore("m", int64(len(s.records(s.Prefix+"m"))))
	s.lists("warning: none of the results in out-1s can be recomputed", spec)
	s.lists("warning: none of the results in out-10s can be recomputed", spec)
}

// Imported history has today's timestamps, so only the event times say which windows have lost records.
func TestEndToEndResetJudgesHistoryByEventTime(t *testing.T) {
	s := newStage(t)
	topic := s.CreateTopic(t, "m", 1)
	for i := range 10 {
		s.produce(&kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"at":%d,"kwh":1}`, time.Now().Add(time.Duration(i-20)*time.Hour).Unix())})
	}
	spec := s.spec("pipelines: {MY-p: {source: {topics: MY-m, format: json, time: {field: at, unit: s}}, window: 1m, operations: mean, sink: MY-out}}")
	s.runAll(spec)
	if text := s.lists("delete, with 10 records", spec); strings.Contains(text, "warning") {
		t.Errorf("the source is complete:\n%s", text)
	}
	s.removeBefore("m", 4)
	before := s.records(s.Prefix + "out")
	text := s.lists("warning: .*results in out", spec)
	s.resets(0, "deleted", spec)
	s.runAll(spec)
	lost := before[:len(before)-len(s.records(s.Prefix+"out"))]
	if len(lost) < 4 {
		t.Fatalf("only %d results were lost", len(lost))
	}
	want := "warning: none of the results in out can be recomputed"
	if len(lost) < len(before) {
		want = fmt.Sprintf("warning: the results in out whose windows end from %s to ", lost[0].Timestamp.Add(30*time.Second).UTC().Format(time.RFC3339))
	}
	if !strings.Contains(text, want) {
		t.Errorf("%d results were lost, but reset said:\n%s", len(lost), text)
	}
}

func TestEndToEndResetSaysToRestartConsumers(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	s.lists("(?s)note: restart the running consumers of the deleted topics.*nothing was deleted", spec)
	s.commitTo("dashboard", "out", 1, "")
	s.lists("restart the running consumers.* dashboard", spec)
}

func TestEndToEndStartAfterResetOfSharedSink(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	s.produce(&kgo.Record{Topic: s.Prefix + "out", Value: []byte(`{"note":"mine"}`)})
	s.resets(0, "out +keep: it contains records from another program", spec)

	o := s.run("run", "-f", spec, "--until-end")
	if o.code != 1 || strings.Contains(o.stderr, "delete the results with `aggrun reset") || !strings.Contains(o.stderr, "--start earliest") {
		t.Fatalf("exit code %d, and want a refusal that advises --start earliest instead of a reset:\n%s", o.code, o.stderr)
	}
	s.lists("note: the results in out are kept.*--start earliest", spec)
	s.runAll(spec, "--start", "earliest")
	if n := len(s.records(s.Prefix + "out")); n != 5+1+5 {
		t.Errorf("%d records, want five windows twice and the stranger's record", n)
	}
}
