package problems

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file describes a problem in the same words for the verdict, the page and aggrun status.

// First returns the first example. It is empty if the problem was built by hand without any.
func (p Problem) First() Example {
	if len(p.Examples) == 0 {
		return Example{}
	}
	return p.Examples[0]
}

// Worst returns the index of the problem that a verdict names, in a list that is ordered like Board.Active. Among errors
// the oldest comes first, but none matters more than that the pipeline has stopped.
func Worst(active []Problem) int {
	return max(0, slices.IndexFunc(active, func(p Problem) bool { return p.Code == finding.PipelineStopped }))
}

// Subjects names the first subject and counts the others, as in "topic dome, and 29 more". It is empty for a single
// problem of the whole pipeline.
func (p Problem) Subjects() string {
	first := p.First().Subject
	switch {
	case p.Count <= 1:
		return first
	case first == "":
		return p.cases()
	case p.Count >= MaxCount:
		return first + ", and at least " + words.Number(p.Count-1) + " more"
	}
	return first + ", and " + words.Number(p.Count-1) + " more"
}

func (p Problem) cases() string {
	if p.Count >= MaxCount {
		return "at least " + words.Plural(p.Count, "case")
	}
	return words.Plural(p.Count, "case")
}

// Headline returns the title together with the subjects.
func (p Problem) Headline() string {
	if subjects := p.Subjects(); subjects != "" {
		return p.Title + " (" + subjects + ")"
	}
	return p.Title
}

// Note returns a whole note as one paragraph. It has the first example, and counts the others.
func (p Problem) Note() string {
	text := p.First().Text()
	if p.Count > 1 {
		text += " There are " + words.Plural(p.Count, "case") + " like this."
	}
	return text
}

// Text returns the message, the action and the command as one paragraph.
func (e Example) Text() string {
	return finding.Finding{Message: e.Message, Action: e.Action, Command: e.Command}.Text()
}

// Lines returns the message, the action and the command as separate lines for a terminal.
func (e Example) Lines() (lines []string) {
	for _, text := range []string{e.Message, e.Action, e.Command} {
		if text != "" {
			lines = append(lines, words.Line(text))
		}
	}
	return lines
}
