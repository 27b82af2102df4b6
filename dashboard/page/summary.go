package page

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/outlook"
	"github.com/aggrun/aggrun/internal/report/problems"
)

// This file serves the overview as JSON, so that aggrun status can add up several workers.

type summary struct {
	Worker    string            `json:"worker"`
	Began     time.Time         `json:"began"`
	Pipelines []pipelineSummary `json:"pipelines"`
}

type pipelineSummary struct {
	Name     string           `json:"name"`
	Grade    string           `json:"grade"`
	Text     string           `json:"text"`
	More     string           `json:"more,omitempty"`
	Figures  []figureSummary  `json:"figures,omitempty"` // none if the worker has no shard of it
	Problems []problemSummary `json:"problems"`
	Notes    []problemSummary `json:"notes,omitempty"`
	Outlook  outlook.List     `json:"windows_with_warnings,omitempty"`
	Warned   outlook.Written  `json:"written_with_warnings,omitempty"`
	Counted  time.Time        `json:"counted_since,omitzero"`
	Tables   dashboard.Tables `json:"exports,omitempty"`
}

type problemSummary struct {
	Code     string             `json:"code"`
	Severity string             `json:"severity"`
	Title    string             `json:"title"`
	Count    int                `json:"count"`
	Since    time.Time          `json:"since"`
	Examples []problems.Example `json:"examples"`
}

func summaryOf(p problems.Problem) problemSummary {
	return problemSummary{string(p.Code), p.Severity.String(), p.Title, p.Count, p.Since.UTC(), p.Examples}
}

type figureSummary struct {
	Name    string    `json:"name"`
	Unit    string    `json:"unit"`
	Value   float64   `json:"value"`
	Text    string    `json:"text"`
	Count   bool      `json:"count"` // those of several workers add up; otherwise the largest one matters
	Heading [2]string `json:"heading"`
}

func (p *Pages) serveSummary(w http.ResponseWriter, _ *http.Request) {
	all := p.standings(p.Now())
	answer := summary{Worker: p.Worker, Began: p.Began, Pipelines: []pipelineSummary{}}
	for i := range all {
		s := &all[i]
		of := pipelineSummary{Name: s.Name, Grade: s.Grade.String(), Text: s.Verdict.Text, More: s.More, Problems: []problemSummary{}}
		for _, is := range s.Problems {
			of.Problems = append(of.Problems, summaryOf(is))
		}
		for _, note := range s.Notes {
			of.Notes = append(of.Notes, summaryOf(note))
		}
		row := rowOf(s)
		of.Outlook = row.Outlook
		of.Warned = s.WarnedWindows
		of.Counted = s.CountedSince.UTC()
		of.Tables = row.Tables
		for j, text := range row.Figures {
			f := figures[j]
			of.Figures = append(of.Figures, figureSummary{f.name, f.unit, f.value(s), text, f.unit != "time" && f.unit != "behind", f.heading})
		}
		answer.Pipelines = append(answer.Pipelines, of)
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // nobody could be told of an error
}
