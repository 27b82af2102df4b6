package planprint

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// GitHub refuses a comment of more than 65,536 characters. The findings and the pipelines each get
// a part of that, in bytes, and a workflow can still add some lines of its own.
const (
	findingBytes  = 36_000
	pipelineBytes = 24_000
	messageBytes  = 2_000
)

var icons = map[string]string{"error": "❌", "warning": "⚠️", "note": "ℹ️", "allowed": "☑️"}

// markdown is a comment for a pull request. Whatever comes from specs or topics is in a code block
// or a code span: elsewhere GitHub finds mentions, links and references even in escaped text.
func markdown(p *Plan) string {
	verdict := "✅ aggrun plan passes"
	if !p.Passes() {
		verdict = "❌ aggrun plan fails"
	}
	var items []string
	for _, f := range p.Findings {
		items = append(items, p.item(f))
	}
	findings, pipelines, unchecked := fitting(items, findingBytes, "- and %d more findings: see the log\n"), "", ""
	if blocks := p.blocks(); len(blocks) > 0 {
		pipelines = fenced("diff", fitting(diffMarks(blocks), pipelineBytes, "  and %d more: see the log\n"))
	}
	if len(p.Unchecked) > 0 {
		unchecked = "Not checked:\n\n" + fenced("text", wrap(clip(words.Line(strings.Join(p.Unchecked, "; "))))+"\n")
	}
	return paragraphs("### "+verdict+"\n", p.summary()+"\n", pipelines, findings, unchecked)
}

// item is a finding in a list.
func (p *Plan) item(f finding.Finding) string {
	head := fmt.Sprintf("- %s **%s** `%s`", icons[p.label(f)], p.label(f), f.Code)
	if f.Pos.File != "" {
		head += " at " + span(words.Line(f.Pos.String()))
	}
	body := fenced("text", wrap(clip(words.Lines(message(f))))+"\n")
	return head + "\n  " + strings.ReplaceAll(strings.TrimSuffix(body, "\n"), "\n", "\n  ") + "\n"
}

// diffMarks gives changed pipelines the mark that GitHub colours.
func diffMarks(blocks []string) []string {
	for i, b := range blocks {
		if rest, ok := strings.CutPrefix(b, "~"); ok {
			blocks[i] = "!" + rest
		}
	}
	return blocks
}

// fitting joins as many parts as fit into a size, and then says how many are left.
func fitting(parts []string, size int, more string) string {
	var b strings.Builder
	for i, part := range parts {
		if b.Len()+len(part) > size {
			fmt.Fprintf(&b, more, len(parts)-i)
			break
		}
		b.WriteString(part)
	}
	return b.String()
}

func clip(text string) string {
	if len(text) <= messageBytes {
		return text
	}
	return strings.ToValidUTF8(text[:messageBytes], "") + " ..."
}

// wrap breaks long lines, since a code block does not.
func wrap(text string) string { return words.Wrap(text, 96) }

var backticks = regexp.MustCompile("`+")

// fence returns more backticks than any run in text has, and at least so many.
func fence(text string, least int) string {
	for _, run := range backticks.FindAllString(text, -1) {
		least = max(least, len(run)+1)
	}
	return strings.Repeat("`", least)
}

func fenced(language, lines string) string {
	f := fence(lines, 3)
	return f + language + "\n" + lines + f + "\n"
}

func span(text string) string {
	f := fence(text, 1)
	if len(f) > 1 {
		text = " " + text + " "
	}
	return f + text + f
}
