package planner

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Layout is the columns that decoders fill, for one source of one shard. Columns are only ever
// added, in the order in which writer schemas bring their fields. So a batch that was decoded
// earlier has a prefix of the columns of a later one.
type Layout struct {
	Columns []stream.Column
	Numbers int // columns in Batch.Numbers
	Texts   int // columns in Batch.Texts
	Fields  []stream.Field
	Quoted  []stream.Field      // as in stream.Batch
	Groups  []stream.GroupField // by part of group_by, with the types that schemas have shown so far

	plan   *Plan
	index  int // of its source
	source *Source
	fixed  int            // inputs of the plan
	joined int            // inputs of the fields that have accumulators of their own
	arrays int            // fields with Elements
	rests  bool           // operations look at rests
	names  map[string]int // of Fields
	types  []inputType    // that schemas have shown so far
}

// NewLayout makes the layout that a source has before any schema is known.
func (p *Plan) NewLayout(source int) *Layout {
	s := p.Sources[source]
	l := &Layout{
		Columns: slices.Clone(s.columns), Numbers: s.Numbers, Texts: s.Texts, Fields: slices.Clone(s.fields),
		plan: p, index: source, source: s, fixed: len(p.Inputs), names: map[string]int{}, rests: tellsApart(p.Kinds),
	}
	for i, g := range s.Groups[:len(p.Groups)] {
		field := p.Groups[i]
		field.Types = slices.Concat(field.Types, g.types)
		l.Groups = append(l.Groups, field)
	}
	for i, f := range l.Fields {
		l.names[f.Name] = i
	}
	return l
}

// Add gives f a column and accumulators, if it has none yet. It fails if another field of the
// source has the name.
func (l *Layout) Add(f stream.Field) error {
	if i, ok := l.names[f.Name]; ok {
		switch have := l.Fields[i].Path; {
		case l.Fields[i].Slot == Absent:
			return &stream.Stop{Msg: fmt.Sprintf("field %s of the source has the same name as the derived field %s. "+
				"Rename the derived field, or add the source field to exclude_fields", f.Path, f.Name)}
		case have != f.Path:
			return &stream.Stop{Msg: fmt.Sprintf("fields %s and %s of the source are both named %s. Rename one of "+
				"them with map, or add it to exclude_fields", have, f.Path, f.Name)}
		}
		return nil
	}
	l.names[f.Name] = len(l.Fields)
	if f.Elements != stream.NoElements {
		l.addArray(f)
		return nil
	}
	listed, shared := l.source.lists(f.Path), l.source.sharesColumn(f.Path)
	f.Slot = l.column(f.Path, stream.Number, shared, !listed)
	if i, ok := l.source.bare[f.Path]; ok && shared {
		f.Input = i
	} else {
		f.Input = l.inputFor(f.Path, l.Quoted)
		if l.rests {
			f.Rests = l.column(f.Path, stream.Rest, shared, !listed)
		}
	}
	l.Fields = append(l.Fields, f)
	return nil
}

// inputFor returns the input that a path has among some fields, or else a new one. The rests take the next input.
func (l *Layout) inputFor(path string, among []stream.Field) int {
	if i := indexOfPath(among, path); i >= 0 {
		return among[i].Input
	}
	input := l.fixed + l.joined
	l.joined++
	if l.rests {
		l.joined++
	}
	return input
}

// indexOfPath returns the index of the field of single values at a path, or -1.
func indexOfPath(fields []stream.Field, path string) int {
	return slices.IndexFunc(fields, func(f stream.Field) bool { return f.Path == path && f.Elements == stream.NoElements })
}

// MostJoined limits the fields that join a layout because records have them, since a producer may write ids as keys. It
// applies once to those with real numbers, and once to those that have had nothing but numeric strings. The strings of
// further fields count only from their first real number on.
const MostJoined = 1000

// LacksQuoted reports whether AddQuoted would add a column for a path.
func (l *Layout) LacksQuoted(path string) bool {
	if indexOfPath(l.Quoted, path) >= 0 {
		return false
	}
	if len(l.Quoted) < MostJoined || indexOfPath(l.Fields, path) >= 0 {
		return true
	}
	inputsEach := 1
	if l.rests {
		inputsEach = 2
	}
	withNumbers := len(l.Fields) - len(l.source.fields) - l.arrays
	return l.joined/inputsEach-withNumbers < MostJoined
}

// AddQuoted gives the numeric strings at a path a column, unless they have one. They share their accumulators with the
// real numbers there, but the field has no results until Add is called for it.
func (l *Layout) AddQuoted(path string) {
	if indexOfPath(l.Quoted, path) >= 0 {
		return
	}
	addColumn := func(form stream.Form) int {
		slot := l.Numbers
		l.Columns = append(l.Columns, stream.Column{Path: path, Form: form, Slot: slot, Optional: true, Quoted: true})
		l.Numbers++
		l.addMissingRule()
		return slot
	}
	f := l.source.rename(stream.Field{Path: path})
	f.Input = l.inputFor(path, l.Fields)
	f.Slot = addColumn(stream.Number)
	if l.rests {
		f.Rests = addColumn(stream.Rest)
	}
	l.Quoted = append(l.Quoted, f)
}

// addArray adds a field with Elements. It shares its column with nothing else, because it has rules of its own.
func (l *Layout) addArray(f stream.Field) {
	array := f.ArrayPath()
	c := stream.Column{
		Path:     f.ColumnPath(),
		Optional: !l.source.listsArray(array, f.Elements),
		Booleans: l.source.Spec.Booleans,
		Array:    &stream.ArrayRules{Elements: f.Elements, Excluded: l.source.ExcludedElements(array)},
	}
	addColumn := func(form stream.Form) int {
		c.Form = form
		c.Slot = l.Texts
		l.Columns = append(l.Columns, c)
		l.Texts++
		l.addMissingRule()
		return c.Slot
	}
	f.Slot = addColumn(stream.Number)
	if l.rests {
		f.Rests = addColumn(stream.Rest)
	}
	f.Input = l.fixed + l.arrays
	l.arrays++
	l.Fields = append(l.Fields, f)
}

// Remember adds the fields of stored state that the layout lacks.
func (l *Layout) Remember(fields []stream.Field) error {
	for _, f := range fields {
		if i, ok := l.names[f.Name]; ok && l.Fields[i].Path == f.Path {
			continue
		}
		described := stream.Field{Path: f.Path, Name: f.Name, Doc: f.Doc, Units: f.Units, Description: f.Description, Elements: f.Elements}
		if err := l.Add(described); err != nil {
			return err
		}
	}
	return nil
}

// sharesColumn reports whether the operations of a field have the same values as expressions that name it.
func (s *Source) sharesColumn(path string) bool {
	hasOwnRule := path == stream.CountField && !s.selects(path) // see TakesCount
	return s.lists(path) || !s.Spec.Format.Schemaless() && !hasOwnRule
}

// column is the slot of a field's numbers, or of their rests. Whether a record can be used must not depend on the
// schemas that this process has met, or a replay would decide otherwise. So a field that the
// spec does not list by name is missing where it is not a number.
//
// It is shared with the expressions that name the field, except for plain JSON, where each
// value has a type of its own: expressions take true for 1, and the operations of a field
// that is not listed do not.
func (l *Layout) column(path string, form stream.Form, shared, optional bool) int {
	for _, c := range l.Columns {
		if shared && c.Path == path && c.Form == form && !c.Checked && !c.Quoted {
			return c.Slot
		}
	}
	slot := l.Numbers
	l.Columns = append(l.Columns, stream.Column{Path: path, Form: form, Slot: slot, Optional: optional, Booleans: l.source.Spec.Booleans})
	l.Numbers++
	l.addMissingRule()
	return slot
}

// Group notes the types of values that a field which group_by or an aggregate reads can have. It reports whether
// one of them is new.
func (l *Layout) Group(f stream.Field, types []stream.KeyType) (grew bool) {
	grew = l.noteTypes(f.Path, types)
	for i, g := range l.source.Groups[:len(l.Groups)] {
		if g.Kind != GroupKey || g.path != f.Path && !slices.Contains(g.from, f.Path) {
			continue
		}
		to := &l.Groups[i]
		if g.path == f.Path && to.Doc == "" && to.Units == "" && to.Description == "" {
			to.Doc, to.Units, to.Description = f.Doc, f.Units, f.Description
		}
		for _, t := range types {
			if !slices.Contains(to.Types, t) {
				to.Types = append(to.Types, t)
				grew = true
			}
		}
	}
	return grew
}
