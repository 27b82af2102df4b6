package page

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/outlook"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file shows the warnings of results in the plots, and lists the windows that carry one or will. None of this
// affects the verdict on a pipeline.

// warningsText returns the warnings of a result as the page shows them, or "".
func warningsText(codes []string) string { return strings.Join(codes, ", ") }

// markWarnings gives a plot the warnings of its windows, if any has some.
func (p *Plot) markWarnings(all []point, steps func(point) float64) {
	if !slices.ContainsFunc(all, func(w point) bool { return w.warnings != "" }) {
		return
	}
	var marks, byWindow strings.Builder
	for _, w := range all {
		if w.warnings != "" {
			fmt.Fprintf(&marks, "M%s 50h.01", number(steps(w)+.5)) // a dot
			p.WarnedCount++
		}
		byWindow.WriteString(separators.Replace(w.warnings) + ";")
	}
	p.WarnedMarks = marks.String()
	p.WarningsByWindow = byWindow.String()
	p.Warnings = all[len(all)-1].warnings
	p.Says += fmt.Sprintf(" %s %s warnings.", many(p.WarnedCount, "result"), words.Choose(p.WarnedCount, "has", "have"))
}

// outlook returns the windows of the pipeline that will carry a warning.
func (s *standing) outlook() outlook.List { return s.WindowsWithWarnings(s.Plan) }

func (d *Detail) outlookText(b *bytes.Buffer, said *problems.Transcript) {
	if len(d.Outlook) > 0 {
		section(b, outlook.Title)
	}
	for _, e := range d.Outlook {
		fmt.Fprintln(b, words.Line(e.String()))
		causeText(b, e, said)
	}
}

func causeText(b *bytes.Buffer, e outlook.Entry, said *problems.Transcript) {
	writeLines(b, "", said.Once(words.Capital(e.Cause)+"."))
	writeLines(b, "", said.Pointer(finding.Code(e.Code)))
}

// WarnedScope says what the list of the windows that were written with a warning covers.
func (d *Detail) WarnedScope() string {
	since := "it started"
	if d.Counted != "" {
		since = d.Counted + " UTC"
	}
	return "This list covers only what this worker has written since " + since + ". A backfill or a revision does not change it."
}

func (d *Detail) warnedText(b *bytes.Buffer, said *problems.Transcript) {
	if len(d.Warned) == 0 {
		return
	}
	section(b, outlook.WrittenTitle)
	for _, e := range d.Warned {
		fmt.Fprintf(b, "%s: %s, in %s\n", e.Code, e.Counted(), words.Line(e.Where()))
		causeText(b, e, said)
	}
	fmt.Fprintln(b, d.WarnedScope())
}

func (v *Overview) outlookText(b *bytes.Buffer) {
	var lines []string
	for _, r := range v.Rows {
		for _, line := range r.Outlook.Brief() {
			lines = append(lines, words.Line(r.Name)+"\t"+words.Line(line))
		}
	}
	if len(lines) == 0 {
		return
	}
	section(b, outlook.Title)
	aligned(b, func(t io.Writer) { fmt.Fprintln(t, strings.Join(lines, "\n")) })
}
