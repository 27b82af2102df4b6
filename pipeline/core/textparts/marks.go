package textparts

import (
	"math"
	"slices"
)

// This file lets the fields of a line share the work of taking it apart. Without it, the 20 cells of a row would cost 210
// cuts, because each search would begin at the start of the line.

// Marks remembers where the first parts of one line begin, for one parser and separator. The parsers are its methods,
// and give the same results on nil, which remembers nothing. It fills one cache line, and has no pointers.
type Marks struct {
	known uint16
	left  [31]uint16 // left[k] is the length of the line from part k+1 on, for k < known
}

// seek returns the line from part i on, or from the last known part before it, and the index of that part.
func (m *Marks) seek(line []byte, i int) (rest []byte, part int) {
	if m == nil || m.known == 0 || i <= 0 {
		return line, 0
	}
	part = min(i, int(m.known))
	return line[len(line)-int(m.left[part-1]):], part
}

// note says that rest is the line from a part on. It is nil if there is no such part.
func (m *Marks) note(part int, rest []byte) {
	if m != nil && part == int(m.known)+1 && part <= len(m.left) && rest != nil && len(rest) <= math.MaxUint16 {
		m.left[m.known] = uint16(len(rest))
		m.known++
	}
}

// MarkTable has the marks for the lines of one batch.
type MarkTable struct {
	columns []markColumn
}

type markColumn struct {
	slot      int
	parser    string
	firstCall any
	isShared  bool    // another call has asked too
	marks     []Marks // by row; empty until the batch needs them
}

// Reset forgets all marks. It must be called whenever the lines change.
func (t *MarkTable) Reset() {
	for i := range t.columns {
		t.columns[i].marks = t.columns[i].marks[:0]
	}
}

// Column returns the marks for the lines in a slot of the batch. parser names a parser together with its separator. call
// identifies who asks, and the result is nil for as long as only one does, since nobody would use its marks.
func (t *MarkTable) Column(slot int, parser string, rows int, call any) []Marks {
	i := slices.IndexFunc(t.columns, func(c markColumn) bool { return c.slot == slot && c.parser == parser })
	if i < 0 {
		i = len(t.columns)
		t.columns = append(t.columns, markColumn{slot: slot, parser: parser, firstCall: call})
	}
	c := &t.columns[i]
	c.isShared = c.isShared || call != c.firstCall
	if c.isShared && len(c.marks) == 0 {
		c.marks = slices.Grow(c.marks, rows)[:rows]
		clear(c.marks)
	}
	return c.marks
}
