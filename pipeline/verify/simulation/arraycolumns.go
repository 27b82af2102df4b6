package simulation

import (
	"cmp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what the client does for arrays. An array joins the layout of a session with the first record that has it,
// or with a snapshot. So each session has its own order of fields, and its results are put into a common one for the judge,
// much as an encoder would give them names.

// addArrays adds the arrays of a batch to its layout, in the order in which its records show them. The order within a record
// depends on the session, as if each had met another version of the schema first.
func (s *session) addArrays(l *planner.Layout, src *source, offsets []int64) {
	source := s.script.of(src.id.Topic)
	first := s.id % len(arrayNames)
	inRecord := slices.Concat(arrayNames[first:], arrayNames[:first])
	var met []string
	for _, o := range offsets {
		for _, name := range inRecord {
			if src.entries[o].array(name) != nil && !slices.Contains(met, name) {
				met = append(met, name)
			}
		}
	}
	for _, name := range met {
		isOther := func(f stream.Field) bool { return f.ArrayPath() != name }
		listed := slices.DeleteFunc(s.plan.ListedArrays(source), isOther)
		for _, f := range slices.Concat(listed, s.plan.JoiningArrays(source, name)) {
			if err := l.Add(f); err != nil {
				panic(err)
			}
		}
	}
}

// noteOrderOfArrays notes whether the arrays of a snapshot that has been restored have other places in this session.
func (s *session) noteOrderOfArrays(topic string, stored []byte) {
	alone := s.plan.NewLayout(s.script.of(topic))
	_, _ = alone.Restore(stored) // The session's own layout has accepted it.
	for _, f := range alone.Fields {
		hasMoved := func(own stream.Field) bool { return own.Path == f.Path && own.Input != f.Input }
		s.script.noteIf(arraysReordered, f.Elements != stream.NoElements && slices.ContainsFunc(s.layout(topic, false).Fields, hasMoved))
	}
}

// fillArrays fills the column of an array, or that of its rests.
func (s *source) fillArrays(c stream.Column, b *stream.Batch) {
	rows := make([][]byte, len(b.Offsets))
	for i, o := range b.Offsets {
		at := len(b.Arena)
		for position, v := range s.entries[o].array(strings.TrimSuffix(c.Path, stream.Every)) {
			switch {
			case c.Form == stream.Rest: // The elements are doubles here.
				v = 0
			case slices.Contains(c.Array.Excluded, position):
				v = nan
			}
			b.Arena = stream.AppendElementNumber(b.Arena, v)
		}
		rows[i] = slices.Clip(b.Arena[at:])
	}
	b.Texts[c.Slot] = rows
}

// forJudge returns a commit whose results and updates have their arrays apart.
func (s *session) forJudge(c *engine.Commit) *engine.Commit {
	if !s.script.hasArrays {
		return c
	}
	other := *c
	other.Results = nil
	other.Updates = nil
	for _, r := range c.Results {
		other.Results = append(other.Results, s.withArraysApart(r))
	}
	for _, r := range c.Updates {
		other.Updates = append(other.Updates, s.withArraysApart(r))
	}
	return &other
}

// withArraysApart returns a copy of a result that has only the single values in Fields. Its Arrays are numbered and ordered
// by the table arrayFields. They include the results of [*], each with one value. Those that have the value of an empty
// field are left out, so that it makes no difference whether the session has met the array.
func (s *session) withArraysApart(r stream.Result) stream.Result {
	empty := s.plan.Empty()
	operations := len(empty)
	own := r.Clone()
	apart := r.Clone()
	apart.Arrays = nil
	for source, values := range own.Fields {
		fields := s.fieldsOfSink(source, r.Sink)
		apart.Fields[source] = nil
		for i, v := range values {
			if i/operations >= len(fields) || fields[i/operations].Elements == stream.NoElements {
				apart.Fields[source] = append(apart.Fields[source], v)
				continue
			}
			field := fields[i/operations]
			op := i % operations
			number := slices.Index(arrayFields, arrayField{field.ArrayPath(), field.Elements == stream.AllElements})
			a := stream.ArrayResult{Source: source, Index: number*operations + op, Values: own.ArrayAt(source, i)}
			if field.Elements == stream.AllElements && !equal([]float64{v}, empty[op:][:1]) {
				a.Values = []float64{v}
			}
			if a.Values != nil {
				apart.Arrays = append(apart.Arrays, a)
			}
		}
	}
	slices.SortFunc(apart.Arrays, func(a, b stream.ArrayResult) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Index, b.Index))
	})
	return apart
}

// fieldsOfSink returns the fields of a source in a sink, in one of its rollups or in their updates. It returns nil if the
// session has not read that source.
func (s *session) fieldsOfSink(source int, sink string) []stream.Field {
	for at, l := range s.layouts {
		if at.source == source && strings.HasPrefix(sink, at.sink) {
			return l.Fields
		}
	}
	return nil
}
