package kafka

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/results"
)

// wantLatest compares the values of v that tail --latest would print for a topic, in ascending order.
func (w *world) wantLatest(topic string, want ...float64) {
	w.t.Helper()
	all := w.inOrder(topic)
	var versions results.Versions
	versions.Add(all)
	var got []float64
	for _, r := range all {
		if versions.Replaced(r) || results.IsWithdrawal(r) {
			continue
		}
		var value struct{ V float64 }
		if err := json.Unmarshal(r.Value, &value); err != nil {
			w.t.Fatal(err)
		}
		got = append(got, value.V)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		w.t.Errorf("the latest results in %s are %v, want %v", topic, got, want)
	}
}

func TestLatestAfterTheSinkHasGrown(t *testing.T) {
	virtually(func(t *testing.T) {
		text := strings.Replace(grouped("id", "1h", ""), "partitions: 1", "partitions: 3", 1)
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		add := func(x int) {
			for id := range 20 {
				w.putTexts("t1", 0, onApril(1, 0), fmt.Sprintf(`{"id":"%d","x":%d}`, id, x))
			}
			w.mustBackfill(text, overwriting)
		}
		add(1)
		add(10)
		options := append(networkOf(t).clientOptions(), kgo.SeedBrokers(w.fake.ListenAddrs()...))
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

		w.growTo("out", 4)
		add(100)
		w.wantLatest("out", slices.Repeat([]float64{111}, 20)...)
		time.Sleep(20 * time.Second) // The page stays open, and has to notice the new partition.
		wantOnPage(111)
	})(t)
}

// putKeyed writes a record of the key a to a partition of both t1 and t2.
func (w *world) putKeyed(partition int32, at time.Time, x int) {
	w.t.Helper()
	for _, topic := range []string{"t1", "t2"} {
		r := &kgo.Record{Topic: topic, Partition: partition, Timestamp: at, Key: []byte("a"), Value: fmt.Appendf(nil, `{"x":%d}`, x)}
		if err := w.client.ProduceSync(w.t.Context(), r).FirstErr(); err != nil {
			w.t.Fatal(err)
		}
	}
}

// The key a was in partition 0 while the source had no other, and is now in partition 1. Each shard has a result of its own.
func TestBothResultsOfAMovedKeyStand(t *testing.T) {
	sharded := grouped("$key", "1h", ", shard: partition, partitioner: crc32, updates: {every: 1m}")
	put := func(w *world, partition int32, x int) { w.putKeyed(partition, onApril(1, 0), x) }
	f := func(name string, test func(w *world), want ...float64) {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 2, "t2": 2})
			put(w, 0, 1)
			put(w, 1, 3)
			put(w, 1, 7)
			test(w)
			w.wantLatest("out", want...)
			w.wantLatest("out-updates", want...)
			total := 0.0
			for _, v := range want {
				total += v
			}
			w.mustBackfill(daysOfOut, overwriting, completeFrom(onApril(1, 0)))
			w.wantSum("days", total)
			w.wantWarnings("days", fmt.Sprint("1: ", len(want)))
		}))
	}
	where := func(condition string) string {
		return strings.Replace(sharded, "format: json", "format: json, where: "+condition, 1)
	}
	f("a repeated backfill", func(w *world) {
		w.wantBackfill(sharded, withdrawing, 2, 0)
		w.wantBackfill(sharded, withdrawing, 0, 0)
	}, 1, 10)
	f("a late record of the smaller one", func(w *world) {
		put(w, 1, 0)
		w.mustBackfill(sharded, overwriting)
		put(w, 0, 100)
		w.wantBackfill(sharded, overwriting, 1, 0)
	}, 10, 101)
	f("one is withdrawn", func(w *world) {
		w.mustBackfill(sharded, overwriting)
		w.wantBackfill(where("x > 1"), withdrawing, 1, 1)
		w.wantBackfill(where("x > 1"), withdrawing, 0, 0)
	}, 10)
	f("one is missing", func(w *world) {
		w.mustBackfill(where("x > 1"), overwriting)
		w.wantBackfill(sharded, BackfillRequest{Mode: BackfillOnlyMissing}, 1, 0)
	}, 1, 10)

	whole := grouped("$key", "1h", ", updates: {every: 1m}")
	f("they replace a result of the whole topic", func(w *world) {
		w.mustBackfill(whole, overwriting)
		w.wantBackfill(sharded, withdrawing, 2, 0)
	}, 1, 10)
	f("a result of the whole topic leaves nothing missing", func(w *world) {
		w.mustBackfill(whole, overwriting)
		w.wantBackfill(sharded, BackfillRequest{Mode: BackfillOnlyMissing}, 0, 0)
	}, 11)
	f("a result of the whole topic replaces them", func(w *world) {
		w.mustBackfill(sharded, overwriting)
		w.wantBackfill(whole, withdrawing, 1, 0)
	}, 11)

	const growth = ""
	inTurn := func(steps ...string) func(*world) {
		return func(w *world) {
			for _, text := range steps {
				if text == growth {
					w.growTo("out", 23)
				} else {
					w.mustBackfill(text, withdrawing)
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
	whole := grouped("$key", "1h", ", updates: {every: 1m}")
	sharded := grouped("$key", "1h", ", shard: partition, partitioner: crc32, updates: {every: 1m}")
	for name, firstOffset := range map[string]int64{"in the first window of a cut log": 2, "before that window": 3} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 2, "t2": 2})
			for _, hour := range []int{0, 1, 2, 3} {
				w.putKeyed(0, onApril(1, hour), 0)
			}
			w.putKeyed(1, onApril(1, 2), 10)
			w.mustBackfill(whole, overwriting)
			w.deleteBefore("t1", firstOffset)
			log := w.mustBackfill(sharded, BackfillRequest{Mode: BackfillOverwrite, From: onApril(1, 2), To: onApril(1, 3)})
			w.wantLog(log, "--complete-from")
			for _, topic := range []string{"out", "out-updates"} {
				if last := w.standing(topic)["a 2-3"]; cluster.CountOf(last) != 2 {
					t.Errorf("the last result in %s is %s, and lacks a record", topic, last.Value)
				}
			}
		}))
	}
}

// Few keys have moved, so the counts of a former result and of a new one can usually be compared.
func TestCountsOfFormerResults(t *testing.T) {
	whole := grouped("$key", "1h", "")
	sharded := grouped("$key", "1h", ", shard: partition, partitioner: crc32")
	f := func(name string, test func(w *world), want ...float64) {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 2, "t2": 2})
			w.putKeyed(1, onApril(1, 5), 1)
			test(w)
			w.wantLatest("out", want...)
		}))
	}
	for name, specs := range map[string][]string{"sharded": {sharded}, "first whole and then sharded": {whole, sharded}} {
		f("the new source lacks a record, and the old one was "+name, func(w *world) {
			r := &kgo.Record{Topic: "t1", Partition: 1, Timestamp: onApril(1, 5), Key: []byte("a"), Value: []byte(`{"x":100}`)}
			if err := w.client.ProduceSync(w.t.Context(), r).FirstErr(); err != nil {
				w.t.Fatal(err)
			}
			for _, text := range specs {
				w.mustBackfill(text, overwriting)
			}
			w.wantLog(w.mustBackfill(strings.Replace(sharded, "t1", "t2", 1), overwriting), "counted more")
		}, 101)
	}
	f("a late record comes after another partition has expired", func(w *world) {
		w.putKeyed(0, onApril(1, 0), 7)
		w.mustBackfill(whole, overwriting)
		w.purge("t1")
		w.putKeyed(1, onApril(1, 5), 100)
		w.mustBackfill(sharded, overwriting)
	}, 7, 101)
	f("one shard has replaced the former result, and the other is missing", func(w *world) {
		w.putKeyed(0, onApril(1, 5), 10)
		w.mustBackfill(whole, overwriting)
		w.mustBackfill(strings.Replace(sharded, "json", "json, where: x < 2", 1), overwriting)
		w.wantBackfill(sharded, BackfillRequest{Mode: BackfillOnlyMissing}, 1, 0)
	}, 1, 10)
}

func TestTombstoneSparesALaterResultOfAWorker(t *testing.T) {
	virtually(func(t *testing.T) {
		text := grouped("id", "1h", "")
		w := hourlyWorld(t, 1)
		w.mustBackfill(text, overwriting)
		w.wantBackfill(strings.Replace(text, "json", "json, where: x < 0", 1), withdrawing, 0, 1)
		w.growTo("out", 23)
		w.mustRun(text, resumeFromSink)
		w.mustBackfill(daysOfOut, overwriting, completeFrom(onApril(1, 0)))
		w.wantSum("days", 1)
	})(t)
}

// After each backfill, tail, a second stage and the audit have to agree with the records, however the source, its shards
// and the filter have changed.
func TestLatestInRandomHistories(t *testing.T) {
	for seed := range uint64(testsize.Seeds(6, 100)) {
		t.Run(fmt.Sprint(seed), virtually(func(t *testing.T) { playShardHistory(t, rand.New(rand.NewPCG(seed, 0))) }))
	}
}

func playShardHistory(t *testing.T, rng *rand.Rand) {
	w := newWorld(t, 1, map[string]int32{"t1": 2, "t2": 2})
	for partition, x := range []int{1, 10} {
		w.putKeyed(int32(partition), onApril(1, 0), x)
		w.putKeyed(int32(partition), onApril(1, 2), x)
	}
	// The audit needs offsets which say that the first hour is closed.
	w.mustRun(`pipelines: {p: {source: {topics: [t1, t2], format: json}, window: 1h, aggregates: {v: "sum(x)"}, sink: {topic: other}}}`)
	firstHour := BackfillRequest{Mode: BackfillOverwrite, Withdraw: true, To: onApril(1, 1)}
	more := []string{"", ", updates: {every: 1m}"}[rng.IntN(2)]
	topic := "t1"
	var kept []float64
	for step := range 8 {
		if step > 0 && rng.IntN(3) == 0 {
			w.growTo("out", 3*step)
		}
		// No backfill withdraws the results of a former source, so a new source has to replace them.
		dropped := []int{0, 0, 1, 10, 11}[rng.IntN(5)]
		if dropped != 11 && rng.IntN(3) == 0 {
			topic = []string{"t1", "t2"}[rng.IntN(2)]
		}
		kept = slices.DeleteFunc([]float64{1, 10}, func(x float64) bool { return int(x) == dropped || dropped == 11 })
		text := grouped("$key", "1h", more)
		if rng.IntN(3) > 0 {
			text = grouped("$key", "1h", more+", shard: partition, partitioner: crc32")
		} else if len(kept) == 2 {
			kept = []float64{11}
		}
		text = strings.Replace(text, "t1", fmt.Sprintf(`%s, where: "x != %d && %[2]d != 11"`, topic, dropped), 1)
		t.Log(text)
		w.mustBackfill(text, firstHour)
		w.wantBackfill(text, firstHour, 0, 0)
		w.wantLatest("out", kept...)
		if more != "" {
			w.wantLatest("out-updates", kept...)
		}
		w.wantAudited(text, len(kept))
	}
	total := 0.0
	for _, v := range kept {
		total += v
	}
	w.mustBackfill(daysOfOut, overwriting, completeFrom(onApril(1, 0)))
	w.wantSum("days", total)
}

// wantAudited checks that an audit of the first hour of April finds some equal results, and no others.
func (w *world) wantAudited(text string, equal int) {
	w.t.Helper()
	summary, _ := w.audit(text, onApril(1, 0), onApril(1, 1))
	if got := *summary.Sizes[0].Sinks[0]; got != (auditapi.Sink{Sink: "out", Equal: int64(equal)}) {
		w.t.Errorf("the audit has counted %+v, want %d equal results", got, equal)
	}
}
