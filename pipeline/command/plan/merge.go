package plan

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/spec"
)

// This file keeps the report short when many topics have the same problem. It runs after the comparison with the base,
// so a topic that is newly affected keeps its warning even if thousands of others have only a note.

// mostSeparate is the number of topics up to which each keeps its own findings.
const mostSeparate = 5

// problem is what findings must have in common to be merged.
type problem struct {
	code                  finding.Code
	severity              finding.Severity
	pipeline, path, title string
	pos                   spec.Position
	text                  string // without what naturally differs between topics
}

var (
	// word matches a name or a number, without a full stop that follows it.
	word = regexp.MustCompile(`\w+(?:[.,-]+\w+)*`)
	// figure matches a word that is a number, a duration, a part of a time or a hexadecimal id.
	figure     = regexp.MustCompile(`^(?:\d|[0-9a-f-]{16,}$)`)
	separators = strings.NewReplacer(".", " ", "-", " ", "_", " ")
)

func subjectOf(f finding.Finding) string { return cmp.Or(f.Topic, f.Part) }

func (r *review) problemOf(f finding.Finding) problem {
	subject := subjectOf(f)
	names := []string{subject[strings.LastIndexByte(subject, ' ')+1:]} // A part such as "field x" ends with its name.
	for _, c := range r.changes {
		if f.Topic != "" && c.next != nil && c.next.Spec.Name == f.Pipeline {
			names = append(names, c.next.Sinks(f.Topic)...)
		}
	}
	return problem{f.Code, f.Severity, f.Pipeline, f.Path, f.Title, f.Pos, generalized(f.Text(), names)}
}

// generalized masks the figures in a text, the given names, and the names that are built from them, such as dome-value.
func generalized(text string, names []string) string {
	spaced := func(name string) string { return " " + separators.Replace(name) + " " }
	return word.ReplaceAllStringFunc(text, func(w string) string {
		isPart := func(name string) bool { return strings.Contains(spaced(w), spaced(name)) }
		if figure.MatchString(w) || slices.ContainsFunc(names, isPart) {
			return "*"
		}
		return w
	})
}

// mergeTopics replaces the findings of a problem that many topics have with the first one, and adds a count and a few
// examples to its message. The attribute affected_topics lists all of the topics.
func (r *review) mergeTopics(all []finding.Finding) (merged []finding.Finding) {
	problems := make([]problem, len(all))
	subjects := map[problem][]string{}
	for i, f := range all {
		problems[i] = r.problemOf(f)
		subjects[problems[i]] = append(subjects[problems[i]], subjectOf(f))
	}
	for p, names := range subjects {
		subjects[p] = without(names, []string{""})
	}
	reported := map[problem]bool{}
	for i, f := range all {
		p := problems[i]
		names := subjects[p]
		switch {
		case subjectOf(f) == "" || len(names) <= mostSeparate:
			merged = append(merged, f)
		case !reported[p]:
			reported[p] = true
			noun := "case"
			if f.Topic != "" {
				noun = "topic"
				f = f.With("affected_topics", names)
			}
			f.Message = fmt.Sprintf("%s There are %s like this, including %s.",
				words.Stop(f.Message), words.Plural(len(names), noun), list(names[:3]))
			merged = append(merged, f)
		}
	}
	return merged
}
