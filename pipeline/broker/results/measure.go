package results

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Measure is something that results tell about over time: a field, by the operations on it that a
// plot can show, or an aggregate.
type Measure struct {
	Name      string // of the field or aggregate
	Unit      string
	Mid       string   // the column of the line
	Low, High string   // the columns of the band around it; "": there is none
	Operation string   // of the line; "" for an aggregate
	Half      bool     // half of the values lie in the band, and not all
	Others    []string // all operations, in the order of the columns
}

// Measures returns what the results of a pipeline tell about, in the order of their columns.
func (r *Record) Measures(p *spec.Pipeline) (all []Measure) {
	at, from, naming := map[string]int{}, min(3+r.Groups(), len(r.Names)), stream.Naming{Template: p.Sink.Fields}
	for i, column := range r.Names[from:] {
		unit := r.Units[from+i]
		isRank := p.Top != nil && column == p.Top.Rank
		if isRank || slices.ContainsFunc(p.Aggregates, func(a spec.Named) bool { return a.Name == column }) {
			all = append(all, Measure{Name: column, Unit: unit, Mid: column})
			continue
		}
		operation, field := naming.Split(column, p.Operations)
		if operation == "" {
			continue
		}
		n, known := at[field]
		if !known {
			n = len(all)
			at[field], all = n, append(all, Measure{Name: field})
		}
		all[n].Others = append(all[n].Others, operation)
		if all[n].Unit == "" && keepsUnit(operation) {
			all[n].Unit = unit
		}
	}
	for i := range all {
		if m := &all[i]; m.Mid == "" {
			m.draw(naming)
		}
	}
	return all
}

// keepsUnit reports whether the plot of a field can take its unit from an operation.
func keepsUnit(operation string) bool {
	f, _ := functions.Lookup(operation)
	return f.Traits.Result == functions.Level
}

// lines are the operations that make the best line, the best one first. This is an order of preference and not a trait,
// so any other operation is drawn too if a field has none of these.
var lines = []string{"mean", "median", "p50", "last", "first", "q1", "q3", "time_weighted_mean"}

// bands are the pairs that make a band, the best one first.
var bands = [][2]string{{"min", "max"}, {"q1", "q3"}}

// draw chooses the line and the band among the operations.
func (m *Measure) draw(naming stream.Naming) {
	column := func(operation string) string { return naming.Fill(operation, m.Name) }
	m.Operation = m.Others[len(m.Others)-1]
	for _, op := range slices.Backward(lines) {
		if slices.Contains(m.Others, op) {
			m.Operation = op
		}
	}
	m.Mid = column(m.Operation)
	for _, pair := range bands {
		if m.Low == "" && slices.Contains(m.Others, pair[0]) && slices.Contains(m.Others, pair[1]) {
			m.Low, m.High, m.Half = column(pair[0]), column(pair[1]), pair[0] == "q1"
		}
	}
}
