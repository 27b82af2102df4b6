package cluster

import (
	"log/slog"
	"strconv"
	"testing"
	"time"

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
