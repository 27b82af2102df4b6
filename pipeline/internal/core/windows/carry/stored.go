package carry

import (
	"encoding/binary"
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

// meaningPrefix begins the Meaning of a column. That stands in place of the description, which an argument or a
// derived field does not have, so releases without meanings read the same format.
const meaningPrefix = "\x00meaning"

// Base encodes the whole table, with what is not committed yet.
func (t *Table) Base() []byte { return t.encode(0, t.series) }

// Delta encodes what was set since the last commit.
func (t *Table) Delta() []byte { return t.encode(t.stored, t.changed) }

func (t *Table) encode(columns int, series []*Series) []byte {
	var w state.Writer
	w.Uint(version)
	w.Count(len(t.columns) - columns)
	for _, c := range t.columns[columns:] {
		if w.Int(int64(c.Source)); c.Meaning != 0 {
			c.Field.Description = string(binary.BigEndian.AppendUint64([]byte(meaningPrefix), c.Meaning))
		}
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

// Load decodes a base and its deltas. continues gives the columns that continue a stored one: none, if the spec no
// longer has it. Unless that is always the same column, whole is false, and the chain must not be extended: the
// samples of a dropped column would be stale if a later spec wanted them again.
func Load(links [][]byte, continues func(Column) []Column) (t *Table, whole bool, err error) {
	l := loader{table: New(), continues: continues, byKey: map[string]*Series{}, whole: true}
	for _, link := range links {
		r := state.NewReader(link)
		if l.link(r); r.Err() != nil {
			return nil, false, r.Err()
		}
	}
	t = l.table
	t.series = slices.SortedFunc(maps.Values(l.byKey), func(a, b *Series) int { return strings.Compare(a.Key, b.Key) })
	t.latest, t.stored, t.encoded = t.newest, len(t.columns), len(t.columns)
	return t, l.whole, nil
}

// loader reads the links of a chain.
type loader struct {
	table     *Table
	continues func(Column) []Column
	numbers   [][]int // in the table, for each column of the chain
	whole     bool
	byKey     map[string]*Series
}

func (l *loader) column(r *state.Reader) {
	c := Column{Name: Name{Source: int(r.Int()), Text: r.String()}}
	c.Field = stream.Field{Path: c.Text, Name: r.String(), Doc: r.String(), Units: r.String(), Description: r.String()}
	if meaning, ok := strings.CutPrefix(c.Field.Description, meaningPrefix); ok && len(meaning) == 8 {
		c.Meaning, c.Field.Description = binary.BigEndian.Uint64([]byte(meaning)), ""
	}
	if c.Source == Argument {
		c.Field = stream.Field{}
	}
	var numbers []int
	for _, own := range l.continues(c) {
		numbers = append(numbers, l.table.Number(own))
		l.whole = l.whole && own.Name == c.Name && own.Meaning == c.Meaning
	}
	l.whole = l.whole && slices.Equal(numbers, []int{len(l.numbers)})
	l.numbers = append(l.numbers, numbers)
}

func (l *loader) link(r *state.Reader) {
	if r.Uint() != version {
		r.Fail()
	}
	for range r.Count() {
		l.column(r)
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
		for _, column := range l.numbers[n-1] {
			s := l.byKey[key]
			if s == nil {
				s = &Series{Key: key}
				l.byKey[key], t.size = s, t.size+s.size()
			}
			if t.widen(s, column); p.Time >= s.last[column].Time {
				s.last[column], t.newest = p, max(t.newest, p.Time)
			}
		}
	}
}
