package engine_test

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// The records of the first rounds are gone when the spec changes. A list is then either that of a worker which has always
// had the new spec, or it is null and was named at the start.
func TestListsAcrossChanges(t *testing.T) {
	const before = "l: 'collect_list(s, 6)', u: 'collect_set(a * 1, 20)', f: first(s)"
	for _, c := range []struct{ after, lacking string }{
		{before, ""},
		{"renamed: 'collect_set(a*1, 2*10)'", ""},
		{"f: first(s)", ""},
		{"l: 'collect_list(s, 60)', u: 'collect_set(a * 1, 20)'", "l"},
		{"l: 'collect_list(s, 6)', u: 'collect_set(a * 1, 3)'", "u"},
		{"l: 'collect_set(s, 6)', b: 'collect_list(b, 6)', f: first(s)", "b l"},
	} {
		for _, window := range []string{"window: 2h, group_by: g", "window: {size: 2h, advance: 1h}"} {
			text := func(aggregates string) string { return window + ", aggregates: {" + aggregates + "}" }
			calm := newRig(t, longPlan(t, text(c.after)))
			changed := newRig(t, longPlan(t, text(before)))
			said := named{}
			written := 0 // by the first version
			for round := range uint64(20) {
				calm.round(rand.New(rand.NewPCG(1, round)))
				changed.round(rand.New(rand.NewPCG(1, round)))
				if round == 3 {
					changed.plan = calm.plan
					written = len(changed.results)
				}
				changed.must(changed.restart(false))
				said.add(changed.located)
			}
			calm.finish()
			changed.finish()

			var lacking []string
			for i := written; i < len(calm.results); i++ {
				for name, want := range calm.results[i] {
					got := changed.results[i][name]
					if got == nil && said.has(name, timeOf(calm.results[i])) {
						lacking = append(lacking, name)
					} else if !reflect.DeepEqual(got, want) {
						t.Errorf("%s: %s is %v, want %v", text(c.after), name, got, want)
					}
				}
			}
			slices.Sort(lacking)
			if got := strings.Join(slices.Compact(lacking), " "); got != c.lacking {
				t.Errorf("%s: %q have no value, want %q", text(c.after), got, c.lacking)
			}
		}
	}
}

func TestItemsOfListsCountTowardsMaxSamples(t *testing.T) {
	const text = "window: 2h, max_samples: 1000, aggregates: {l: 'collect_list(at, 30)', s: 'collect_set(s, 4)'}"
	r := newRig(t, longPlan(t, text)).rounds(10)
	if kept := r.worker.Status().Samples; kept < 2*30*5 { // Both partitions have a full list.
		t.Errorf("the lists count as %d values", kept)
	}
	r.rounds(20).finish() // Full lists do not grow, and those of written windows no longer count.
	if kept := r.worker.Status().Samples; kept != 0 {
		t.Errorf("%d values still count after all windows were written", kept)
	}

	r = newRig(t, longPlan(t, text)).rounds(10)
	r.plan.MaxSamples = 200
	if err := r.worker.Step(); err == nil || !strings.Contains(err.Error(), "computing collect_list, collect_set requires keeping") {
		t.Errorf("the lists exceed max_samples, and the worker returns %v", err)
	}
}

func TestDigestsTellListsApart(t *testing.T) {
	var digests []uint64
	for _, call := range []string{"collect_list(s, 3)", "collect_list(s, 4)", "collect_set(s, 4)", "collect_list(at, 3)", "collect_list(-at, 3)"} {
		r := newRig(t, longPlan(t, "window: 1d, updates: {every: 1h}, aggregates: {l: '"+call+"'}")).rounds(3)
		r.finish()
		if slices.Contains(digests, r.digest) || r.digest == 0 {
			t.Errorf("%s has the digest %x, after %x", call, r.digest, digests)
		}
		digests = append(digests, r.digest)
	}
}
