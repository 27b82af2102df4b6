package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file stores a layout beside a snapshot. Each process numbers fields as it meets them, so they are
// matched by name. And a restored window may close before any record is read, so the schema of the sink
// needs what the records in it have shown: fields, units and types.

// elementsShift says where a stored field has its Elements, which is in the upper half of its Input. So a layout without
// arrays has the same bytes as in the releases before them.
const elementsShift = 32

// Releases up to 0.9.0 know no quoted fields. They expect fields in the order of their inputs, and pass over the first
// Shape.Derived ones. So in a layout with quoted fields, the derived fields are followed by a placeholder for each input
// that has joined, and FirstLink counts these as derived too. Such a release then drops the fields that have had only
// strings. A placeholder has one of these texts as its Doc.
const (
	placeOfNumbers = "\x00numbers"
	placeOfQuoted  = "\x00quoted"
)

// withPlaceholders returns the fields as they are stored.
func (l *Layout) withPlaceholders() []stream.Field {
	if len(l.Quoted) == 0 {
		return l.Fields
	}
	var places []stream.Field
	for input := l.fixed; input < l.fixed+l.joined; input++ {
		places = append(places, stream.Field{Doc: placeOfNumbers, Input: input})
	}
	for _, f := range l.Quoted {
		places[f.Input-l.fixed] = stream.Field{Path: f.Path, Doc: placeOfQuoted, Input: f.Input}
	}
	return slices.Insert(slices.Clone(l.Fields), len(l.source.fields), places...)
}

// FirstLink returns the first link of a snapshot, which has a stored layout and a description.
func FirstLink(layout []byte, d shape.Description) []byte {
	r := state.NewReader(layout)
	for range r.Count() {
		f, _ := readField(r)
		if f.Doc == placeOfNumbers || f.Doc == placeOfQuoted {
			d.Derived++
		}
	}
	return d.AppendTo(layout)
}

// readField reads a stored field, and the number that has its Input and its Elements.
func readField(r *state.Reader) (f stream.Field, input uint64) {
	f = stream.Field{Path: r.String(), Name: r.String(), Doc: r.String(), Units: r.String(), Description: r.String()}
	return f, r.Uint()
}

// Stored returns all that the layout has learnt from schemas and records.
func (l *Layout) Stored() []byte {
	var w state.Writer
	fields := l.withPlaceholders()
	w.Count(len(fields))
	for _, f := range fields {
		writeStrings(&w, f.Path, f.Name, f.Doc, f.Units, f.Description)
		w.Uint(uint64(f.Input) | uint64(f.Elements)<<elementsShift)
	}
	for _, g := range l.Groups {
		writeStrings(&w, g.Doc, g.Units, g.Description)
		w.Count(len(g.Types))
		for _, t := range g.Types {
			w.Uint(uint64(t))
		}
	}
	w.Count(len(l.types))
	for _, t := range l.types {
		w.Uint(uint64(t.input))
		w.Bool(t.isString)
	}
	return w.Bytes
}

func writeStrings(w *state.Writer, all ...string) {
	for _, s := range all {
		w.String(s)
	}
}

// storedLayout is the first link of a snapshot.
type storedLayout struct {
	*shape.Description
	fields []stream.Field // those that are neither derived nor arrays
	arrays []stream.Field
	taken  []stream.Field // those of both whose operations the reading plan computes too
	quoted []string       // the paths of the numeric strings that the reading plan takes too
	inputs int
	rest   *state.Reader // what follows the fields
}

// readLayout reads the first link of a source's snapshot. One without a description has the plan's own shape:
// its label says so.
func (p *Plan) readLayout(source int, link []byte) (l storedLayout, err error) {
	layout, d, err := shape.Split(link)
	if err != nil {
		return l, err
	}
	s := p.Sources[source]
	if d == nil {
		d = &shape.Description{Shape: p.Shape(source)}
		d.HasArrays = false
		d.Inputs = d.Inputs[:p.undescribedInputs()]
		d.Wide = false
	}
	l = storedLayout{Description: d, inputs: len(d.Inputs), rest: state.NewReader(layout)}
	r := l.rest
	for i := range r.Count() {
		f, input := readField(r)
		if elements := input >> elementsShift; elements > 0 {
			if elements > uint64(stream.AllElements) || int(uint32(input)) != len(d.Inputs)+len(l.arrays) {
				r.Fail()
				break
			}
			f.Elements = stream.Elementwise(elements)
			l.arrays = append(l.arrays, f)
			if len(p.Operations) > 0 && p.mayTakeArray(s, f) {
				l.taken = append(l.taken, s.rename(f))
			}
			continue
		}
		switch f.Input = int(input); { // fields have joined in this order
		case f.Input < 0 || f.Input > l.inputs:
			r.Fail()
		case f.Input == l.inputs && d.Rests:
			l.inputs += 2
		case f.Input == l.inputs:
			l.inputs++
		}
		if f.Doc == placeOfNumbers || i < d.Derived && f.Doc != placeOfQuoted {
			continue
		}
		l.fields = append(l.fields, f)
		isSelected := d.Selection == s.identity.Fields || s.mayTake(f.Path)
		if f.Path == stream.CountField && !s.selects(f.Path) { // A name may clash under the same selection.
			isSelected = p.TakesCount(s)
		}
		_, isDerived := s.find(f.Path)
		switch {
		case len(p.Operations) == 0 || !isSelected:
		case f.Doc != placeOfQuoted:
			l.taken = append(l.taken, s.rename(f))
		case p.TakesQuoted(s) && !s.lists(f.Path) && !isDerived:
			l.quoted = append(l.quoted, f.Path)
		}
	}
	return l, l.rest.Err()
}

// Shape returns what the group states of a source hold.
func (p *Plan) Shape(source int) shape.Shape {
	s := p.Sources[source]
	own := shape.Shape{Kinds: p.Kinds, Rests: tellsApart(p.Kinds), Derived: len(s.fields), Selection: s.identity.Fields, MinSample: p.Spec.StoredMinSample()}
	own.Wide = p.TakesQuoted(s) || p.TakesCount(s)
	own.WithoutCount = own.Wide && !p.TakesCount(s)
	if p.Carries {
		own.MaxGap = p.MaxGap
	}
	for i, in := range p.Inputs {
		own.Inputs = append(own.Inputs, shape.Input{Meaning: s.Inputs[i].meaning, Kinds: in.Kinds, Rests: in.rests})
	}
	own.HasArrays = s.HasArrays()
	return own
}

// Translate matches the accumulators of a source's snapshot with those of this process. link is its first link,
// and fields are those of the layout that has restored it, followed by its quoted ones.
func (p *Plan) Translate(source int, link []byte, fields []stream.Field) (*shape.Translation, error) {
	stored, err := p.readLayout(source, link)
	if err != nil {
		return nil, err
	}
	return p.translate(source, stored, fields), nil
}

func (p *Plan) translate(source int, stored storedLayout, fields []stream.Field) *shape.Translation {
	inputs := make(map[string]int, len(fields))
	arrays := map[string]int{}
	for _, f := range fields[min(len(p.Sources[source].fields), len(fields)):] {
		if f.Elements == stream.NoElements {
			inputs[f.Path] = f.Input
		} else {
			arrays[f.Path] = f.Input - len(p.Inputs)
		}
	}
	var all []shape.Field
	for _, f := range stored.fields {
		own, ok := inputs[f.Path]
		if !ok {
			own = Absent
		}
		all = append(all, shape.Field{Meaning: p.Sources[source].meaningOfField(f.Path), Stored: f.Input, Own: own})
	}
	var numbers []int
	for _, f := range stored.arrays {
		own, ok := arrays[f.Path]
		if !ok {
			own = Absent
		}
		numbers = append(numbers, own)
	}
	return shape.Translate(stored.Description, stored.inputs, p.Shape(source), all, numbers)
}

// Restore adds what another layout of the same source has stored, as far as this plan has a use for it. It returns
// this layout's number for each input of that one, or -1.
func (l *Layout) Restore(link []byte) (inputs []int, err error) {
	plan := l.plan
	stored, err := plan.readLayout(l.index, link)
	if err != nil {
		return nil, err
	}
	if err := l.Remember(stored.taken); err != nil {
		return nil, err
	}
	for _, path := range stored.quoted {
		l.AddQuoted(path)
	}
	t := plan.translate(l.index, stored, slices.Concat(l.Fields, l.Quoted))
	for i, in := range t.Inputs {
		if inputs = append(inputs, -1); len(in.To) > 0 {
			inputs[i] = in.To[0].Input
		}
	}
	l.restoreTypes(stored.rest, t)
	return inputs, stored.rest.Err()
}

func (l *Layout) restoreTypes(r *state.Reader, t *shape.Translation) {
	for i := range l.Groups {
		g := &l.Groups[i]
		if doc, units, description := r.String(), r.String(), r.String(); g.Doc == "" && g.Units == "" && g.Description == "" {
			g.Doc, g.Units, g.Description = doc, units, description
		}
		for range r.Count() {
			g.Types = appendNew(g.Types, stream.KeyType(r.Uint()))
		}
	}
	for range r.Count() {
		input, isString := r.Uint(), r.Bool()
		if input >= uint64(len(t.Inputs)) {
			r.Fail()
			return
		}
		for _, to := range t.Inputs[input].To {
			l.types = appendNew(l.types, inputType{to.Input, isString})
		}
	}
}

func appendNew[T comparable](list []T, v T) []T {
	if slices.Contains(list, v) {
		return list
	}
	return append(list, v)
}
