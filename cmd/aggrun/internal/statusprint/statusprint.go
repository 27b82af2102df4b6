// Package statusprint combines the status of several workers into one overview for `aggrun status`. The command fetches
// /status.json from each worker into an Answer. Print then shows each pipeline once, with its combined figures and the
// worst verdict that any worker has for it.
package statusprint

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/outlook"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
)

// Answer is what a worker says about its pipelines.
type Answer struct {
	Address string `json:"-"`
	Err     error  `json:"-"` // why it says nothing

	Worker, Began string
	Pipelines     []Pipeline
}

// Pipeline is the status of a pipeline in one worker.
type Pipeline struct {
	Name, Grade, Text, More string
	Figures                 []Figure
	Problems, Notes         []Problem
	Outlook                 outlook.List     `json:"windows_with_warnings"`
	Tables                  dashboard.Tables `json:"exports"`
}

// Problem is an active problem of a pipeline in one worker.
type Problem struct {
	Code, Severity, Title string
	Count                 int
	Examples              []problems.Example
}

// Figure is a column of the overview.
type Figure struct {
	Name, Unit, Text string
	Value            float64
	Count            bool      // those of several workers add up
	Heading          [2]string // the two lines above the column
}

// grade returns the grade that a pipeline names. One of a later release counts as the worst.
func (p *Pipeline) grade() dashboard.Grade {
	g := dashboard.Away
	for g > dashboard.Broken && g.String() != p.Grade {
		g--
	}
	return g
}

// merged is a pipeline in all workers. It has the verdict of the one where that is worst.
type merged struct {
	Pipeline
	at      []string // the workers with that verdict
	working int      // workers that have shards of it
	active  []sharedProblem
	notes   []sharedProblem
}

func (m *merged) add(p Pipeline, address string) {
	switch {
	case m.at == nil || p.grade() < m.grade():
		m.Name, m.Grade, m.Text, m.More, m.at = p.Name, p.Grade, p.Text, p.More, []string{address}
		m.Problems = p.Problems
	case p.grade() == m.grade():
		m.at = append(m.at, address)
	}
	if len(p.Figures) > 0 {
		m.working++
	}
	m.Tables = dashboard.MergeTables(slices.Concat(m.Tables, p.Tables))
	for _, e := range p.Outlook {
		m.Outlook.Add(e)
	}
	for _, f := range p.Figures {
		switch sum := m.figure(f); {
		case sum == nil:
			m.Figures = append(m.Figures, f)
		case f.Count:
			sum.Value += f.Value
			sum.Text = dashboard.Short(sum.Value)
		case f.Value > sum.Value:
			*sum = f
		}
	}
}

// orphan judges a pipeline that the workers that answer leave to one that does not.
func (m *merged) orphan(silent []string) {
	if len(silent) > 0 && m.working == 0 && m.grade() == dashboard.Away {
		m.Grade, m.Text, m.at = dashboard.Waits.String(), "None of the responding workers is running this pipeline", silent
		m.More = "If that worker has failed, a standby worker takes over within seconds, so run this command again."
	}
}

func (m *merged) figure(like Figure) *Figure {
	if i := slices.IndexFunc(m.Figures, func(f Figure) bool { return f.Name == like.Name && f.Unit == like.Unit }); i >= 0 {
		return &m.Figures[i]
	}
	return nil
}

// Distinct leaves out the answers of a worker that was asked under several addresses.
func Distinct(all []Answer) (kept []Answer) {
	for _, a := range all {
		if a.Err != nil || !slices.ContainsFunc(kept, func(b Answer) bool { return b.Err == nil && a.Worker == b.Worker && a.Began == b.Began }) {
			kept = append(kept, a)
		}
	}
	return kept
}

// Has reports whether the worker has a pipeline.
func (a *Answer) Has(name string) bool {
	return slices.ContainsFunc(a.Pipelines, func(p Pipeline) bool { return p.Name == name })
}

// merge returns the pipelines, the worst first. If only is not empty, it is the name of the one to be returned.
func merge(answers []Answer, only string) (all []*merged) {
	byName := map[string]*merged{}
	var silent []string
	for _, a := range answers {
		if a.Err != nil {
			silent = append(silent, a.Address)
		}
		for _, p := range a.Pipelines {
			if only != "" && p.Name != only {
				continue
			}
			if byName[p.Name] == nil {
				byName[p.Name] = &merged{}
				all = append(all, byName[p.Name])
			}
			byName[p.Name].add(p, a.Address)
			byName[p.Name].addProblems(p, a.Address)
		}
	}
	for _, m := range all {
		m.orphan(silent)
	}
	slices.SortFunc(all, func(a, b *merged) int {
		return cmp.Or(cmp.Compare(a.grade(), b.grade()), strings.Compare(a.Name, b.Name))
	})
	return all
}

// Print writes all pipelines, or the one that is named only.
func Print(w io.Writer, answers []Answer, only string) {
	all, answered, look := merge(answers, only), 0, 0
	for _, a := range answers {
		if a.Err == nil {
			answered++
		}
	}
	var verdicts [][]string
	said := &problems.Transcript{}
	for _, m := range all {
		verdicts = append(verdicts, []string{m.Name, m.Text})
		if m.grade().Alarm() {
			look++
			for _, line := range m.details(said) {
				verdicts = append(verdicts, []string{"", line})
			}
		}
		for _, line := range m.linesOf(m.notes, said) {
			verdicts = append(verdicts, []string{"", line})
		}
	}
	fmt.Fprintf(w, "Workers responding: %d of %d. Pipelines that need attention: %d of %d.\n", answered, len(answers), look, len(all))
	if 0 < answered && answered < len(answers) {
		fmt.Fprintln(w, "The figures below leave out the workers that did not respond.")
	}
	if len(all) > 0 {
		table(w, verdicts)
		table(w, figures(all))
	}
	printExports(w, all)
	printOutlook(w, all)
}

// printExports says how far the tables of each pipeline are behind, if any pipeline has an export.
func printExports(w io.Writer, all []*merged) {
	var rows [][]string
	for _, m := range all {
		if len(m.Tables) > 0 {
			rows = append(rows, []string{m.Name, m.Tables.Brief()})
		}
	}
	if len(rows) > 0 {
		fmt.Fprint(w, "\nEXPORTS") // The table begins with a line break.
		table(w, rows)
	}
}

// printOutlook lists the windows that will carry a warning, if there are any.
func printOutlook(w io.Writer, all []*merged) {
	var rows [][]string
	for _, m := range all {
		for _, line := range m.Outlook.Brief() {
			rows = append(rows, []string{m.Name, line})
		}
	}
	if len(rows) > 0 {
		fmt.Fprintf(w, "\n%s", strings.ToUpper(outlook.Title)) // The table begins with a line break.
		table(w, rows)
	}
}

// figures returns the rows of the table of figures, with two for its head.
func figures(all []*merged) [][]string {
	var columns merged
	for _, m := range all {
		columns.add(m.Pipeline, "")
	}
	rows := [][]string{{"PIPELINE", "WORKERS"}, {"", "active"}}
	for _, c := range columns.Figures {
		rows[0] = append(rows[0], strings.ToUpper(c.Heading[0]))
		rows[1] = append(rows[1], c.Heading[1])
	}
	for _, m := range all {
		row := []string{m.Name, fmt.Sprint(m.working)}
		for _, c := range columns.Figures {
			row = append(row, cmp.Or(m.figure(c), &Figure{}).Text)
		}
		rows = append(rows, row)
	}
	return rows
}

// table writes aligned rows after an empty line.
func table(w io.Writer, rows [][]string) {
	var text strings.Builder
	t := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		for _, cell := range row {
			fmt.Fprint(t, words.Line(cell), "\t")
		}
		fmt.Fprintln(t)
	}
	_ = t.Flush() // a builder takes everything
	fmt.Fprintln(w)
	for line := range strings.Lines(text.String()) {
		fmt.Fprintln(w, strings.TrimRight(line, " \n"))
	}
}
