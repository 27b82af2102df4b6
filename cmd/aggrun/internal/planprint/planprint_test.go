package planprint

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/spec"
)

func TestMarkdownFitsAComment(t *testing.T) {
	p := &Plan{}
	for i := range 100 {
		p.Pipelines = append(p.Pipelines, plan.Pipeline{Name: fmt.Sprint("p", i), Action: plan.Add, Summary: strings.Repeat("new ", 100)})
		p.Findings = append(p.Findings, finding.New(finding.WindowChanged, "%s", strings.Repeat("é ", 10*i+5)))
	}
	p.Unchecked = []string{strings.Repeat("x", 100_000)}
	got := markdown(p)
	if len(got) > 64_000 || !strings.Contains(got, "more findings: see the log") || !strings.Contains(got, "more: see the log\n```\n") || !strings.Contains(got, "100 warnings") {
		t.Errorf("%d bytes:\n%.300s", len(got), got)
	}
}

// TestTextStaysText has a message with what a record may hold.
func TestTextStaysText(t *testing.T) {
	f := finding.New(finding.BadRecords, "a\r\n::error::b \x1b[2J\u202e\n```\n@all 100%%")
	f.Pos = spec.Position{File: "./a,b:`c`.yaml", Line: 1, Column: 2}
	p := &Plan{Report: plan.Report{Findings: []finding.Finding{f}}}
	for got, want := range map[string]string{
		text(p):     "warning[bad-records]: a\ufffd\n    ::error::b \ufffd[2J\ufffd\n    ```\n    @all 100%\n",
		markdown(p): "at `` ./a,b:`c`.yaml:1:2 ``\n  ````text\n  a\ufffd\n  ::error::b \ufffd[2J\ufffd\n  ```\n  @all 100%\n  ````\n",
		github(p):   "::warning file=a%2Cb%3A`c`.yaml,line=1,col=2,title=bad-records::a\ufffd%0A::error::b \ufffd[2J\ufffd%0A```%0A@all 100%25\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant in it\n%s", got, want)
		}
	}
}
