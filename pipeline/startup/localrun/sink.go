package localrun

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file names the values of results, and compares them.

// Sink holds the results of one sink topic.
type Sink struct {
	Names   []string // of the values: count, the operations of the fields that the records had, the aggregates
	Results []Result // in the order of their windows, within each shard
	Mixed   bool     // some window had records of every source that has a topic in this sink

	fields [][]stream.Field // by source
	empty  []float64        // the operations of a field without a value
}

// Result is one group of one window.
type Result struct {
	Key        string
	Start, End int64     // ns
	Values     []float64 // by Sink.Names; NaN is null, a string, a list or an array

	texts  map[int]string    // the strings and lists in JSON, by their indexes in Values
	arrays map[int][]float64 // the results of [:], likewise
}

// id leaves out the sink and the pause that ends a session, so that versions which differ in these can be compared.
func (r Result) id() stream.ResultID {
	return (&stream.Result{Key: r.Key, Start: r.Start, End: r.End}).ID()
}

// newSinks returns the sinks of the batches, without results.
func newSinks(plan *planner.Plan, batches []stream.Batch) map[string]*Sink {
	sinks, of := map[string]*Sink{}, map[string][]*stream.Batch{}
	for i := range batches {
		for _, name := range plan.Sinks(batches[i].Partition.Topic) {
			of[name] = append(of[name], &batches[i])
		}
	}
	for name, batches := range of {
		s := &Sink{fields: make([][]stream.Field, len(plan.Spec.Sources)), empty: plan.Empty(), Mixed: mixed(plan, batches)}
		for _, b := range batches {
			if source, _ := plan.SourceOf(b.Partition.Topic); len(b.Fields) > len(s.fields[source]) {
				s.fields[source] = b.Fields // fields are only ever added
			}
		}
		s.Names, sinks[name] = names(plan, s.fields), s
	}
	return sinks
}

// names returns Sink.Names. A Result has its groups in its key, and the bounds of a session among its aggregates.
func names(plan *planner.Plan, fields [][]stream.Field) []string {
	out := plan.NamesOf(fields)
	out.Group = nil
	out.Timestamps = false
	all := []string{"count"}
	for _, f := range out.ResultFields() {
		all = append(all, f.Name)
	}
	return all
}

// mixed reports whether one pane has rows of all sources of the batches. The last records of a
// fast topic and of a slow one may share no window.
func mixed(plan *planner.Plan, batches []*stream.Batch) bool {
	if plan.Spec.Window.Spans != nil { // the trial has one span
		return true
	}
	panes, windows := map[int]map[int64]bool{}, plan.Windows // by source
	if gap := int64(plan.Spec.Window.Session); gap > 0 {
		windows = stream.Windows{Size: gap, Advance: gap}
	}
	for _, b := range batches {
		source, _ := plan.SourceOf(b.Partition.Topic)
		if panes[source] == nil {
			panes[source] = map[int64]bool{}
		}
		for _, at := range b.Times {
			panes[source][windows.Pane(at)] = true
		}
	}
	sources := map[int64]int{} // by pane
	for _, of := range panes {
		for pane := range of {
			if sources[pane]++; sources[pane] == len(panes) {
				return true
			}
		}
	}
	return false
}

func (s *Sink) add(r *stream.Result) {
	values := append(make([]float64, 0, len(s.Names)), float64(r.Count))
	texts := map[int]string{}
	arrays := map[int][]float64{}
	for source, fields := range s.fields {
		end := len(values) + len(fields)*len(s.empty)
		for i := range end - len(values) {
			if array := r.ArrayAt(source, i); array != nil {
				arrays[len(values)+i] = slices.Clone(array)
			}
		}
		if source < len(r.Fields) {
			values = append(values, r.Fields[source]...)
		}
		for len(values) < end {
			values = append(values, s.empty...)
		}
	}
	for i, text := range r.Strings {
		if text != nil {
			texts[len(values)+i] = string(stream.AppendJSONString(nil, text))
		}
	}
	for i := range r.Lists {
		if r.Items(i) != nil {
			texts[len(values)+i] = listText(r.Items(i))
		}
	}
	values = append(values, r.Aggregates...)
	s.Results = append(s.Results, Result{Key: r.Key, Start: r.Start, End: r.End, Values: values, texts: texts, arrays: arrays})
}

func listText(items []functions.Item) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = numberText(item.Number)
		if item.Text != nil {
			texts[i] = string(stream.AppendJSONString(nil, item.Text))
		}
	}
	return "[" + strings.Join(texts, ", ") + "]"
}

// numberText leaves out the last digits, which change if a formula is written in another order.
func numberText(v float64) string {
	if math.IsNaN(v) {
		return "null"
	}
	return fmt.Sprintf("%.10g", v)
}

// shown returns the i-th value for a message.
func (r Result) shown(i int) string { return cmp.Or(r.texts[i], numberText(r.Values[i])) }

// AlwaysNull returns the names that have no value in any result, if there are results.
func (s *Sink) AlwaysNull() (names []string) {
	for i, name := range s.Names {
		hasValue := func(r Result) bool { return !math.IsNaN(r.Values[i]) || r.texts[i] != "" || r.arrays[i] != nil }
		if len(s.Results) > 0 && !slices.ContainsFunc(s.Results, hasValue) {
			names = append(names, name)
		}
	}
	return names
}

// NullWarnings warns of what a spec asks for by name and no result has: aggregates, and listed or derived fields none of
// whose operations has a value. hasValue is keyed by the names in results, and each message begins with lead.
// absent has the fields that are known to have had no value in any record.
func NullWarnings(plan *planner.Plan, hasValue map[string]bool, absent []planner.ReadField, lead string) (found []finding.Finding) {
	warn := func(what, path string) {
		var causes []string
		for _, field := range absent {
			if plan.DependsOn(path, field) {
				causes = append(causes, field.Path)
			}
		}
		rest := ". Check the field names and the formula."
		if len(causes) > 0 {
			rest = ", and no record has a value for " + strings.Join(causes, ", ") + ". Check the spelling."
		}
		f := finding.New(finding.AlwaysNull, lead+", %s is null in all results%s", what, rest)
		found = append(found, f.At(plan.Spec, path))
	}
	for _, a := range plan.Spec.Aggregates {
		if !hasValue[a.Name] {
			warn(a.Name, "aggregates."+a.Name)
		}
	}
	for _, f := range nullFields(plan, hasValue) {
		source := plan.Sources[f.Source]
		path := source.Spec.Path + ".fields"
		if source.Derivation(f.Of.Path) != nil {
			path = source.Spec.Path + ".derive." + f.Of.Path
		}
		name := f.Of.Name
		if f.Of.Elements != stream.NoElements {
			name = f.Of.Path // The spec does not have the name wave_each.
		}
		warn("every statistic of "+name, path)
	}
	return found
}

// nullFields returns one result of each field that the spec names, if its operations have no value. Counts are ignored,
// because they are 0 then.
func nullFields(plan *planner.Plan, hasValue map[string]bool) (found []stream.ResultField) {
	empty := plan.Empty()
	var fields [][]stream.Field
	for source := range plan.Spec.Sources {
		listed := plan.Select(source, nil, func(path string) (stream.Field, bool) { return stream.Field{Path: path}, true })
		fields = append(fields, slices.Concat(plan.NewLayout(source).Fields, listed))
	}
	nullable := slices.DeleteFunc(plan.NamesOf(fields).ResultFields(), func(f stream.ResultField) bool {
		return f.Operation == "" || !math.IsNaN(empty[slices.Index(plan.Spec.Operations, f.Operation)])
	})
	type field struct {
		source int
		path   string
	}
	hasElement := map[string]bool{} // in line protocol
	for name, has := range hasValue {
		if array, _, ok := arrayfield.CutPosition(name); ok && has {
			hasElement[array] = true
		}
	}
	isSettled := map[field]bool{}
	for _, f := range nullable {
		if hasValue[f.Name] || f.Of.Elements == stream.EachElement && hasElement[f.Name] {
			isSettled[field{f.Source, f.Of.Path}] = true
		}
	}
	for _, f := range nullable {
		if id := (field{f.Source, f.Of.Path}); !isSettled[id] {
			isSettled[id] = true
			found = append(found, f)
		}
	}
	return found
}

// Difference is a name whose values differ between two versions of a sink.
type Difference struct {
	Name     string
	Element  string // of an array, the first position that differs, such as [3]
	Old, New string // its values in the first result in which they differ
}

// Differences compares the values that s and an older version both have, in the results of the
// same window and group.
func (s *Sink) Differences(old *Sink) (all []Difference) {
	pairs := s.pairs(old)
	for i, name := range s.Names {
		j := slices.Index(old.Names, name)
		if j < 0 {
			continue
		}
		for _, p := range pairs {
			if d, differs := p.difference(j, i); differs {
				d.Name = name
				all = append(all, d)
				break
			}
		}
	}
	return all
}

// pair has one result in two versions.
type pair struct{ old, new Result }

// difference compares the old value at one index with the new value at another.
func (p pair) difference(oldAt, newAt int) (d Difference, differs bool) {
	element := func(array []float64, i int) float64 {
		if i >= len(array) {
			return math.NaN()
		}
		return array[i]
	}
	before := p.old.arrays[oldAt]
	after := p.new.arrays[newAt]
	for i := range max(len(before), len(after)) {
		if was, is := element(before, i), element(after, i); !same(was, is) {
			return Difference{Element: fmt.Sprintf("[%d]", i), Old: numberText(was), New: numberText(is)}, true
		}
	}
	if same(p.old.Values[oldAt], p.new.Values[newAt]) && p.old.texts[oldAt] == p.new.texts[newAt] {
		return d, false
	}
	return Difference{Old: p.old.shown(oldAt), New: p.new.shown(newAt)}, true
}

func (s *Sink) pairs(old *Sink) (all []pair) {
	before := map[stream.ResultID]Result{}
	for _, r := range old.Results {
		before[r.id()] = r
	}
	for _, r := range s.Results {
		if earlier, ok := before[r.id()]; ok {
			all = append(all, pair{earlier, r})
		}
	}
	return all
}

// same allows for rounding: a formula that is written in another order changes the last digits.
func same(a, b float64) bool {
	if a == b || math.IsNaN(a) && math.IsNaN(b) {
		return true
	}
	return math.Abs(a-b) <= 1e-9*min(math.Abs(a), math.Abs(b))
}
