package main

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file tests the flags of reset, and what it prints. Its rules are tested in pipeline/command/reset.

// meters writes a spec of the pipeline MY-p with some settings, and of other pipelines.
func (s *stage) meters(settings string, others ...string) string {
	return s.spec("pipelines:\n  MY-p: {source: {topics: MY-m*, format: json}, window: 1s, operations: mean, " + settings + "}\n  " + strings.Join(others, "\n  "))
}

// fillMeters fills the topic MY-m with five windows of two meters, and a bad record.
func (s *stage) fillMeters() {
	topic, from := s.CreateTopic(s.t, "m", 1), time.Now().Add(-time.Minute).Truncate(10*time.Second)
	all := []*kgo.Record{{Topic: topic, Timestamp: from, Value: []byte("{")}}
	for i := range 10 {
		all = append(all, &kgo.Record{Topic: topic, Timestamp: from.Add(time.Duration(i) * time.Second / 2), Value: fmt.Appendf(nil, `{"meter":"m%d","kwh":%d}`, i%2, i)})
	}
	s.produce(all...)
}

func (s *stage) runAll(spec string, flags ...string) {
	s.t.Helper()
	s.must(append([]string{"run", "-f", spec, "--until-end", "--close-open"}, flags...)...)
}

// resets checks the exit code of a reset with --yes, and what it says.
func (s *stage) resets(code int, says, spec string, flags ...string) {
	s.t.Helper()
	o := s.run(append([]string{"reset", "--yes", "-f", spec}, flags...)...)
	if text := strings.ReplaceAll(o.stdout+o.stderr, s.Prefix, ""); o.code != code || !regexp.MustCompile(says).MatchString(text) {
		s.t.Fatalf("exit code %d, want %d and %q:\n%s", o.code, code, says, text)
	}
}

func TestEndToEndResetCommand(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	const sink = "sink: {topic: MY-out, format: avro}"
	spec := s.meters(sink)
	s.runAll(spec)
	var firstResult kadm.Offsets
	firstResult.AddOffset(s.Prefix+"out", 0, 0, -1)
	if err := s.admin.CommitAllOffsets(s.context(), s.Prefix+"dashboard", firstResult); err != nil {
		t.Fatal(err)
	}
	s.removeBefore("m", 1)
	s.wantPrinted(s.must("reset", "-f", spec), "delete, with 5 records; read by MY-dashboard", "warning: some dead letters",
		"note: restart the running consumers", "nothing was deleted; add --yes to delete 4 items")
	s.resets(0, "out +keep: the pipeline has also run with --group group(?s:.*)nothing to delete", spec, "--group", s.Prefix+"forgotten")

	both := s.meters(sink, "MY-q: {source: {topics: MY-out, registry: sink}, window: 10s, operations: max, sink: MY-next}")
	s.resets(1, "name the pipelines to reset with --pipeline; the specs define p, q", both)
	s.resets(1, "name the pipelines to reset", spec, "--pipeline", "")
	s.resets(1, "out is a source of pipeline q. Reset both with `--pipeline p,q`", both, "--pipeline", s.Prefix+"p")
	s.resets(0, `out-value +keep: --keep-subjects(?s:.*)deleted 3 items on \S+, and kept 1\n`, both,
		"--pipeline", s.Prefix+"p,"+s.Prefix+"q", "--keep-subjects")

	const statements = `in database main:
    DELETE FROM "x"."usage" WHERE aggrun_sink = 'out';
    DELETE FROM "x"."aggrun_offsets" WHERE table_name = 'usage' AND sink = 'out';
`
	exported := s.exportedMeters("sink: MY-out, export: x.usage")
	s.resets(0, statements+"nothing to delete", exported)

	s.runAll(s.meters("sink: MY-out, updates: 1s"))
	s.resets(0, `(?s)consumer group .*updates topic .*`+statements+"deleted", s.exportedMeters("sink: MY-out, updates: 1s, export: x.usage"))
}

func TestOnlyYesConfirms(t *testing.T) {
	for answer, want := range map[string]bool{"y\n": true, " YES\r\n": true, "\n": false, "n\n": false, "yes but\n": false, "": false, "y": false} {
		if got := confirms(t.Context(), strings.NewReader(answer), io.Discard, "?"); got != want {
			t.Errorf("%q: %v", answer, got)
		}
	}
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
