package dashboard

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/status"
)

func active(found ...finding.Finding) []problems.Problem {
	board := problems.New(slog.New(slog.DiscardHandler))
	board.Raise(found...)
	return board.Active()
}

func TestProblemsHaveOneSeriesPerCode(t *testing.T) {
	var found []finding.Finding
	for i := range 10_000 {
		found = append(found, finding.Problem(finding.FieldTypeChanged, "It changed.").On(fmt.Sprint("t", i)))
	}
	kind, _ := finding.Lookup(finding.FieldTypeChanged)
	const step = "Have the producer write numbers, or check whether the sensor is offline."
	f := func(count float64, severity, title, subject string) {
		t.Helper()
		p := healthy()
		p.Problems = active(found...)
		for _, apart := range []bool{false, true} {
			got := valuesOf(t, apart, p)
			gauge := fmt.Sprintf("aggrun_problems{code=%q,severity=%q}", kind.Code, severity)
			info := fmt.Sprintf("aggrun_problem_info{action=%q,code=%q,subject=%q,title=%q}", step, kind.Code, subject, title)
			if got[gauge] != count || got[info] != 1 || len(got) != len(valuesOf(t, apart, healthy()))+2 {
				t.Errorf("want only %s and %s in addition, got %v", gauge, info, got)
			}
		}
	}
	f(10_000, "warning", kind.Title, "topic t0")

	worse := finding.Problem(finding.FieldTypeChanged, "It changed.").Titled("Worse").In("\xff\n" + strings.Repeat("é", 999))
	worse.Severity = finding.Error
	found = append(found, worse)
	f(10_001, "error", "Worse", "\ufffd "+strings.Repeat("é", maxLabel-3)+"…")
}

// Users have alert rules for single codes, which must not fall silent during an outage.
func TestSymptomsKeepTheirSeries(t *testing.T) {
	p := healthy()
	p.Problems = active(finding.Problem(finding.BrokersDown, "They are down."))
	p.Symptoms = active(finding.Problem(finding.CommitStalled, "It stalls."))
	got := valuesOf(t, false, p)
	for _, problem := range append(p.Problems, p.Symptoms...) {
		if series := fmt.Sprintf("aggrun_problems{code=%q,severity=%q}", problem.Code, problem.Severity); got[series] != 1 {
			t.Errorf("%s is missing from %v", series, got)
		}
	}
}

// Only lasting stalls become problems, and they clear when the pipeline recovers.
func TestStallsReachTheBoard(t *testing.T) {
	f := func(name string, p status.Pipeline, want finding.Code) {
		t.Helper()
		board := problems.New(slog.New(slog.DiscardHandler))
		status.ReportStalls(board, &p, now)
		var got finding.Code
		for _, problem := range board.Active() {
			got += problem.Code
		}
		p = healthy()
		status.ReportStalls(board, &p, now)
		if got != want || len(board.Active()) > 0 {
			t.Errorf("%s: got %q, want %q; after the recovery: %v", name, got, want, board.Active())
		}
	}
	stalls := map[string]finding.Code{
		"the worker hangs while it processes records": finding.WorkerHung,
		"a commit waits for a registry":               finding.CommitStalled,
		"a transaction's end is waited for":           finding.CommitStalled,
		"a transaction does not end":                  finding.CommitStalled,
		"a shard is stalled":                          finding.ShardStalled,
		"a producer's transaction is open":            finding.OpenTransaction,
		"brokers do not tell an end":                  finding.EndOffsetsUnknown,
	}
	for name, c := range healths {
		p := healthy()
		c.change(&p)
		f(name, p, stalls[name])
	}
	for _, name := range []string{"a shard is torn", "a shard is held", "a commit waits for a registry"} {
		p := healthy()
		still(&p, time.Hour)
		healths[name].change(&p)
		f(name+" for long", p, stalls[name])
		p.Registries[1].Silent = ago(time.Hour)
		f(name+", and a registry is silent", p, finding.RegistrySilent)
	}
	p := healthy()
	still(&p, time.Hour)
	p.Since = ago(time.Second)
	f("a shard has just come back", p, "")
}
