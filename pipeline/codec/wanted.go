package codec

import (
	"maps"
	"slices"
)

// wanted is a tree of the paths that are read. At most one of columns, fields and
// items is not empty, except for a decimal that is a record. CompileDecoder has checked
// that it fits the type it is read from.
type wanted struct {
	path    string
	guard   []column           // of the place where names begin: it makes records without a value there ErrNothing
	columns []column           // that end here
	fields  map[string]*wanted // of a record
	items   map[int]*wanted    // of an array
	every   []elements         // of an array, beside items
}

// under returns the tree at the end of steps below w, and makes it if needed.
func (w *wanted) under(steps []step) *wanted {
	for _, s := range steps {
		w = w.child(s)
	}
	return w
}

func (w *wanted) child(s step) *wanted {
	if s.name != "" {
		if w.fields == nil {
			w.fields = map[string]*wanted{}
		}
		if w.fields[s.name] == nil {
			w.fields[s.name] = &wanted{}
		}
		return w.fields[s.name]
	}
	if w.items == nil {
		w.items = map[int]*wanted{}
	}
	if w.items[s.index] == nil {
		w.items[s.index] = &wanted{}
	}
	return w.items[s.index]
}

// all returns the columns of w and of everything below it. A guard comes first: if it fails, nothing
// is wrong with the others.
func (w *wanted) all() []column {
	columns := slices.Concat(w.guard, w.columns)
	for i := range w.every {
		columns = append(columns, w.every[i].ofNone())
	}
	for _, name := range slices.Sorted(maps.Keys(w.fields)) {
		columns = append(columns, w.fields[name].all()...)
	}
	for _, i := range slices.Sorted(maps.Keys(w.items)) {
		columns = append(columns, w.items[i].all()...)
	}
	if at := slices.IndexFunc(columns, func(c column) bool { return c.form == inside }); at > 0 {
		columns[0], columns[at] = columns[at], columns[0]
	}
	return columns
}
