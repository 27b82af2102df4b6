package dashboard

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file has the metrics of active problems. The number of series depends on the codes, not on the topics.

// maxLabel is the largest number of characters in a title or subject. A topic name has at most 249.
const maxLabel = 300

func problemMetrics() []metric {
	return []metric{
		{"aggrun_problems", "subjects", gauge, nil, []string{"code", "severity"},
			"The number of topics, partitions or fields affected by an active problem, or 1 if the problem affects the whole " +
				"pipeline. The severity label is warning or error. The series exists only while the problem is active.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				for _, problem := range mergedByCode(slices.Concat(p.Problems, p.Symptoms)) {
					out.add(float64(problem.Count), string(problem.Code), problem.Severity.String())
				}
			}},
		{"aggrun_problem_info", "1", gauge, nil, []string{"code", "title", "subject", "action"},
			"Always 1, with one series for each code in aggrun_problems. The labels hold text for alerts: the title and first subject " +
				"of the most severe problem with that code, and what to do about it.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				for _, problem := range mergedByCode(slices.Concat(p.Problems, p.Symptoms)) {
					out.add(1, string(problem.Code), labelValue(problem.Title), labelValue(problem.First().Subject), finding.FirstStep(problem.Code))
				}
			}},
	}
}

// mergedByCode returns the first, and therefore worst, problem of each code, with the total count of that code.
func mergedByCode(all []problems.Problem) (merged []problems.Problem) {
	for _, p := range all {
		if i := indexOfCode(merged, p.Code); i >= 0 {
			merged[i].Count += p.Count
		} else {
			merged = append(merged, p)
		}
	}
	return merged
}

func indexOfCode(all []problems.Problem, code finding.Code) int {
	return slices.IndexFunc(all, func(p problems.Problem) bool { return p.Code == code })
}

func hasProblem(p *status.Pipeline, code finding.Code) bool {
	return indexOfCode(p.Problems, code) >= 0
}

// labelValue returns one line of valid UTF-8 with a bounded length. Field names come from producers, and an invalid
// label would fail the whole scrape.
func labelValue(text string) string {
	runes := []rune(words.Line(text))
	if len(runes) > maxLabel {
		return string(runes[:maxLabel-1]) + "…"
	}
	return string(runes)
}
