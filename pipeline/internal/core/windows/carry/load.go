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

// This file reads what stored.go has written, for any version of the spec.

// Continuation is a column of the plan that can continue a stored one.
type Continuation struct {
	Column
	// OtherRule is set if it has the same argument, but another condition or max_rate. It then takes only the last
	// samples, and only if no stored column is its own.
	OtherRule bool
}

// Load decodes a base and its deltas. continues gives the columns that continue a stored one: none, if the spec no
// longer has it. Unless that is always the same column, whole is false, and the chain must not be extended: the
// samples of a dropped column would be stale if a later spec wanted them again.
func Load(links [][]byte, continues func(Column) []Continuation) (t *Table, whole bool, err error) {
	l := loader{table: New(), byKey: map[string]*Series{}}
	var stored []Column
	readers, known := make([]*state.Reader, len(links)), make([]int, len(links))
	for i, link := range links {
		readers[i] = state.NewReader(link)
		stored = appendColumns(stored, readers[i])
		known[i] = len(stored)
	}
	whole = l.findTargets(stored, continues)
	for i, r := range readers {
		if l.readEntries(r, l.targets[:known[i]]); r.Err() != nil {
			return nil, false, r.Err()
		}
	}
	t = l.table
	t.series = slices.SortedFunc(maps.Values(l.byKey), func(a, b *Series) int { return strings.Compare(a.Key, b.Key) })
	t.latestTime, t.committedColumns, t.encodedColumns, t.committedHorizon = t.committedTime, len(t.columns), len(t.columns), t.horizon
	return t, whole, nil
}

func appendColumns(columns []Column, r *state.Reader) []Column {
	if r.Uint() != version {
		r.Fail()
	}
	for range r.Count() {
		c := Column{Name: Name{Source: int(r.Int()), Text: r.String()}}
		c.Field = stream.Field{Path: c.Text, Name: r.String(), Doc: r.String(), Units: r.String(), Description: r.String()}
		if words, ok := strings.CutPrefix(c.Field.Description, meaningPrefix); ok && (len(words) == 8 || len(words) == 16) {
			b := append([]byte(words), make([]byte, 8)...)
			c.Meaning, c.Values, c.Field.Description = binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:]), ""
		}
		if c.Source == Argument {
			c.Retired = readWords(c.Field.Name)
			c.MeaningBySource = readWords(c.Field.Doc)
			c.ValuesBySource = readWords(c.Field.Units)
			c.Field = stream.Field{}
		}
		columns = append(columns, c)
	}
	return columns
}

func readWords(text string) (all []uint64) {
	for ; len(text) >= 8; text = text[8:] {
		all = append(all, binary.BigEndian.Uint64([]byte(text[:8])))
	}
	return all
}

// loader reads the links of a chain.
type loader struct {
	table   *Table
	targets [][]target // for each column of the chain
	byKey   map[string]*Series

	lastSeries *Series // that was read last; nil if the table does not have it
	lastTimes  []int64 // of its samples, by column of the chain
}

// target is a column of the table.
type target struct {
	column    int
	otherRule bool
}

// findTargets finds the targets, and reports whether each column is its own.
func (l *loader) findTargets(stored []Column, continues func(Column) []Continuation) (whole bool) {
	all, continued := make([][]Continuation, len(stored)), map[Name]bool{}
	for i, c := range stored {
		all[i] = continues(c)
		for _, own := range all[i] {
			continued[own.Name] = continued[own.Name] || !own.OtherRule
		}
	}
	whole, l.targets, l.lastTimes = true, make([][]target, len(stored)), make([]int64, len(stored))
	for i, c := range stored {
		for _, own := range all[i] {
			if !own.OtherRule || !continued[own.Name] {
				l.targets[i] = append(l.targets[i], target{l.table.Number(own.Column), own.OtherRule})
				whole = whole && own.Name == c.Name && own.Meaning == c.Meaning
				whole = whole && slices.Equal(own.MeaningBySource, c.MeaningBySource) && slices.Equal(own.Retired, c.Retired)
			}
		}
		whole = whole && slices.Equal(l.targets[i], []target{{column: i}})
	}
	return whole
}

func (l *loader) readEntries(r *state.Reader, targets [][]target) {
	l.lastSeries = nil
	for range r.Count() {
		key := r.String()
		if !strings.HasPrefix(key, extensionPrefix) {
			l.readSamples(r, key, targets)
		} else if !l.readExtension(key, targets) || r.Uint() != 0 {
			r.Fail()
		}
	}
	if r.Left() > 0 {
		r.Fail()
	}
}

func (l *loader) readSamples(r *state.Reader, key string, targets [][]target) {
	t, s := l.table, l.byKey[key]
	for n := r.Uint(); n > 0; n = r.Uint() {
		p := functions.Point{Time: r.Int(), Value: r.Float()}
		if n > uint64(len(targets)) {
			r.Fail()
			return
		}
		l.lastTimes[n-1] = p.Time
		for _, to := range targets[n-1] {
			if s == nil {
				s = &Series{Key: key}
				l.byKey[key], t.size = s, t.size+s.size()
			}
			if t.widen(s, to.column); p.Time >= s.last[to.column].Time {
				s.set(to.column, p, functions.CounterState{})
				t.committedTime = max(t.committedTime, p.Time)
			}
		}
	}
	l.lastSeries = s
}

// readExtension reads one, and reports whether it is well formed. It passes over those of later releases.
func (l *loader) readExtension(key string, targets [][]target) bool {
	kind := key[:min(len(key), len(statesExtension))]
	r := state.NewReader([]byte(key[len(kind):]))
	switch kind {
	case ageExtension:
		l.table.horizon.droppedThrough = sampleAge{r.Int(), r.String()}
	case statesExtension:
		for r.Left() > 0 && r.Err() == nil {
			n, of := r.Uint()-1, functions.DecodeCounterState(r)
			if n >= uint64(len(targets)) {
				return false
			}
			l.setStates(targets[n], l.lastTimes[n], of)
		}
	}
	return r.Err() == nil
}

// setStates gives a state to the columns of the last series that have taken the sample with this time.
func (l *loader) setStates(targets []target, at int64, of functions.CounterState) {
	for _, to := range targets {
		if l.lastSeries == nil || to.otherRule {
			continue
		}
		if p, ok := l.lastSeries.Last(to.column); ok && p.Time == at {
			l.lastSeries.set(to.column, p, of)
		}
	}
}
