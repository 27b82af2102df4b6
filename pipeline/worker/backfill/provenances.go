package backfill

import "iter"

// This file holds the provenances of millions of results in little memory.

// provenances is a map from the id of a result to its provenance. The zero value is empty.
//
// Half the slots of a Go map can be empty, and each takes as much memory as a full one. So the slots have only an index,
// and the values lie without gaps in blocks, which never have to be copied.
type provenances struct {
	indexOf map[resultID]int
	blocks  []*[provenancesPerBlock]provenance
	used    int // how many places in the blocks have been given out
}

const provenancesPerBlock = 128

func (p *provenances) at(index int) *provenance {
	return &p.blocks[index/provenancesPerBlock][index%provenancesPerBlock]
}

func (p *provenances) lookUp(id resultID) (_ provenance, exists bool) {
	index, exists := p.indexOf[id]
	if !exists {
		return provenance{}, false
	}
	return *p.at(index), true
}

// of returns the zero value if there is no such result.
func (p *provenances) of(id resultID) provenance {
	found, _ := p.lookUp(id)
	return found
}

func (p *provenances) has(id resultID) bool {
	_, exists := p.indexOf[id]
	return exists
}

func (p *provenances) set(id resultID, value provenance) {
	index, exists := p.indexOf[id]
	if !exists {
		index = p.add(id)
	}
	*p.at(index) = value
}

// add gives a new id its index.
func (p *provenances) add(id resultID) int {
	if p.indexOf == nil {
		p.indexOf = map[resultID]int{}
	}
	index := p.used
	if index%provenancesPerBlock == 0 {
		p.blocks = append(p.blocks, new([provenancesPerBlock]provenance))
	}
	p.indexOf[id] = index
	p.used++
	return index
}

func (p *provenances) remove(id resultID) { delete(p.indexOf, id) }

func (p *provenances) isEmpty() bool { return len(p.indexOf) == 0 }

func (p *provenances) all() iter.Seq2[resultID, provenance] {
	return func(yield func(resultID, provenance) bool) {
		for id, index := range p.indexOf {
			if !yield(id, *p.at(index)) {
				return
			}
		}
	}
}
