package simulation

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/spec"
)

// This file has the judge's own lookup tables, and the expressions that use their columns. There are two tables:
//
//	meter     by a value of the record     site, plan, factor     may have since
//	tariff    by meter.plan                price                  has since
//
// The judge finds a row by going through all of them.

// tables is one edition of the two tables.
type tables struct {
	key     string // the value of the record that finds a meter: g, h or $key
	meters  []tableRow
	tariffs []tableRow
	// changesPast is set in an edition that differs from the first one in rows which can apply during the schedule.
	changesPast bool
}

// editions finds the tables of a spec by the table that its first lookup has.
type editions map[*lookup.Table]*tables

// tableRow is a row of either table. An empty text and NaN are empty cells.
type tableRow struct {
	key        string
	since      int64 // the event time from which it applies, or none
	site, plan string
	number     float64 // the factor of a meter, or the price of a tariff
}

// rowAt returns the row of a key at an event time. If there is none, all its cells are empty.
func rowAt(rows []tableRow, key string, at int64) tableRow {
	found := tableRow{since: none, number: nan}
	for _, r := range rows {
		if r.key == key && found.since <= r.since && r.since <= at {
			found = r
		}
	}
	return found
}

// tables returns those of the script's spec, or nil if it has no lookups.
func (s *script) tables() *tables {
	if len(s.spec.Sources[0].Lookups) == 0 {
		return nil
	}
	return s.editions[s.spec.Sources[0].Lookups[0].Table]
}

func (s *script) hasEditedPast() bool { return s.tables() != nil && s.tables().changesPast }

// hasEditedUndated reports whether the spec has an edited table without since. Only such an edit ends revisions.
func (s *script) hasEditedUndated() bool {
	return s.hasEditedPast() && s.spec.Sources[0].Lookups[0].Since == "" // The tariffs always have since.
}

// keyOf returns the text by which a record finds its meter, or "" if it has none.
func (t *tables) keyOf(e *entry) string {
	value := keys[e.g].value
	switch t.key {
	case "$key":
		return e.key
	case "h":
		value = keys[e.h].value
	}
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}

// joinedRecord is a record with its rows.
type joinedRecord struct {
	*entry
	meter, tariff tableRow
}

func (t *tables) join(e *entry, at int64) joinedRecord {
	meter := rowAt(t.meters, t.keyOf(e), at)
	return joinedRecord{e, meter, rowAt(t.tariffs, meter.plan, at)}
}

// readsTable reports whether an expression, or a name in group_by, uses a column.
func readsTable(text string) bool {
	return strings.Contains(text, "meter.") || strings.Contains(text, "tariff.")
}

// tableConditions are expressions for where.
var tableConditions = map[string]func(joinedRecord) bool{
	"meter.site != nil":            func(r joinedRecord) bool { return r.meter.site != "" },
	`meter.site != "BB" || x > 60`: func(r joinedRecord) bool { return r.meter.site != "" && r.meter.site != "BB" || r.x > 60 },
	"x > 10 * meter.factor":        func(r joinedRecord) bool { return r.x > 10*r.meter.number },
	"(tariff.price ?? 9) > 2":      func(r joinedRecord) bool { return !(r.tariff.number <= 2) },
}

// missMatters reports whether a record has no row in a table although the spec counts on one, or whether an empty cell
// keeps it out of a sum. passes says whether the record fulfils where. If it does not, only the rows of the lookups that
// where depends on matter.
func (s *script) missMatters(topic string, e *entry, passes bool) bool {
	t := s.tables()
	if t == nil {
		return false
	}
	where := s.spec.Sources[s.of(topic)].Where
	var uses []string
	if !slices.Contains(expectingConditions, where) {
		uses = append(uses, where)
	}
	if passes {
		uses = append(uses, s.spec.GroupBy...)
		for _, aggregate := range s.spec.Aggregates {
			uses = append(uses, aggregate.Text)
		}
	}
	text := strings.Join(uses, " ")
	r := t.join(e, s.when(topic, e))
	if passes && s.lacksCell(r) {
		return true
	}
	// A record without a meter has no plan, and so no tariff either.
	return r.meter.key == "" && readsTable(text) || r.tariff.key == "" && strings.Contains(text, "tariff.")
}

// lacksCell reports whether one of the spec's sums has no term for a record, but would have one if the empty numbers of
// its rows were filled in.
func (s *script) lacksCell(r joinedRecord) bool {
	filled := r
	for _, row := range []*tableRow{&filled.meter, &filled.tariff} {
		if row.key != "" && math.IsNaN(row.number) {
			row.number = 1
		}
	}
	return slices.ContainsFunc(tableSums, func(sum tableSum) bool {
		isUsed := slices.ContainsFunc(s.spec.Aggregates, func(a spec.Named) bool { return a.Text == sum.text })
		return isUsed && math.IsNaN(sum.term(r)) && !math.IsNaN(sum.term(filled))
	})
}

// expectingConditions are those of tableConditions that say what is to become of a record without a row.
var expectingConditions = []string{"meter.site != nil", "(tariff.price ?? 9) > 2"}

// tableGroups give the cells of the columns to group by.
var tableGroups = map[string]func(joinedRecord) string{
	"meter.site":   func(r joinedRecord) string { return r.meter.site },
	"meter.plan":   func(r joinedRecord) string { return r.meter.plan },
	"tariff.price": func(r joinedRecord) string { return cellOf(r.tariff.number) },
}

func cellOf(number float64) string {
	if number != number {
		return ""
	}
	return fmt.Sprint(number)
}

// tableSum is an aggregate that adds up a term.
type tableSum struct {
	name, text string
	term       func(joinedRecord) float64
}

var tableSums = []tableSum{
	{"cost", "sum(x * tariff.price)", func(r joinedRecord) float64 { return r.x * r.tariff.number }},
	{"factors", "sum(meter.factor)", func(r joinedRecord) float64 { return r.meter.number }},
	{"scaled", "sum(meter.factor * tariff.price)", func(r joinedRecord) float64 { return r.meter.number * r.tariff.number }},
}

// sumOf computes the one of tableSums that has a name.
func (t *tables) sumOf(name string, samples []sample) float64 {
	term := named(tableSums, func(s tableSum) bool { return s.name == name }).term
	terms := column(samples, func(s sample) float64 { return term(t.join(s.e, s.at)) })
	if len(terms) == 0 {
		return nan
	}
	return sum(terms)
}

// groupValue returns a cell as judge.value does.
func (t *tables) groupValue(name string, e *entry, at int64) string {
	cell := tableGroups[name](t.join(e, at))
	if cell == "" {
		return ""
	}
	return "t" + cell
}

// seriesMove reports whether a table can take a series that the spec follows from one group to another.
func (s *script) seriesMove() bool {
	if !slices.ContainsFunc(s.spec.GroupBy, readsTable) || s.hasSessions() {
		return false
	}
	columns := s.columns()
	delete(columns, everyRecord)
	return len(columns) > 0
}

// fixedPart returns the values of a group that come from no table. With its series, they identify a device.
func (s *script) fixedPart(group string) string {
	var fixed []string
	for i, value := range split(group) {
		if !readsTable(s.spec.GroupBy[i]) {
			fixed = append(fixed, value)
		}
	}
	return fmt.Sprintf("%q", fixed)
}

// These events are counted for the records of results.
const (
	lookupHit   = "a record with rows in both tables"
	lookupMiss  = "a record without a meter"
	chainMiss   = "a record with a meter and without a tariff"
	emptyCell   = "a record that an empty cell keeps out of a sum"
	datedRows   = "a result with two dated rows of one key"
	exactlyFrom = "a record at the very time from which its row applies"
	tableFilter = "a record that a column filters out"
	movedSeries = "a series that a table moves to another group"
)

func (j *judge) noteLookups(samples []sample) {
	t := j.s.tables()
	if t == nil {
		return
	}
	first := t.join(samples[0].e, samples[0].at)
	for _, s := range samples {
		r := t.join(s.e, s.at)
		j.s.noteIf(lookupHit, r.tariff.key != "")
		j.s.noteIf(lookupMiss, r.meter.key == "")
		j.s.noteIf(chainMiss, r.meter.key != "" && r.tariff.key == "")
		j.s.noteIf(emptyCell, j.s.lacksCell(r))
		j.s.noteIf(datedRows, r.tariff.key == first.tariff.key && r.tariff.since != first.tariff.since)
		j.s.noteIf(exactlyFrom, s.at == r.meter.since || s.at == r.tariff.since)
	}
}

// noteIf notes that the schedule has reached an event, if it has happened. Nothing is noted while it is being drawn.
func (s *script) noteIf(event string, happened bool) {
	if happened && s.events != nil {
		s.events[event] = 1
	}
}
