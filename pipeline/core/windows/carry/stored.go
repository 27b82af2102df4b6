package carry

import (
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file encodes the carry (the last sample of each series) for the state topic. load.go reads it back.
//
// A table is stored as a chain of links: a base with all series, followed by deltas with the series that have changed.
// A delta says nothing about the series that have expired. They come back when the chain is loaded, and expire again.
// Both kinds of link have the same format:
//
//	version
//	the number of columns that earlier links do not have, and for each:
//	    source, text, and the name, documentation, units and description of its field
//	the number of entries, and for each:
//	    the key of a series, then (column + 1, time, value) for each of its samples, then 0
//
// Later versions have added to the format in ways that earlier readers ignore, so that old and new workers can take
// shards from each other during an upgrade. The stored version is therefore still 1.
//
//   - Version 2 adds extensions. An extension is an entry that looks like a series without samples, and has its
//     content in the key. Readers of version 1 pass over it.
//   - Version 3 stores what an argument has meant in removed sources, and what it means in each source. It uses the
//     name, the documentation and the units of the field for that, which earlier readers ignore for an argument.
//   - Version 4 has other states of counters, in an extension of a new kind. Earlier readers pass over it, and continue
//     each counter from its last sample alone.
//   - Version 5 adds the shifts of counters, in a further kind of extension.

const version = 1

// The key of an extension begins with one of these prefixes. The key of a real series never does, because it begins
// with the high byte of a length.
const (
	extensionPrefix = "\xff"
	// statesExtension belongs to the series before it, and holds (column + 1, state) for each of its counters.
	statesExtension = extensionPrefix + "c"
	// earlierStatesExtension is the same before version 4. It is only read.
	earlierStatesExtension = extensionPrefix + "s"
	// shiftsExtension follows a statesExtension, and holds (column + 1, shift) for each counter whose shift is not 0.
	shiftsExtension = extensionPrefix + "l"
	// ageExtension holds the time and the series key of the latest sample that is dropped.
	ageExtension = extensionPrefix + "a"
)

// meaningPrefix marks a description that holds the Meaning of a column instead, followed by its Values unless they are
// 0. Only arguments and derived fields have a Meaning, and these have no description. So the format is the same as in
// the releases without meanings.
const meaningPrefix = "\x00meaning"

// Base encodes the whole table, including the changes that are not committed yet.
func (t *Table) Base() []byte { return t.encode(0, t.series) }

// Delta encodes the columns and the series that were added or set since the last commit.
func (t *Table) Delta() []byte { return t.encode(t.committedColumns, t.changed) }

// encode returns a link that has the given series, and the columns from the number firstColumn on. It notes how many
// columns the chain will have if this link is committed.
func (t *Table) encode(firstColumn int, series []*Series) []byte {
	var w state.Writer
	w.Uint(version)
	w.Count(len(t.columns) - firstColumn)
	for _, c := range t.columns[firstColumn:] {
		encodeColumn(&w, c)
	}

	// Extensions count as entries too. A series gets one if it has states of counters, and another if they have shifts.
	// The link gets one if samples were dropped because too many series were silent.
	entries := len(series)
	for _, s := range series {
		if len(s.states) > 0 {
			entries++
		}
		if s.hasShifts() {
			entries++
		}
	}
	dropped := t.horizon.droppedThrough
	hasDropped := dropped.time != stream.None
	if hasDropped {
		entries++
	}
	w.Count(entries)

	var scratch state.Writer
	for _, s := range series {
		s.encode(&w)
		if len(s.states) > 0 {
			writeExtension(&w, &scratch, statesExtension, s.encodeStates)
		}
		if s.hasShifts() {
			writeExtension(&w, &scratch, shiftsExtension, s.encodeShifts)
		}
	}
	if hasDropped {
		writeExtension(&w, &scratch, ageExtension, dropped.encode)
	}
	t.encodedColumns = len(t.columns)
	return w.Bytes
}

// encodeColumn writes the description of a column. What version 1 has no place for goes into those strings of the
// field that this kind of column does not use. Meaning is a digest of what the column computes, and Values is the same
// without a condition, max_rate or modulus. Each is 0 if the column has none.
func encodeColumn(w *state.Writer, c Column) {
	field := c.Field
	if c.Meaning != 0 {
		field.Description = meaningPrefix + encodeWord(c.Meaning)
	}
	if c.Values != 0 {
		field.Description += encodeWord(c.Values)
	}
	if c.Source == Argument { // the column is for the argument of an aggregate, and has no field
		field.Name = encodeWords(c.Retired)
		field.Doc = encodeWords(c.MeaningBySource)
		field.Units = encodeWords(c.ValuesBySource)
	}
	w.Int(int64(c.Source))
	w.String(c.Text)
	w.String(field.Name)
	w.String(field.Doc)
	w.String(field.Units)
	w.String(field.Description)
}

func encodeWord(v uint64) string { return string(binary.BigEndian.AppendUint64(nil, v)) }

func encodeWords(words []uint64) string {
	var text string
	for _, v := range words {
		text += encodeWord(v)
	}
	return text
}

// writeExtension writes an entry without samples, whose key is prefix followed by what writeContent writes. The key is
// built in scratch first, because its length has to come before it.
func writeExtension(w, scratch *state.Writer, prefix string, writeContent func(*state.Writer)) {
	scratch.Bytes = append(scratch.Bytes[:0], prefix...)
	writeContent(scratch)
	w.Count(len(scratch.Bytes))
	w.Bytes = append(w.Bytes, scratch.Bytes...)
	w.Uint(0) // the end of the entry's samples
}

// encodeStates writes the content of a statesExtension. It leaves out the states that are zero.
func (s *Series) encodeStates(w *state.Writer) {
	for column := range s.states {
		counter := &s.states[column]
		if !counter.IsZero() {
			w.Uint(uint64(column) + 1)
			counter.Encode(w)
		}
	}
}

func (s *Series) hasShifts() bool {
	for column := range s.states {
		if s.states[column].Shift() != 0 {
			return true
		}
	}
	return false
}

// encodeShifts writes the content of a shiftsExtension.
func (s *Series) encodeShifts(w *state.Writer) {
	for column := range s.states {
		if shift := s.states[column].Shift(); shift != 0 {
			w.Uint(uint64(column) + 1)
			w.Float(shift)
		}
	}
}

// encode writes the content of an ageExtension.
func (a sampleAge) encode(w *state.Writer) {
	w.Int(a.time)
	w.String(a.key)
}

// encode writes the entry of a series. Columns are numbered from 1 here, because 0 ends the list of samples.
func (s *Series) encode(w *state.Writer) {
	w.String(s.Key)
	for column, p := range s.last {
		if p.Time != stream.None { // otherwise the column has no sample
			w.Uint(uint64(column) + 1)
			w.Int(p.Time)
			w.Float(p.Value)
		}
	}
	w.Uint(0)
}
