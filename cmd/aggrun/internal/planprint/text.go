package planprint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/command/plan"
)

var marks = map[plan.Action]string{plan.Add: "+", plan.Change: "~", plan.Remove: "-"}

// text is for a terminal: the pipelines, the findings, the summary.
func text(p *Plan) string {
	var findings strings.Builder
	for _, f := range p.Findings {
		findings.WriteString(p.findingLine(f) + "\n")
	}
	return paragraphs(strings.Join(p.blocks(), ""), findings.String(), p.pointer(), p.lastLines())
}

// pointer names the help for the first warning or error whose code has further remedies, or returns "".
func (p *Plan) pointer() string {
	for _, f := range p.Findings {
		if f.Severity > finding.Note && !p.allowed(f) && finding.HasMoreRemedies(f.Code) {
			return finding.Pointer(f.Code) + "\n"
		}
	}
	return ""
}

// paragraphs joins those that are not empty. Each ends with a line break.
func paragraphs(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), "\n")
}

func (p *Plan) lastLines() string {
	return strings.TrimSpace(p.summary()+"\n"+words.Line(p.unchecked())) + "\n"
}

func (p *Plan) findingLine(f finding.Finding) string {
	line := fmt.Sprintf("%s[%s]: %s", p.label(f), f.Code, strings.ReplaceAll(words.Lines(message(f)), "\n", "\n    "))
	if f.Pos.File == "" {
		return line
	}
	return words.Line(f.Pos.String()) + ": " + line
}

// blocks returns the lines of each pipeline that changes, and then a line for the others.
func (p *Plan) blocks() (blocks []string) {
	for _, entry := range p.Pipelines {
		if mark, ok := marks[entry.Action]; ok {
			blocks = append(blocks, block(mark, entry))
		}
	}
	if n := p.Count(plan.Keep); n > 0 {
		state := " unchanged\n"
		if slices.ContainsFunc(p.Findings, func(f finding.Finding) bool { return f.Code == finding.PipelineRenamed && f.Path == "kafka.group" }) {
			state = " with the same settings, but a different consumer group\n"
		}
		blocks = append(blocks, "  "+words.Count(n, "pipeline")+state)
	}
	if n := p.Count(plan.Unknown); n > 0 {
		blocks = append(blocks, "  "+words.Count(n, "pipeline")+" checked, with nothing to compare\n")
	}
	return blocks
}

func block(mark string, entry plan.Pipeline) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s   %s\n", mark, entry.Name, words.Line(entry.Summary))
	width := 0
	for _, d := range entry.Details {
		width = max(width, len(d.Name))
	}
	for _, d := range entry.Details {
		fmt.Fprintf(&b, "    %-*s  %s\n", width, words.Line(d.Name), words.Line(d.Text))
	}
	return b.String()
}
