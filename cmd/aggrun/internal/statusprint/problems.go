package statusprint

import (
	"cmp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
)

// sharedProblem is a problem together with the workers that report it.
type sharedProblem struct {
	problems.Problem
	at []string
	// firsts has the first example of each worker. Its repair covers only the partitions of that worker.
	firsts []problems.Example
}

// Failing names the pipelines that have an active problem or are broken in any worker, each with the codes of its
// problems. If only is not empty, it is the name of the one pipeline to look at.
func Failing(answers []Answer, only string) (names []string) {
	for _, m := range merge(answers, only) {
		var codes []string
		for _, p := range m.active {
			codes = append(codes, string(p.Code))
		}
		slices.Sort(codes)
		reasons := strings.Join(slices.Compact(codes), ", ")
		if reasons != "" || m.grade() == dashboard.Broken {
			names = append(names, words.Line(m.Name+" ("+cmp.Or(reasons, m.Text)+")"))
		}
	}
	return names
}

// addProblems merges the problems and the notes of one worker.
func (m *merged) addProblems(p Pipeline, address string) {
	m.active = withProblems(m.active, p.Problems, finding.Warning, address)
	m.notes = withProblems(m.notes, p.Notes, finding.Note, address)
}

// withProblems adds the problems of one worker to a list, and keeps errors first. Any other problem gets the severity least.
func withProblems(list []sharedProblem, more []Problem, least finding.Severity, address string) []sharedProblem {
	for _, p := range more {
		code := finding.Code(p.Code)
		i := slices.IndexFunc(list, func(s sharedProblem) bool { return s.Code == code && s.Title == p.Title })
		if i < 0 {
			i = len(list)
			list = append(list, sharedProblem{Problem: problems.Problem{Code: code, Title: p.Title, Severity: least}})
		}
		list[i].add(p, address)
	}
	slices.SortStableFunc(list, func(a, b sharedProblem) int { return int(b.Severity - a.Severity) })
	return list
}

func (s *sharedProblem) add(p Problem, address string) {
	// Workers have different partitions, so their counts usually add up. If two name the same subject, however, they
	// see the same thing, such as a silent registry or the unusable topics of the pipeline.
	seen := slices.ContainsFunc(p.Examples, func(e problems.Example) bool {
		return slices.ContainsFunc(s.Examples, func(known problems.Example) bool { return known.Subject == e.Subject })
	})
	if seen {
		s.Count = max(s.Count, p.Count)
	} else {
		s.Count += p.Count
	}
	if p.Severity == finding.Error.String() && s.Severity != finding.Error {
		s.Severity = finding.Error
		s.Examples = slices.Concat(p.Examples, s.Examples)
	} else {
		s.Examples = append(s.Examples, p.Examples...)
	}
	s.at = append(s.at, address)
	s.firsts = append(s.firsts, p.Examples[:min(1, len(p.Examples))]...)
}

// details returns the lines below the verdict of a pipeline that needs attention.
func (m *merged) details(said *problems.Transcript) (lines []string) {
	if len(m.Problems) == 0 { // Otherwise the verdict is one of the problems below.
		lines = append(lines, strings.TrimSpace("At "+strings.Join(m.at, ", ")+". "+m.More))
	}
	return append(lines, m.linesOf(m.active, said)...)
}

func (m *merged) linesOf(list []sharedProblem, said *problems.Transcript) (lines []string) {
	for _, p := range list {
		lines = append(lines, said.Describe(m.Name, " at "+strings.Join(p.at, ", "), p.Problem, p.firsts...)...)
	}
	return lines
}
