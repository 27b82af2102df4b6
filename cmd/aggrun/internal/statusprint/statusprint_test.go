package statusprint

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/outlook"
	"github.com/aggrun/aggrun/internal/report/problems"
)

func TestPrint(t *testing.T) {
	figures := func(read, behind float64, text string) []Figure {
		return []Figure{
			{"Read", "records/s", "first", read, true, [2]string{"Read", "records/s"}},
			{"Lag", "time", text, behind, false, [2]string{"Newest", "record age"}},
		}
	}
	a := Answer{Address: "a:1", Worker: "a", Pipelines: []Pipeline{
		{Name: "dome", Grade: "well", Text: "Keeps up", Figures: figures(10, 1, "1 s")},
		{Name: "wind", Grade: "well", Text: "Keeps up", Figures: figures(5, 90, "90 s")},
	}}
	b := Answer{Address: "b:1", Worker: "b", Pipelines: []Pipeline{
		{Name: "dome", Grade: "away", Text: "Standing by"},
		{Name: "wind", Grade: "broken", Text: "Sink \x1b[2J refuses\nresults", More: "Grant Write.", Figures: figures(7, 2, "2 s")},
	}}
	again := a
	again.Address = "localhost:1"
	var got strings.Builder
	Print(&got, Distinct([]Answer{a, b, again, {Address: "c:1", Err: errors.New("refused")}}), "")
	const want = `Workers responding: 2 of 3. Pipelines that need attention: 1 of 2.
The figures below leave out the workers that did not respond.

wind  Sink ` + "\ufffd" + `[2J refuses results
      At b:1. Grant Write.
dome  Keeps up

PIPELINE  WORKERS  READ       NEWEST
          active   records/s  record age
wind      2        12         90 s
dome      1        first      1 s
`
	if got.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", got.String(), want)
	}
}

func TestPipelineOfSilentWorkerNeedsALook(t *testing.T) {
	standby := Answer{Address: "a:1", Pipelines: []Pipeline{{Name: "dome", Grade: "away", Text: "Standing by"}}}
	var got strings.Builder
	Print(&got, []Answer{standby, {Address: "b:1", Err: errors.New("timeout")}}, "")
	for _, want := range []string{"need attention: 1 of 1", "dome  None of the responding workers is running this pipeline", "At b:1."} {
		if !strings.Contains(got.String(), want) {
			t.Errorf("want %q in:\n%s", want, got.String())
		}
	}
}

func TestProblemsOfAllWorkers(t *testing.T) {
	worker := func(address string, all ...Problem) Answer {
		return Answer{Address: address, Pipelines: []Pipeline{{Name: "p", Grade: "broken", Text: "Verdict", Problems: all}}}
	}
	silent := Problem{"silent", "warning", "Silent", 1, []problems.Example{{Subject: "sink registry", Message: "It is down."}}}
	few := Problem{"late", "warning", "Late", 2, []problems.Example{{Subject: "topic a", Message: "Few."}}}
	many := Problem{"late", "error", "Late", 3, []problems.Example{{Subject: "topic b", Message: "Many.", Action: "Repair.", Command: "run"}}}
	var got strings.Builder
	Print(&got, []Answer{worker("a:1", silent, few), worker("b:1", many, silent)}, "")
	const want = `
p  Verdict
   error[late] at a:1, b:1 (5 cases): Many.
     Repair:
       run
     For other causes and remedies, run: aggrun help late
   warning[silent] at a:1, b:1: It is down.
`
	if !strings.Contains(got.String(), want) {
		t.Errorf("got:\n%s\nwant:%s", &got, want)
	}
}

func TestWindowsWithWarningsOfSeveralWorkers(t *testing.T) {
	worker := func(sink string, lastDay int) Answer {
		e := outlook.Entry{Code: "bad-records", Size: "1d", Zone: "UTC", Shards: 1, Sinks: []string{sink}}
		e.From = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
		e.To = time.Date(2026, 3, lastDay, 0, 0, 0, 0, time.UTC)
		return Answer{Address: sink, Pipelines: []Pipeline{{Name: "dome", Grade: "well", Text: "Keeps up", Outlook: outlook.List{e}}}}
	}
	var got strings.Builder
	Print(&got, []Answer{worker("b", 3), worker("a", 2)}, "")
	const list = `

WINDOWS THAT WILL CARRY A WARNING
dome  bad-records: some 1d windows from 2026-03-01 to 2026-03-03 UTC, in a, b
`
	if !strings.HasSuffix(got.String(), list) || !strings.Contains(got.String(), "need attention: 0 of 1") {
		t.Errorf("got:\n%s", got.String())
	}
}

func TestTablesOfSeveralWorkers(t *testing.T) {
	worker := func(name string, tables ...dashboard.Table) Answer {
		return Answer{Address: name, Worker: name, Pipelines: []Pipeline{{Name: "dome", Grade: "away", Tables: tables}}}
	}
	a := worker("a", dashboard.Table{Name: "daily"}, dashboard.Table{Name: "usage", Lag: 1, Seconds: 2})
	b := worker("b", dashboard.Table{Name: "usage", Lag: 9, Seconds: 7200, Blocked: true})
	var got strings.Builder
	Print(&got, []Answer{a, b}, "")
	const want = "\nEXPORTS\ndome  Table usage is blocked, 2 h behind (the worst of 2 tables)\n"
	if text := strings.ReplaceAll(got.String(), "\u202f", " "); !strings.HasSuffix(text, want) {
		t.Errorf("got:\n%s\nwant it to end with:%s", text, want)
	}
}

func TestCauseIsExplainedOnce(t *testing.T) {
	blocked := func(name, sink, cause string) Pipeline {
		example := problems.Example{Subject: sink, Message: "It is " + cause + ".", Cause: cause}
		return Pipeline{Name: name, Grade: "broken", Text: "Verdict", Problems: []Problem{{"blocked", "error", "Blocked", 1, []problems.Example{example}}}}
	}
	a := Answer{Address: "a:1", Pipelines: []Pipeline{blocked("p", "p1", "down"), blocked("r", "r1", "full")}}
	b := Answer{Address: "b:1", Pipelines: []Pipeline{blocked("p", "p2", "down"), blocked("q", "q1", "down"), blocked("r", "r2", "locked")}}
	var got strings.Builder
	Print(&got, []Answer{a, b}, "")
	const want = `
p  Verdict
   error[blocked] at a:1, b:1 (2 cases): It is down.
     For other causes and remedies, run: aggrun help blocked
q  Verdict
   error[blocked] at b:1: Pipeline q has the same problem as p.
r  Verdict
   error[blocked] at a:1, b:1 (2 cases): It is full.
     It is locked.

`
	if !strings.Contains(got.String(), want) {
		t.Errorf("got:\n%s\nwant:%s", &got, want)
	}
}

func TestEachWorkerShowsItsRepair(t *testing.T) {
	worker := func(address, topic, action, command string) Answer {
		example := problems.Example{Subject: "topic " + topic, Message: "Late in " + topic + ".", Action: action, Command: command}
		late := Problem{"late", "warning", "Late", 1, []problems.Example{example}}
		return Answer{Address: address, Pipelines: []Pipeline{{Name: "p", Grade: "broken", Text: "Verdict", Problems: []Problem{late}}}}
	}
	for want, answers := range map[string][]Answer{
		"Late in a.|Repair:|  run a|Late in b.|  run b|For other": {worker("a:1", "a", "Repair.", "run a"), worker("b:1", "b", "Repair.", "run b")},
		"Late in a.|Audit a.|Late in b.|Audit b.|For other":       {worker("a:1", "a", "Audit a.", ""), worker("b:1", "b", "Audit b.", "")},
		"Late in a.|Repair:|  run|For other":                      {worker("a:1", "a", "Repair.", "run"), worker("b:1", "b", "Repair.", "run")},
	} {
		var got strings.Builder
		Print(&got, answers, "")
		if !strings.Contains(strings.NewReplacer("\n     ", "|", "\n", "|").Replace(got.String()), want) {
			t.Errorf("got:\n%s\nwant %s", &got, want)
		}
	}
}
