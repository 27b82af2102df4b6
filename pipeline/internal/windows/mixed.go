package windows

import (
	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// This file splits the values of an input that may have strings into a column of numbers and one of
// strings. So where there is no string, they are folded and kept like any other numbers.

// mixedColumns is the memory for the columns of one input.
type mixedColumns struct {
	numbers, rests []float64
	strings        [][]byte
}

// split replaces the texts of an input. They are strings, or group values if tagged is set.
func (r *program) split(input int, tagged bool) {
	m, texts := &r.mixed[input], r.texts[input]
	if texts == nil {
		return
	}
	m.numbers, m.rests = resize(m.numbers, len(texts)), resize(m.rests, len(texts))
	clear(m.rests)
	if tagged {
		r.strings[input] = m.untag(texts)
	} else {
		r.strings[input] = texts
		for i := range m.numbers {
			m.numbers[i] = nan
		}
	}
	r.numbers[input], r.anyString = m.numbers, r.anyString || r.strings[input] != nil
	if rests := r.plan.Rests(input); rests > 0 {
		r.numbers[rests] = m.rests
	}
}

// untag fills the numbers and their rests, and gives the strings; nil if there is none.
func (m *mixedColumns) untag(values [][]byte) (strings [][]byte) {
	for i, bytes := range values {
		m.numbers[i] = nan
		if bytes == nil {
			continue
		}
		switch v := stream.GroupValue(bytes); v.Type() {
		case stream.KeyNumber:
			m.numbers[i] = v.Number()
		case stream.KeyInteger:
			m.numbers[i], m.rests[i] = v.Number(), functions.Rest(v.Integer())
		case stream.KeyBoolean:
			m.numbers[i] = float64(v[1])
		default:
			if strings == nil {
				m.strings = resize(m.strings, len(values))
				strings = m.strings
				clear(strings)
			}
			strings[i] = v.Text()
		}
	}
	return strings
}

// hasString reports whether an input has a string in the rows of a selection, from the from-th up
// to the to-th.
func (r *program) hasString(rows Selection, from, to int) bool {
	for _, column := range r.strings {
		for k := from; k < to && column != nil; k++ {
			if column[rows.At(k)] != nil {
				return true
			}
		}
	}
	return false
}
