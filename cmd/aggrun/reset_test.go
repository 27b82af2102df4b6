package main

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/aggrun/aggrun/embedded/testcluster"
	"github.com/aggrun/aggrun/pipeline/kafka"
)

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

// leftAre checks which topics, groups and subjects of the test exist. Brokers list a deleted topic for a moment longer.
func (s *stage) leftAre(want string) {
	s.t.Helper()
	for tries := 100; s.left() != want; tries-- {
		if time.Sleep(100 * time.Millisecond); tries == 0 {
			s.t.Fatalf("the cluster has: %s\nwant: %s", s.left(), want)
		}
	}
}

func (s *stage) left() string {
	s.t.Helper()
	listed, err := kmsg.NewPtrMetadataRequest().RequestWith(s.context(), s.client) // the admin client would answer from its cache
	groups, failed := s.admin.ListGroups(s.context())
	if err != nil || failed != nil {
		s.t.Fatal(err, failed)
	}
	var topics []string
	for _, topic := range listed.Topics {
		topics = append(topics, *topic.Topic)
	}
	slices.Sort(topics)
	all := slices.Concat(groups.Groups(), topics, s.subjects(s.SinkRegistry))
	all = slices.DeleteFunc(all, func(name string) bool { return !strings.Contains(name, s.Prefix) })
	return strings.ReplaceAll(strings.Join(all, " "), s.Prefix, "")
}

// resets checks the exit code of a reset with --yes, and what it says.
func (s *stage) resets(code int, says, spec string, flags ...string) {
	s.t.Helper()
	o := s.run(append([]string{"reset", "--yes", "-f", spec}, flags...)...)
	if text := strings.ReplaceAll(o.stdout+o.stderr, s.Prefix, ""); o.code != code || !regexp.MustCompile(says).MatchString(text) {
		s.t.Fatalf("exit code %d, want %d and %q:\n%s", o.code, code, says, text)
	}
}

func TestEndToEndResetRefuses(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	const all = "group.p m out p-dead-letter"
	spec := s.meters("sink: MY-out")
	worker := s.start("run", "-f", spec)
	testcluster.Eventually(t, func() bool { return s.run("tail", s.Prefix+"out").stdout != "" })
	s.resets(1, "pipeline p is running: consumer group group.p has a member", spec)
	s.resets(1, "pipeline p is running: consumer group group.p has a member", spec, "--group", s.Prefix+"forgotten")
	worker.end()
	s.leftAre(all)

	if o := s.must("reset", "-f", spec); !strings.Contains(o.stdout, "delete, with") || !strings.Contains(o.stderr, "nothing was deleted; add --yes") {
		t.Errorf("without --yes:\n%s%s", o.stdout, o.stderr)
	}
	s.resets(0, "out +keep: the pipeline has also run with --group group(?s:.*)nothing to delete", spec, "--group", s.Prefix+"forgotten")
	const second = "MY-q: {source: {topics: MY-out, format: json}, window: 10s, operations: max, sink: MY-next}"
	both := s.meters("sink: MY-out", second)
	s.resets(1, "name the pipelines to reset with --pipeline; the specs define p, q", both)
	s.resets(1, "name the pipelines to reset", spec, "--pipeline", "")
	s.resets(1, "out is a source of pipeline q. Reset both with `--pipeline p,q`", both, "--pipeline", s.Prefix+"p")
	s.leftAre(all)

	s.runAll(both, "--pipeline", s.Prefix+"q")
	s.resets(1, "out is a source of the pipeline with the consumer group group.q", spec)
	s.leftAre("group.p group.q m next out p-dead-letter")
	s.resets(0, "deleted 5 items", both, "--pipeline", s.Prefix+"p,"+s.Prefix+"q")
	s.leftAre("m")
}

func TestEndToEndResetKeeps(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	// The stranger's record is the first of many.
	s.produce(&kgo.Record{Topic: s.CreateTopic(t, "m-out", 1), Value: []byte(`{"note":"mine"}`)})
	var results []*kgo.Record
	for range 40 {
		results = append(results, &kgo.Record{Topic: s.Prefix + "m-out", Value: []byte("{}"), Headers: []kgo.RecordHeader{{Key: "aggrun-pipeline", Value: []byte(s.Prefix + "p")}}})
	}
	s.produceInTransaction("group."+s.Prefix+"p.worker", results...)
	s.CreateTopic(t, "mx-out", 1)
	s.CreateTopic(t, "letters", 1)
	s.produce(&kgo.Record{Topic: s.CreateTopic(t, "p-dead-letter", 1), Headers: []kgo.RecordHeader{{Key: "aggrun-pipeline", Value: []byte("other")}}})
	s.resets(0, `m-out +keep: it contains records from another program\n.*mx-out +keep: it is empty.*\n.*p-dead-letter +keep: it contains records from pipeline "other"`, s.meters(`sink: "{topic}-out"`))
	s.resets(0, "letters +keep: pipeline q also writes to it",
		s.meters("dead_letter_topic: MY-letters", "MY-q: {source: MY-x, window: 1s, operations: max, dead_letter_topic: MY-letters}"), "--pipeline", s.Prefix+"p")
	s.resets(0, "letters +keep: it is empty, and pipelines in other spec files", s.meters("dead_letter_topic: MY-letters"))
	s.resets(0, "m +keep: ", s.meters("sink: MY-m"))
	s.resets(0, "mx-out +keep: it is a source of the pipeline",
		s.spec(`pipelines: {MY-p: {source: {topics: [MY-mx, MY-mx-out], format: json}, window: 1s, operations: mean, sink: "{topic}-out"}}`))
	s.leftAre("letters m m-out mx-out p-dead-letter")
}

// A question can wait long for its answer.
func TestEndToEndResetOfTopicThatChanges(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	spec := s.meters("sink: MY-out")
	s.runAll(spec)
	out := s.Prefix + "out"
	_, plans, err := (&specs{paths: []string{spec}}).load()
	if err == nil {
		err = kafka.Reset(s.context(), kafka.Config{Brokers: s.Brokers, Group: s.Prefix + "group"}, plans, func(list *kafka.ResetList) error {
			s.produce(&kgo.Record{Topic: out, Value: []byte("new")})
			return list.Delete(s.context())
		})
	}
	if err == nil || !strings.Contains(err.Error(), "nothing was deleted: topic "+out+" has received new records") {
		t.Error(err)
	}
	s.leftAre("group.p m out p-dead-letter")
}

func TestOnlyYesConfirms(t *testing.T) {
	for answer, want := range map[string]bool{"y\n": true, " YES\r\n": true, "\n": false, "n\n": false, "yes but\n": false, "": false, "y": false} {
		if got := confirms(t.Context(), strings.NewReader(answer), io.Discard, "?"); got != want {
			t.Errorf("%q: %v", answer, got)
		}
	}
}

// After a reset, the corrected spec writes all windows, in a schema that the old subject would refuse.
func TestEndToEndResetStartsOver(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	const settings = `rollups: [10s], updates: 5s, sink: {topic: "MY-out-{size}", format: avro}, aggregates: {used: `
	typo := s.meters("group_by: metre, series: meter, " + settings + "increase(kwh)}")
	s.runAll(typo)
	s.must("backfill", "-f", typo, "--from", "1h", "--to", "now", "--overwrite")
	s.leftAre("group-backfill-p group.p aggrun-state.group.p m out-10s out-10s-updates out-1s out-1s-updates p-dead-letter " +
		"out-10s-updates-value out-10s-value out-1s-updates-value out-1s-value")
	corrected := s.meters("group_by: meter, " + settings + "last(meter)}")
	s.resets(0, "(?s)updates topic +out-1s-updates +delete.*deleted 12 items", corrected)
	s.leftAre("m")
	s.runAll(corrected)
	if n := len(s.records(s.Prefix + "out-1s")); n != 10 {
		t.Errorf("%d results of five windows and two meters", n)
	}
}
