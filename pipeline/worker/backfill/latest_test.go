package backfill_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/command/audit"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/twmb/franz-go/pkg/kgo"
)

// wantLatest compares the values of v that tail --latest would print for a topic, in ascending order.
func wantLatest(w *world.World, topic string, want ...float64) {
	w.T.Helper()
	all := w.InOrder(topic)
	var versions results.Versions
	versions.Add(all)
	var got []float64
	for _, r := range all {
		if versions.Replaced(r) || records.IsWithdrawal(r) {
			continue
		}
		var value struct{ V float64 }
		if err := json.Unmarshal(r.Value, &value); err != nil {
			w.T.Fatal(err)
		}
		got = append(got, value.V)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		w.T.Errorf("the latest results in %s are %v, want %v", topic, got, want)
	}
}

func TestLatestAfterTheSinkHasGrown(t *testing.T) {
	world.Virtually(func(t *testing.T) {
		text := strings.Replace(world.Grouped("id", "1h", ""), "partitions: 1", "partitions: 3", 1)
		w := world.New(t, 1, map[string]int32{"t1": 1})
		add := func(x int) {
			for id := range 20 {
				w.PutTexts("t1", 0, world.OnApril(1, 0), fmt.Sprintf(`{"id":"%d","x":%d}`, id, x))
			}
			program.MustBackfill(w, text, overwriting)
		}
		add(1)
		add(10)
		options := append(world.NetworkOf(t).ClientOptions(), kgo.SeedBrokers(w.Fake.ListenAddrs()...))
		page := &results.Views{Cluster: results.Cluster{Options: options}}
		defer page.Close()
		wantOnPage := func(want float64) {
			t.Helper()
			found, err := page.Last(t.Context(), []string{"out"}, slices.Clone)
			differs := func(r results.Record) bool { return r.Number("v") != want }
			if err != nil || len(found) != 20 || slices.ContainsFunc(found, differs) {
				t.Errorf("the page has %v and the error %v, want 20 times %v", found, err, want)
			}
		}
		wantOnPage(11)

		growTo(w, "out", 4)
		add(100)
		wantLatest(w, "out", slices.Repeat([]float64{111}, 20)...)
		time.Sleep(20 * time.Second) // The page stays open, and has to notice the new partition.
		wantOnPage(111)
	})(t)
}

// putKeyed writes a record of the key a to a partition of both t1 and t2.
func putKeyed(w *world.World, partition int32, at time.Time, x int) {
	w.T.Helper()
	for _, topic := range []string{"t1", "t2"} {
		r := &kgo.Record{Topic: topic, Partition: partition, Timestamp: at, Key: []byte("a"), Value: fmt.Appendf(nil, `{"x":%d}`, x)}
		if err := w.Client.ProduceSync(w.T.Context(), r).FirstErr(); err != nil {
			w.T.Fatal(err)
		}
	}
}

// The key a was in partition 0 while the source had no other, and is now in partition 1. Each shard has a result of its own.
func TestBothResultsOfAMovedKeyStand(t *testing.T) {
	sharded := world.Grouped("$key", "1h", ", shard: partition, partitioner: crc32, updates: {every: 1m}")
	put := func(w *world.World, partition int32, x int) { putKeyed(w, partition, world.OnApril(1, 0), x) }
	f := func(name string, test func(w *world.World), want ...float64) {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 2, "t2": 2})
			put(w, 0, 1)
			put(w, 1, 3)
			put(w, 1, 7)
			test(w)
			wantLatest(w, "out", want...)
			wantLatest(w, "out-updates", want...)
			total := 0.0
			for _, v := range want {
				total += v
			}
			program.MustBackfill(w, daysOfOut, overwriting, completeFrom(world.OnApril(1, 0)))
			wantSum(w, "days", total)
			w.WantWarnings("days", fmt.Sprint("1: ", len(want)))
		}))
	}
	where := func(condition string) string {
		return strings.Replace(sharded, "format: json", "format: json, where: "+condition, 1)
	}
	f("a repeated backfill", func(w *world.World) {
		program.WantBackfill(w, sharded, withdrawing, 2, 0)
		program.WantBackfill(w, sharded, withdrawing, 0, 0)
	}, 1, 10)
	f("a late record of the smaller one", func(w *world.World) {
		put(w, 1, 0)
		program.MustBackfill(w, sharded, overwriting)
		put(w, 0, 100)
		program.WantBackfill(w, sharded, overwriting, 1, 0)
	}, 10, 101)
	f("one is withdrawn", func(w *world.World) {
		program.MustBackfill(w, sharded, overwriting)
		program.WantBackfill(w, where("x > 1"), withdrawing, 0, 1)
		program.WantBackfill(w, where("x > 1"), withdrawing, 0, 0)
	}, 10)
	f("one is missing", func(w *world.World) {
		program.MustBackfill(w, where("x > 1"), overwriting)
		program.WantBackfill(w, sharded, backfill.Request{Mode: backfill.OnlyMissing}, 1, 0)
	}, 1, 10)

	whole := world.Grouped("$key", "1h", ", updates: {every: 1m}")
	f("they replace a result of the whole topic", func(w *world.World) {
		program.MustBackfill(w, whole, overwriting)
		program.WantBackfill(w, sharded, withdrawing, 2, 0)
	}, 1, 10)
	f("a result of the whole topic leaves nothing missing", func(w *world.World) {
		program.MustBackfill(w, whole, overwriting)
		program.WantBackfill(w, sharded, backfill.Request{Mode: backfill.OnlyMissing}, 0, 0)
	}, 11)
	f("a result of the whole topic replaces them", func(w *world.World) {
		program.MustBackfill(w, sharded, overwriting)
		program.WantBackfill(w, whole, withdrawing, 1, 0)
	}, 11)

	const growth = ""
	inTurn := func(steps ...string) func(*world.World) {
		return func(w *world.World) {
			for _, text := range steps {
				if text == growth {
					growTo(w, "out", 23)
				} else {
					program.MustBackfill(w, text, withdrawing)
				}
			}
		}
	}
	ofT2 := func(text string) string { return strings.Replace(text, "t1", "t2", 1) }
	f("only the source changes", inTurn(sharded, ofT2(sharded)), 1, 10)
	f("the whole topic equals one shard", inTurn(sharded, strings.Replace(whole, "json", "json, where: x > 1", 1)), 10)
	for condition, want := range map[string][]float64{"x > 0": {1, 10}, "x > 1": {10}, "x < 2": {1}} {
		last := where(condition)
		f("sharded again, with "+condition, inTurn(sharded, last, whole, last), want...)
		f("sharded again and changed to "+condition, inTurn(sharded, whole, last), want...)
		f("sharded after the sink has grown, with "+condition, inTurn(whole, growth, sharded, last), want...)
		f("another source with "+condition, inTurn(sharded, ofT2(last)), want...)
		f("another source, and then "+condition, inTurn(sharded, ofT2(sharded), ofT2(last)), want...)
	}
}

// The result of one shard would replace that of the whole topic, and the records of the other shard would be lost.
func TestFormerResultIsReplacedByAllShardsOrNone(t *testing.T) {
	whole := world.Grouped("$key", "1h", ", updates: {every: 1m}")
	sharded := world.Grouped("$key", "1h", ", shard: partition, partitioner: crc32, updates: {every: 1m}")
	for name, firstOffset := range map[string]int64{"in the first window of a cut log": 2, "before that window": 3} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 2, "t2": 2})
			for _, hour := range []int{0, 1, 2, 3} {
				putKeyed(w, 0, world.OnApril(1, hour), 0)
			}
			putKeyed(w, 1, world.OnApril(1, 2), 10)
			program.MustBackfill(w, whole, overwriting)
			w.DeleteBefore("t1", firstOffset)
			log := program.MustBackfill(w, sharded, backfill.Request{Mode: backfill.Overwrite, From: world.OnApril(1, 2), To: world.OnApril(1, 3)})
			w.WantLog(log, "--complete-from")
			for _, topic := range []string{"out", "out-updates"} {
				if last := standing(w, topic)["a 2-3"]; cluster.CountOf(last) != 2 {
					t.Errorf("the last result in %s is %s, and lacks a record", topic, last.Value)
				}
			}
		}))
	}
}

// Few keys have moved, so the counts of a former result and of a new one can usually be compared.
func TestCountsOfFormerResults(t *testing.T) {
	whole := world.Grouped("$key", "1h", "")
	sharded := world.Grouped("$key", "1h", ", shard: partition, partitioner: crc32")
	f := func(name string, test func(w *world.World), want ...float64) {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 2, "t2": 2})
			putKeyed(w, 1, world.OnApril(1, 5), 1)
			test(w)
			wantLatest(w, "out", want...)
		}))
	}
	for name, specs := range map[string][]string{"sharded": {sharded}, "first whole and then sharded": {whole, sharded}} {
		f("the new source lacks a record, and the old one was "+name, func(w *world.World) {
			r := &kgo.Record{Topic: "t1", Partition: 1, Timestamp: world.OnApril(1, 5), Key: []byte("a"), Value: []byte(`{"x":100}`)}
			if err := w.Client.ProduceSync(w.T.Context(), r).FirstErr(); err != nil {
				w.T.Fatal(err)
			}
			for _, text := range specs {
				program.MustBackfill(w, text, overwriting)
			}
			w.WantLog(program.MustBackfill(w, strings.Replace(sharded, "t1", "t2", 1), overwriting), "counted more")
		}, 101)
	}
	f("a late record comes after another partition has expired", func(w *world.World) {
		putKeyed(w, 0, world.OnApril(1, 0), 7)
		program.MustBackfill(w, whole, overwriting)
		purge(w, "t1")
		putKeyed(w, 1, world.OnApril(1, 5), 100)
		program.MustBackfill(w, sharded, overwriting)
	}, 7, 101)
	f("one shard has replaced the former result, and the other is missing", func(w *world.World) {
		putKeyed(w, 0, world.OnApril(1, 5), 10)
		program.MustBackfill(w, whole, overwriting)
		program.MustBackfill(w, strings.Replace(sharded, "json", "json, where: x < 2", 1), overwriting)
		program.WantBackfill(w, sharded, backfill.Request{Mode: backfill.OnlyMissing}, 1, 0)
	}, 1, 10)
}

func TestTombstoneSparesALaterResultOfAWorker(t *testing.T) {
	world.Virtually(func(t *testing.T) {
		text := world.Grouped("id", "1h", "")
		w := hourlyWorld(t, 1)
		program.MustBackfill(w, text, overwriting)
		program.WantBackfill(w, strings.Replace(text, "json", "json, where: x < 0", 1), withdrawing, 0, 1)
		growTo(w, "out", 23)
		program.MustRun(w, text, resumeFromSink)
		program.MustBackfill(w, daysOfOut, overwriting, completeFrom(world.OnApril(1, 0)))
		wantSum(w, "days", 1)
	})(t)
}

// After each backfill, tail, a second stage and the audit have to agree with the records, however the source, its shards
// and the filter have changed.
func TestLatestInRandomHistories(t *testing.T) {
	for seed := range uint64(testsize.Seeds(6, 100)) {
		t.Run(fmt.Sprint(seed), world.Virtually(func(t *testing.T) { playShardHistory(t, rand.New(rand.NewPCG(seed, 0))) }))
	}
}

func playShardHistory(t *testing.T, rng *rand.Rand) {
	w := world.New(t, 1, map[string]int32{"t1": 2, "t2": 2})
	for partition, x := range []int{1, 10} {
		putKeyed(w, int32(partition), world.OnApril(1, 0), x)
		putKeyed(w, int32(partition), world.OnApril(1, 2), x)
	}
	// The audit needs offsets which say that the first hour is closed.
	program.MustRun(w, `pipelines: {p: {source: {topics: [t1, t2], format: json}, window: 1h, aggregates: {v: "sum(x)"}, sink: {topic: other}}}`)
	firstHour := backfill.Request{Mode: backfill.Overwrite, Withdraw: true, To: world.OnApril(1, 1)}
	more := []string{"", ", updates: {every: 1m}"}[rng.IntN(2)]
	topic := "t1"
	var kept []float64
	for step := range 8 {
		if step > 0 && rng.IntN(3) == 0 {
			growTo(w, "out", 3*step)
		}
		// No backfill withdraws the results of a former source, so a new source has to replace them.
		dropped := []int{0, 0, 1, 10, 11}[rng.IntN(5)]
		if dropped != 11 && rng.IntN(3) == 0 {
			topic = []string{"t1", "t2"}[rng.IntN(2)]
		}
		kept = slices.DeleteFunc([]float64{1, 10}, func(x float64) bool { return int(x) == dropped || dropped == 11 })
		text := world.Grouped("$key", "1h", more)
		if rng.IntN(3) > 0 {
			text = world.Grouped("$key", "1h", more+", shard: partition, partitioner: crc32")
		} else if len(kept) == 2 {
			kept = []float64{11}
		}
		text = strings.Replace(text, "t1", fmt.Sprintf(`%s, where: "x != %d && %[2]d != 11"`, topic, dropped), 1)
		t.Log(text)
		program.MustBackfill(w, text, firstHour)
		program.WantBackfill(w, text, firstHour, 0, 0)
		wantLatest(w, "out", kept...)
		if more != "" {
			wantLatest(w, "out-updates", kept...)
		}
		wantAudited(w, text, len(kept))
	}
	total := 0.0
	for _, v := range kept {
		total += v
	}
	program.MustBackfill(w, daysOfOut, overwriting, completeFrom(world.OnApril(1, 0)))
	wantSum(w, "days", total)
}

// wantAudited checks that an audit of the first hour of April finds some equal results, and no others.
func wantAudited(w *world.World, text string, equal int) {
	w.T.Helper()
	summary, _ := program.Audit(w, text, world.OnApril(1, 0), world.OnApril(1, 1))
	if got := *summary.Sizes[0].Sinks[0]; got != (audit.Sink{Sink: "out", Equal: int64(equal)}) {
		w.T.Errorf("the audit has counted %+v, want %d equal results", got, equal)
	}
}
