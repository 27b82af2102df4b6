package cluster

import (
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The latest window is found behind older ones, and what was written before it is not read.
func TestUnorderedSinkIsNotReadWhole(t *testing.T) {
	w := newWorld(t, kfake.SeedTopics(1, "out"))
	plan := testkit.Parsed(t, "pipelines: {p: {source: in, window: 1s, operations: max, group_by: $partition, shard: partition, sink: out}}")
	var all []*kgo.Record
	for _, windows := range []int{1000, 40} { // of two shards
		for i := range windows {
			end := epoch.Add(time.Duration(i) * time.Second)
			all = append(all, &kgo.Record{Topic: "out", Value: []byte("x"), Timestamp: end.Add(-time.Second / 2), Headers: []kgo.RecordHeader{
				{Key: records.HeaderPipeline, Value: []byte("p")}, {Key: records.HeaderWindowEnd, Value: strconv.AppendInt(nil, end.UnixMilli(), 10)},
			}})
		}
	}
	if err := w.producer.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	var shown []int64 // one result of each read
	_, err := w.client.LastResults(t.Context(), plan, []string{"out"}, time.Minute, slog.New(slog.DiscardHandler), func(r *kgo.Record) (bool, error) {
		shown = append(shown, r.Offset)
		return true, nil
	})
	if err != nil || len(shown) != 2 || shown[1] != 999 {
		t.Errorf("offsets %v, %v; want the last one, and then 999", shown, err)
	}
}

// A shard whose last result lies too far back continues after the results that were not read.
func TestShardsOfALongSink(t *testing.T) {
	w := newWorld(t, kfake.SeedTopics(1, "out"))
	plan := testkit.Parsed(t, "pipelines: {p: {source: in, window: 1s, operations: max, group_by: $partition, shard: partition, sink: out}}")
	at := func(second int) time.Time { return epoch.Add(time.Duration(second) * time.Second) }
	lastSeconds := map[string]int{"in/0": 1000, "in/1": 990, "in/2": 40}
	var all []*kgo.Record
	for second := 1; second <= 1000; second++ {
		for shard, last := range lastSeconds {
			if second > last {
				continue
			}
			all = append(all, &kgo.Record{Topic: "out", Value: []byte("x"), Timestamp: at(second).Add(-time.Second / 2), Headers: []kgo.RecordHeader{
				{Key: records.HeaderPipeline, Value: []byte("p")},
				{Key: records.HeaderWindowEnd, Value: strconv.AppendInt(nil, at(second).UnixMilli(), 10)},
				{Key: records.HeaderShard, Value: []byte(shard)},
			}})
		}
	}
	if err := w.producer.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for most, exact := range map[int64][]string{10_000: {"in/0", "in/1", "in/2"}, 500: {"in/0", "in/1"}, 0: {"in/0"}} {
		s := shardSearch{plan: plan, latest: map[string]int64{"out": at(1000).UnixNano()}, written: map[string]int64{}, reached: map[string]bool{}}
		if err := s.run(t.Context(), w.client, most, slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		for shard, last := range lastSeconds {
			got, want := max(s.written["out"], s.written[checkpoint.ShardInSink("out", shard)]), at(last).UnixNano()
			if got < want || (got == want) != slices.Contains(exact, shard) {
				t.Errorf("with at most %d results, %s continues after %v; its last window ends at %v", most, shard, Moment(got), Moment(want))
			}
		}
	}
}
