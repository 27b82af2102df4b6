package localrun

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// naiveJoin scans rows that begin with a key and end with their start, in seconds of ten digits.
func naiveJoin(rows [][]string, at int64, key ...string) (found []string) {
	for _, row := range rows {
		last := len(row) - 1
		matches := slices.Equal(row[:len(key)], key) && !slices.Contains(key, "")
		if matches && row[last] <= fmt.Sprint(at) && (found == nil || row[last] > found[last]) {
			found = row
		}
	}
	return found
}

// TestLookupAgainstNaiveJoin chains two random tables, of which the second has a key of two columns and dated rows.
func TestLookupAgainstNaiveJoin(t *testing.T) {
	p := loadWithTables(t, "source: {topics: a, format: json, time: at, where: x > 0, lookup: {m: {file: 0.csv, key: id}, "+
		"t: {file: 1.csv, key: {plan: m.plan, zone: zone}, since: from}}}, window: 1h, rollups: [1d], group_by: m.plan, "+
		"aggregates: {cost: 'sum(x * (t.price ?? 0))'}", "id,plan|1,1", "plan,zone,price,from|1,1,1,")
	for seed := range testsize.Seeds(30, 1000) {
		r := rand.New(rand.NewPCG(uint64(seed), 57))
		ids := []any{"", "a b", "ä", true, 1.5}
		for i := range 1 << r.IntN(8) {
			ids = append(ids, -i, fmt.Sprint("0", i), int64(1)<<60+int64(i), strconv.Itoa(i+1))
		}
		parts := []string{"", "1", "11", "111"}
		var meters, tariffs [][]string
		for _, i := range r.Perm(len(ids))[r.IntN(len(ids)):] {
			meters = append(meters, []string{fmt.Sprint(ids[i]), parts[r.IntN(4)], ""})
		}
		for _, i := range r.Perm(160)[:1+r.IntN(100)] {
			tariffs = append(tariffs, []string{parts[i%4], parts[i/4%4], strconv.Itoa(r.IntN(50)), fmt.Sprint(now.Unix() + int64(i/16*2))})
		}
		p.Sources[0].Lookups[0].Table = lookup.Of("0.csv", []string{"id", "plan", "from"}, meters...)
		p.Sources[0].Lookups[1].Table = lookup.Of("1.csv", []string{"plan", "zone", "price", "from"}, tariffs...)

		counts := map[string]int{}
		costs := map[string]float64{}
		misses := map[string]int64{}
		draw := func() map[string]any {
			id := ids[r.IntN(len(ids))]
			zone := parts[r.IntN(4)]
			at := now.Unix() + r.Int64N(22)
			x := r.IntN(5)
			row := map[string]any{"id": id, "zone": zone, "at": at, "x": x}
			if x == 0 {
				return row
			}
			meter := naiveJoin(meters, at, fmt.Sprint(id))
			if meter == nil {
				misses["m"]++
				meter = []string{"", ""}
			}
			group := "[null]"
			if meter[1] != "" {
				group = fmt.Sprintf("[%q]", meter[1])
			}
			counts[group]++
			if tariff := naiveJoin(tariffs, at, meter[1], zone); tariff != nil {
				price, _ := strconv.Atoi(tariff[2])
				costs[group] += float64(x * price)
			} else {
				misses["t"]++
			}
			return row
		}
		var values, want []string
		for range 1 + r.IntN(1<<(4+seed%10)) {
			var value any = draw()
			if seed%3 == 0 && r.IntN(2) == 0 {
				value = []any{value, draw(), draw()}
			}
			text, _ := json.Marshal(value)
			values = append(values, string(text))
		}
		for _, group := range slices.Sorted(maps.Keys(counts)) {
			want = append(want, fmt.Sprintf("%s %d %v", group, counts[group], costs[group]))
		}

		plan, err := planner.Compile(p, planner.Options{VM: r.IntN(4) == 0})
		if err != nil {
			t.Fatal(seed, err)
		}
		got, w := joined(t, plan, values)
		gotMisses := map[string]int64{}
		for _, m := range w.TakeMisses() {
			gotMisses[m.Lookup.Spec.Name] = m.Rows
		}
		if !slices.Equal(got, want) || !maps.Equal(gotMisses, misses) {
			t.Fatalf("seed %d:\ngot  %q %v\nwant %q %v", seed, got, gotMisses, want, misses)
		}
	}
}
