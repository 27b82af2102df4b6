package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The fleet is so large that the records show no pod twice.
func TestPlanAndRunWarnOfDownsampling(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	var all []*kgo.Record
	for pod := range 150 {
		all = append(all, &kgo.Record{Topic: "a", Timestamp: backfillEpoch, Value: fmt.Appendf(nil, `mem,pod=p%d used=1,state="up"`, pod)})
	}
	s.produce(all...)
	path := s.spec(`pipelines: {p: {source: {topics: a, format: influx}, without: tags.pod, window: 1m, operations: sum,
  sink: {topic: out, fields: "{field}", config: {retention.ms: -1}}}}`)
	meters{stage: s}.says(s.planned("-f", path)["p"].text, "may have several samples", "leave out field state,")
	log := s.must("run", "-f", path, "--until-end").stderr
	for _, code := range []string{"sum-pools-samples", "fields-left-out"} {
		if n := strings.Count(log, "code="+code); n != 1 {
			t.Errorf("%s is logged %d times:\n%s", code, n, log)
		}
	}
}

// A name that window.keep shares with group_by separates both the groups and the series.
func TestPlanWarnsOfPooledSumsInSpans(t *testing.T) {
	t.Parallel()
	for printers, wantWarning := range map[int]bool{150: false, 1: true} {
		s := aprilStage(t)
		jobs := s.CreateTopic(t, "jobs", 1)
		var all []*kgo.Record
		for pod := range 150 {
			value := fmt.Appendf(nil, `{"printer":"p%d","tags":{"pod":"p%d"},"used":1}`, pod%printers, pod)
			all = append(all, &kgo.Record{Topic: "a", Timestamp: backfillEpoch, Value: value})
		}
		s.produce(all...)
		path := s.spec(`pipelines: {p: {source: {topics: a, format: json}, group_by: [printer, tags.*], without: tags.pod,
  window: {from: ` + jobs + `, start: began, end: ended, keep: printer, wait: 1d}, aggregates: {total: sum(used)}}}`)
		text := s.planned("-f", path)["p"].text
		if strings.Contains(text, "may have several samples") != wantWarning {
			t.Errorf("with %d printers:\n%s", printers, text)
		}
	}
}
