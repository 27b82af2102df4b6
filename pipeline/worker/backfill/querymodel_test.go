package backfill_test

import (
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// This file draws the spec, the tables and the records of TestRandomQueries, and computes their results.

// queryDevices is the number of devices. The table has no row for the last one at first.
const queryDevices = 7

type queryModel struct {
	*rand.Rand
	events  *scheduleEvents
	began   time.Time
	records []queryRecord // in the order of their times

	meters, tariffs []queryRow

	bySite    bool // the group is meter.site, and not the device
	onlyKnown bool // where leaves out records without a site
	counts    bool // an aggregate follows a counter
	rollup    bool
	atStart   bool // sink.time is start
	leastCost int  // the threshold of having; 0 if there is none
	top       int  // top.n; 0 if there is none
	cheapest  bool // top.by is -cost, and not count
}

type queryRecord struct {
	id string
	at time.Time
	x  int
}

// queryRow is a row of either table.
type queryRow struct {
	key        string
	since      time.Time
	site, plan string
	price      int
}

// queryResult has 0 for a missing value. All prices are positive, so that is no ambiguity for Cost.
type queryResult struct {
	Time, Count, Cost, Used float64
	Warnings                stream.Warnings `json:"-"`
}

func newQueryModel(rng *rand.Rand, events *scheduleEvents) *queryModel {
	m := &queryModel{Rand: rng, events: events, began: time.Now().Truncate(time.Hour).UTC()}
	m.bySite = m.IntN(2) == 0
	m.counts = m.IntN(3) == 0
	m.onlyKnown = m.IntN(2) == 0 && !m.counts // The planner refuses dated rows in where with counters.
	m.atStart = m.IntN(2) == 0
	m.cheapest = m.IntN(2) == 0
	m.drawHaving()
	m.drawTop()
	for device := range queryDevices - 1 {
		m.meters = append(m.meters, m.drawRow(fmt.Sprint("d", device), m.began))
	}
	for plan := range 3 {
		m.tariffs = append(m.tariffs, m.drawRow(fmt.Sprint("p", plan), m.began))
	}
	for range 6 {
		m.addDatedRows()
	}
	return m
}

func (m *queryModel) drawHaving() { m.leastCost = []int{0, 3, 8, 14, 24}[m.IntN(5)] }
func (m *queryModel) drawTop()    { m.top = []int{0, 0, 1, 2}[m.IntN(4)] }

func (m *queryModel) drawRow(key string, since time.Time) queryRow {
	return queryRow{key: key, since: since, site: fmt.Sprint("s", m.IntN(4)), plan: fmt.Sprint("p", m.IntN(4)), price: 1 + m.IntN(3)}
}

func (m *queryModel) addDatedRows() {
	since := m.between(m.began, m.began.Add(18*time.Hour))
	m.meters = append(m.meters, m.drawRow(fmt.Sprint("d", m.IntN(queryDevices)), since))
	m.tariffs = append(m.tariffs, m.drawRow(fmt.Sprint("p", m.IntN(3)), since))
}

func (m *queryModel) between(from, to time.Time) time.Time {
	return from.Add(time.Duration(m.Float64() * float64(to.Sub(from)))).Truncate(time.Millisecond)
}

// change may change the spec or its tables.
func (m *queryModel) change() {
	switch m.IntN(9) {
	case 0, 1:
		m.drawHaving()
	case 2:
		m.drawTop()
	case 3:
		m.atStart = !m.atStart
	case 4:
		m.addDatedRows()
	case 5:
		edited := &m.meters[m.IntN(len(m.meters))]
		*edited = m.drawRow(edited.key, edited.since)
	case 6:
		m.tariffs[m.IntN(len(m.tariffs))].price++
	}
}

// text writes the tables into a folder, and returns the spec.
func (m *queryModel) text(t *testing.T, folder string) string {
	t.Helper()
	save := func(name string, rows []queryRow) string {
		text := "id,from,site,plan,price\n"
		for _, r := range rows {
			text += fmt.Sprintf("%s,%s,%s,%s,%d\n", r.key, r.since.Format(time.RFC3339Nano), r.site, r.plan, r.price)
		}
		// Each edition needs its own name, because testkit.Parsed loads the same text only once.
		path := filepath.Join(folder, fmt.Sprint(crc32.ChecksumIEEE([]byte(text)), name))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	text := "pipelines: {p: {start: earliest, window: {size: 1h, grace: 1s}, source: {topics: in, format: json"
	add := func(condition bool, then, otherwise string) {
		if condition {
			text += then
		} else {
			text += otherwise
		}
	}
	add(m.onlyKnown, ", where: meter.site != nil", "")
	text += fmt.Sprintf(", lookup: {meter: {file: %q, key: id, since: from}", save("meters.csv", m.meters))
	text += fmt.Sprintf(", tariff: {file: %q, key: {id: meter.plan}, since: from}}}", save("tariffs.csv", m.tariffs))
	text += ", aggregates: {cost: sum(x * tariff.price)"
	add(m.counts, ", used: increase(total)}", "}")
	add(m.bySite, ", group_by: meter.site", ", group_by: id")
	add(m.bySite && m.counts, ", series: id", "")
	add(m.rollup, ", rollups: [2h]", "")
	add(m.leastCost > 0, fmt.Sprint(", having: cost >= ", m.leastCost), "")
	if m.top > 0 {
		text += fmt.Sprint(", top: {n: ", m.top)
		add(m.cheapest, ", by: -cost}", ", by: count}")
	}
	text += ", sink: {topic: out, partitions: 1"
	add(m.atStart, ", time: start", "")
	return text + "}}}"
}

// newRecord notes a record, and returns its JSON. Each counter grows by 1 in a second.
func (m *queryModel) newRecord(device int, at time.Time) string {
	r := queryRecord{id: fmt.Sprint("d", device), at: at.Truncate(time.Millisecond), x: 1 + m.IntN(3)}
	m.records = append(m.records, r)
	slices.SortStableFunc(m.records, func(a, b queryRecord) int { return a.at.Compare(b.at) })
	return fmt.Sprintf(`{"id":%q,"x":%d,"total":%d}`, r.id, r.x, at.Unix())
}

func queryRowAt(rows []queryRow, key string, at time.Time) (found queryRow) {
	for _, r := range rows {
		if r.key == key && r.since.After(found.since) && !r.since.After(at) {
			found = r
		}
	}
	return found
}

// keyOf returns the key of a record's results, or "" if where leaves the record out.
func (m *queryModel) keyOf(r queryRecord) string {
	meter := queryRowAt(m.meters, r.id, r.at)
	switch {
	case meter.key == "" && m.onlyKnown:
		return ""
	case !m.bySite:
		return fmt.Sprintf("[%q]", r.id)
	case meter.key == "":
		return "[null]"
	}
	return fmt.Sprintf("[%q]", meter.site)
}

// recordsOf returns the records that a result has if it is written now.
func (m *queryModel) recordsOf(id world.Row) []queryRecord {
	return slices.DeleteFunc(slices.Clone(m.records), func(r queryRecord) bool {
		return r.at.Before(id.Start) || !r.at.Before(id.End) || m.keyOf(r) != id.Key
	})
}

// hasMiss reports whether a window has a record without a price. A meter that is missing has no tariff either.
func (m *queryModel) hasMiss(start time.Time, size time.Duration) bool {
	return slices.ContainsFunc(m.records, func(r queryRecord) bool {
		isCounted := r.at.Truncate(size).Equal(start) && m.keyOf(r) != ""
		plan := queryRowAt(m.meters, r.id, r.at).plan
		return isCounted && queryRowAt(m.tariffs, plan, r.at).key == ""
	})
}

// groupsOf returns the results of a window before having and top.
func (m *queryModel) groupsOf(start time.Time, size time.Duration) map[world.Row]queryResult {
	all := map[world.Row]queryResult{}
	totals := map[string]int64{}
	var warnings stream.Warnings
	if m.hasMiss(start, size) {
		warnings = stream.LookupMisses
	}
	for _, r := range m.records {
		before, hasBefore := totals[r.id]
		totals[r.id] = r.at.Unix()
		if !r.at.Truncate(size).Equal(start) {
			continue
		}
		meter := queryRowAt(m.meters, r.id, r.at)
		m.events.note("a lookup miss", meter.key == "")
		m.events.note("a dated row", meter.since.After(m.began))
		id := world.Row{Start: start, End: start.Add(size), Key: m.keyOf(r)}
		if id.Key == "" {
			continue
		}
		result := all[id]
		result.Time = float64(start.Unix())
		if !m.atStart {
			result.Time += size.Seconds() / 2
		}
		result.Warnings = warnings
		result.Count++
		result.Cost += float64(r.x * queryRowAt(m.tariffs, meter.plan, r.at).price)
		if m.counts && hasBefore {
			result.Used += float64(r.at.Unix() - before)
		}
		all[id] = result
	}
	return all
}

// choose applies having and top to the results of one window.
func (m *queryModel) choose(groups map[world.Row]queryResult) map[world.Row]queryResult {
	passed := maps.Clone(groups)
	maps.DeleteFunc(passed, func(_ world.Row, r queryResult) bool {
		lacksValue := r.Cost == 0 && (m.leastCost > 0 || m.top > 0 && m.cheapest)
		m.events.note("a result that is left out for a missing value", lacksValue)
		return lacksValue || r.Cost < float64(m.leastCost)
	})
	kept := maps.Clone(passed)
	maps.DeleteFunc(kept, func(_ world.Row, r queryResult) bool {
		ahead := 0
		for _, other := range passed {
			if m.cheapest && other.Cost < r.Cost || !m.cheapest && other.Count > r.Count {
				ahead++
			}
		}
		return m.top > 0 && ahead >= m.top
	})
	m.events.note("a window that loses all its results", len(groups) > 0 && len(kept) == 0)
	m.events.note("a window that top shortens", len(kept) < len(passed))
	m.events.note("a tie at the n-th place", m.top > 0 && len(kept) > m.top)
	return kept
}
