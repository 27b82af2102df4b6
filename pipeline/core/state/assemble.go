package state

import (
	"cmp"
	"math"
	"slices"
)

// Assembler finds chains among the records of the state topic. The records of a link are in order, but
// may be repeated, cut at other sizes, and mixed with any others.
type Assembler struct {
	ahead   []Pointer        // whose first offset is not reached yet, ascending
	open    map[ID][]Pointer // the others that are not found yet, by base
	partial map[header][]byte
	whole   map[ID]Link

	Found map[Pointer][][]byte // as Loader returns it
}

// NewAssembler returns an Assembler that looks for some chains.
func NewAssembler(wanted []Pointer) *Assembler {
	ahead := slices.DeleteFunc(slices.Clone(wanted), Pointer.IsZero)
	slices.SortFunc(ahead, func(a, b Pointer) int { return cmp.Compare(a.First, b.First) })
	return &Assembler{ahead: ahead, open: map[ID][]Pointer{}, partial: map[header][]byte{}, whole: map[ID]Link{}, Found: map[Pointer][][]byte{}}
}

// Next returns the first offset at or after from that may be needed, or the largest number if none is.
func (a *Assembler) Next(from int64) int64 {
	switch {
	case len(a.open) > 0:
		return from
	case len(a.ahead) > 0:
		return max(from, a.ahead[0].First)
	}
	return math.MaxInt64
}

// Add takes the next record. It copies what it keeps.
func (a *Assembler) Add(offset int64, c Chunk) {
	for ; len(a.ahead) > 0 && a.ahead[0].First <= offset; a.ahead = a.ahead[1:] {
		p := a.ahead[0]
		a.open[p.Base] = append(a.open[p.Base], p)
	}
	h, at, ok := c.parse()
	if !ok || a.open[h.base] == nil {
		return
	}
	if _, known := a.whole[h.id]; known || a.join(h, at, c.Value) {
		a.collect(h)
	}
}

// join adds a part to its link, and reports whether that is now complete and intact.
func (a *Assembler) join(h header, at uint64, part []byte) bool {
	data := a.partial[h]
	have := uint64(len(data))
	if at > have || at+uint64(len(part)) < have {
		return false
	}
	if data = append(data, part[have-at:]...); uint64(len(data)) < h.size {
		a.partial[h] = data
		return false
	}
	delete(a.partial, h)
	if idOf(h.parent, data) != h.id {
		return false
	}
	a.whole[h.id] = Link{Base: h.base, Parent: h.parent, ID: h.id, Data: data}
	return true
}

// collect finishes the chains that end with a link.
func (a *Assembler) collect(h header) {
	a.open[h.base] = slices.DeleteFunc(a.open[h.base], func(p Pointer) bool {
		if p.Head != h.id {
			return false
		}
		links := a.chain(p)
		if links != nil {
			a.Found[p] = links
		}
		return links != nil
	})
	if len(a.open[h.base]) == 0 {
		delete(a.open, h.base)
	}
}

// chain follows the parents from the head. It returns nil if one is missing.
func (a *Assembler) chain(p Pointer) (links [][]byte) {
	for id := p.Head; id != 0; {
		link, ok := a.whole[id]
		if !ok {
			return nil
		}
		links, id = append(links, link.Data), link.Parent
	}
	slices.Reverse(links)
	return links
}
