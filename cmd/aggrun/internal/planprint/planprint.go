// Package planprint prints the report of `aggrun plan` and decides whether the plan passes, which sets the exit code.
//
// A Plan combines a plan.Report with the flags --strict and --allow. The table Formats lists the ways to print it:
// as text, Markdown, JSON or GitHub annotations. The commands vet and test write their annotations with it too.
//
// Messages quote names and values from specs and topics, which can contain anything. Each format therefore escapes
// them, so that they are shown as plain text and never interpreted as markup. Only the format text shows the values of records.
package planprint

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/command/plan"
)

// Plan is a report, and the rules by which it passes.
type Plan struct {
	plan.Report
	Strict bool
	Allow  []Allowance
}

// Format is a way to print a plan.
type Format struct {
	Name  string
	Print func(io.Writer, *Plan) error
}

// Formats is the table of formats. The first is the default.
var Formats = []Format{
	{"text", printer(text)},
	{"markdown", withoutQuotes(printer(markdown))},
	{"json", withoutQuotes(printJSON)},
	{"github", withoutQuotes(printer(github))},
}

// withoutQuotes keeps the values of records out of a format that may end up in a pull request.
func withoutQuotes(write func(io.Writer, *Plan) error) func(io.Writer, *Plan) error {
	return func(w io.Writer, p *Plan) error {
		public := *p
		public.Findings = nil
		for _, f := range p.Findings {
			public.Findings = append(public.Findings, f.WithoutQuotes())
		}
		public.Pipelines = slices.Clone(p.Pipelines)
		for i, entry := range p.Pipelines {
			details := slices.Clone(entry.Details)
			for j, d := range details {
				details[j].Text = cmp.Or(d.WithoutValues, d.Text)
			}
			public.Pipelines[i].Details = details
		}
		return write(w, &public)
	}
}

func printer(format func(*Plan) string) func(io.Writer, *Plan) error {
	return func(w io.Writer, p *Plan) error {
		_, err := io.WriteString(w, format(p))
		return err
	}
}

// Passes reports whether the exit code is 0.
func (p *Plan) Passes() bool {
	return p.count(finding.Error) == 0 && (!p.Strict || p.count(finding.Warning) == 0)
}

// allowed reports whether --allow accepts a finding. A note needs no allowance.
func (p *Plan) allowed(f finding.Finding) bool {
	return f.Severity > finding.Note && slices.ContainsFunc(p.Allow, func(a Allowance) bool { return a.covers(f) })
}

// count returns the number of findings of a severity that are not allowed.
func (p *Plan) count(s finding.Severity) (n int) {
	for _, f := range p.Findings {
		if f.Severity == s && !p.allowed(f) {
			n++
		}
	}
	return n
}

func (p *Plan) countAllowed() int {
	return len(p.Findings) - p.count(finding.Error) - p.count(finding.Warning) - p.count(finding.Note)
}

// label is the severity of a finding, or "allowed".
func (p *Plan) label(f finding.Finding) string {
	if p.allowed(f) {
		return "allowed"
	}
	return f.Severity.String()
}

// summary counts the changes and the findings.
func (p *Plan) summary() string {
	changes := fmt.Sprintf("%d to add, %d to change, %d to remove. ", p.Count(plan.Add), p.Count(plan.Change), p.Count(plan.Remove))
	if p.Count(plan.Unknown) == len(p.Pipelines) {
		changes = ""
	}
	findings := words.Count(p.count(finding.Error), "error") + ", " + words.Count(p.count(finding.Warning), "warning")
	if n := p.countAllowed(); n > 0 {
		findings += fmt.Sprintf(", %d allowed", n)
	}
	return "Plan: " + changes + findings + ". Nothing was written."
}

// unchecked says what could not be checked, or returns "".
func (p *Plan) unchecked() string {
	if len(p.Unchecked) == 0 {
		return ""
	}
	return "Not checked: " + strings.Join(p.Unchecked, "; ") + "."
}

// message is that of a finding. It begins with the pipeline, unless it has the name already.
func message(f finding.Finding) string {
	if f.Pipeline == "" || f.Code == finding.InvalidSpec || mentions(f.Message, f.Pipeline) {
		return f.Text()
	}
	return f.Pipeline + ": " + f.Text()
}

// mentions reports whether a text has a name as a word, which may be the last of a sentence.
func mentions(text, name string) bool {
	all := strings.FieldsFunc(text, endsName)
	return slices.Contains(all, name) || slices.Contains(all, name+".")
}

func endsName(r rune) bool { return strings.ContainsRune(" ,:;'", r) }
