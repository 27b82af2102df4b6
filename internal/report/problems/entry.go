package problems

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// mode says which method of the Board has reported a finding, and therefore how the finding ends.
type mode int

const (
	raised mode = iota
	observed
	mentioned
	noted
)

// subject tells apart the findings of one problem. A finding replaces an earlier one with the same subject.
type subject struct{ topic, part, key string }

func subjectOf(f finding.Finding) subject { return subject{f.Topic, f.Part, f.Key} }

// sighting is the little that is remembered about every subject.
type sighting struct {
	last     time.Time
	severity finding.Severity
}

// entry merges the findings of one problem.
type entry struct {
	mode  mode
	code  finding.Code
	title string
	since time.Time

	lastError time.Time // when an error was last observed; the problem stays one for Linger, so that its alert does not flap
	abandoned bool      // it ends without a known repair

	subjects map[subject]sighting // never empty, and at most MaxCount
	examples []finding.Finding    // the latest findings of at most maxExamples subjects, the most severe first
	topics   []string             // caches Problem.Topics; nil after the subjects have changed

	unlogged []finding.Finding // the findings of at most maxExamples subjects that are new since loggedAt
	logged   finding.Finding   // the first example as it was at loggedAt
	loggedAt time.Time
	added    int // how many subjects it has had, including those that have ended
}

// add merges a finding, and reports whether its subject is new.
func (e *entry) add(f finding.Finding) (isNew bool) {
	if f.SharedCommand {
		shareCommand(e.examples, f)
		shareCommand(e.unlogged, f)
	}
	if e.mode == observed && f.Severity == finding.Error {
		e.lastError = time.Now()
	}
	s := subjectOf(f)
	_, known := e.subjects[s]
	if !known && len(e.subjects) >= MaxCount {
		return true
	}
	e.subjects[s] = sighting{time.Now(), f.Severity}
	if !replace(e.examples, f) {
		e.examples = append(e.examples, f)
	}
	slices.SortStableFunc(e.examples, func(a, b finding.Finding) int { return cmp.Compare(b.Severity, a.Severity) })
	e.examples = trimmed(e.examples)
	if !replace(e.unlogged, f) && !known && !f.Itemized && len(e.unlogged) < maxExamples {
		e.unlogged = append(e.unlogged, f)
	}
	if !known {
		e.added++
		e.topics = nil
	}
	return !known
}

// trimmed drops an example if there is one too many. It prefers the last that repeats a cause, so that many subjects with
// one cause do not hide another.
func trimmed(examples []finding.Finding) []finding.Finding {
	if len(examples) <= maxExamples {
		return examples
	}
	for i, f := range slices.Backward(examples) {
		if slices.ContainsFunc(examples[:i], func(earlier finding.Finding) bool { return earlier.Cause == f.Cause }) {
			return slices.Delete(examples, i, i+1)
		}
	}
	return examples[:maxExamples]
}

// shareCommand gives the command of f to the findings whose actions refer to the same kind of command.
func shareCommand(all []finding.Finding, f finding.Finding) {
	for i := range all {
		if all[i].Inspects == f.Inspects {
			all[i].Command = f.Command
		}
	}
}

func (e *entry) markLogged() {
	e.logged = e.described()[0]
	e.loggedAt = time.Now()
}

// replace puts f in place of the finding with the same subject, and reports whether there was one.
func replace(all []finding.Finding, f finding.Finding) bool {
	i := slices.IndexFunc(all, func(other finding.Finding) bool { return subjectOf(other) == subjectOf(f) })
	if i >= 0 {
		all[i] = f
	}
	return i >= 0
}

func (e *entry) subjectsWhere(matches func(subject) bool) (found []subject) {
	for s := range e.subjects {
		if matches(s) {
			found = append(found, s)
		}
	}
	return found
}

// drop forgets some of the subjects.
func (e *entry) drop(ended []subject) {
	for _, s := range ended {
		delete(e.subjects, s)
		e.topics = nil
	}
	e.examples = slices.DeleteFunc(e.examples, e.hasEnded)
}

func (e *entry) hasEnded(f finding.Finding) bool {
	_, remains := e.subjects[subjectOf(f)]
	return !remains
}

// described returns at least one finding. If all subjects whose text was kept have cleared, it describes one of the
// others in the general words of the table of codes.
func (e *entry) described() []finding.Finding {
	if len(e.examples) > 0 {
		return e.examples
	}
	first := slices.MinFunc(slices.Collect(maps.Keys(e.subjects)), func(a, b subject) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.part, b.part))
	})
	kind, _ := finding.Lookup(e.code)
	return []finding.Finding{finding.Problem(e.code, "%s", kind.Meaning).On(first.topic).In(first.part).Do("%s", finding.FirstStep(e.code))}
}

// message returns the message of one of the entry's findings as it is true now.
func (e *entry) message(f finding.Finding) string {
	if f.PastMessage != "" && time.Since(e.subjects[subjectOf(f)].last) >= pastAfter {
		return f.PastMessage
	}
	return f.Message
}

func (e *entry) severity() (highest finding.Severity) {
	if time.Since(e.lastError) < Linger {
		return finding.Error
	}
	for _, s := range e.subjects {
		highest = max(highest, s.severity)
	}
	return highest
}

func (e *entry) problem() Problem {
	if e.topics == nil {
		for s := range e.subjects {
			if s.topic != "" {
				e.topics = append(e.topics, s.topic)
			}
		}
		slices.Sort(e.topics)
		e.topics = slices.Compact(e.topics)
	}
	p := Problem{Code: e.code, Severity: e.severity(), Title: e.title, Since: e.since, Count: len(e.subjects), Topics: e.topics}
	for _, f := range e.described() {
		p.Examples = append(p.Examples, Example{Subject: f.Subject(), Message: e.message(f), Action: f.Action, Command: f.Command, Cause: f.Cause})
	}
	return p
}
