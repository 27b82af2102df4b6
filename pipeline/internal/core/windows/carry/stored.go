package carry

import (
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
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

const version = 1

// Base encodes the whole table, with what is not committed yet.
func (t *Table) Base() []byte { return t.encode(0, t.series) }

// Delta encodes what was set since the last commit.
func (t *Table) Delta() []byte { return t.encode(t.stored, t.changed) }

func (t *Table) encode(columns int, series []*Series) []byte {
	var w state.Writer
	w.Uint(version)
	w.Count(len(t.columns) - columns)
	for _, c := range t.columns[columns:] {
		w.Int(int64(c.Source))
		for _, s := range []string{c.Text, c.Field.Name, c.Field.Doc, c.Field.Units, c.Field.Description} {
			w.String(s)
		}
	}
	w.Count(len(series))
	for _, s := range series {
		s.encode(&w)
	}
	t.encoded = len(t.columns)
	return w.Bytes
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

// Load decodes a base and its deltas. It leaves out the columns that are not wanted. If it does, whole is
// false, and the chain must not be extended: their samples would be stale if a later spec wanted them again.
func Load(links [][]byte, wanted func(Name) bool) (t *Table, whole bool, err error) {
	l := loader{table: New(), wanted: wanted, byKey: map[string]*Series{}}
	for _, link := range links {
		r := state.NewReader(link)
		if l.link(r); r.Err() != nil {
			return nil, false, r.Err()
		}
	}
	t = l.table
	t.series = slices.SortedFunc(maps.Values(l.byKey), func(a, b *Series) int { return strings.Compare(a.Key, b.Key) })
	t.latest, t.stored, t.encoded = t.newest, len(t.columns), len(t.columns)
	return t, len(l.numbers) == len(t.columns), nil
}

// loader reads the links of a chain.
type loader struct {
	table   *Table
	wanted  func(Name) bool
	numbers []int // of the chain's columns in the table; -1: it is not wanted
	byKey   map[string]*Series
}

func (l *loader) link(r *state.Reader) {
	if r.Uint() != version {
		r.Fail()
	}
	for range r.Count() {
		c := Column{Name: Name{Source: int(r.Int()), Text: r.String()}}
		c.Field = stream.Field{Path: c.Text, Name: r.String(), Doc: r.String(), Units: r.String(), Description: r.String()}
		if c.Source == Argument {
			c.Field = stream.Field{}
		}
		if l.numbers = append(l.numbers, -1); l.wanted(c.Name) {
			l.numbers[len(l.numbers)-1] = l.table.Number(c)
		}
	}
	for range r.Count() {
		l.series(r)
	}
	if r.Left() > 0 {
		r.Fail()
	}
}

func (l *loader) series(r *state.Reader) {
	t, key := l.table, r.String()
	for n := r.Uint(); n > 0; n = r.Uint() {
		p := functions.Point{Time: r.Int(), Value: r.Float()}
		if n > uint64(len(l.numbers)) {
			r.Fail()
			return
		}
		column, s := l.numbers[n-1], l.byKey[key]
		if column < 0 {
			continue
		}
		if s == nil {
			s = &Series{Key: key}
			l.byKey[key], t.size = s, t.size+s.size()
		}
		t.widen(s, column)
		s.last[column], t.newest = p, max(t.newest, p.Time)
	}
}
