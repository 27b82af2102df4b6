package functions

import (
	"math"
	"slices"
)

// smallest keeps the smallest distinct values, for collect_set.
type smallest struct {
	collected
	// kept is a heap once it is full (see lists.go).
	kept []listValue
	// index has the same values as kept if there are more than mostSearched, and is empty otherwise.
	index map[listValue]struct{}
}

// mostSearched is the most values that are searched one by one. Most sets are small, and a map would take more memory
// than their values.
const mostSearched = 16

func (s *smallest) Add(_ []int64, values []float64) {
	for _, x := range values {
		s.offer(listValue{key: keyOf(x + 0)}) // -0 + 0 is 0
	}
}

func (s *smallest) AddRows(rows *Rows) {
	for i, x := range rows.X {
		switch {
		case !math.IsNaN(x):
			s.Add(nil, rows.X[i:i+1])
		case s.takesString(rows.Strings[i]):
			s.add(listValue{stringKey, string(rows.Strings[i])})
		}
	}
}

// takes reports whether a value would be added.
func (s *smallest) takes(v listValue) bool {
	if s.isFull(len(s.kept)) && v.compare(s.kept[0]) >= 0 {
		return false
	}
	if len(s.kept) <= mostSearched {
		return !slices.Contains(s.kept, v)
	}
	_, isKept := s.index[v]
	return !isKept
}

// takesString is takes for a string of a record. Most of these are not added, and this form saves copying them.
func (s *smallest) takesString(text []byte) bool {
	if s.isFull(len(s.kept)) && (s.kept[0].key != stringKey || string(text) >= s.kept[0].text) {
		return false
	}
	if len(s.kept) <= mostSearched {
		return !slices.ContainsFunc(s.kept, func(v listValue) bool { return v.key == stringKey && v.text == string(text) })
	}
	_, isKept := s.index[listValue{stringKey, string(text)}]
	return !isKept
}

func (s *smallest) offer(v listValue) {
	if s.takes(v) {
		s.add(v)
	}
}

// add keeps a value that the set takes, and drops the largest one if there is no room for both.
func (s *smallest) add(v listValue) {
	s.textBytes += len(v.text)
	if s.isFull(len(s.kept)) {
		s.textBytes -= len(s.kept[0].text)
		delete(s.index, s.kept[0])
		s.kept[0] = v
		siftDown(s.kept, 0)
	} else {
		s.kept = append(s.kept, v)
		if s.isFull(len(s.kept)) {
			makeHeap(s.kept)
		}
	}

	switch {
	case len(s.index) > 0:
		s.index[v] = struct{}{}
	case len(s.kept) > mostSearched:
		s.fillIndex()
	}
}

func (s *smallest) fillIndex() {
	if s.index == nil {
		s.index = map[listValue]struct{}{}
	}
	for _, v := range s.kept {
		s.index[v] = struct{}{}
	}
}

func (s *smallest) Merge(other Accumulator) {
	for _, v := range other.(*smallest).kept {
		s.offer(v)
	}
}

func (s *smallest) Reset() {
	// Clearing a map takes as long as it once was large, which a small set must not pay for.
	if len(s.index) < cap(s.kept)/8 {
		s.index = nil
	}
	clear(s.index)
	clear(s.kept) // This releases the strings.
	s.kept = s.kept[:0]
	s.textBytes = 0
}

// Kept implements Collector.
func (s *smallest) Kept() int64 { return int64(s.size(len(s.kept))) }

// Room implements Keeper.
func (s *smallest) Room() int {
	if s.index == nil {
		return s.size(cap(s.kept))
	}
	return s.size(2 * cap(s.kept)) // The index takes about as much again.
}

// Free implements Keeper.
func (s *smallest) Free() { *s = smallest{collected: collected{limit: s.limit}} }

func (s *smallest) sorted() []listValue {
	values := slices.Clone(s.kept)
	slices.SortFunc(values, listValue.compare)
	return values
}

func (s *smallest) items() []Item {
	items := slices.Grow([]Item(nil), len(s.kept))
	for _, v := range s.sorted() {
		items = append(items, v.item())
	}
	return items
}

// store encodes or decodes the values in ascending order.
func (s *smallest) store(c coder) {
	values := s.sorted()
	storeList(c, &values, func(v *listValue) {
		v.store(c)
		if c.from != nil {
			s.offer(*v)
		}
	})
}
