package main

import (
	"fmt"
	"io"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/planprint"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/command/spectest"
	"github.com/aggrun/aggrun/spec"
)

// testPrinter prints the outcomes of aggrun test.
type testPrinter struct {
	To             io.Writer
	GitHub         bool // failures are annotations too
	Passed, Failed int
}

// mostFailures is how many failures of one test are printed.
const mostFailures = 20

// Add prints the outcome of a test.
func (t *testPrinter) Add(r spectest.Result) {
	if r.Updated != "" {
		t.line("wrote " + r.Updated)
	}
	if len(r.Failures) == 0 {
		t.Passed++
		t.line("ok    " + r.Name)
		return
	}
	t.Failed++
	t.line("FAIL  " + r.Name)
	for _, e := range r.Failures[:min(len(r.Failures), mostFailures)] {
		if !t.GitHub {
			t.line(e.Error())
			continue
		}
		message := spec.Error{Path: e.Path, Msg: e.Msg}.Error()
		fmt.Fprint(t.To, planprint.Annotation(finding.Finding{Code: "test", Severity: finding.Error, Pos: e.Pos, Message: r.Name + ": " + message}))
	}
	if more := len(r.Failures) - mostFailures; more > 0 {
		t.line(fmt.Sprintf("      and %s", words.Count(more, "more failure")))
	}
}

// End prints the sum.
func (t *testPrinter) End() {
	fmt.Fprintf(t.To, "\n%s: %d passed, %d failed\n", words.Count(t.Passed+t.Failed, "test"), t.Passed, t.Failed)
}

func (t *testPrinter) line(text string) { fmt.Fprintln(t.To, planprint.Inert(words.Line(text))) }
