package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/join"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file evaluates the columns of lookup tables for a batch. A table is searched once, for the first of its columns.

// joiner has the memory of a Deriver for lookups.
type joiner struct {
	searches []search    // by lookup
	numbers  [][]float64 // by instance
	texts    [][][]byte  // by instance
	relied   [risks]reliedRows
}

// search has the keys of a batch for one lookup, and the rows of the table that they have found.
type search struct {
	join.Probe
	firstInstance int // of the lookup's columns
	keys          [][]byte
	arena         []byte // holds the keys that are not in the batch as they are
}

func newJoiner(s *Source) joiner {
	if len(s.Lookups) == 0 {
		return joiner{}
	}
	j := joiner{
		searches: make([]search, len(s.Lookups)),
		numbers:  make([][]float64, len(s.instances)),
		texts:    make([][][]byte, len(s.instances)),
	}
	for i, l := range s.Lookups {
		j.searches[i].firstInstance = slices.IndexFunc(s.instances, func(in instance) bool { return in.lookup == l })
	}
	return j
}

// joinColumn evaluates instance i, which is a column of a table.
func (r *Deriver) joinColumn(i int, b *stream.Batch) {
	in := &r.source.instances[i]
	j := &r.joiner
	s := &j.searches[in.lookup.position]
	if i == s.firstInstance {
		r.writeKeys(s, in.lookup.keys, b.Partition)
		s.Find(in.lookup.Index, s.keys, b.Times)
		for risk := range j.relied {
			j.relied[risk].isCurrent = false
		}
	}
	if in.inTexts() {
		j.texts[i] = in.cells.Texts(j.texts[i], s.Rows)
		r.In.Texts[in.slot] = j.texts[i]
	} else {
		j.numbers[i] = in.cells.Numbers(j.numbers[i], s.Rows)
		r.In.Numbers[in.slot] = j.numbers[i]
	}
}

// writeKeys fills s.keys. The usual key is a single string, which needs no copy.
func (r *Deriver) writeKeys(s *search, parts []GroupColumn, id stream.Partition) {
	s.keys = slices.Grow(s.keys[:0], r.In.Rows)[:r.In.Rows]
	var only [][]byte
	if len(parts) == 1 && parts[0].Kind == GroupKey {
		only = r.In.Texts[parts[0].Slot]
	}
	arena := s.arena[:0]
	for row := range s.keys {
		if only != nil && len(only[row]) > 0 && stream.GroupValue(only[row]).Type() == stream.KeyText {
			s.keys[row] = stream.GroupValue(only[row]).Text()
			continue
		}
		start := len(arena)
		if len(parts) == 0 {
			arena = append(arena, join.NoKey...)
		}
		for i := range parts {
			if i > 0 {
				arena = append(arena, join.Separator...)
			}
			arena = r.appendKeyPart(arena, &parts[i], id, row)
		}
		s.keys[row] = arena[start:]
	}
	s.arena = arena
}

func (r *Deriver) appendKeyPart(key []byte, g *GroupColumn, id stream.Partition, row int) []byte {
	switch g.Kind {
	case GroupKey:
		return join.AppendValue(key, r.In.Texts[g.Slot][row])
	case GroupText:
		return append(key, r.In.Texts[g.Slot][row]...)
	case GroupTopic:
		return append(key, id.Topic...)
	}
	return join.AppendValue(key, r.GroupValue(*g, id, row))
}

// Joined returns, for each row of the batch that was derived last, its key for a lookup and the row of the table or
// join.None. Both are empty if the spec reads no column of that table.
func (r *Deriver) Joined(l *Lookup) (keys [][]byte, rows []int32) {
	s := &r.joiner.searches[l.position]
	return s.keys, s.Rows
}
