package render

import (
	"fmt"
	"io"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/internal/offline"
	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/spec"
)

// Tests prints the outcomes of aggrun test.
type Tests struct {
	To             io.Writer
	GitHub         bool // failures are annotations too
	Passed, Failed int
}

// mostFailures is how many failures of one test are printed.
const mostFailures = 20

// Add prints the outcome of a test.
func (t *Tests) Add(r offline.TestResult) {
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
		fmt.Fprint(t.To, Annotation(finding.Finding{Code: "test", Severity: finding.Error, Pos: e.Pos, Message: r.Name + ": " + message}))
	}
	if more := len(r.Failures) - mostFailures; more > 0 {
		t.line(fmt.Sprintf("      and %s", words.Count(more, "more failure")))
	}
}

// End prints the sum.
func (t *Tests) End() {
	fmt.Fprintf(t.To, "\n%s: %d passed, %d failed\n", words.Count(t.Passed+t.Failed, "test"), t.Passed, t.Failed)
}

func (t *Tests) line(text string) { fmt.Fprintln(t.To, inert(words.Line(text))) }

// Note returns a message that may quote a user's data, for a terminal.
func Note(e spec.Error) string { return words.Lines(e.Error()) }
