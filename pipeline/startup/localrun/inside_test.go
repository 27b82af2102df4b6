package localrun_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file compares windows that the records decide on with a twin, which looks at all readings for each window.

// reading is what one of the two heaters of a machine reports. Its time is in seconds after morning.
type reading struct{ at, machine, heater, watts, joules int }

// job is a span of one machine. Machine 3 has no readings.
type job struct{ from, to, machine, id int }

var morning = time.Date(2026, 1, 5, 8, 0, 0, 0, time.UTC)

func second(at int) time.Time { return morning.Add(time.Duration(at) * time.Second) }

// drawReadings returns readings in the order of their times. Now and then all pause, and a counter restarts.
func drawReadings(r *rand.Rand) (all []reading) {
	var joules [3][2]int
	for at := 0; len(all) < 900; at++ {
		if r.IntN(250) == 0 {
			at += 100
		}
		x := reading{at: at, machine: r.IntN(3), heater: r.IntN(2), watts: r.IntN(50)}
		counter := &joules[x.machine][x.heater]
		if *counter += r.IntN(4); *counter > 30 {
			*counter = r.IntN(3)
		}
		x.joules = *counter
		all = append(all, x)
	}
	return all
}

func drawJobs(r *rand.Rand, until int) (all []job) {
	for id := range 12 {
		from := 1 + r.IntN(until)
		all = append(all, job{from, from + 1 + r.IntN(700), r.IntN(4), id})
	}
	slices.SortFunc(all, func(a, b job) int { return cmp.Compare(a.to, b.to) })
	return all
}

// runInside sends the readings to two partitions, each so many in a record, and then the jobs. It returns the
// results by key and start, and how many records are in any.
func runInside(t *testing.T, r *rand.Rand, plan *planner.Plan, readings []reading, each int, jobs []job) (results map[string]string, aggregated int64) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	results, plans := map[string]string{}, []*planner.Plan{plan}
	bounds := 0 // aggregates that the spec did not ask for
	if jobs == nil {
		bounds = 2
	}
	run, err := localrun.NewRig(t.Context(), localrun.Setup{
		Plans: plans, Writers: plans, Topics: map[string]int32{"heaters": 2, "jobs": 1}, Registry: localrun.NewRegistry(),
		OnResult: func(_ *localrun.Stage, result *stream.Result, _ *kgo.Record) error {
			results[fmt.Sprint(result.Key, " ", result.Start/1e9-morning.Unix())] += fmt.Sprint(result.Count, result.Aggregates[bounds:])
			return nil
		},
		OnLoss: func(_ *localrun.Stage, d stream.DeadLetter) error { return fmt.Errorf("lost: %s", d.Reason) },
		OnSpan: func(_ *localrun.Stage, e spans.Entry) error { return fmt.Errorf("a span does not count: %+v", e) },
	})
	must(err)
	var logs [2][]*kgo.Record
	for some := range slices.Chunk(readings, each) {
		var objects []string
		for _, x := range some {
			objects = append(objects, fmt.Sprintf(`{"at":%d,"machine":"m%d","heater":%d,"watts":%d,"joules":%d}`, second(x.at).Unix(), x.machine, x.heater, x.watts, x.joules))
		}
		p := r.IntN(2)
		logs[p] = append(logs[p], &kgo.Record{Topic: "heaters", Partition: int32(p), Offset: int64(len(logs[p])), Timestamp: second(some[len(some)-1].at), Value: []byte(strings.Join(objects, "\n"))})
	}
	now := second(readings[len(readings)-1].at + 1000).UnixNano()
	must(run.Feed(morning.UnixNano(), nil, localrun.Live))
	for _, log := range logs {
		for some := range slices.Chunk(log, 1+r.IntN(200)) {
			must(run.Feed(now, some, localrun.Behind))
		}
	}
	for _, j := range jobs {
		value := fmt.Appendf(nil, `{"from":%d,"to":%d,"machine":"m%d","id":%d}`, second(j.from).Unix(), second(j.to).Unix(), j.machine, j.id)
		must(run.Arrive(now, &kgo.Record{Topic: "jobs", Timestamp: second(j.to), Value: value}))
	}
	must(run.Finish())
	return results, run.Stages[0].Outcomes("heaters").Aggregated
}

func compareInside(t *testing.T, seed int, got, want map[string]string) {
	t.Helper()
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if got[key] != want[key] {
			t.Fatalf("seed %d, %s: got %q, want %q", seed, key, got[key], want[key])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("seed %d: got %v, want %v", seed, got, want)
	}
}

func TestASpanHoldsTheRecordsOfItsMachine(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: heaters, format: json, time: at}, group_by: [machine, heater], idle: "off",
		window: {from: jobs, start: from, end: to, keep: [id, machine], grace: 1h}, aggregates: {watts: sum(watts)}}}`)
	for seed := range testsize.Seeds(6, 300) {
		r := rand.New(rand.NewPCG(uint64(seed), 1))
		readings := drawReadings(r)
		jobs := drawJobs(r, readings[len(readings)-1].at)
		want, held := map[string]string{}, map[int]bool{}
		for _, j := range jobs {
			for heater := range 2 {
				n, watts := 0, 0
				for i, x := range readings {
					if x.machine == j.machine && x.heater == heater && j.from <= x.at && x.at < j.to {
						n, watts, held[i/(1+seed%2*4)] = n+1, watts+x.watts, true
					}
				}
				if n > 0 {
					want[fmt.Sprintf(`[%d,"m%d",%d] %d`, j.id, j.machine, heater, j.from)] = fmt.Sprint(n, []int{watts})
				}
			}
		}
		got, aggregated := runInside(t, r, plan, readings, 1+seed%2*4, jobs)
		if compareInside(t, seed, got, want); aggregated != int64(len(held)) {
			t.Fatalf("seed %d: %d records count as aggregated, want %d", seed, aggregated, len(held))
		}
	}
}

// inside computes the aggregates of followed for the readings of a window that ends at a time. Counters stay so
// small that each drop is a restart.
func inside(readings []reading, end int) string {
	growth, change, energy := 0, 0, 0
	for heater := range 2 {
		of := slices.DeleteFunc(slices.Clone(readings), func(x reading) bool { return x.heater != heater })
		for i, x := range of {
			next := reading{at: end, watts: x.watts, joules: x.joules}
			if i+1 < len(of) {
				next = of[i+1]
			}
			if growth += next.joules; next.joules >= x.joules {
				growth -= x.joules
			}
			change, energy = change+next.watts-x.watts, energy+x.watts*(next.at-x.at)
		}
	}
	return fmt.Sprint(len(readings), []int{growth, change, energy})
}

const followed = "aggregates: {growth: increase(joules), change: delta(watts), energy: integral(watts)}"

func TestSpansFollowTheSeriesInside(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: heaters, format: json, time: at}, group_by: machine, series: heater, idle: "off",
		window: {from: jobs, start: from, end: to, keep: [id, machine], grace: 1h, empty: true}, `+followed+`}}`)
	for seed := range testsize.Seeds(6, 300) {
		r := rand.New(rand.NewPCG(uint64(seed), 2))
		readings := drawReadings(r)
		jobs, want := drawJobs(r, readings[len(readings)-1].at), map[string]string{}
		for _, j := range jobs {
			own := slices.DeleteFunc(slices.Clone(readings), func(x reading) bool { return x.machine != j.machine || x.at < j.from || x.at >= j.to })
			key := fmt.Sprintf(`[%d,"m%d"] %d`, j.id, j.machine, j.from)
			if want[key] = inside(own, j.to); len(own) == 0 {
				want[key] = "0 [NaN NaN NaN]"
			}
		}
		got, _ := runInside(t, r, plan, readings, 1+seed%2*4, jobs)
		compareInside(t, seed, got, want)
	}
}

func TestSessionsFollowTheSeriesInside(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: heaters, format: json, time: at}, group_by: [machine, heater], idle: "off",
		window: {session: 30s, grace: 1h}, `+followed+`}}`)
	for seed := range testsize.Seeds(6, 300) {
		r := rand.New(rand.NewPCG(uint64(seed), 3))
		readings, want := drawReadings(r), map[string]string{}
		for series := range 6 {
			for _, s := range sessionsOf(readings, 30, func(x reading) bool { return 2*x.machine+x.heater == series }) {
				want[fmt.Sprintf(`["m%d",%d] %d`, series/2, series%2, s[0].at)] = inside(s, s[len(s)-1].at)
			}
		}
		got, _ := runInside(t, r, plan, readings, 1+seed%2*4, nil)
		compareInside(t, seed, got, want)
	}
}

// The heaters of a machine share its sessions. Rows of one record are refused together, so max_groups sees them first.
func TestASessionHasSeveralSeries(t *testing.T) {
	for _, series := range []string{"group_by: machine, series: heater", "group_by: [machine, heater], without: heater"} {
		plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: heaters, format: json, time: at}, `+series+`, idle: "off", max_groups: 3,
			window: {session: 12s, grace: 1h}, `+followed+`}}`)
		for seed := range testsize.Seeds(4, 300) {
			r := rand.New(rand.NewPCG(uint64(seed), 4))
			readings, want := drawReadings(r), map[string]string{}
			for machine := range 3 {
				for _, s := range sessionsOf(readings, 12, func(x reading) bool { return x.machine == machine }) {
					want[fmt.Sprintf(`["m%d"] %d`, machine, s[0].at)] = inside(s, s[len(s)-1].at)
				}
			}
			got, _ := runInside(t, r, plan, readings, 1+seed%2*4, nil)
			compareInside(t, seed, got, want)
		}
	}
}

// sessionsOf cuts the readings of a group at its pauses.
func sessionsOf(readings []reading, gap int, of func(reading) bool) (all [][]reading) {
	for _, x := range readings {
		if !of(x) {
			continue
		}
		if n := len(all) - 1; n >= 0 && x.at-all[n][len(all[n])-1].at < gap {
			all[n] = append(all[n], x)
		} else {
			all = append(all, []reading{x})
		}
	}
	return all
}

// The condition has no value below 25 W, in sessions with few records and with many.
func TestAConditionWithoutAValueDoesNotHold(t *testing.T) {
	plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: heaters, format: json, time: at, derive: {high: "watts >= 25 ? watts : nil"}},
		group_by: [machine, heater], idle: "off", window: {session: 20s, grace: 1h}, aggregates: {boosted: "increase_if(at * 1, high > 0)"}}}`)
	r := rand.New(rand.NewPCG(1, 5))
	readings, want := drawReadings(r), map[string]string{}
	for series := range 6 {
		for _, s := range sessionsOf(readings, 20, func(x reading) bool { return 2*x.machine+x.heater == series }) {
			seconds := 0
			for i, x := range s[:len(s)-1] {
				if x.watts >= 25 {
					seconds += s[i+1].at - x.at
				}
			}
			want[fmt.Sprintf(`["m%d",%d] %d`, series/2, series%2, s[0].at)] = fmt.Sprint(len(s), []int{seconds})
		}
	}
	got, _ := runInside(t, r, plan, readings, 1, nil)
	compareInside(t, 0, got, want)
}
