package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// These tests continue the state behind the warnings of single results. They work like those in releasedfeatures_test.go.

// The release has counted a negative quantity on 10 April. After the records are deleted, only the hidden count in the
// snapshot says that a row of April has failed the condition.
func TestReleasedExpect(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json, expect: %s}
    window: 1mo
    aggregates: {total: sum(kwh)}
    sink: {topic: out, format: json}
`
	begin := func(s *stage) {
		s.writeUsage(1, 10)
		s.produce(&kgo.Record{Topic: "a", Timestamp: noonInApril(10), Value: []byte(`{"kwh": -1}`)})
		s.writeUsage(11, 15)
		s.catchUp(s.spec(fmt.Sprintf(pipelines, "kwh >= 0")))
	}
	finishWith := func(conditions string) func(*stage) {
		return func(s *stage) {
			s.removeCommitted("group.p")
			s.writeUsage(16, 32)
			s.catchUp(s.spec(fmt.Sprintf(pipelines, conditions)), "--close-open")
			s.wantTotals("out", "299 unexpected-values; 20")
		}
	}
	feature{"expect", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"the same condition":  finishWith("kwh >= 0"),
		"a further condition": finishWith("[kwh < 100, kwh >= 0]"),
	})
}

// The release has rejected a record at noon on 1 April, and has written that day. Meter a last reported before the record,
// and meter b after it. Only the exact time in the checkpoint says that the next reading of a is in doubt, and that of b is not.
func TestReleasedLastBadRecord(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json}
    group_by: meter
    window: 1d
    max_gap: 7d
    aggregates: {total: increase(kwh)}
    sink: {topic: out, format: json}
`
	reading := func(meter string, at time.Time, kwh int) *kgo.Record {
		return &kgo.Record{Topic: "a", Timestamp: at, Value: fmt.Appendf(nil, `{"meter": %q, "kwh": %d}`, meter, kwh)}
	}
	begin := func(s *stage) {
		s.produce(
			reading("a", aprilAt(1, 11), 100),
			&kgo.Record{Topic: "a", Timestamp: noonInApril(1), Value: []byte("no JSON")},
			reading("b", aprilAt(1, 13), 100),
			reading("c", noonInApril(2), 100))
		s.catchUp(s.spec(pipelines))
	}
	feature{"last-bad", forEver, begin}.finish(t, map[string]func(*stage){
		"the next readings": func(s *stage) {
			s.wantCheckpoint("group.p", "a range of bad records", hasWarnedWindows)
			s.removeBefore("a", 3)
			s.produce(reading("a", noonInApril(3), 110), reading("b", noonInApril(4), 120))
			s.catchUp(s.spec(pipelines), "--close-open")
			s.wantTotals("out", "0 bad-records; 0 bad-records; 0; 10 bad-records; 20")
		},
	})
}
