package results

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/records"
)

// A backfill replaces the result of its own span, and not those that share the middle or the end with it.
func TestViewReplacesOnlyTheSameResult(t *testing.T) {
	result := func(start, end, count int, more ...kgo.RecordHeader) *kgo.Record {
		return &kgo.Record{
			Topic: "out", Timestamp: time.Unix(int64(start+end)/2, 0),
			Value:   fmt.Appendf(nil, `{"time":%d,"window_size":%d,"count":%d}`, (start+end)/2, end-start, count),
			Headers: append(more, kgo.RecordHeader{Key: records.HeaderWindowEnd, Value: fmt.Append(nil, end*1000)}),
		}
	}
	w := &view{decoder: newDecoder(nil)}
	w.keep([]*kgo.Record{result(290, 310, 1), result(0, 600, 2), result(570, 600, 3)})
	w.keep([]*kgo.Record{result(0, 600, 4, kgo.RecordHeader{Key: records.HeaderBackfill, Value: []byte("1/4")})})
	found, err := w.last(t.Context(), func(all []Series) []Series { return all })
	var counts []float64
	for _, r := range found {
		counts = append(counts, r.Number(Count))
	}
	if want := []float64{1, 4, 3}; err != nil || !slices.Equal(counts, want) {
		t.Errorf("counts %v, %v; want %v", counts, err, want)
	}
}

// All windows of a group have the same key, so a tombstone must take only its own window out of a view.
func TestViewDropsAWithdrawnResult(t *testing.T) {
	result := func(start, end int) *kgo.Record {
		return &kgo.Record{
			Topic: "out", Key: []byte(`["a"]`), Timestamp: time.Unix(int64(start+end)/2, 0),
			Value:   fmt.Appendf(nil, `{"time":%d,"window_size":%d,"count":%d}`, (start+end)/2, end-start, end-start),
			Headers: []kgo.RecordHeader{{Key: records.HeaderWindowEnd, Value: fmt.Append(nil, end*1000)}},
		}
	}
	tombstone := records.Withdrawal(result(0, 60), 0, 60e9)
	tombstone.Headers = append(tombstone.Headers, kgo.RecordHeader{Key: records.HeaderBackfill, Value: []byte("1/0")})

	w := &view{decoder: newDecoder(nil)}
	w.keep([]*kgo.Record{result(40, 60), result(0, 60), result(60, 90)})
	w.keep([]*kgo.Record{tombstone})
	found, err := w.last(t.Context(), func(all []Series) []Series { return all })
	var counts []float64
	for _, r := range found {
		counts = append(counts, r.Number(Count))
	}
	if want := []float64{20, 30}; err != nil || !slices.Equal(counts, want) {
		t.Errorf("counts %v, %v; want %v", counts, err, want)
	}
}

func TestViewPassesDamagedRecords(t *testing.T) {
	const result = `{"time":5,"window_size":10,"count":1}`
	w := &view{decoder: newDecoder(nil)}
	for offset, value := range []string{result, `{"time"`, result, `unt":1}`} {
		w.keep([]*kgo.Record{{Topic: "out", Offset: int64(offset), Value: []byte(value)}})
	}
	found, err := w.last(t.Context(), func(all []Series) []Series { return all })
	if len(found) != 2 || !strings.HasPrefix(fmt.Sprint(err), "topic out, partition 0, offset 1: ") {
		t.Errorf("got %+v, %v", found, err)
	}
}
