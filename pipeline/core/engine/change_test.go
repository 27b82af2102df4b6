package engine_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// These tests change the spec in the middle of a window whose records are gone from the source.

// versions have the same rows. Any of them can follow any other.
var versions = []string{
	"aggregates: {m: max(a)}",
	"aggregates: {k: 'max( a ) / 1000', n: 'min(a) ?? 7', s: sum(b)}",
	"operations: [max]",
	"operations: [sum, count_distinct, max], aggregates: {m: min(a)}",
	"operations: [median, sum], aggregates: {l: last(s), c: count(b)}",
	"fields: [a, b]; operations: [sum], aggregates: {d: count_distinct(a), by: 'max_by(s, a)'}",
	"derive: {twice: a * 2}; aggregates: {t: sum(twice), m: max(a)}",
	"derive: {unused: b + 1, half: a, double: half * 2}; operations: [sum], aggregates: {t: sum(double), u: max(a * 2)}",
	"map: {a: x}; operations: [max], aggregates: {m: max(x), t: sum(x*2), c: 'corr(x, b)'}",
	"map: {a: b, b: a}; aggregates: {m: max(a), c: 'corr(b, a)', d: count_distinct(s)}",
	"aggregates: {i: increase(a), d: delta(b), m: max(a)}",
	"derive: {y: a}; aggregates: {d: delta(y), w: integral(b)}",
}

// versioned returns the spec of a version with a window.
func versioned(version, window string) string {
	if !strings.Contains(version, ";") {
		return window + ", " + version
	}
	return strings.Replace(version, ";", "; "+window+", ", 1)
}

// named is what the starts of a worker have said to lack, by the end of the last window that lacks it.
type named map[string]int64

func (n named) add(positions []checkpoint.Position) {
	for _, pos := range positions {
		for _, result := range pos.Lacks.Results {
			n[result] = max(n[result], pos.Lacks.Through)
		}
	}
}

func (n named) has(result string, middle int64) bool {
	for pattern, through := range n {
		if ok, _ := path.Match(pattern, result); ok && middle < through {
			return true
		}
	}
	return false
}

func alike(a, b any) bool {
	x, isNumber := a.(float64)
	y, _ := b.(float64)
	return a == b || isNumber && b != nil && math.Abs(x-y) <= 1e-9*math.Abs(y)
}

// Each value equals that of a worker which has always had the last version, or it is missing and was named.
func TestOpenWindowsContinueAcrossChanges(t *testing.T) {
	compared, missing := 0, 0
	for seed := range uint64(testsize.Seeds(25, 1000)) {
		rng := rand.New(rand.NewPCG(seed, 0))
		window := []string{"window: 2h, group_by: g", "window: {size: 2h, advance: 1h}, min_sample_size: 4, small_sample: first_value"}[rng.IntN(2)]
		specs := make([]string, 2+rng.IntN(2))
		for i := range specs {
			specs[i] = versioned(versions[rng.IntN(len(versions))], window)
		}
		last := specs[len(specs)-1]
		calm, changed, said := newRig(t, longPlan(t, last)), newRig(t, longPlan(t, specs[0])), named{}
		calm.raw, changed.raw, changed.keep = true, true, true
		otherFields := slices.ContainsFunc(specs, func(s string) bool { return strings.Contains(s, "fields") != strings.Contains(last, "fields") })
		before := 0 // results of earlier versions
		for round := range uint64(14) {
			calm.round(rand.New(rand.NewPCG(seed, round+1)))
			changed.round(rand.New(rand.NewPCG(seed, round+1)))
			if next := int(round) / 2; round%2 == 0 && next > 0 && next < len(specs) {
				changed.plan, before = longPlan(t, specs[next]), len(changed.results)
			} else if rng.IntN(3) > 0 {
				continue
			}
			changed.must(changed.restart(false))
			said.add(changed.located)
		}
		calm.finish()
		changed.finish()
		if len(calm.results) != len(changed.results) {
			t.Fatalf("seed %d: %d results, want %d", seed, len(changed.results), len(calm.results))
		}
		for i := before; i < len(calm.results); i++ {
			for name, want := range calm.results[i] {
				got, middle := changed.results[i][name], timeOf(calm.results[i])
				switch follows := strings.Contains(last, "delta(") && slices.Contains([]string{"i", "d", "w"}, name); {
				case alike(got, want):
					compared++
				case got == nil && said.has(name, middle):
					missing++
				case got == nil && (want == nil || want == 0.0): // of a field that it has not met
				case otherFields && strings.Contains(name, "_"), follows && middle > epoch+2*60*minute: // mixed; after a baseline
				default:
					t.Fatalf("seed %d, %q: %s is %v, want %v; named are %v\n%v", seed, specs, name, got, want, said, calm.results[i])
				}
			}
		}
	}
	if compared < 1000 || missing < 100 {
		t.Errorf("only %d values were compared, and %d were missing", compared, missing)
	}
}

func timeOf(result map[string]any) int64 { return int64(result["time"].(float64) * 1e9) }

func TestWhatAChangeCosts(t *testing.T) {
	const window = "window: 1d, group_by: g, "
	const base = "derive: {twice: a * 2}, where: twice != 4; " + window + "aggregates: {m: max(a), i: increase(twice)}"
	for _, c := range []struct {
		from, to string
		keep     bool
		want     string
	}{
		{"max(a)", "max( a )", false, "continued"},
		{"{m: max(a), i: increase(twice)}", "{up: increase(a*2), most: max(a) / 1000}", false, "continued"},
		{"m: max(a), ", "", false, "continued"},
		{"twice != 4", "(a * 2) != 4", false, "continued"},
		{"derive: {", "derive: {unused: b + 1, ", false, "continued"},
		{"window: 1d", "window: {size: 1d, empty: true}, max_samples: 1000000, max_replay: 1000", false, "continued"},
		{"m: max(a)", "m: min(a), n: mean(a), k: 'sum(b) ?? 0'", false, "continued [k n]"},
		{"group_by: g", "group_by: g, operations: [max]", false, "continued [max_*]"},
		{"group_by: g", "group_by: g, max_groups: 77", false, "old limits"},
		{"group_by: g", "group_by: g, max_gap: 1h", false, "old limits"},
		{"!= 4", "!= 6", false, "use --keep-open-windows once"},
		{"!= 4", "!= 6", true, "mixed"},
		{"a * 2", "a * 3", true, "mixed [i]"},
		{"where:", "fields: a, where:", true, "mixed"},
		{"2}, where: twice != 4; window: 1d, group_by: g", "2, h: g}, where: twice != 4; window: 1d, group_by: h", true, "mixed"}, // g would get operations
		{"group_by: g", "group_by: s", true, "keep the old version, or use --accept-offsets"},
		{"1d", "12h", true, "keep the old version, or use --accept-offsets"},
	} {
		r := newRig(t, longPlan(t, base))
		for round := range uint64(3) {
			r.round(rand.New(rand.NewPCG(1, round)))
		}
		r.plan, r.keep = longPlan(t, strings.Replace(base, c.from, c.to, 1)), c.keep
		if err := r.restart(false); err != nil {
			if !strings.Contains(err.Error(), c.want) || !strings.Contains(c.want, "--") {
				t.Errorf("%s for %s: %v, want %s", c.to, c.from, err, c.want)
			}
			continue
		}
		pos := r.located[0]
		got := map[checkpoint.Outcome]string{checkpoint.Continued: "continued", checkpoint.OldLimits: "old limits", checkpoint.Mixed: "mixed"}[pos.Takeover.Outcome]
		if pos.Lacks.Results != nil {
			got += fmt.Sprint(" ", pos.Lacks.Results)
		}
		if got != c.want || pos.Snapshot == nil {
			t.Errorf("%s for %s: %s, want %s", c.to, c.from, got, c.want)
		}
		r.round(rand.New(rand.NewPCG(1, 5)))
		if r.keep = false; r.restart(false) != nil || r.located[0].Takeover != nil {
			t.Errorf("%s for %s: the next start does not just continue", c.to, c.from)
		}
	}
}

// The last sample before a window is from another version of the spec.
func TestSeriesContinueAcrossChanges(t *testing.T) {
	const window = "window: 1h, group_by: g, "
	for _, specs := range [][2]string{
		{window + "aggregates: {i: increase(a)}", "derive: {unrelated: b * 2}; " + window + "aggregates: {i: increase(a)}"},
		{"derive: {x: a * 8}; " + window + "aggregates: {i: delta(x)}", "derive: {x: b, bits: a*8}; " + window + "aggregates: {i: delta(bits)}"},
		{"derive: {x: a * 8}; " + window + "operations: [integral]", "derive: {y: a * 8}, map: {b: z}; " + window + "operations: [integral]"},
		{"fields: [a, b]; " + window + "operations: [increase]", "fields: [a, b]; " + window + "aggregates: {i: increase(a)}"},
	} {
		calm, changed := newRig(t, longPlan(t, specs[1])), newRig(t, longPlan(t, specs[0]))
		for round := range uint64(20) {
			calm.round(rand.New(rand.NewPCG(1, round)))
			if changed.round(rand.New(rand.NewPCG(1, round))); round == 8 {
				changed.plan, changed.results, calm.results = calm.plan, nil, nil
			}
			changed.must(changed.restart(false))
		}
		calm.finish()
		changed.finish()
		changed.compare(specs[1], calm)
	}
}

// A counter has dropped the samples between which no gap was longer than the old max_gap. A lower one would take
// the stretches between those that are left for gaps.
func TestALowerMaxGapAppliesFromTheNextWindow(t *testing.T) {
	const spec = "derive: {up: at / 1000}; window: 1d, aggregates: {d: delta(up)}"
	calm, changed := newRig(t, longPlan(t, spec)), newRig(t, longPlan(t, spec))
	for round := range uint64(11) {
		for _, r := range []*rig{calm, changed} {
			for range 3 { // enough records for samples to be dropped
				r.round(rand.New(rand.NewPCG(1, round)))
				r.now -= 10 * minute
			}
			r.now += 10 * minute
		}
		if round >= 8 {
			changed.plan = longPlan(t, spec+", max_gap: 30m")
			changed.must(changed.restart(false))
		}
	}
	calm.finish()
	changed.finish()
	changed.compare("max_gap: 30m", calm)
}

// An upgrade can bring time zone data by which the open month has begun an hour earlier or later.
func TestOpenMonthWhoseStartMoves(t *testing.T) {
	in := func(zone string) *planner.Plan {
		return longPlan(t, "window: {size: 1mo, timezone: America/"+zone+"}, group_by: g, aggregates: {s: max(a), d: delta(b)}")
	}
	for _, zone := range []string{"Denver", "Anchorage"} {
		calm, moved := newRig(t, in("Los_Angeles")), newRig(t, in("Los_Angeles"))
		for round := range uint64(7) {
			for _, r := range []*rig{calm, moved} {
				if round == 2 {
					r.now += 20 * 24 * 60 * minute // November is written, and December begins
				}
				r.round(rand.New(rand.NewPCG(1, round)))
			}
			if round >= 3 {
				moved.plan = in("Los_Angeles")
				moved.plan.Windows = in(zone).Windows
				moved.must(moved.restart(false))
			}
			if round == 3 && moved.located[0].Takeover.Outcome != checkpoint.OldStart {
				t.Errorf("%s: the takeover is %+v", zone, moved.located[0].Takeover)
			}
		}
		for _, r := range []*rig{calm, moved} {
			r.finish()
			for _, result := range r.results {
				delete(result, "time")
			}
		}
		moved.compare(zone, calm)
	}
}

// Below min_sample_size a result is the first value. A state that had enough values under the old size has not kept it.
func TestAHigherMinSampleSizeGivesNoWrongFirstValue(t *testing.T) {
	const spec = "window: 1d, group_by: g, operations: [mean], small_sample: first_value, min_sample_size: "
	calm, changed := newRig(t, longPlan(t, spec+"500")), newRig(t, longPlan(t, spec+"2"))
	for _, r := range []*rig{calm, changed} {
		for round := range uint64(9) {
			r.round(rand.New(rand.NewPCG(1, round)))
		}
		r.plan, r.raw = calm.plan, true
		r.must(r.restart(false))
		r.finish()
	}
	missing := 0
	for i, result := range calm.results {
		for name, want := range result {
			if got := changed.results[i][name]; got == nil && want != nil {
				missing++
			} else if got != want {
				t.Errorf("a wrong first value: %s is %v, want %v", name, got, want)
			}
		}
	}
	if missing == 0 {
		t.Error("every state has kept its first value")
	}
}
