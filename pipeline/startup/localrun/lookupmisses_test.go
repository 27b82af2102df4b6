package localrun

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

const (
	// The table p has the key a with all cells, b without y, and c without any. The table q has only b and d.
	pricesAndOthers = "lookup: {p: {file: 0.csv, key: id}, q: {file: 1.csv, key: id}}, "
	prices          = "id,x,y,name,on,from|a,1,2,A,yes,2025-01-01|b,3,,B,no,2025-01-01|c,,N/A,,,"
	otherPrices     = "id,x,y,name|b,5,,QB|d,6,7,QD"
)

// withPrices runs a pipeline that has the lookups p and q, on both back ends.
func withPrices(t *testing.T, source, rest string, values []string, check func(*engine.Worker)) {
	t.Helper()
	text := fmt.Sprintf("source: {topics: a, format: json, %s}, window: 1h, rollups: [1d], %s", pricesAndOthers+source, rest)
	p := loadWithTables(t, text, prices, otherPrices)
	for _, vm := range []bool{false, true} {
		plan, err := planner.Compile(p, planner.Options{VM: vm})
		if err != nil {
			t.Fatalf("%s, %s: %v", source, rest, err)
		}
		_, w := joined(t, plan, values)
		check(w)
	}
}

func computing(aggregate string) string { return "aggregates: {v: '" + aggregate + "'}" }

func TestWhichMissesGiveWarnings(t *testing.T) {
	// want has "LOOKUP ROWS" for records without a row, and "LOOKUP.COLUMN ROWS" for empty cells.
	f := func(source, rest, want string, values ...string) {
		t.Helper()
		withPrices(t, source, rest, values, func(w *engine.Worker) {
			var got []string
			for _, m := range w.TakeMisses() {
				for _, lack := range m.Lacks {
					got = append(got, fmt.Sprint(strings.TrimSuffix(m.Lookup.Spec.Name+"."+lack.Column, "."), " ", lack.Rows))
				}
			}
			slices.Sort(got)
			if strings.Join(got, ", ") != want {
				t.Errorf("%s, %s: got %q, want %q", source, rest, got, want)
			}
		})
	}
	const a, b, c, d, e = `{"id":"a","n":1}`, `{"id":"b","n":0}`, `{"id":"c","n":1}`, `{"id":"d","n":1}`, `{"id":"e","n":1}`

	// An aggregate computes with an empty cell.
	for _, aggregate := range []string{
		"sum(n * p.x)", "mean(p.x)", "first(p.x) * 2", "last(number(p.x))", "sum(n * p.x) ?? 0", "count_if(n > p.x)",
		"sum(n > p.x ? 1 : 2)", "max_by(n, p.x)", "sum(n - p.x)", "sum(p.id != nil ? n * p.x : 0)", "sum((p.y ?? 1) * p.x)",
		"sum(q.x ?? p.x)", "sum((n > p.x ? 1 : nil) ?? 0)",
	} {
		f("", computing(aggregate), "p.x 1", a, b, c)
	}
	f("", computing("sum(n * p.x + n * p.y)"), "p.x 1, p.y 2", a, b, c)
	f("", computing("sum($time - p.from)"), "p.from 1", a, b, c)
	f("", computing("sum(w[*] * p.x)"), "p.x 1", `{"id":"a","w":[1]}`, `{"id":"c","w":[1,2]}`)
	f("derive: {unit: p.x, cost: n * unit}", computing("sum(cost)"), "p.x 2", a, "["+c+","+b+","+c+"]")
	f("derive: {cost: n * p.x}", "operations: [sum]", "p.x 1", a, c)
	f("fields: [p.x]", "operations: [sum]", "p.x 1", a, c)
	f("map: {n: m}", computing("sum(m * p.x)"), "p.x 1", a, c, `{"id":"c"}`)
	f("where: p.id != nil", computing("sum(n * p.x)"), "p.x 1", a, c, e)
	f("", computing("sum(n * p.x)"), "p 1, p.x 1", a, c, e)
	f("", computing("sum(n > 0 ? p.x : p.y)"), "p.x 1, p.y 1", a, b, c, `{"id":"b","n":1}`)

	// Other empty cells are normal.
	for _, aggregate := range []string{
		"sum(n * (p.x ?? 0))", "sum((n * p.x) ?? 0)", "sum(p.y ?? p.x ?? 0)", "sum(p.x != nil ? n * p.x : 0)", "count(p.x)",
		"count_distinct(p.name)", "last(p.name)", "last(p.x)", `count_if(p.name == "A")`, "count_if(p.on)", "sum(p.on ? n : 0)",
		"count_if(p.x == nil || n < p.x)", "count_if(n > 5 && n > p.x)", "sum(gpus * p.x)", "sum(p.x * p.y * gpus)",
		`sum(id == "c" ? nil : p.x)`,
	} {
		f("", computing(aggregate), "", a, b, c)
	}
	f("derive: {cost: n * p.x}", computing("sum(cost ?? 0)"), "", a, c)
	f("derive: {cost: n * p.x}", computing("sum(cost * gpus)"), "", a, c)
	f("derive: {big: n > p.x}", "group_by: [big, p.y], "+count, "", a, c)
	f("where: p.x != nil", computing("sum(n * p.x)"), "", a, c)
	f("where: n > p.x", count, "", a, c)
	f("where: n < 1", computing("sum(n * p.x)"), "", b, c)

	// A table is needed only where nothing else gives the value.
	byName := "group_by: name, " + count
	f(`derive: {name: 'p.name ?? q.name ?? "other"'}`, byName, "", a, b, c, d, e)
	f(`derive: {name: 'p.name ?? (q.name ?? "other")'}`, byName, "", a, b, c, d, e)
	f(`derive: {known: 'p.name ?? q.name', name: 'known ?? "other"'}`, byName, "", a, b, c, d, e)
	f("derive: {name: 'p.name ?? q.name'}", byName, "", a, b, d)
	f("derive: {name: 'p.name ?? q.name'}", byName, "q 2", a, b, c, d, e)
	f("derive: {name: 'own ?? p.name'}", byName, "p 1", `{"id":"e","own":"E"}`, e)
	f("", computing("sum(p.id != nil ? p.x : 0)"), "", a, e)
	f("", computing("sum((p.on ? 1 : n) ?? 0)"), "p 1", a, e)
	f("derive: {rate: 'p.on ? 1 : n'}", computing("sum(rate ?? 0)"), "p 1", a, e)
}

func TestEmptyCellsAreNamedAndCountedOnce(t *testing.T) {
	values := []string{`{"id":"a"}`, `{"id":"b"}`, `{"id":"c"}`, `{"id":"e"}`}
	withPrices(t, "", computing("sum(p.x + p.y)"), values, func(w *engine.Worker) {
		const want = `Lookup p found an empty cell in column y of 0.csv for 2 records, with keys such as "b" (line 3), "c" (line 4).`
		if got := fmt.Sprint(w.FinalSymptoms()); !strings.Contains(got, want) {
			t.Errorf("got %s\nwant %s", got, want)
		}
		if misses := w.TakeMisses(); len(misses) != 1 || misses[0].Rows != 3 {
			t.Errorf("got the misses %+v, want 3 of one lookup", misses)
		}
	})
}

func TestTablesThatMatchNothing(t *testing.T) {
	f := func(source, rest, want string, values []string) {
		t.Helper()
		withPrices(t, source, rest, values, func(w *engine.Worker) {
			var got []string
			for _, found := range w.FinalSymptoms() {
				if found.Code == finding.LookupUnmatched {
					got = append(got, strings.Fields(found.Message)[1])
				}
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s, %s: got %q, want %q", source, rest, got, want)
			}
		})
	}
	many := func(id string) []string { return slices.Repeat([]string{`{"id":` + id + `,"n":1}`}, 100) }
	unknown := many(`"e"`)
	withDefault := computing("sum(p.x ?? 0)")
	f("", withDefault, "p", unknown)
	f("", computing("sum(p.x)"), "p", unknown)
	f(`derive: {known: p.name, name: 'known ?? "internet"'}`, "group_by: name, "+count, "p", unknown)
	f("where: p.id != nil", count, "p", unknown)
	f("", withDefault, "", unknown[1:])
	f("", withDefault, "", append(many(`"e"`), `{"id":"c"}`))
	f("", withDefault, "", many("null"))
	f("where: n > 1", withDefault, "", unknown)

	// Tables of exceptions may match nothing.
	f("where: p.id == nil", count, "", unknown)
	f("", computing("sum(p.x != nil ? p.x : 0)"), "", unknown)
	f("", computing("sum(n ?? p.x)"), "", unknown)
	chain := computing("sum(p.x ?? q.x ?? 0)")
	f("", chain, "", many(`"a"`))
	f("", chain, "", many(`"d"`))
	f("", chain, "q", unknown)
	f("", chain, "", append(many(`"e"`), `{"id":"a"}`))
}

func TestTableWhoseRowsApplyLaterHasMatched(t *testing.T) {
	plan, err := compileLookup(t, chained, computing("sum(t.price ?? 0)"))
	if err != nil {
		t.Fatal(err)
	}
	_, w := joined(t, plan, slices.Repeat([]string{`{"id":"007"}`}, 100))
	if got := w.FinalSymptoms(); got != nil {
		t.Errorf("got %v, want no warning", got)
	}
}

func TestWrongWaysToPriceACounter(t *testing.T) {
	const hourly = "id,from,price|a,2026-01-01 00:00,1|a,2026-01-01 01:00,2"
	const monthly = "id,from,price|a,,1|a,2026-02-01,2|a,2026-03-01,3"
	f := func(key, rest, table, want string) {
		t.Helper()
		plan, err := compileLookup(t, "lookup: {spot: {file: 0.csv, "+key+"since: from}}", "rollups: [1mo], "+rest, table)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(plan.PriceWarnings())
		}
		if !strings.Contains(got, want) || strings.Contains(got, "examples/spot-prices") == (want == "[]") {
			t.Errorf("%s:\ngot  %s\nwant %s", rest, got, want)
		}
	}
	f("", computing("increase(kwh) * spot.price"), hourly, "spot.price is a column of a lookup table")
	f("", computing("sum(increase(kwh)) * spot.price"), hourly, "spot.price is a column of a lookup table")
	f("", computing("increase(kwh) * mean(spot.price)"), hourly, "ignores when the growth happened")
	f("", computing("increase(kwh * spot.price)"), hourly, "the jump counts as growth")
	f("", "group_by: spot.price, "+computing("increase(kwh)"), hourly, "the next period's row")
	f("key: id, ", "group_by: spot.price, "+computing("increase(kwh)"), hourly, "depends on id")
	f("key: id, ", "group_by: [id, spot.price], "+computing("increase(kwh) * last(spot.price)"), hourly, "the next period's row")

	f("", computing("sum(kwh * spot.price)"), hourly, "[]")
	f("", computing("increase_if(kwh, spot.price > 1)"), hourly, "[]")
	f("", "aggregates: {kwh: increase(kwh), price: mean(spot.price)}", hourly, "[]")
	f("", computing("increase(kwh) * last(spot.price)"), monthly, "[]")
}

// With an offset, a reading on the hour is in the window of the past hour, but finds the price of the next one.
func TestOffsetDoesNotRepairHourlyPrices(t *testing.T) {
	table := filepath.Join(t.TempDir(), "spot.csv")
	if err := os.WriteFile(table, []byte("from,price\n2026-01-01 00:00,1\n2026-01-01 01:00,2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	plan := testkit.Parsed(t, fmt.Sprintf(`pipelines: {p: {source: {topics: a, format: json, lookup: {spot: {file: %q, since: from}}},
  window: {size: 1h, offset: 1m}, aggregates: {cost: increase(kwh) * mean(spot.price)}}}`, table))
	if got := fmt.Sprint(plan.PriceWarnings()); !strings.Contains(got, "examples/spot-prices") {
		t.Errorf("the warnings are %s", got)
	}
}

func TestLookupWithoutKey(t *testing.T) {
	const source = "time: at, lookup: {spot: {file: 0.csv, since: from}}"
	const table = "from,price|2025-12-31 23:30Z,|2025-12-31 23:10Z,2|2025-12-31 23:20Z,3"
	plan, err := compileLookup(t, source, computing("sum(spot.price)"), table)
	if err != nil {
		t.Fatal(err)
	}
	var values []string
	for _, minute := range []int{9, 10, 19, 20, 30} {
		values = append(values, fmt.Sprintf(`{"at":"2025-12-31T23:%02d:00Z"}`, minute))
	}
	results, w := joined(t, plan, values)
	got := fmt.Sprint(results, w.FinalSymptoms())
	for _, want := range []string{"[5 7]", "no row in 0.csv for 1 record, from before its first from.", "price of 0.csv for 1 record, on line 2."} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s\nwant %s", got, want)
		}
	}

	_, err = compileLookup(t, source, computing("sum(spot.price)"), "from,plan,price|2026-01-01,a,1|2026-01-01,b,2")
	want := `the table has the same from on both line 2 and line 3, where column price has "1" and "2". Remove one of the rows, or set key`
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v\nwant %s", err, want)
	}
}
