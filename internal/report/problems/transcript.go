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

// Transcript remembers what one output has said so far, so that it says nothing twice. Its zero value is ready for use.
type Transcript struct {
	causes     firstSaid
	firstSteps firstSaid
	steps      []Example      // only their Action and Command are set
	pointed    []finding.Code // the codes for which it has named aggrun help
	told       []finding.Code // those of the problems and losses that it has described
}

// firstSaid has the pipeline under which each text was first said.
type firstSaid map[string]string

// note records that a text is said under a pipeline. It returns the other pipeline that had the text first, if any.
func (s *firstSaid) note(text, pipeline string) (earlier string, isRepeat bool) {
	if earlier, isSaid := (*s)[text]; isSaid || text == "" {
		return earlier, isSaid && earlier != pipeline
	}
	if *s == nil {
		*s = firstSaid{}
	}
	(*s)[text] = pipeline
	return "", false
}

// Describe returns the lines about a problem of a pipeline. where follows the code, as in " at worker-1:9090". others
// are the examples of other workers, which are shown if they have a step of their own.
func (t *Transcript) Describe(pipeline, where string, p Problem, others ...Example) []string {
	label := p.Severity.String() + "[" + string(p.Code) + "]" + where
	if p.Count > 1 {
		label += " (" + p.cases() + ")"
	}
	cause := CauseOf(p)
	if len(p.Examples) == 1 {
		cause = cmp.Or(cause, p.First().Text())
	}
	if earlier, isRepeat := t.causes.note(cause, pipeline); isRepeat {
		return []string{label + ": Pipeline " + words.Line(pipeline) + " has the same problem as " + words.Line(earlier) + "."}
	}

	lines := []string{label + ": " + words.Line(cmp.Or(p.First().Message, p.Title))}
	lines = append(lines, t.firstStep(pipeline, p.First())...)
	distinct := OnePerCause(p)
	for _, e := range slices.Concat(distinct, others) {
		more := t.step(e)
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
	return append(t.step(next), t.Pointer(code)...)
}

// firstStep is like step, but refers to the pipeline under which the step has been given, if that is another one.
func (t *Transcript) firstStep(pipeline string, e Example) []string {
	text := Example{Action: e.Action, Command: e.Command}.Text()
	if earlier, isRepeat := t.firstSteps.note(text, pipeline); isRepeat {
		return t.Once("The next step for pipeline " + pipeline + " is the same as for " + earlier + ".")
	}
	return t.step(e)
}

// step returns the action and the command of an example, or nil if they have been given already. An action is repeated
// with a new command, because it may hold a caution. The command has a line of its own, for copying.
func (t *Transcript) step(e Example) []string {
	step := Example{Action: e.Action, Command: e.Command}
	if step == (Example{}) || slices.Contains(t.steps, step) {
		return nil
	}
	t.steps = append(t.steps, step)
	lines := step.Lines()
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
func (t *Transcript) Once(sentence string) []string { return t.step(Example{Action: sentence}) }

// Covers reports whether the output has described a problem or a loss with the code of an event, and has given the
// event's repair if it has one.
func (t *Transcript) Covers(e Event) bool {
	hasRepair := e.repair == "" || slices.ContainsFunc(t.steps, func(s Example) bool { return s.Command == e.repair })
	return e.Code != "" && slices.Contains(t.told, e.Code) && hasRepair
}
