package review

import (
	"cmp"
	"fmt"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/internal/words"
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
}

func problemOf(f finding.Finding) problem {
	return problem{f.Code, f.Severity, f.Pipeline, f.Path, f.Title, f.Pos}
}

// mergeTopics replaces the findings of a problem that many topics have with the first one, and adds a count and a few
// examples to its message.
func mergeTopics(all []finding.Finding) (merged []finding.Finding) {
	subjectOf := func(f finding.Finding) string { return cmp.Or(f.Topic, f.Part) }
	subjects := map[problem][]string{}
	for _, f := range all {
		subjects[problemOf(f)] = append(subjects[problemOf(f)], subjectOf(f))
	}
	for p, names := range subjects {
		subjects[p] = without(names, []string{""})
	}
	reported := map[problem]bool{}
	for _, f := range all {
		p := problemOf(f)
		names := subjects[p]
		switch {
		case subjectOf(f) == "" || len(names) <= mostSeparate:
			merged = append(merged, f)
		case !reported[p]:
			reported[p] = true
			noun := "topic"
			if f.Topic == "" {
				noun = "case"
			}
			f.Message = fmt.Sprintf("%s There are %s like this, including %s.",
				words.Stop(f.Message), words.Plural(len(names), noun), list(names[:3]))
			merged = append(merged, f)
		}
	}
	return merged
}
