package planprint

import (
	"encoding/json"
	"io"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/plan"
)

// jsonPlan is the format json. Programs read it, so its names stay. Lists are never null.
type jsonPlan struct {
	Passes    bool            `json:"passes"`
	Summary   map[string]int  `json:"summary"`
	Pipelines []plan.Pipeline `json:"pipelines"`
	Findings  []jsonFinding   `json:"findings"`
	Unchecked []string        `json:"unchecked"`
}

type jsonFinding struct {
	Code     finding.Code  `json:"code"`
	Severity string        `json:"severity"`
	Allowed  bool          `json:"allowed"`
	Pipeline string        `json:"pipeline,omitempty"`
	Topic    string        `json:"topic,omitempty"`
	File     string        `json:"file,omitempty"`
	Line     int           `json:"line,omitempty"`
	Column   int           `json:"column,omitempty"`
	Path     string        `json:"path,omitempty"`
	Message  string        `json:"message"`
	Advice   advice.Advice `json:"advice,omitzero"`
	Topics   []string      `json:"topics,omitempty"`
}

// mergedTopics returns all topics of a finding that stands for many, or else nil.
func mergedTopics(f finding.Finding) []string {
	for pair := range slices.Chunk(f.Attrs, 2) {
		if pair[0] == "affected_topics" {
			topics, _ := pair[1].([]string)
			return topics
		}
	}
	return nil
}

func printJSON(w io.Writer, p *Plan) error {
	out := jsonPlan{
		Passes: p.Passes(),
		Summary: map[string]int{
			"add": p.Count(plan.Add), "change": p.Count(plan.Change), "remove": p.Count(plan.Remove),
			"errors": p.count(finding.Error), "warnings": p.count(finding.Warning), "allowed": p.countAllowed(),
		},
		Pipelines: append([]plan.Pipeline{}, p.Pipelines...), Findings: []jsonFinding{}, Unchecked: append([]string{}, p.Unchecked...),
	}
	for _, f := range p.Findings {
		out.Findings = append(out.Findings, jsonFinding{f.Code, f.Severity.String(), p.allowed(f), f.Pipeline, f.Topic, f.Pos.File, f.Pos.Line, f.Pos.Column, f.Path, f.Text(), f.Advice, mergedTopics(f)})
	}
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(out)
}
