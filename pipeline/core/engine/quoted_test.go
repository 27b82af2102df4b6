package engine_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// quotedRecord has the fields a, b and c, in some of which a number is rare, and an id that is always a string.
type quotedRecord struct {
	partition int
	at        int64
	group     int
	values    [3]string
	isQuoted  [3]bool
}

// text writes the record, with the value that write returns for each field.
func (q quotedRecord) text(write func(field int) string) string {
	text := fmt.Sprintf(`{"at":%d,"g":%d,"id":"%[1]d"`, q.at/1e6, q.group)
	for i := range q.values {
		text += fmt.Sprintf(`,"%c":%s`, 'a'+i, write(i))
	}
	return text + "}"
}

func (q quotedRecord) asSent(field int) string {
	if q.isQuoted[field] {
		return `"` + q.values[field] + `"`
	}
	return q.values[field]
}

// playQuoted applies the records of each round in batches of random sizes. It restarts between some rounds.
func (r *rig) playQuoted(rounds [][]quotedRecord, text func(quotedRecord) string, rng *rand.Rand, restarts bool) {
	r.applyQuoted(rounds, text, rng, restarts)
	r.finish()
}

// applyQuoted is playQuoted without the end of the run.
func (r *rig) applyQuoted(rounds [][]quotedRecord, text func(quotedRecord) string, rng *rand.Rand, restarts bool) {
	for _, round := range rounds {
		r.now += 10 * minute
		for _, id := range both {
			var all []*kgo.Record
			for _, q := range round {
				if q.partition == int(id.ID) {
					all = append(all, &kgo.Record{Topic: "t", Partition: id.ID, Offset: r.ends[id], Value: []byte(text(q))})
					r.ends[id]++
				}
			}
			for len(all) > 0 {
				n := 1 + rng.IntN(len(all))
				var buffer records.Buffer
				buffer.Reserve(n)
				r.must(r.serde.Decode(r.t.Context(), id, all[:n], &buffer))
				b := buffer.Batches[0]
				b.Floor = new(r.now - 15*minute)
				b.End = stream.End{Stable: math.MaxInt64 / 2, High: math.MaxInt64 / 2, Asked: r.now}
				r.fetch.Batches = append(r.fetch.Batches, b)
				all = all[n:]
			}
		}
		r.must(r.worker.Step())
		r.must(r.worker.Flush())
		r.now += 1e9
		for range both {
			r.must(r.worker.Step())
		}
		r.must(r.worker.Flush())
		if restarts && rng.IntN(2) == 0 {
			r.must(r.restart(false))
		}
	}
}

// The twin gets the same records without quotes, and with null wherever a window and group has no real number.
func TestNumericStringsGiveTheBitsOfNumbers(t *testing.T) {
	for _, operations := range []string{"sum, stdev, first, last", "median, mean", "count_distinct, sum", "increase, integral, max"} {
		plan := longPlan(t, "window: 1h, group_by: g, operations: ["+operations+"]")
		for seed := range uint64(testsize.Seeds(4, 100)) {
			rng := rand.New(rand.NewPCG(seed, 1))
			hasNumber := map[[3]int64]bool{}
			keyOf := func(q quotedRecord, field int) [3]int64 {
				return [3]int64{q.at / (60 * minute), int64(q.group), int64(field)}
			}
			rounds := make([][]quotedRecord, 16)
			for i := range rounds {
				for n := range 2 + rng.IntN(60) {
					q := quotedRecord{partition: n % 2, at: epoch + int64(i)*10*minute + int64(n)*1e9, group: rng.IntN(1 + rng.IntN(4))}
					for field, oneIn := range []int{2, 20, 150} {
						q.values[field] = fmt.Sprint([]any{rng.IntN(9), 1e9 * rng.Float64(), 1<<60 + rng.Int64N(3)}[rng.IntN(3)])
						q.isQuoted[field] = rng.IntN(oneIn) > 0
						hasNumber[keyOf(q, field)] = hasNumber[keyOf(q, field)] || !q.isQuoted[field]
					}
					rounds[i] = append(rounds[i], q)
				}
			}
			twin := newRig(t, plan)
			twin.playQuoted(rounds, func(q quotedRecord) string {
				return strings.Replace(q.text(func(field int) string {
					if !hasNumber[keyOf(q, field)] {
						return "null"
					}
					return q.values[field]
				}), `"id":"`, `"id":"x`, 1)
			}, rng, false)
			for _, restarts := range []bool{false, true} {
				r := newRig(t, plan)
				r.playQuoted(rounds, func(q quotedRecord) string { return q.text(q.asSent) }, rng, restarts)
				r.compare(fmt.Sprintf("%s, seed %d, restarts %t", operations, seed, restarts), twin)
			}
		}
	}
}

func TestWindowsThatAnEarlierSelectionHasBegun(t *testing.T) {
	plan := longPlan(t, "where: drop == nil; window: 1d, operations: sum")
	rng := rand.New(rand.NewPCG(1, 1))
	round := [][]quotedRecord{{{at: epoch}, {partition: 1, at: epoch}}}
	with := func(fields string) func(quotedRecord) string {
		return func(q quotedRecord) string { return fmt.Sprintf(`{"at":%d,%s}`, q.at/1e6, fields) }
	}
	upgraded := func(retains bool) *rig {
		r := newRig(t, plan)
		r.applyQuoted(round, with(`"v":1`), rng, false)
		r.narrow = true
		r.retains = retains
		r.must(r.restart(false))
		r.narrow = false
		return r
	}
	if pos := upgraded(true).located[0]; pos.Snapshot != nil || !strings.Contains(pos.NoSnapshot, "numeric strings") {
		t.Errorf("a window whose records are there is not computed again: %q", pos.NoSnapshot)
	}
	for fields, want := range map[string]stream.Warnings{
		`"v":1`: 0, `"v":1,"id":"7"`: 0, `"v":"1"`: stream.WindowsMixed, `"v":1,"count":2`: stream.WindowsMixed,
	} {
		r := upgraded(false)
		r.applyQuoted(round, with(`"v":"5","drop":1`), rng, false)
		r.applyQuoted(round, with(fields), rng, false)
		r.must(r.restart(false))
		r.finish()
		if len(r.results) != 1 || r.results[0]["sum_v"] != 4.0 || r.warnings != want {
			t.Errorf("%s: got %v with the warnings %q, want a sum of 4 with %q", fields, r.results, r.warnings, want)
		}
	}
}

// Each partition could be replayed within max_replay, but the limit is for both together.
func TestUpgradeKeepsSnapshotsThatMaxReplayNeeds(t *testing.T) {
	r := newRig(t, longPlan(t, "window: 1d, operations: sum, max_replay: 15"))
	round := [][]quotedRecord{slices.Repeat([]quotedRecord{{at: epoch}, {partition: 1, at: epoch}}, 10)}
	r.applyQuoted(round, func(q quotedRecord) string { return fmt.Sprintf(`{"at":%d,"v":1}`, q.at/1e6) }, rand.New(rand.NewPCG(1, 1)), false)
	r.narrow = true
	r.retains = true
	r.must(r.restart(false))
	if pos := r.located[0]; pos.Snapshot == nil {
		t.Errorf("the snapshot is not used: %q", pos.NoSnapshot)
	}
}

// The records of the open window are gone, so each edit has to continue from the snapshot.
func TestEditsBesideUnlistedValues(t *testing.T) {
	f := func(before, after *planner.Plan, fields string, want stream.Warnings) {
		t.Helper()
		rng := rand.New(rand.NewPCG(1, 1))
		round := [][]quotedRecord{{{at: epoch}, {partition: 1, at: epoch}}}
		text := func(q quotedRecord) string { return fmt.Sprintf(`{"at":%d,"v":1,%s}`, q.at/1e6, fields) }
		r := newRig(t, before)
		r.applyQuoted(round, text, rng, false)
		r.plan = after
		r.must(r.restart(false))
		r.applyQuoted(round, text, rng, false)
		r.finish()
		if len(r.results) != 1 || r.results[0]["sum_v"] != 4.0 || r.warnings != want {
			t.Errorf("%s: got %v with the warnings %q, want a sum of 4 with %q", fields, r.results, r.warnings, want)
		}
	}
	const sum = "window: 1d, operations: sum"
	f(longPlan(t, sum+", aggregates: {sum_count: sum(count)}"), longPlan(t, sum), `"count":1`, stream.WindowsMixed)
	f(longPlan(t, sum), longPlan(t, "derive: {id: v * 2};"+sum), `"id":"7"`, stream.ValuesMissing)
}
