package results

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/format/records"
)

// A backfill replaces the result of its own span, and not those that share the middle or the end with it.
func TestViewReplacesOnlyTheSameResult(t *testing.T) {
	result := func(start, end, count int, more ...kgo.RecordHeader) *kgo.Record {
		return &kgo.Record{
			Topic: "out", Offset: int64(count), Timestamp: time.Unix(int64(start+end)/2, 0),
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
	tombstone.Offset = 1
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

// viewed returns what a view shows after it has read some versions of one result, each in a poll and a partition of its
// own. A version is given as its count, followed by its headers.
func viewed(t *testing.T, topic string, versions ...string) []Record {
	t.Helper()
	w := &view{decoder: newDecoder(nil)}
	for partition, text := range versions {
		words := strings.Fields(text + " window-end=60000")
		r := &kgo.Record{Topic: topic, Partition: int32(partition), Value: fmt.Appendf(nil, `{"time":30,"window_size":60,"count":%s}`, words[0])}
		for _, word := range words[1:] {
			name, value, _ := strings.Cut(word, "=")
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "aggrun-" + name, Value: []byte(value)})
		}
		w.keep([]*kgo.Record{r})
	}
	found, err := w.last(t.Context(), func(all []Series) []Series { return all })
	if err != nil {
		t.Fatal(err)
	}
	for i := range found {
		found[i].Topic = "out"
	}
	return found
}

func TestViewsShowTheLatestVersions(t *testing.T) {
	const (
		earlier = "11 backfill=a/11 written-ns=1"
		later   = "111 backfill=a/111 written-ns=2"
	)
	f := func(what string, found []Record, want ...float64) {
		t.Helper()
		var counts []float64
		for _, r := range found {
			counts = append(counts, r.Number(Count))
		}
		if !slices.Equal(counts, want) {
			t.Errorf("%s: got the counts %v, want %v", what, counts, want)
		}
	}
	f("the latest is read first", viewed(t, "out", later, earlier, "1"), 111)
	f("a worker has started over", viewed(t, "out", "20 rewrite=window", earlier), 11)
	f("only a backfill has written", viewed(t, "out", earlier), 11)
	f("a key has moved", viewed(t, "out", "1 shard=t/0", "10 shard=t/1", earlier+" shard=t/1"), 1, 11)
	f("the source is another one", viewed(t, "out", "1 shard=t/0", earlier+" shard=u/0"), 11)
	f("revised", WithUpdates(viewed(t, "out", earlier), viewed(t, "updates", later)), 111)
	f("backfilled without updates", WithUpdates(viewed(t, "out", later), viewed(t, "updates", earlier)), 111)
	f("one shard is revised", WithUpdates(viewed(t, "out", "1 shard=t/0", "10 shard=t/1"), viewed(t, "updates", later+" shard=t/0")), 10, 111)
}

func TestBackfillPushesNoRecentWindowOutOfAView(t *testing.T) {
	w := &view{}
	w.keep([]*kgo.Record{{Timestamp: time.Unix(0, 0)}, {Timestamp: time.Unix(2*viewRecords, 0)}})
	var old []*kgo.Record
	for second := range int64(viewRecords) {
		old = append(old, &kgo.Record{Timestamp: time.Unix(second, 0), Headers: []kgo.RecordHeader{{Key: records.HeaderBackfill, Value: []byte("1/1")}}})
	}
	w.keep(old)
	if newest := w.kept[len(w.kept)-1].Timestamp.Unix(); len(w.kept) != viewRecords || newest != 2*viewRecords {
		t.Errorf("the view has %d results, of which the newest is at %d", len(w.kept), newest)
	}
}

func TestLargeViewSkipsOlderBackfills(t *testing.T) {
	w := &view{}
	w.keep(slices.Repeat([]*kgo.Record{{Timestamp: time.Unix(60, 0)}}, firstRead))
	w.keep([]*kgo.Record{{Timestamp: time.Unix(1, 0), Headers: []kgo.RecordHeader{{Key: records.HeaderBackfill, Value: []byte("1/1")}}}})
	if len(w.kept) != firstRead {
		t.Errorf("the view has %d results, want %d", len(w.kept), firstRead)
	}
}

func TestBusySinkPushesNoQuietOneOutOfAView(t *testing.T) {
	for size, n := range map[int]int{1: viewRecords, viewBytes / 16: 16} {
		w := &view{}
		w.keep([]*kgo.Record{{Topic: "quiet", Value: []byte("1")}})
		for offset := range 2 {
			w.keep(slices.Repeat([]*kgo.Record{{Topic: "busy", Offset: int64(offset), Value: make([]byte, size)}}, n))
		}
		if len(w.kept) != n || w.kept[0].Topic != "quiet" || w.kept[1].Offset != 1 {
			t.Errorf("with results of %d bytes, the view has %d, and begins with %s", size, len(w.kept), w.kept[0].Topic)
		}
	}
}

// The last windows of a quiet sink are older than all that a view has of a busy one.
func TestBackfillOfAQuietSinkIsKeptBesideABusyOne(t *testing.T) {
	w := &view{}
	w.keep(slices.Repeat([]*kgo.Record{{Topic: "busy", Timestamp: time.Unix(60, 0)}}, firstRead))
	w.keep([]*kgo.Record{{Topic: "quiet", Timestamp: time.Unix(1, 0)}})
	for _, sink := range []string{"quiet", "empty"} {
		mark := []kgo.RecordHeader{{Key: records.HeaderBackfill, Value: []byte("1/1")}}
		w.keep([]*kgo.Record{{Topic: sink, Timestamp: time.Unix(1, 0), Headers: mark}})
		if !slices.ContainsFunc(w.kept, func(r *kgo.Record) bool { return r.Topic == sink && records.BackfillMark(r) != nil }) {
			t.Errorf("the view lacks the backfill of sink %s", sink)
		}
		w.kept = slices.DeleteFunc(w.kept, func(r *kgo.Record) bool { return r.Topic != "busy" })
	}
}

// Partitions are read one after another, so the first result that a view has of a sink need not be its oldest.
func TestBackfillOfAQuietPartitionIsKeptBesideABusyOne(t *testing.T) {
	busy := slices.Repeat([]*kgo.Record{{Topic: "out", Timestamp: time.Unix(60, 0)}}, firstRead)
	result := &kgo.Record{Topic: "out", Partition: 1, Timestamp: time.Unix(1, 0)}
	mark := []kgo.RecordHeader{{Key: records.HeaderBackfill, Value: []byte("1/1")}}
	backfill := &kgo.Record{Topic: "out", Partition: 1, Offset: 1, Timestamp: time.Unix(1, 0), Headers: mark}
	for name, polls := range map[string][][]*kgo.Record{
		"in a later poll than its result": {busy, {result}, {backfill}},
		"in the same poll as its result":  {busy, {result, backfill}},
	} {
		w := &view{}
		for _, polled := range polls {
			w.keep(polled)
		}
		if !slices.ContainsFunc(w.kept, func(r *kgo.Record) bool { return records.BackfillMark(r) != nil }) {
			t.Errorf("the view lacks a backfill that comes %s", name)
		}
	}
}
