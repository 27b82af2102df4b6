package simulation

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/spec"
)

// This file draws lookup tables, the uses of their columns, and rollouts that edit them.

var (
	sites = []string{"A", "A", "BB", "BB", "CCC", ""}
	// No tariff has the plan 07, which must not be taken for 7.
	tariffPlans = []string{"flat", "7", "night"}
	meterPlans  = slices.Concat(tariffPlans, tariffPlans, []string{"07", ""})
)

// drawLookups gives both specs lookups, or only one of them.
func (s *script) drawLookups(d dice, mustEdit bool) {
	dated := d.chance(50)
	t := s.drawTables(d, dated)
	where := pick(d, slices.Sorted(maps.Keys(tableConditions))...)
	group := pick(d, slices.Sorted(maps.Keys(tableGroups))...)
	total := pick(d, tableSums...)

	// The planner refuses dated rows where they could take a series away unnoticed.
	isDated := func(text string) bool { return dated || strings.Contains(text, "tariff.") }
	followsSeries := len(s.columns())+len(s.rolledOut().columns()) > 0
	followsInSessions := followsSeries && s.hasSessions()
	inWhere := d.chance(40) && !(followsSeries && isDated(where))
	inGroups := d.chance(60) && !(followsInSessions && isDated(group))
	inAggregates := d.chance(60) || !inGroups && !inWhere

	lookups := s.lookupsOf(t, dated)
	use := func(p *spec.Pipeline) {
		setLookups(p, lookups)
		if inWhere {
			for i := range p.Sources {
				p.Sources[i].Where = where
			}
		}
		if inGroups {
			p.GroupBy = slices.Concat([]string{group}, p.GroupBy)
		}
		if inAggregates {
			p.Aggregates = slices.Concat([]spec.Named{{Name: total.name, Text: total.text}}, p.Aggregates)
		}
	}
	if s.next != nil && !mustEdit && d.chance(20) {
		use(pick(d, &s.spec, s.next))
		return
	}
	s.eachSpec(use)
	if mustEdit || s.next != nil && d.chance(60) {
		setLookups(s.next, s.lookupsOf(s.edit(d, t, dated), dated))
	}
}

func setLookups(p *spec.Pipeline, lookups []spec.Lookup) {
	p.Sources = slices.Clone(p.Sources)
	for i := range p.Sources {
		p.Sources[i].Lookups = lookups
	}
}

// drawTables gives rows to most of the keys that the records have.
func (s *script) drawTables(d dice, dated bool) *tables {
	t := &tables{key: pick(d, "g", "h", "$key")}
	if t.key == "g" && len(s.spec.Sources) > 1 {
		t.key = "h" // The second source has another name for g.
	}
	present := map[string]bool{}
	for _, src := range s.sources {
		for o := range src.entries {
			present[t.keyOf(&src.entries[o])] = true
		}
	}
	t.meters = []tableRow{drawRow(d, "unused", none)}
	for _, key := range slices.Sorted(maps.Keys(present)) {
		switch {
		case key == "" || key == "+Inf" || d.chance(15):
		case dated:
			t.meters = append(t.meters, s.drawDatedRows(d, key)...)
		default:
			t.meters = append(t.meters, drawRow(d, key, none))
		}
	}
	for _, plan := range tariffPlans {
		t.tariffs = append(t.tariffs, s.drawDatedRows(d, plan)...)
	}
	return t
}

func drawRow(d dice, key string, since int64) tableRow {
	return tableRow{key: key, since: since, site: pick(d, sites...), plan: pick(d, meterPlans...), number: pick(d, 1, 2, 3, 4, 5, nan)}
}

// drawDatedRows returns the rows of a key in no order. Most of them begin at the event time of some record.
func (s *script) drawDatedRows(d dice, key string) (rows []tableRow) {
	for range 1 + d.IntN(6) {
		since := s.t0 + d.between(-20*sec, 25*sec)
		if src := pick(d, s.sources...); len(src.entries) > 0 && d.chance(70) {
			since = pick(d, src.entries...).time
		}
		if !slices.ContainsFunc(rows, func(r tableRow) bool { return r.since == since }) {
			rows = append(rows, drawRow(d, key, since))
		}
	}
	if d.chance(80) {
		rows = append(rows, drawRow(d, key, none))
	}
	return rows
}

// edit returns another edition. It either adds a row that no record reaches, or adds, changes and removes any rows.
func (s *script) edit(d dice, old *tables, dated bool) *tables {
	t := *old
	if dated && d.chance(40) {
		const year = 365 * 24 * 3600 * sec
		t.meters = append(slices.Clone(old.meters), drawRow(d, pick(d, old.meters...).key, s.t0+year))
		return &t
	}
	t.changesPast = true
	t.meters = append(editRows(d, old.meters), drawRow(d, "added", none))
	t.tariffs = append(editRows(d, old.tariffs), drawRow(d, "07", none))
	return &t
}

func editRows(d dice, old []tableRow) (rows []tableRow) {
	for _, r := range old {
		if d.chance(40) {
			r = drawRow(d, r.key, r.since)
		}
		if !d.chance(10) {
			rows = append(rows, r)
		}
	}
	return rows
}

// lookupsOf returns an edition as a spec has it, and lets the judge find it from there.
func (s *script) lookupsOf(t *tables, dated bool) []spec.Lookup {
	meter := lookupOf("meter", t.key, "factor", t.meters)
	if !dated {
		meter.Since = ""
	}
	s.editions[meter.Table] = t
	return []spec.Lookup{meter, lookupOf("tariff", "meter.plan", "price", t.tariffs)}
}

func lookupOf(name, keyField, numberColumn string, rows []tableRow) spec.Lookup {
	var lines [][]string
	for _, r := range rows {
		since := ""
		if r.since != none {
			since = time.Unix(0, r.since).UTC().Format(time.RFC3339Nano)
		}
		lines = append(lines, []string{r.key, since, r.site, r.plan, cellOf(r.number)})
	}
	file := name + ".csv"
	return spec.Lookup{
		Name: name, File: file, Key: []spec.LookupKey{{Column: "id", Field: keyField}}, Since: "from",
		Table: lookup.Of(file, []string{"id", "from", "site", "plan", numberColumn}, lines...),
	}
}

// identifyDevices adds the key of the meters to series, which the planner demands if series can move.
func (s *script) identifyDevices() {
	s.eachSpec(func(p *spec.Pipeline) {
		own := &script{spec: *p, editions: s.editions}
		if own.seriesMove() && !slices.Contains(slices.Concat(p.GroupBy, p.Series), own.tables().key) {
			p.Series = append(slices.Clone(p.Series), own.tables().key)
		}
	})
}
