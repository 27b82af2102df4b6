package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file handles mixed inputs. An input is a column of values that are aggregated, and it is mixed if these may be
// strings, as in last(status). Such a column is split into one of numbers and one of strings. So wherever a batch has no
// string, its values are folded and kept like any other numbers.
//
// The values of a mixed input arrive as texts. They are either all plain strings, or tagged: each is then a
// stream.GroupValue, whose first byte says whether it is a number, a boolean or a string.

// mixedColumns is the memory into which the values of one mixed input are split, by row.
type mixedColumns struct {
	numbers []float64 // NaN for a string or a missing value
	rests   []float64 // what the numbers have lost of large integers
	strings [][]byte  // nil for a number or a missing value

	// hadNumber and hadString say which types the input has had in any batch so far. Snapshots store them.
	hadNumber, hadString bool
}

// splitMixed fills the numbers, the strings and the rests of a mixed input from its texts.
func (prog *program) splitMixed(input int) {
	texts := prog.texts[input]
	if texts == nil { // this source does not have the input
		prog.numbers[input] = nil
		prog.strings[input] = nil
		return
	}

	m := &prog.mixed[input]
	m.numbers = resize(m.numbers, len(texts))
	m.rests = resize(m.rests, len(texts))
	clear(m.rests)
	if prog.source.Inputs[input].Tagged {
		prog.strings[input] = m.untag(texts)
	} else {
		prog.strings[input] = texts
		for row := range m.numbers {
			m.numbers[row] = nan
		}
	}
	prog.numbers[input] = m.numbers
	if restsInput := prog.plan.Rests(input); restsInput > 0 { // 0 means that no function needs the rests
		prog.numbers[restsInput] = m.rests
	}

	if prog.strings[input] != nil {
		prog.anyString = true // group states cannot keep a record with a string as it is, and check this first
		m.hadString = true
	}
	if !m.hadNumber {
		m.hadNumber = slices.ContainsFunc(m.numbers, func(v float64) bool { return !missing(v) })
	}
}

// untag fills m.numbers and m.rests from tagged values. A boolean becomes 1 or 0. It returns the column of strings, or
// nil if no value is a string.
func (m *mixedColumns) untag(tagged [][]byte) [][]byte {
	var strings [][]byte
	for row, bytes := range tagged {
		m.numbers[row] = nan
		if bytes == nil {
			continue
		}
		v := stream.GroupValue(bytes)
		switch v.Type() {
		case stream.KeyNumber:
			m.numbers[row] = v.Number()
		case stream.KeyInteger:
			m.numbers[row] = v.Number()
			m.rests[row] = functions.Rest(v.Integer()) // not 0 only beyond 2^53
		case stream.KeyBoolean:
			m.numbers[row] = float64(v[1]) // the byte after the type
		default:
			// The value is a string. Text gives its bytes without copying them, and is not nil even for an empty one.
			if strings == nil { // the column is prepared only when the first string appears
				m.strings = resize(m.strings, len(tagged))
				strings = m.strings
				clear(strings)
			}
			strings[row] = v.Text()
		}
	}
	return strings
}

// hasString reports whether any mixed input has a string in the rows at the positions [from, to) of a selection.
func (prog *program) hasString(rows Selection, from, to int) bool {
	for _, column := range prog.strings {
		for k := from; k < to && column != nil; k++ {
			if column[rows.At(k)] != nil {
				return true
			}
		}
	}
	return false
}

// untagged decodes one tagged value. A string gives NaN and its text, and null gives NaN and nil. A boolean is 1 or 0.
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

// schemaNeedsValues reports whether the values of results have to be computed before the schema of the sink can be
// registered. That is so if an aggregate has no fixed type, and may turn out to be something other than a number.
func (s *Store) schemaNeedsValues() bool { return s.emitter.untyped && !s.onlyNumbers() }

// onlyNumbers reports whether each tagged input has had a number in some source, and a string in none. An input that
// has had no value yet could still be of any type.
func (s *Store) onlyNumbers() bool {
	for input := range s.plan.Inputs {
		// All sources agree on whether an input is tagged, so it is enough to ask the first.
		tagged := s.plan.Inputs[input].Mixed && s.programs[0].source.Inputs[input].Tagged
		if !tagged {
			continue
		}
		hadString := slices.ContainsFunc(s.programs, func(prog *program) bool { return prog.mixed[input].hadString })
		hadNumber := slices.ContainsFunc(s.programs, func(prog *program) bool { return prog.mixed[input].hadNumber })
		if hadString || !hadNumber {
			return false
		}
	}
	return true
}
