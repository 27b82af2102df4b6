package carry

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file loads the carry (the last sample of each series) from the state topic. It is stored as a chain of links: a
// base with all series, followed by deltas with those that have changed. stored.go describes the format.
//
// Another version of the spec may have written the chain. So there are two sets of columns: the stored ones, and those
// of the new table, which are what the present plan follows. A stored column can be continued by one column of the
// table, by several, or by none.
//
// A column is for a field of a source, or for the argument of an aggregate, and its Source is then Argument. Its rule
// is its condition (increase_if), its max_rate and its modulus. A Meaning is a digest of what a column computes,
// whatever it is called, and Values is the same without the rule. Times are event times in ns.

// Continuation is a column of the present plan that can continue a stored column.
type Continuation struct {
	Column
	// OtherRule is true if the column has the same argument as the stored one, but another rule. It
	// then takes the last samples without the states of their counters, and only if no stored column has its own rule.
	OtherRule bool
	// AddsModulus is true if the other rule is the stored one with a modulus. The states of the counters still hold under
	// it, so the column takes them too. Otherwise, the return from a glitch would count as growth.
	AddsModulus bool
}

// likeness says how much of the stored rule a column has. It takes its samples from the stored columns with the most.
func (c Continuation) likeness() int {
	switch {
	case !c.OtherRule:
		return 2
	case c.AddsModulus:
		return 1
	}
	return 0
}

// Load decodes a base and its deltas into a table without uncommitted changes. continues returns the columns that
// continue a stored column, or none if the spec no longer needs it.
//
// extendable is true if each stored column is continued by itself and by nothing else. Otherwise the next commit has to
// write a new base instead of a delta. If it extended the chain, the samples of a dropped column would stay in it, and
// would be stale if a later version of the spec wanted that column again.
func Load(links [][]byte, continues func(Column) []Continuation) (t *Table, extendable bool, err error) {
	// Each link begins with the columns that it adds. All of them are read first, because the choice of targets for one
	// column depends on the others.
	var stored []Column
	readers := make([]*state.Reader, len(links))
	columnCounts := make([]int, len(links)) // how many columns the chain has up to and including each link
	for i, link := range links {
		readers[i] = state.NewReader(link)
		stored = appendColumns(stored, readers[i])
		columnCounts[i] = len(stored)
	}

	l := loader{table: New(), byKey: map[string]*Series{}}
	extendable = l.findTargets(stored, continues)
	for i, r := range readers {
		l.readEntries(r, l.targets[:columnCounts[i]])
		if r.Err() != nil {
			return nil, false, r.Err()
		}
	}

	t = l.table
	t.series = slices.SortedFunc(maps.Values(l.byKey), func(a, b *Series) int { return strings.Compare(a.Key, b.Key) })
	// All that was loaded is committed, so this is also what Discard returns to.
	t.latestTime = t.committedTime
	t.committedColumns = len(t.columns)
	t.encodedColumns = len(t.columns)
	t.committedHorizon = t.horizon
	return t, extendable, nil
}

// appendColumns reads the version and the columns at the start of a link, and appends the columns. Errors are left in r.
func appendColumns(columns []Column, r *state.Reader) []Column {
	storedVersion := r.Uint()
	if storedVersion != version {
		r.Fail()
	}
	count := r.Count()
	for range count {
		columns = append(columns, readColumn(r))
	}
	return columns
}

// readColumn reads one column. To keep the format of version 1, the writer has put the digests of the column into
// those strings of the field that this kind of column does not use. They are taken out again here.
func readColumn(r *state.Reader) Column {
	var c Column
	c.Source = int(r.Int())
	c.Text = r.String()
	c.Field.Path = c.Text
	c.Field.Name = r.String()
	c.Field.Doc = r.String()
	c.Field.Units = r.String()
	c.Field.Description = r.String()

	// The prefix is followed by 8 bytes of Meaning, and by 8 bytes of Values unless these are 0.
	digests, hasPrefix := strings.CutPrefix(c.Field.Description, meaningPrefix)
	if hasPrefix && (len(digests) == 8 || len(digests) == 16) {
		padded := append([]byte(digests), make([]byte, 8)...)
		c.Meaning = binary.BigEndian.Uint64(padded)
		c.Values = binary.BigEndian.Uint64(padded[8:])
		c.Field.Description = ""
	}
	if c.Source == Argument {
		c.Retired = readWords(c.Field.Name)
		c.MeaningBySource = readWords(c.Field.Doc)
		c.ValuesBySource = readWords(c.Field.Units)
		c.Field = stream.Field{}
	}
	return c
}

// readWords splits a string into big-endian numbers of 8 bytes. It returns nil for an empty string.
func readWords(text string) []uint64 {
	var words []uint64
	for ; len(text) >= 8; text = text[8:] {
		words = append(words, binary.BigEndian.Uint64([]byte(text[:8])))
	}
	return words
}

// loader reads the links of a chain into a new table.
type loader struct {
	table *Table
	// targets lists, for each stored column, the columns of the table that take its samples.
	targets [][]target
	// byKey has the series of the table, which are sorted only when all links are read.
	byKey map[string]*Series

	// lastSeries is the series that was read last, to which the states in a following extension belong. It is nil if the
	// table has taken no sample of that series. lastTimes has the event times of its samples, by stored column.
	lastSeries *Series
	lastTimes  []int64
}

// target is a column of the table that takes the samples of a stored column.
type target struct {
	column    int
	otherRule bool // the states of the stored counters mean nothing to it
}

// findTargets adds the continuing columns to the table, and fills l.targets. It reports whether the table now has
// exactly the stored columns, with the same numbers and meanings, so that deltas can be added to the chain.
func (l *loader) findTargets(stored []Column, continues func(Column) []Continuation) bool {
	candidates := make([][]Continuation, len(stored))
	best := map[Name]int{} // for each column of the plan, its greatest likeness to a stored one
	for i, c := range stored {
		candidates[i] = continues(c)
		for _, own := range candidates[i] {
			best[own.Name] = max(best[own.Name], own.likeness())
		}
	}

	l.targets = make([][]target, len(stored))
	l.lastTimes = make([]int64, len(stored))
	unchanged := true
	for i, c := range stored {
		for _, own := range candidates[i] {
			// A stored column with the same rule is the better source, since it also has the states of the counters.
			if own.likeness() < best[own.Name] {
				continue
			}
			column := l.table.Number(own.Column)
			l.targets[i] = append(l.targets[i], target{column: column, otherRule: own.OtherRule && !own.AddsModulus})
			if !sameIdentity(own.Column, c) {
				unchanged = false
			}
		}
		continuedByItselfAlone := slices.Equal(l.targets[i], []target{{column: i}})
		if !continuedByItselfAlone {
			unchanged = false
		}
	}
	return unchanged
}

// sameIdentity reports whether two columns agree in what a later version of the spec recognizes a column by. Retired
// has the digests of sources that were removed from the spec.
func sameIdentity(a, b Column) bool {
	return a.Name == b.Name &&
		a.Meaning == b.Meaning &&
		slices.Equal(a.MeaningBySource, b.MeaningBySource) &&
		slices.Equal(a.Retired, b.Retired)
}

// readEntries reads the rest of a link. Each entry is a series with its samples, or an extension, which has its content
// in the key. targets covers the stored columns that the link may refer to. Errors are left in r.
func (l *loader) readEntries(r *state.Reader, targets [][]target) {
	l.lastSeries = nil
	count := r.Count()
	for range count {
		key := r.String()
		if !strings.HasPrefix(key, extensionPrefix) {
			l.readSamples(r, key, targets)
			continue
		}
		wellFormed := l.readExtension(key, targets)
		if !wellFormed {
			r.Fail()
			continue
		}
		// An extension has no samples, so the 0 that ends them has to follow at once.
		firstColumn := r.Uint()
		if firstColumn != 0 {
			r.Fail()
		}
	}
	if r.Left() > 0 {
		r.Fail()
	}
}

// readSamples reads the samples of the series with a key, and gives each to the targets of its stored column. The
// series enters the table only if at least one of its samples has a target.
func (l *loader) readSamples(r *state.Reader, key string, targets [][]target) {
	t := l.table
	s := l.byKey[key]
	for {
		number := r.Uint() // the stored column, counted from 1
		if number == 0 {
			break
		}
		var p functions.Point
		p.Time = r.Int()
		p.Value = r.Float()
		if number > uint64(len(targets)) {
			r.Fail()
			return
		}
		storedColumn := number - 1
		l.lastTimes[storedColumn] = p.Time
		for _, to := range targets[storedColumn] {
			if s == nil {
				s = &Series{Key: key}
				l.byKey[key] = s
				t.size += s.size() // the estimate of memory that counts against max_samples
			}
			t.widen(s, to.column) // a new column has the time None, which is before any sample
			// Several stored columns can feed one column of the table, and the latest sample counts. Its state, if it
			// has one, follows in an extension.
			if p.Time >= s.last[to.column].Time {
				s.set(to.column, p, functions.CounterState{})
				t.committedTime = max(t.committedTime, p.Time)
			}
		}
	}
	l.lastSeries = s
}

// readExtension reads the extension in the key of an entry, and reports whether it is well formed. It ignores the kinds
// of extension that later releases have added.
func (l *loader) readExtension(key string, targets [][]target) bool {
	kind := key[:min(len(key), len(statesExtension))] // the prefixes of all kinds have this length
	r := state.NewReader([]byte(key[len(kind):]))
	switch kind {
	case ageExtension: // the latest sample that was dropped because too many series were silent
		var dropped sampleAge
		dropped.time = r.Int()
		dropped.key = r.String()
		l.table.horizon.droppedThrough = dropped
	case statesExtension, earlierStatesExtension: // the states of the counters in the series that was read last
		for r.Left() > 0 && r.Err() == nil {
			storedColumn := r.Uint() - 1 // an invalid 0 wraps around, and is refused below
			counter := functions.DecodeCounterState(r)
			if storedColumn >= uint64(len(targets)) {
				return false
			}
			l.changeStates(targets[storedColumn], l.lastTimes[storedColumn], func(c *functions.CounterState) { *c = counter })
		}
	case shiftsExtension: // what those states lack
		for r.Left() > 0 && r.Err() == nil {
			storedColumn := r.Uint() - 1
			shift := r.Float()
			if storedColumn >= uint64(len(targets)) {
				return false
			}
			l.changeStates(targets[storedColumn], l.lastTimes[storedColumn], func(c *functions.CounterState) { c.SetShift(shift) })
		}
	}
	return r.Err() == nil
}

// changeStates changes the state of a counter in the targets of its stored column, in the series that was read last. The
// state belongs to the sample at sampleTime, so a column that has a later sample from elsewhere does not get it. Nor
// does a column with another rule, for which the state means nothing.
func (l *loader) changeStates(targets []target, sampleTime int64, change func(*functions.CounterState)) {
	for _, to := range targets {
		if l.lastSeries == nil || to.otherRule {
			continue
		}
		if p, ok := l.lastSeries.Last(to.column); ok && p.Time == sampleTime {
			counter := l.lastSeries.State(to.column)
			change(&counter)
			l.lastSeries.set(to.column, p, counter)
		}
	}
}
