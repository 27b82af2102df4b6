package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file takes April 2024 through edits of its lookup tables. The test keeps its own books, and changes an entry only
// if plan has announced that its window is computed again.

const billsSpec = `
pipelines:
  bills:
    source:
      topics: a
      format: json
      lookup:
        meter: {file: meters.csv, key: device}
        tariff: {file: tariffs.csv, key: plan, since: from}
    group_by: meter.site
    series: device
    window: 1d
    rollups: [1mo]
    aggregates: {cost: sum(kwh * tariff.price), used: increase(total)}
    sink: {topic: bills, config: {retention.ms: -1}}
`

// billTables is the content of both tables.
type billTables struct {
	sites  map[string]string // by device
	prices map[int]float64   // by the day of April from which they apply
	remark string            // in a column that the spec does not use
}

func firstBillTables() billTables {
	return billTables{sites: map[string]string{"m1": "A", "m2": "A", "m3": "B"}, prices: map[int]float64{1: 2}}
}

// specWith writes a spec into a new folder, with the tables beside it.
func (s *stage) specWith(text string, tables billTables) string {
	s.t.Helper()
	files := map[string]string{"meters.csv": "device,site,factor,remark\n", "tariffs.csv": "plan,from,price\n"}
	for device, site := range tables.sites {
		files["meters.csv"] += fmt.Sprintf("%s,%s,1,%s\n", device, site, tables.remark)
	}
	for day, price := range tables.prices {
		files["tariffs.csv"] += fmt.Sprintf("basic,2024-04-%02d,%v\n", day, price)
	}
	path := s.spec(text)
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte(content), 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
	return path
}

// billEntry is a record, with the site and the price that it has in each sink.
type billEntry struct {
	at     time.Time
	device string
	kwh    float64
	site   map[string]string
	price  map[string]float64
}

func (e *billEntry) book(sink string, tables billTables) {
	e.site[sink] = tables.sites[e.device]
	for day := 1; day <= e.at.Day(); day++ {
		if price, ok := tables.prices[day]; ok {
			e.price[sink] = price
		}
	}
}

type billBooks struct {
	*stage
	entries []*billEntry
	totals  map[string]float64 // the reading of each meter
	next    time.Time
}

func newBillBooks(t *testing.T) *billBooks {
	t.Helper()
	return &billBooks{stage: aprilStage(t), totals: map[string]float64{}, next: time.Date(2024, 4, 1, 0, 10, 0, 0, time.UTC)}
}

// writeUntil lets four meters report every half hour. The first record of each has used nothing.
func (b *billBooks) writeUntil(day, hour int, tables billTables) {
	var records []*kgo.Record
	for ; b.next.Before(time.Date(2024, 4, day, hour, 0, 0, 0, time.UTC)); b.next = b.next.Add(30 * time.Minute) {
		for _, device := range []string{"m1", "m2", "m3", "m4"} {
			e := &billEntry{at: b.next, device: device, site: map[string]string{}, price: map[string]float64{}}
			if _, known := b.totals[device]; known {
				e.kwh = float64(1 + len(b.entries)%7)
			}
			b.totals[device] += e.kwh
			e.book("bills", tables)
			e.book("bills-1mo", tables)
			b.entries = append(b.entries, e)
			value := fmt.Appendf(nil, `{"device": %q, "plan": "basic", "kwh": %v, "total": %v}`, device, e.kwh, 5000+b.totals[device])
			records = append(records, &kgo.Record{Topic: "a", Timestamp: e.at, Value: value})
		}
	}
	b.produce(records...)
}

func (b *billBooks) keepTwoDays() {
	var first kadm.Offsets
	first.AddOffset("a", 0, int64(len(b.entries)-2*48*4), -1)
	if _, err := b.admin.DeleteRecords(b.context(), first); err != nil {
		b.t.Fatal(err)
	}
}

// rebook gives the entries of a sink from a day on the values of new tables.
func (b *billBooks) rebook(sink string, day int, tables billTables) {
	for _, e := range b.entries {
		if e.at.Day() >= day {
			e.book(sink, tables)
		}
	}
}

// audit compares a sink with the books, in which each kWh is at exactly one site. layout tells the windows apart.
func (b *billBooks) audit(sink, layout string) {
	b.t.Helper()
	want := map[string]float64{}
	for _, e := range b.entries {
		name := e.at.Format(layout) + " at " + e.site[sink]
		want["cost of "+name] += e.kwh * e.price[sink]
		want["use of "+name] += e.kwh
	}
	got := map[string]float64{}
	for _, r := range b.records(sink) {
		var result struct {
			Site       string `json:"meter_site"`
			Cost, Used float64
		}
		if err := json.Unmarshal(r.Value, &result); err != nil {
			b.t.Fatal(err)
		}
		name := r.Timestamp.UTC().Format(layout) + " at " + result.Site
		got["cost of "+name] += result.Cost
		got["use of "+name] += result.Used
	}
	if !maps.Equal(got, want) {
		b.t.Errorf("%s has\n%v, want\n%v", sink, got, want)
	}
}

var billEdits = []struct {
	name string
	day  int
	edit func(*billTables)
	rows string // what --base shows
	free bool   // it concerns no record that has been read
}{
	{"a new key", 5, func(t *billTables) { t.sites["m4"] = "C" }, `1 added ("m4"), 0 changed, 0 removed`, false},
	{"a new dated price", 8, func(t *billTables) { t.prices[9] = 3 }, "0 removed; no record before 2024-04-09T00:00:00Z", true},
	{"a changed price", 12, func(t *billTables) { t.prices[9] = 5 }, `0 added, 1 changed ("basic"), 0 removed`, false},
	{"a meter moves", 16, func(t *billTables) { t.sites["m1"] = "B" }, `1 changed ("m1")`, false},
	{"it moves back", 20, func(t *billTables) { t.sites["m1"] = "A" }, `1 changed ("m1")`, false},
	{"an unused column", 23, func(t *billTables) { t.remark = "checked" }, "4 changed", true},
	{"a removed key", 26, func(t *billTables) { delete(t.sites, "m2") }, `0 changed, 1 removed ("m2")`, false},
}

func TestTableEditsInMidMonth(t *testing.T) {
	t.Parallel()
	t.Run("the source keeps two days", func(t *testing.T) { editThroughApril(t, true) })
	t.Run("the source keeps everything", func(t *testing.T) { editThroughApril(t, false) })
}

func editThroughApril(t *testing.T, expires bool) {
	t.Parallel()
	b := newBillBooks(t)
	m := meters{stage: b.stage}
	tables := firstBillTables()
	path := b.specWith(billsSpec, tables)
	for _, e := range billEdits {
		b.writeUntil(e.day, 12, tables)
		b.must("run", "-f", path, "--until-end")
		if expires {
			b.keepTwoDays()
		}
		base := path
		e.edit(&tables)
		path = b.specWith(billsSpec, tables)

		planned := b.planned("-f", path, "--base", base)["bills"]
		today := fmt.Sprintf("1d window from 2024-04-%02d to 2024-04-%02d UTC", e.day, e.day+1)
		if strings.Contains(planned.text, today+" is computed again") {
			b.rebook("bills", e.day, tables)
		}
		if strings.Contains(planned.text, april+" is computed again") {
			b.rebook("bills-1mo", 1, tables)
		}

		const differs = "can differ from the sum of the 1d windows"
		codes := ""
		says := []string{today + " is computed again", april + " is computed again", differs}
		if e.free {
			says = []string{april + " continues", "changes nothing for the records that have been read"}
		} else if expires {
			codes = "windows-old-table"
			says[1] = april + " continues with the edited lookup table"
			says = append(says, "That snapshot was saved at 20", "has all records that have been read")
		}
		if _, known := tables.sites["m2"]; !known {
			codes = strings.TrimSpace("lookup-misses " + codes)
		}
		alone := b.planned("-f", path)["bills"] // With a base, recent records can also give values-changed.
		withBase := strings.Fields(strings.Replace(planned.codes, "values-changed", "", 1))
		if alone.codes != codes || strings.Join(withBase, " ") != codes {
			t.Errorf("%s: plan finds %q, and %q with a base, want %q\n%s", e.name, alone.codes, planned.codes, codes, planned.text)
		}
		m.says(planned.text, append(says, e.rows)...)
		says = append(says, "differs in the rows of a lookup table")
		m.says(alone.text, says...)
		m.says(b.must("run", "-f", path, "--until-end").stderr, says...)
	}
	b.writeUntil(31, 0, tables)
	b.must("run", "-f", path, "--until-end", "--close-open")
	b.audit("bills", time.DateOnly)
	b.audit("bills-1mo", "January")
}

func TestWarningsOfATableEdit(t *testing.T) {
	t.Parallel()
	f := func(name, from, to, codes, says string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBillBooks(t)
			m := meters{stage: b.stage}
			text := strings.Replace(billsSpec, from, to, 1)
			tables := firstBillTables()
			base := b.specWith(text, tables)
			b.writeUntil(5, 12, tables)
			b.must("run", "-f", base, "--until-end")
			tables.sites["m1"] = "B"
			tables.sites["m4"] = "C"
			path := b.specWith(text, tables)
			if planned := b.planned("-f", path)["bills"]; planned.codes != codes {
				t.Errorf("plan finds %q, want %q\n%s", planned.codes, codes, planned.text)
			}
			m.says(b.planned("-f", path, "--base", base, "--offline")["bills"].text, says)
			m.says(b.must("run", "-f", path, "--until-end").stderr, says)
		})
	}
	f("where", "format: json", "format: json\n      where: meter.site == 'A'", "table-shifts-series", "which series pass where")
	f("factor", "increase(total)", "increase(total * meter.factor)", "table-shifts-series", "the jump counts as growth")
	f("max_replay", "window: 1d", "window: 1d\n    max_replay: 400", "windows-old-table", "keep the values of the old table")
	f("revise", "    series: device\n    window: 1d\n    rollups: [1mo]\n    aggregates: {cost: sum(kwh * tariff.price), used: increase(total)}",
		"    window: 1d\n    updates: {revise: 12h}\n    aggregates: {cost: sum(kwh * tariff.price)}", "table-ends-revisions", "even if it only adds keys")
}

// The days up to 5 April are written, and that day has been read up to noon.
func TestPlanNamesEditsThatReachRevisableWindows(t *testing.T) {
	t.Parallel()
	b := newBillBooks(t)
	m := meters{stage: b.stage}
	revising := func(period string) string {
		return strings.NewReplacer("series: device", "updates: {revise: "+period+"}", "rollups: [1mo]", "",
			", used: increase(total)", "").Replace(billsSpec)
	}
	tables := firstBillTables()
	tables.sites["m4"] = "C"
	base := b.specWith(revising("36500d"), tables)
	b.writeUntil(5, 12, tables)
	b.must("run", "-f", base, "--until-end")

	withPriceFrom := func(day int, period string) string {
		tables.prices = map[int]float64{1: 2, day: 3}
		return b.specWith(revising(period), tables)
	}
	backdated := withPriceFrom(4, "36500d")
	planned := b.planned("-f", backdated)["bills"]
	m.says(planned.text, "lookup table tariff is backdated", "to 2024-04-05 UTC, which can still be revised")
	if strings.Contains(planned.codes, "table-ends-revisions") {
		t.Errorf("an edit of a dated table is said to end revisions:\n%s", planned.text)
	}
	m.says(b.planned("-f", backdated, "--base", base, "--offline")["bills"].text, "can affect the 1d windows from 2024-04-04 to")

	for name, path := range map[string]string{
		"the open day":             withPriceFrom(5, "36500d"),
		"a future day":             withPriceFrom(6, "36500d"),
		"days that are long final": withPriceFrom(4, "2d"),
	} {
		if text := b.planned("-f", path)["bills"].text; strings.Contains(text, "backdated") {
			t.Errorf("an edit of %s is called backdated:\n%s", name, text)
		}
	}

	respelled := b.specWith(revising("36500d"), tables)
	err := os.WriteFile(filepath.Join(filepath.Dir(respelled), "tariffs.csv"), []byte("plan,from,price\nbasic,2024-04-01,$2.00\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	m.says(b.planned("-f", respelled, "--base", base)["bills"].text,
		"0 added, 0 changed, 0 removed", "changes nothing for the records that have been read")
}

func TestSeriesThatCannotBeFollowedAreRefused(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	m := meters{stage: s}
	f := func(says string, replacements ...string) {
		t.Helper()
		path := s.specWith(strings.NewReplacer(replacements...).Replace(billsSpec), firstBillTables())
		o := s.run("plan", "--offline", "-f", path)
		m.says(o.stdout+o.stderr, says)
	}
	f("depends on device", "series: device", "")
	f("[channel, device]", "series: device", "series: channel")
	f("depends on plan", "group_by: meter.site", "group_by: tariff.price")
	f("0 errors", "group_by: meter.site", "group_by: tariff.price", "key: plan", "key: {plan: meter.site}")
	f("0 errors", "group_by: meter.site", "group_by: [device, meter.site]", "series: device", "")
	f("0 errors", "key: device", "key: {device: tags.id}", "series: device", "series: tags.*")
	f("where cannot use the lookup tariff", "format: json", "format: json\n      where: tariff.price > 0")
	f("would count it in both", "meter.site", "tariff.price", "window: 1d", "window: {session: 1h}", "rollups: [1mo]", "")
	f("table-shifts-series", "increase(total)", "increase(total * tariff.price)")
}

// The price is the group here, so all meters move on 3 April and return on 5 April.
func TestBackfillFollowsMetersThatMove(t *testing.T) {
	t.Parallel()
	b := newBillBooks(t)
	tables := firstBillTables()
	tables.prices = map[int]float64{1: 2, 3: 7, 5: 2}
	text := strings.NewReplacer("group_by: meter.site", "group_by: tariff.price", "series: device", "series: [device, plan]",
		"rollups: [1mo]", "baseline: zero", "cost:", "held: integral(kwh), cost:", "window: 1d", "window: {size: 1d, empty: true}").Replace(billsSpec)
	path := b.specWith(text, tables)
	b.writeUntil(9, 12, tables)
	b.must("run", "-f", path, "--until-end")
	live := b.valuesIn("bills")
	for day := 1; day < 9; day++ {
		from := time.Date(2024, 4, day, 0, 0, 0, 0, time.UTC)
		o := b.must("backfill", "-f", path, "--overwrite", "--from", from.Format(time.RFC3339), "--to", from.Add(oneDay).Format(time.RFC3339))
		if strings.Contains(o.stdout, " 0 already present") || !strings.Contains(o.stdout, "already present") {
			t.Errorf("the backfill of day %d has not computed the results of the worker:\n%s", day, o.stdout)
		}
	}
	if all := b.valuesIn("bills"); all != live {
		t.Errorf("after the backfills, the sink has\n%s\nwant only the results of the worker:\n%s", all, live)
	}
}
