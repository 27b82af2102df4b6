package months

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file gives a third of the schedules a lookup table, which has the group and a price for each meter, and lets the
// operator edit it. An edit leaves no doubt about any value. Each record has the values of the present table, unless its
// window carries a warning. Then a record in a snapshot has those under which it was saved.

const (
	tableEdited  = "an edit of the table"
	futureEdited = "an edit of rows that do not apply yet"
	oldValues    = "a record that keeps the values of an old table"
)

// cells are the values of a row. They are zero if there is no such row, and the spec makes that group 0 and no price.
type cells struct{ group, price int }

// table has up to two rows for each regular meter. Visitors are not in it. It is zero if the spec has no lookup.
type table struct {
	used   bool
	meters [meters]struct {
		first, later cells
		since        int64 // of later
	}
}

func (t table) at(meter int, eventTime int64) cells {
	switch {
	case !t.used:
		return cells{meter % 2, 1}
	case meter >= meters:
		return cells{}
	case t.meters[meter].later != cells{} && eventTime >= t.meters[meter].since:
		return t.meters[meter].later
	}
	return t.meters[meter].first
}

// through returns the table without the rows that begin after a time.
func (t table) through(eventTime int64) table {
	for i := range t.meters {
		if m := &t.meters[i]; m.since > eventTime {
			m.later = cells{}
			m.since = 0
		}
	}
	return t
}

func (t table) applyTo(p *spec.Pipeline) {
	if !t.used {
		return
	}
	rows := [][]string{{"99", "2000-01-01T00:00:00Z", "0", "1"}} // A table must not be empty.
	add := func(meter int, since int64, c cells) {
		if c != (cells{}) {
			from := time.Unix(0, since).UTC().Format(time.RFC3339)
			rows = append(rows, []string{fmt.Sprint(meter), from, fmt.Sprint(c.group), fmt.Sprint(c.price)})
		}
	}
	for i, m := range t.meters {
		add(i, 10_000*day, m.first)
		add(i, m.since, m.later)
	}
	l := spec.Lookup{Name: "meter", File: "meters.csv", Key: []spec.LookupKey{{Column: "m", Field: "m"}}, Since: "from"}
	l.Table = lookup.Of(l.File, []string{"m", "from", "site", "price"}, rows...)
	for i := range p.Sources {
		s := &p.Sources[i]
		s.Lookups = []spec.Lookup{l}
		for k := range s.Derive {
			if s.Derive[k].Name == "scaled" {
				s.Derive[k].Text += " * (meter.price ?? 0)"
			}
		}
		s.Derive = append(s.Derive, spec.Named{Name: "g", Text: "(meter.site ?? 0) + 0"})
	}
}

// drawTable gives a third of the schedules a lookup table.
func (f *features) drawTable(seed uint64) {
	f.tableDice = dice{rand.New(rand.NewPCG(seed, 25))}
	if !f.tableDice.oneIn(3) || !mayDraw(seed, withTable) {
		return
	}
	f.first.table.used = true
	for i := range meters {
		f.first.table.meters[i].first = cells{i % 2, 1 + i}
	}
}

// editTable sometimes adds, changes or removes a row, and deploys that.
func (o *operator) editTable() error {
	d := o.features.tableDice
	v := o.wanted.version
	if !v.table.used || !d.oneIn(5) {
		return nil
	}
	m := &v.table.meters[d.IntN(meters)]
	row := cells{d.IntN(2), 1 + d.IntN(9)}
	switch d.IntN(6) {
	case 0:
		m.first = cells{}
	case 1, 2:
		m.first = row
	case 3:
		m.later = cells{}
		m.since = 0
	default:
		m.later = row
		m.since = (o.now/hour + d.Int64N(6*24) - 2*24) * hour
	}
	if o.concernsPast(v.table) {
		o.count(tableEdited)
	} else {
		o.count(futureEdited)
	}
	return o.deploy(v)
}

// concernsPast reports whether a table differs from the wanted one in rows that may have applied. Timestamps can be a
// little ahead of the clock.
func (o *operator) concernsPast(t table) bool {
	return t.through(o.now+hour) != o.wanted.table.through(o.now+hour)
}

// tablesInUse says which table a process has applied to each record.
type tablesInUse struct {
	own *table
	// restored has the tables of the records that came from snapshots, by window size.
	restored [len(sinks)]map[*record]*table
}

func (t *tablesInUse) of(size int, r *record) *table {
	if old := t.restored[size][r]; old != nil {
		return old
	}
	return t.own
}

// restoreTables notes that the records in the snapshot of a position keep the values with which they were saved.
func (p *process) restoreTables(size int, pos *checkpoint.Position) {
	if pos.Snapshot == nil || !p.table.used {
		return
	}
	if p.tables.restored[size] == nil {
		p.tables.restored[size] = map[*record]*table{}
	}
	for _, r := range p.logs[pos.Partition].records[:pos.Snapshot.Offset] {
		p.tables.restored[size][r] = p.savedTables[pos.Snapshot.Pointer].of(size, r)
	}
}

// cellsOf returns the values that a record has in the window.
func (e *expectation) cellsOf(r *record) cells {
	present := e.by.table.at(r.meter, r.at)
	kept := e.tables.of(e.size, r).at(r.meter, r.at)
	if kept != present && e.warnsOf(stream.WindowsOldTable|stream.WindowsMixed) {
		e.count(oldValues)
		return kept
	}
	return present
}

// wouldReprice reports whether a revision under a version would give a record of a written window other values.
func (w written) wouldReprice(v version) bool {
	for r, was := range w.cells {
		is := v.table.at(r.meter, r.at)
		if !v.byMeter && is.group != was.group || v.has[3] && w.by.has[3] && is.price != was.price {
			return true
		}
	}
	return false
}
