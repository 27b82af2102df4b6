package engine_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// These tests have stored state that looks like that of the next version, and is not.

// twoSources compiles a pipeline with two sources, of which the rig feeds the one with the topic t.
func twoSources(t *testing.T, first, second, rest string) *planner.Plan {
	const each = ", format: json, time: {field: at, unit: ms}, fields: [a]}"
	plan := testkit.Parsed(t, "pipelines: {p: {sources: [{"+first+each+", {"+second+each+"], idle: 'off', max_future: 10m, "+
		"sink: {topic: '{topic}-out', format: json}, window: 1d, group_by: g, "+rest+"}}")
	plan.Snapshots.Gap = 0
	return plan
}

// rounds runs n rounds, whose records depend only on the offsets.
func (r *rig) rounds(n int) *rig {
	for range n {
		r.round(rand.New(rand.NewPCG(1, uint64(r.ends[both[0]]))))
	}
	return r
}

func (r *rig) change(plan *planner.Plan) error {
	r.plan = plan
	return r.restart(false)
}

// compareOne compares one result of all windows and groups, once both have ended.
func (r *rig) compareOne(name string, want *rig) {
	r.t.Helper()
	for _, each := range []*rig{r, want} {
		each.finish()
		for i, result := range each.results {
			each.results[i] = map[string]any{name: result[name]}
		}
	}
	r.compare(name, want)
}

func TestATopicThatMovesToAnotherSourceHasOtherRows(t *testing.T) {
	const rest = "aggregates: {s: sum(a)}"
	r := newRig(t, twoSources(t, "topics: t, where: a > 0", "topics: u", rest)).rounds(2)
	if r.change(twoSources(t, "topics: u, where: a > 0", "topics: t", rest)) == nil {
		t.Error("the open window continues without its condition")
	}
}

// Only the names of its arguments say what a snapshot without a description holds.
func TestASnapshotWithoutADescriptionNeedsTheSameDerivedFields(t *testing.T) {
	const spec = "derive: {x: a * 2}; window: 1d, aggregates: {s: sum(x)}"
	r := newRig(t, longPlan(t, spec)).rounds(2)
	for _, id := range both { // as this release commits before it has replaced the snapshot
		c := r.commits[id]
		k, _ := checkpoint.DecodeCheckpoint(c.Metadata, c.Offset)
		ref := k.Snapshot()
		found, _ := r.state.Load([]state.Pointer{ref.Pointer})
		layout, _, _ := shape.Split(found[ref.Pointer][0])
		chain, base := state.Begin(layout, r.state.Extent(), r.now)
		chain, panes := chain.Extend(found[ref.Pointer][1])
		r.state.Append(base, panes)
		ref.Pointer, ref.Described = chain.Pointer, false
		k.Sections[checkpoint.SectionSnapshot] = ref.Section()
		r.commits[id] = checkpoint.Committed{Offset: c.Offset, Metadata: k.Encode(c.Offset)}
	}
	if r.change(longPlan(t, strings.Replace(spec, "* 2", "* 3", 1))) == nil {
		t.Error("the sum of a * 2 continues as that of a * 3")
	}
	r.must(r.change(longPlan(t, strings.Replace(spec, "(x)", "(x) / 10", 1))))
}

// With two sources, the field a and the argument a are two inputs. The field has not seen the first records.
func TestFewRecordsKeepTheirValuesBesideAnInputThatLacksThem(t *testing.T) {
	version := func(rest string) *planner.Plan { return twoSources(t, "topics: t", "topics: u", rest) }
	first := version("aggregates: {s: sum(a)}")
	calm, changed := newRig(t, first).rounds(3), newRig(t, first).rounds(1)
	for _, rest := range []string{"operations: [max], aggregates: {s: sum(a)}", "aggregates: {s: sum(a), m: max(a)}"} {
		changed.must(changed.change(version(rest)))
		changed.rounds(1)
	}
	changed.compareOne("s", calm)
}

// If the open window lacks the samples of a series, the one in the carry is not the last before the next window.
func TestAColumnOfTheCarryEndsIfOpenWindowsLackItsSamples(t *testing.T) {
	const window = "window: 1h, group_by: g, "
	for _, c := range [][3]string{
		{"aggregates: {d: delta(a)}", "aggregates: {i: integral(a)}", "i"},
		{"operations: [delta]", "operations: [integral]", "integral_*"},
		{"aggregates: {d: delta(a)}", "aggregates: {d: delta(a), i: integral(a)}", ""},
	} {
		r := newRig(t, longPlan(t, window+c[0])).rounds(10)
		plan := longPlan(t, window+c[1])
		positions, err := plan.Locate(both, r.commits, checkpoint.Origin{Now: r.now}, r)
		r.must(err)
		if got := plan.Baselines(positions[0].Carry.Table); !slices.Equal(got, strings.Fields(c[2])) {
			t.Errorf("%s for %s: %q begin with baselines, want %q", c[1], c[0], got, c[2])
		}
	}
}

// The operations of a field that is new have no earlier sample to continue from, although those of other fields do.
func TestAFieldThatJoinsTheOperationsOfSeriesGivesAWarning(t *testing.T) {
	for _, c := range []struct {
		from, to  string
		computes  string
		isInDoubt bool
		baselines string
	}{
		{"fields: [a]", "fields: [a, x], derive: {x: a * 2}", "operations: [increase]", true, "increase_x"},
		{"derive: {y: a}", "derive: {y: a, x: a * 2}", "operations: [increase]", true, "increase_x"},
		{"derive: {x: a * 3}", "derive: {x: a * 2}", "operations: [integral]", true, "integral_x"},
		{"fields: [a]", "fields: [a, b]", "operations: [increase]", true, ""},
		{"exclude_fields: [b]", "exclude_fields: []", "operations: [delta]", true, ""},
		{"fields: [a]", "fields: [a, b]", "operations: [sum], aggregates: {i: increase(a)}", false, ""},
		{"fields: [a, b]", "fields: [a]", "operations: [increase]", false, ""},
		{"where: a > 0", "where: a > 1", "operations: [increase]", false, ""},
		{"derive: {y: a, x: a * 2}", "derive: {x: a * 2}", "operations: [increase]", false, ""},
		{"derive: {y: a * 2}", "derive: {x: a * 2}", "operations: [increase]", false, ""},
	} {
		rest := "; window: 10m, " + c.computes
		r := newRig(t, longPlan(t, c.from+rest)).rounds(4)
		plan := longPlan(t, c.to+rest)
		positions, err := plan.Locate(both, r.commits, checkpoint.Origin{Now: r.now, KeepOpen: true}, r)
		r.must(err)
		ranges, _ := positions[0].Checkpoint.Warned()
		if got := ranges.Over(r.now, r.now+minute).Has(stream.WindowsUncertain); got != c.isInDoubt {
			t.Errorf("%s after %s, with %s: windows-uncertain is %v, want %v", c.to, c.from, c.computes, got, c.isInDoubt)
		}
		if got := plan.Baselines(positions[0].Carry.Table); !slices.Equal(got, strings.Fields(c.baselines)) {
			t.Errorf("%s after %s: %q begin with baselines, want %q", c.to, c.from, got, c.baselines)
		}
	}
}

// The new accumulator has only records that came out of order.
func TestTheCarryTakesTheLastSampleOfAllAccumulators(t *testing.T) {
	const spec = "derive: {up: at / 1000}; window: 1h, group_by: g, aggregates: {d: delta(up)}"
	calm, changed := newRig(t, longPlan(t, spec)).rounds(5), newRig(t, longPlan(t, spec)).rounds(5)
	for _, r := range []*rig{calm, changed} {
		r.now -= minute
		r.rounds(1).now -= 12 * minute
		if r == changed {
			r.must(r.change(longPlan(t, strings.Replace(spec, "(up)", "(up), i: integral(up)", 1))))
		}
		r.rounds(1).now += 10 * minute
		r.rounds(2)
	}
	changed.compareOne("d", calm)
}

func TestADerivedFieldDoesNotContinueTheFieldOfItsName(t *testing.T) {
	const rest = "; window: 1m, operations: [delta]"
	r := newRig(t, longPlan(t, "fields: [a]"+rest)).rounds(3)
	plan := longPlan(t, "fields: [b], derive: {a: b * 1000}"+rest)
	positions, err := plan.Locate(both, r.commits, checkpoint.Origin{Now: r.now, KeepOpen: true}, kept{r})
	r.must(err)
	if fields := positions[0].Carry.Table.Fields(0); len(fields) > 0 {
		t.Errorf("the samples of the field a continue as %v", fields)
	}
}

// kept is a rig whose source still has all records.
type kept struct{ *rig }

func (k kept) Bounds(ids []stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	all, err := k.rig.Bounds(ids)
	for id, b := range all {
		all[id] = checkpoint.Bounds{End: b.End}
	}
	return all, err
}
