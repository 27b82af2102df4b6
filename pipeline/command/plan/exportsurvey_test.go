package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/kafka"
)

const meters = "pipelines:\n  MY-p: {source: {topics: MY-m*, format: json}, window: 1s, operations: mean, %s}"

func (s *stage) meters(settings string) string { return s.Spec(fmt.Sprintf(meters, settings)) }

// exportedMeters is like meters, for a spec with a database.
func (s *stage) exportedMeters(settings string) string {
	return s.Spec("databases: {main: {postgres: {env: AGGRUN_PLANNED_DATABASE}}}\n" + fmt.Sprintf(meters, settings))
}

// fillMeters fills the topic MY-m with five windows of two meters, and a bad record.
func (s *stage) fillMeters() {
	topic := s.CreateTopic(s.T, "m", 1)
	from := time.Now().Add(-time.Minute).Truncate(10 * time.Second)
	all := []*kgo.Record{{Topic: topic, Timestamp: from, Value: []byte("{")}}
	for i := range 10 {
		at := from.Add(time.Duration(i) * time.Second / 2)
		all = append(all, &kgo.Record{Topic: topic, Timestamp: at, Value: fmt.Appendf(nil, `{"meter":"m%d","kwh":%d}`, i%2, i)})
	}
	s.Produce(all...)
}

func TestEndToEndPlanOfExportWithoutDatabase(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	base := s.meters("sink: {topic: MY-out, partitions: 1}")
	s.Run(base, func(cfg *kafka.Config) { cfg.CloseOpen = true })
	next := s.exportedMeters("sink: {topic: MY-out, partitions: 1}, export: usage")
	says := func(base string, texts ...string) {
		t.Helper()
		report := s.passingPlan(next, base)
		for _, text := range texts {
			if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(report, text) == lacks {
				t.Errorf("the plan has %q: %v\n%s", text, lacks, report)
			}
		}
	}
	says(base, "warning[export-unchecked]", "AGGRUN_PLANNED_DATABASE is not set", "results stay the same", "!export-incomplete")
	s.RemoveBefore("out", 2)
	says(base, "warning[export-incomplete]", "--only-missing")
	says(next, "note[export-unchecked]", "!export-incomplete")

	// The columns of plain JSON come from recent records.
	cfg, plans := s.Load(next)
	sql, err := plan.Migration(s.Context(), cfg, plans, plan.MigrationOptions{Database: "main"})
	if err != nil || !strings.Contains(sql, `"mean_kwh" double precision`) {
		t.Errorf("the table lacks a field of the records: %v\n%s", err, sql)
	}
}

func TestEndToEndPlanOfExportFromCompactedSink(t *testing.T) {
	s := newStage(t)
	s.fillMeters()
	const sink = "sink: {topic: MY-out, config: {cleanup.policy: compact}}"
	base := s.meters(sink)
	s.Run(base, func(cfg *kafka.Config) { cfg.CloseOpen = true })
	exported := s.exportedMeters(sink + ", export: usage")
	for _, f := range s.plan(exported, review{base: base}).Findings {
		if f.Code == finding.ExportIncomplete && f.Pipeline != s.Prefix+"p" {
			t.Errorf("the warning names the pipeline %q", f.Pipeline)
		}
	}
	report := s.passingPlan(exported, base)
	if !strings.Contains(report, "warning[export-incomplete]: Table usage will lack earlier windows") {
		t.Errorf("the plan does not warn of compaction:\n%s", report)
	}
}
