package cluster

import (
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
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
		if err := s.run(t.Context(), w.client, most); err != nil {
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

// searchShards returns after which second some shards continue, if a sink has these results and at most 100 may be read.
func searchShards(t *testing.T, window string, latest int, results []*kgo.Record) func(shard string) int {
	w := newWorld(t, kfake.SeedTopics(1, "out"))
	plan := testkit.Parsed(t, "pipelines: {p: {source: in, window: "+window+", operations: max, group_by: $partition, shard: partition, sink: out}}")
	if err := w.producer.ProduceSync(t.Context(), results...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	end := epoch.Add(time.Duration(latest) * time.Second).UnixNano()
	s := shardSearch{plan: plan, latest: map[string]int64{"out": end}, written: map[string]int64{}, reached: map[string]bool{}}
	if err := s.run(t.Context(), w.client, 100); err != nil {
		t.Fatal(err)
	}
	return func(shard string) int {
		last := max(s.written["out"], s.written[checkpoint.ShardInSink("out", shard)])
		return int(time.Unix(0, last).Sub(epoch) / time.Second)
	}
}

// resultOf returns a result of a shard. Its timestamp and the end of its window are in seconds.
func resultOf(shard string, timestamp, end int) *kgo.Record {
	at := func(second int) time.Time { return epoch.Add(time.Duration(second) * time.Second) }
	return &kgo.Record{Topic: "out", Value: []byte("x"), Timestamp: at(timestamp), Headers: []kgo.RecordHeader{
		{Key: records.HeaderPipeline, Value: []byte("p")},
		{Key: records.HeaderWindowEnd, Value: strconv.AppendInt(nil, at(end).UnixMilli(), 10)},
		{Key: records.HeaderShard, Value: []byte(shard)},
	}}
}

// Kafka's lookup by time also finds the markers of transactions, which have the time of the clock. In a sink that was
// written from a backlog, it finds the first marker for any window. The first record stands in for that marker.
func TestShardsOfASinkThatWasWrittenFromABacklog(t *testing.T) {
	results := []*kgo.Record{resultOf("in/0", 5000, 1)}
	for end := 2; end <= 1000; end++ {
		results = append(results, resultOf("in/0", end-1, end))
	}
	results = append(results, resultOf("in/1", 989, 990))
	if got := searchShards(t, "1s", 1000, results)("in/1"); got != 990 {
		t.Errorf("the lagging shard continues after second %d, want 990", got)
	}
}

// The timestamp of a session is its middle, so a result that is too far back to be read can end much later.
func TestLongSessionFarBackInTheSink(t *testing.T) {
	var results []*kgo.Record
	results = append(results, resultOf("in/1", 700, 995))
	for end := 701; end <= 1000; end++ {
		results = append(results, resultOf("in/0", end-1, end))
	}
	if got := searchShards(t, "{session: 1s, max: 10m}", 1000, results)("in/1"); got < 995 {
		t.Errorf("the shard continues after second %d, and has written up to 995", got)
	}
}
