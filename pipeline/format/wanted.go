package format

import (
	"maps"
	"slices"
)

// Wanted is a tree of the paths that are read. At most one of columns, fields and
// items is not empty, except for a decimal that is a record. Schema.Want has checked
// that it fits the type it is read from.
type Wanted struct {
	Path    string
	Guard   []Dest             // of the place where names begin: it makes records without a value there ErrNothing
	Columns []Dest             // that end here
	Objects []Dest             // of all entries of a map or a record, beside fields
	Fields  map[string]*Wanted // of a record
	Items   map[int]*Wanted    // of an array
	Every   []Elements         // of an array, beside items
}

// Under returns the tree at the end of steps below w, and makes it if needed.
func (w *Wanted) Under(steps []Step) *Wanted {
	for _, s := range steps {
		w = w.child(s)
	}
	return w
}

func (w *Wanted) child(s Step) *Wanted {
	if s.Name != "" {
		if w.Fields == nil {
			w.Fields = map[string]*Wanted{}
		}
		if w.Fields[s.Name] == nil {
			w.Fields[s.Name] = &Wanted{}
		}
		return w.Fields[s.Name]
	}
	if w.Items == nil {
		w.Items = map[int]*Wanted{}
	}
	if w.Items[s.Index] == nil {
		w.Items[s.Index] = &Wanted{}
	}
	return w.Items[s.Index]
}

// All returns the columns of w and of everything below it. A guard comes first: if it fails, nothing
// is wrong with the others.
func (w *Wanted) All() []Dest {
	columns := slices.Concat(w.Guard, w.Columns, w.Objects)
	for i := range w.Every {
		columns = append(columns, w.Every[i].ofNone())
	}
	for _, name := range slices.Sorted(maps.Keys(w.Fields)) {
		columns = append(columns, w.Fields[name].All()...)
	}
	for _, i := range slices.Sorted(maps.Keys(w.Items)) {
		columns = append(columns, w.Items[i].All()...)
	}
	if at := slices.IndexFunc(columns, func(c Dest) bool { return c.Form == inside }); at > 0 {
		columns[0], columns[at] = columns[at], columns[0]
	}
	return columns
}
