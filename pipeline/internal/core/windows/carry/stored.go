package carry

import (
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file defines how a table is stored. A base and a delta have the same format:
//
//	version
//	the columns that the chain does not have yet: source, text, and of a field its name and descriptions
//	series: key, and each sample as column, time and value
//
// A delta has the series that changed. It says nothing of those that expired: they expire again.
//
// Version 2 adds extensions, and keeps the number 1. An extension has the form of a series without samples, which
// readers of version 1 pass over. So workers of both can take shards from each other during an upgrade.
//
// Version 3 keeps the number 1 too. It stores what an argument has meant in removed sources, and what it means in each
// source, in place of the name, the documentation and the units of a field. Earlier readers ignore these in the column
// of an argument.

const version = 1

// An extension is in place of a key, and begins with one of these. No key does, since it begins with a length.
const (
	extensionPrefix = "\xff"
	statesExtension = extensionPrefix + "s" // of the series before it: column and state of each counter
	ageExtension    = extensionPrefix + "a" // the time and the key of the latest sample that is dropped
)

// meaningPrefix begins the Meaning and the Values of a column. That stands in place of the description, which an argument or a
// derived field does not have, so releases without meanings read the same format.
const meaningPrefix = "\x00meaning"

// Base encodes the whole table, with what is not committed yet.
func (t *Table) Base() []byte { return t.encode(0, t.series) }

// Delta encodes what was set since the last commit.
func (t *Table) Delta() []byte { return t.encode(t.committedColumns, t.changed) }

func (t *Table) encode(columns int, series []*Series) []byte {
	var w state.Writer
	w.Uint(version)
	w.Count(len(t.columns) - columns)
	for _, c := range t.columns[columns:] {
		if w.Int(int64(c.Source)); c.Meaning != 0 {
			c.Field.Description = meaningPrefix + encodeWord(c.Meaning)
		}
		if c.Values != 0 {
			c.Field.Description += encodeWord(c.Values)
		}
		if c.Source == Argument {
			c.Field.Name = encodeWords(c.Retired)
			c.Field.Doc = encodeWords(c.MeaningBySource)
			c.Field.Units = encodeWords(c.ValuesBySource)
		}
		for _, s := range []string{c.Text, c.Field.Name, c.Field.Doc, c.Field.Units, c.Field.Description} {
			w.String(s)
		}
	}
	entries := len(series)
	for _, s := range series {
		entries += min(len(s.states), 1)
	}
	dropped := t.horizon.droppedThrough
	if dropped.time != stream.None {
		entries++
	}
	w.Count(entries)
	var room state.Writer
	for _, s := range series {
		if s.encode(&w); len(s.states) > 0 {
			writeExtension(&w, &room, statesExtension, s.encodeStates)
		}
	}
	if dropped.time != stream.None {
		writeExtension(&w, &room, ageExtension, dropped.encode)
	}
	t.encodedColumns = len(t.columns)
	return w.Bytes
}

func encodeWord(v uint64) string { return string(binary.BigEndian.AppendUint64(nil, v)) }

func encodeWords(all []uint64) (text string) {
	for _, v := range all {
		text += encodeWord(v)
	}
	return text
}

func writeExtension(w, room *state.Writer, kind string, content func(*state.Writer)) {
	room.Bytes = append(room.Bytes[:0], kind...)
	content(room)
	w.Count(len(room.Bytes))
	w.Bytes = append(w.Bytes, room.Bytes...)
	w.Uint(0)
}

func (s *Series) encodeStates(w *state.Writer) {
	for column := range s.states {
		if of := &s.states[column]; !of.IsZero() {
			w.Uint(uint64(column) + 1)
			of.Encode(w)
		}
	}
}

func (a sampleAge) encode(w *state.Writer) {
	w.Int(a.time)
	w.String(a.key)
}

func (s *Series) encode(w *state.Writer) {
	w.String(s.Key)
	for column, p := range s.last {
		if p.Time != stream.None {
			w.Uint(uint64(column) + 1)
			w.Int(p.Time)
			w.Float(p.Value)
		}
	}
	w.Uint(0)
}
