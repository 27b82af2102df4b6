package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file splits the values of an input that may have strings into a column of numbers and one of
// strings. So where there is no string, they are folded and kept like any other numbers.

// mixedColumns is the memory for the columns of one input.
type mixedColumns struct {
	numbers, rests []float64
	strings        [][]byte

	hadNumber, hadString bool // in any batch so far
}

// splitMixed replaces the texts of an input. They are strings, or group values if tagged is set.
func (r *program) splitMixed(input int, tagged bool) {
	m, texts := &r.mixed[input], r.texts[input]
	if texts == nil {
		r.numbers[input], r.strings[input] = nil, nil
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
	m.hadString = m.hadString || r.strings[input] != nil
	m.hadNumber = m.hadNumber || slices.ContainsFunc(m.numbers, func(v float64) bool { return v == v })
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

// untagged gives a group value as a number, or as a string.
func untagged(v stream.GroupValue) (number float64, text []byte) {
	switch {
	case v == nil:
		return nan, nil
	case v.Type() == stream.KeyText:
		return nan, v.Text()
	case v.Type() == stream.KeyBoolean:
		return float64(v[1]), nil
	}
	return v.Number(), nil
}

// onlyNumbers reports whether every input without a type has had numbers, and none a string.
func (cs *Store) onlyNumbers() bool {
	for i := range cs.plan.Inputs {
		if !cs.plan.Inputs[i].Mixed || !cs.programs[0].source.Inputs[i].Tagged {
			continue
		}
		if slices.ContainsFunc(cs.programs, func(r *program) bool { return r.mixed[i].hadString }) ||
			!slices.ContainsFunc(cs.programs, func(r *program) bool { return r.mixed[i].hadNumber }) {
			return false
		}
	}
	return true
}
