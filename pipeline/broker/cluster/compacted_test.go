package cluster

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestHowLongTopicsAreWhole(t *testing.T) {
	for _, c := range []struct {
		policy, retention, lag string
		kept                   time.Duration
		setting                string
	}{
		{"delete", "1000", "5", time.Second, RetentionMS},
		{"delete", "-1", "5", 0, ""},
		{"compact", "1000", "0", 0, CompactionLag},
		{"compact", "1000", "2000", 2 * time.Second, CompactionLag},
		{"compact", "1000", "9223372036854775807", longestLag, CompactionLag},
		{"compact,delete", "1000", "2000", time.Second, RetentionMS},
		{"compact,delete", "3000", "2000", 2 * time.Second, CompactionLag},
		{"compact,delete", "-1", "2000", 2 * time.Second, CompactionLag},
	} {
		s := Settings{Value: map[string]string{CleanupPolicy: c.policy, RetentionMS: c.retention, CompactionLag: c.lag}}
		if kept, setting := s.Whole(); kept != c.kept || setting != c.setting {
			t.Errorf("%v: got %v by %q", c, kept, setting)
		}
	}
}

// compacted makes a topic with a lag of 100 hours. The offsets 0 to 3 are older, and 4 and 5 in the margin.
func compacted(t *testing.T) (*world, stream.Partition) {
	w, id := newWorld(t), stream.Partition{Topic: "events"}
	if err := w.fake.CreateTopic(id.Topic, 1, map[string]string{CleanupPolicy: "compact", CompactionLag: "360000000", RetentionMS: "-1"}); err != nil {
		t.Fatal(err)
	}
	for i, hours := range []time.Duration{200, 200, 150, 150, 95, 95, 50, 50} {
		r := &kgo.Record{Topic: id.Topic, Key: []byte{"abbcdefg"[i]}, Value: []byte("x"), Timestamp: time.Now().Add(-hours * time.Hour)}
		if err := w.producer.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	w.client.Settings(t.Context(), []string{id.Topic})
	return w, id
}

func TestBoundsOfACompactedLog(t *testing.T) {
	w, id := compacted(t)
	bounds, err := w.client.Logs(t.Context(), NewClock()).Bounds([]stream.Partition{id})
	if b := bounds[id]; err != nil || b.Start != 6 || b.Oldest() != 4 || time.Since(time.Unix(0, b.Since)).Round(time.Hour) != 90*time.Hour {
		t.Errorf("got %+v, %v", b, err)
	}
	if stored, err := w.client.Bounds(t.Context(), []string{id.Topic}); err != nil || stored[id].Start != 0 {
		t.Errorf("got %+v, %v", stored, err)
	}
}

// stretch is some records in a row that have the same age. If they are replaced, the cleaner leaves only the last one.
type stretch struct {
	records  int
	hours    time.Duration // negative if they are ahead of the clock
	replaced bool
}

// cleanedLog makes a topic with a lag of 100 hours. The fake cleaner ignores the lag, as if it had been set later.
func cleanedLog(t *testing.T, log ...stretch) (*world, stream.Partition) {
	w, id := newWorld(t), stream.Partition{Topic: "events"}
	if err := w.fake.CreateTopic(id.Topic, 1, map[string]string{CleanupPolicy: "compact", CompactionLag: "360000000", RetentionMS: "-1"}); err != nil {
		t.Fatal(err)
	}
	for i, s := range log {
		var all []*kgo.Record
		for n := range s.records {
			key := fmt.Appendf(nil, "%d", i)
			if !s.replaced {
				key = fmt.Appendf(key, "-%d", n)
			}
			all = append(all, &kgo.Record{Topic: id.Topic, Key: key, Value: []byte("x"), Timestamp: time.Now().Add(-s.hours * time.Hour)})
		}
		if err := w.producer.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	w.fake.Compact()
	w.client.Settings(t.Context(), []string{id.Topic})
	return w, id
}

func hoursAgo(ns int64) int { return int(time.Since(time.Unix(0, ns)).Round(time.Hour).Hours()) }

func TestTimestampsProveNothingBeforeAHole(t *testing.T) {
	old, recent := stretch{60, 200, true}, stretch{60, 20, false}
	for name, c := range map[string]struct {
		log           []stretch
		oldest, start int64
		since         int // hours ago; 0 if the whole log counts
		first         int // hours ago
	}{
		"ahead of the clock":        {[]stretch{{1, -5, false}, old, recent}, 60, 61, 90, 20},
		"passed by the clock":       {[]stretch{{3, 30, false}, old, recent}, 62, 63, 90, 20},
		"in the margin":             {[]stretch{{1, 95, false}, old, recent}, 60, 61, 90, 20},
		"many ahead":                {[]stretch{{500, -5, false}, old, recent}, 559, 560, 90, 20},
		"long before the hole":      {[]stretch{{1, 30, false}, {2000, 200, false}, old, recent}, 2060, 2061, 90, 20},
		"after the last hole":       {[]stretch{{1, -5, false}, {2, 30, true}, {60, 200, false}, recent}, 2, 2, 90, 90},
		"nothing recent":            {[]stretch{{1, -5, false}, old, {5, 150, false}}, 60, 66, 90, 0},
		"nothing removed":           {[]stretch{{1, -5, false}, {60, 200, false}, recent}, 0, 0, 0, 200},
		"old records were imported": {[]stretch{{1, 200, false}, {2, 30, false}, {500, 300, false}, recent}, 1, 1, 90, 90},
		"the lag was raised":        {[]stretch{{60, 50, true}, recent}, 59, 59, 50, 50},
		"and a straggler follows":   {[]stretch{{20, 60, false}, {60, 50, true}, {2, 300, true}, {1, 40, false}, recent}, 81, 82, 40, 40},
	} {
		t.Run(name, func(t *testing.T) {
			w, id := cleanedLog(t, c.log...)
			logs := w.client.Logs(t.Context(), NewClock())
			for range 2 { // the second time, the client remembers the hole
				bounds, err := logs.Bounds([]stream.Partition{id})
				b, since := bounds[id], 0
				if b.Since != 0 {
					since = hoursAgo(b.Since)
				}
				if err != nil || b.Oldest() != c.oldest || b.Start != c.start || since != c.since {
					t.Errorf("got oldest %d, start %d, since %dh, %v; want %d, %d, %dh", b.Oldest(), b.Start, since, err, c.oldest, c.start, c.since)
				}
			}
			first, err := logs.First([]stream.Partition{id})
			age := 0
			if first[id].Time != stream.None {
				age = hoursAgo(first[id].Time)
			}
			if err != nil || first[id].Offset != c.start || age != c.first {
				t.Errorf("the first record is at %d and %dh old, %v; want %d and %dh", first[id].Offset, age, err, c.start, c.first)
			}
		})
	}
}

// readWhole reads a log from an offset to its end, and reports whether compaction has removed records there.
func (w *world) readWhole(id stream.Partition, from int64) (gone bool) {
	w.t.Helper()
	stored, err := w.client.Bounds(w.t.Context(), []string{id.Topic})
	if err == nil {
		_, err = w.client.ReadWhole(w.t.Context(), time.Minute, Ranges{id: {From: from, To: stored[id].End.High}}, func(*kgo.Record) {})
	}
	if err != nil && !retry.Gone.Has(err) {
		w.t.Fatal(err)
	}
	return err != nil
}

// abort leaves a gap of three offsets for readers of committed records.
func (w *world) abort(id stream.Partition) {
	w.t.Helper()
	producer, err := kgo.NewClient(slices.Concat(w.client.options, []kgo.Opt{kgo.TransactionalID("aborts")})...)
	if err != nil {
		w.t.Fatal(err)
	}
	defer producer.Close()
	err = producer.BeginTransaction()
	for range 3 {
		err = errors.Join(err, producer.ProduceSync(w.t.Context(), &kgo.Record{Topic: id.Topic, Key: []byte("k"), Timestamp: epoch}).FirstErr())
	}
	if err = errors.Join(err, producer.EndTransaction(w.t.Context(), kgo.TryAbort)); err != nil {
		w.t.Fatal(err)
	}
}

func TestGaps(t *testing.T) {
	for name, outlier := range map[string]time.Duration{"none": 200, "ahead of the clock": -5, "passed by the clock": 30} {
		t.Run(name, func(t *testing.T) {
			// The cleaner removes the offsets 3 to 6. Aborted records follow, which are never a reason to stop.
			w, id := cleanedLog(t, stretch{1, outlier, false}, stretch{2, 200, false}, stretch{5, 200, true}, stretch{2, 150, false})
			w.abort(id)
			w.put(id, time.Now(), 1)
			w.abort(id)
			for from := range int64(19) {
				if gone := w.readWhole(id, from); gone != (from <= 6) {
					t.Errorf("from offset %d: records are gone: %v", from, gone)
				}
			}
		})
	}
}

// Bounds reads only the beginning of a log that looks right. If a reader then meets a hole, the next one begins behind it.
func TestHoleThatOnlyAReaderFinds(t *testing.T) {
	w, id := cleanedLog(t, stretch{1000, 60, false}, stretch{60, 50, true}, stretch{60, 20, false})
	if !w.readWhole(id, 0) {
		t.Error("the hole is not noticed")
	}
	bounds, err := w.client.Logs(t.Context(), NewClock()).Bounds([]stream.Partition{id})
	if b := bounds[id]; err != nil || b.Oldest() != 1059 || hoursAgo(b.Since) != 50 {
		t.Errorf("got %+v, %v", b, err)
	}
}

func TestReadWhole(t *testing.T) {
	w, id := compacted(t)
	w.fake.Compact()
	for from, gone := range map[int64]bool{0: true, 2: false} {
		_, err := w.client.ReadWhole(t.Context(), time.Minute, Ranges{id: checkpoint.Range{From: from, To: 8}}, func(*kgo.Record) {})
		if (err != nil) != gone || retry.Gone.Has(err) != gone {
			t.Errorf("from %d: got %v", from, err)
		}
	}
}
