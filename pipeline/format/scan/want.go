package scan

import (
	"slices"
	"strconv"
	"strings"
)

// want says what to read of a value: the value itself, some values in it, or
// nothing.
type want struct {
	at         int              // index in the values, or nowhere
	inner      bool             // it is inside another value, so the record itself has no such key
	nest       bool             // something in it is read
	news       string           // the path that News lists if the value is a number
	arrayNews  string           // and the one that it lists if the value is an array of numbers
	quotedNews string           // and the one that it lists if the value is a string that holds a number
	asks       bool             // open is asked about its keys
	prefix     string           // of their paths
	others     map[string]*want // keys that no path names, if asks
	fields     map[string]*want
	items      []item   // in order
	shape      []member // of the objects read here, in order
	count      int64    // the last record that had it
	leads      bool     // paths begin here, or in a value inside it
}

// item is an element of an array.
type item struct {
	at   int
	want *want
}

const nowhere = -1

// nothing is the want of a value that is skipped, as most are.
var nothing = &want{at: nowhere}

// trail marks the wants on a path of objects and elements, from w on, and returns the last one.
func (w *want) trail(path string) *want {
	w.leads = true
	for path != "" {
		end := strings.IndexAny(path[1:], ".[") + 1
		if end == 0 {
			end = len(path)
		}
		step := strings.TrimSuffix(path[:end], "]")
		if index, err := strconv.Atoi(strings.TrimPrefix(step, "[")); err == nil && step[0] == '[' {
			w = w.item(index)
		} else {
			w = w.field(step)
		}
		w.leads, path = true, strings.TrimPrefix(path[end:], ".")
	}
	return w
}

// lead makes the value at a path go to index i of the values.
func (w *want) lead(path string, i int) {
	w.field(path).at = i // the key that is spelt like the path
	if end := strings.IndexByte(path, ']'); strings.HasPrefix(path, "[") && end > 0 {
		if index, err := strconv.Atoi(path[1:end]); err == nil {
			w.item(index).follow(path[end+1:], i)
		}
		return
	}
	if end := strings.IndexAny(path, ".["); end > 0 {
		w.field(path[:end]).follow(path[end:], i)
	}
}

// follow continues with the rest of a path. If nothing is left, the value here goes
// to index i. If only a point is left, the path ends with an empty key.
func (w *want) follow(path string, i int) {
	if path == "" {
		w.at = i
		return
	}
	w.lead(strings.TrimPrefix(path, "."), i)
}

func (w *want) field(key string) *want {
	w.nest = true
	if w.fields == nil {
		w.fields = map[string]*want{}
	}
	if w.fields[key] == nil {
		w.fields[key] = &want{at: nowhere}
	}
	return w.fields[key]
}

func (w *want) item(index int) *want {
	w.nest = true
	i, found := slices.BinarySearchFunc(w.items, index, func(have item, index int) int { return have.at - index })
	if !found {
		w.items = slices.Insert(w.items, i, item{index, &want{at: nowhere}})
	}
	return w.items[i].want
}

// each calls do for every want inside w.
func (w *want) each(do func(*want)) {
	for _, inner := range w.fields {
		do(inner)
	}
	for _, inner := range w.items {
		do(inner.want)
	}
}

// within marks every want inside w as inner.
func (w *want) within() {
	w.each(func(inner *want) {
		inner.inner = true
		inner.within()
	})
}

// forget removes all remembered members.
func (w *want) forget() {
	w.shape, w.others = nil, nil
	w.each((*want).forget)
}

// enter notes that the record has w. If the record had w before, the values found
// inside that one no longer count.
func (s *Scanner) enter(w *want) {
	if w.count == s.count {
		w.each(s.clear)
	}
	if w.count = s.count; w.leads {
		s.found.Kind = Number
	}
}

func (s *Scanner) clear(w *want) {
	if w.at != nowhere {
		s.values[w.at] = missing
	}
	w.each(s.clear)
}
