package problems

import (
	"cmp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file gives a problem its shape in a terminal: the fact, one step, and where to read the rest.
//
//	warning[late-records]: 1 record from topic orders arrived after the window had closed, and was dropped.
//	  To see which results of pipeline orders lack this record, run this command:
//	    aggrun audit -f orders.yaml --only orders --from 2026-12-30T09:00:00Z --to 2026-12-30T09:01:00Z
//	  For other causes and remedies, run: aggrun help late-records

// Transcript remembers what one output has said so far, so that it repeats as little as it can. Its zero value
// is ready for use.
type Transcript struct {
	explained map[string]string // the pipeline under which each cause was explained
	steps     []givenStep
	counts    map[owner]int  // how many steps each owner has
	pointed   []finding.Code // the codes for which it has named aggrun help
	told      []finding.Code // those of the problems and losses that it has described
}

// givenStep is a step that the output has given, or has referred to.
type givenStep struct {
	action, command string
	owner
}

// owner stands for the problems of one pipeline that have one code. It is zero for a step that belongs to no problem.
type owner struct {
	pipeline string
	code     finding.Code
}

func (s givenStep) isOf(e Example) bool { return s.action == e.Action && s.command == e.Command }

// Describe returns the lines about a problem of a pipeline. where follows the code, as in " at worker-1:9090". others
// are the examples of other workers, which are shown if they have a step of their own.
func (t *Transcript) Describe(pipeline, where string, p Problem, others ...Example) []string {
	label := p.Severity.String() + "[" + string(p.Code) + "]" + where
	if p.Count > 1 {
		label += " (" + p.cases() + ")"
	}
	cause := p.Cause()
	if len(p.Examples) == 1 {
		cause = cmp.Or(cause, p.First().Text())
	}
	if earlier, isExplained := t.explained[cause]; isExplained && earlier != pipeline {
		return []string{label + ": Pipeline " + words.Line(pipeline) + " has the same problem as " + words.Line(earlier) + "."}
	}
	if cause != "" {
		t.explain(cause, pipeline)
	}

	lines := []string{label + ": " + words.Line(cmp.Or(p.First().Message, p.Title))}
	lines = append(lines, t.firstStep(pipeline, p)...)
	distinct := p.OnePerCause()
	for _, e := range slices.Concat(distinct, others) {
		more := t.step(owner{pipeline, p.Code}, e)
		isNews := e.Message != p.First().Message && (more != nil || slices.Contains(distinct, e))
		if isNews {
			more = slices.Insert(more, 0, "  "+words.Line(e.Message))
		}
		more = slices.DeleteFunc(more, func(line string) bool { return slices.Contains(lines, line) })
		lines = append(lines, more...)
	}
	t.told = append(t.told, p.Code)
	return append(lines, t.Pointer(p.Code)...)
}

// Loss returns the lines that follow the count of some lost records.
func (t *Transcript) Loss(code finding.Code, next Example) []string {
	t.told = append(t.told, code)
	return append(t.step(owner{}, next), t.Pointer(code)...)
}

func (t *Transcript) explain(cause, pipeline string) {
	if t.explained == nil {
		t.explained = map[string]string{}
	}
	t.explained[cause] = pipeline
}

// firstStep is like step, but refers to an earlier pipeline that has this step, and no other, for the same code.
// Only such a reference cannot be mistaken, so any other step is repeated for each pipeline that needs it.
func (t *Transcript) firstStep(pipeline string, p Problem) []string {
	earlier := slices.IndexFunc(t.steps, func(s givenStep) bool { return s.code == p.Code && s.isOf(p.First()) && t.counts[s.owner] == 1 })
	lines := t.step(owner{pipeline, p.Code}, p.First())
	if lines == nil || earlier < 0 {
		return lines
	}
	return []string{"  " + words.Line("For "+string(p.Code)+", pipeline "+pipeline+" has the same next step as "+t.steps[earlier].pipeline+".")}
}

// step returns the action and the command of an example, or nil if they have been given already under the owner's
// pipeline. If that is empty, a step under any pipeline is enough. An action is repeated with a new command, because it
// may hold a caution. The command has a line of its own, for copying.
func (t *Transcript) step(o owner, e Example) []string {
	isGiven := slices.ContainsFunc(t.steps, func(s givenStep) bool { return s.isOf(e) && (o.pipeline == "" || s.pipeline == o.pipeline) })
	if isGiven || e.Action+e.Command == "" {
		return nil
	}
	t.steps = append(t.steps, givenStep{action: e.Action, command: e.Command, owner: o})
	if t.counts == nil {
		t.counts = map[owner]int{}
	}
	t.counts[o]++
	lines := Example{Action: e.Action, Command: e.Command}.Lines()
	if len(lines) == 1 {
		return []string{"  " + lines[0]}
	}
	return []string{"  " + strings.TrimSuffix(lines[0], ".") + ":", "    " + lines[1]}
}

// Pointer returns the line that names the help for a code, or nil if that has been given already.
func (t *Transcript) Pointer(code finding.Code) []string {
	if code == "" || slices.Contains(t.pointed, code) {
		return nil
	}
	t.pointed = append(t.pointed, code)
	return []string{"  " + words.Line(finding.Pointer(code))}
}

// Once returns a sentence as an indented line, or nil if it has been returned before.
func (t *Transcript) Once(sentence string) []string {
	return t.step(owner{}, Example{Action: sentence})
}

// Covers reports whether the output has described a problem or a loss with the code of an event, and has given the
// event's repair if it has one.
func (t *Transcript) Covers(e Event) bool {
	hasRepair := e.repair == "" || slices.ContainsFunc(t.steps, func(s givenStep) bool { return s.command == e.repair })
	return e.Code != "" && slices.Contains(t.told, e.Code) && hasRepair
}
