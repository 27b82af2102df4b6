package feed

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

const revising = "window: 1h, group_by: g, updates: {every: 1s, revise: 1d}"

// backfill writes a version to both topics.
func (w *world) backfill(v version) {
	w.produce(v.record(sinkTopic, "", backfilled, overwrites, hasTwin))
	w.produce(v.update(stream.Revised, backfilled))
}

func TestBackfillWithoutChangesRestoresOnlyAbsentRows(t *testing.T) {
	w := newWorld(t)
	target := targetWith(t, revising)
	result := ofHour("[1]", 0, 1)
	w.produce(result.record(sinkTopic, ""))
	w.produce(result.update(stream.Final))
	w.export(target)
	w.produce(result.record(sinkTopic, "", backfilled, overwrites, hasTwin))
	w.export(target)
	w.want("1 final")

	clear(w.rows)
	w.produce(result.record(sinkTopic, "", backfilled, overwrites, hasTwin))
	w.export(target)
	w.want("1 revised")
}

func TestInsertedBackfillDoesNotGoBackToAnUnreadRevision(t *testing.T) {
	w := newWorld(t)
	w.fetchSize = 1
	w.produce(ofHour("[1]", 0, 1).update(stream.Revised, backfilled)) // The group has only a late record.
	w.backfill(ofHour("[1]", 0, 2))
	newest := 0
	w.changed = func(row Row) {
		if countOf(row) < newest {
			t.Errorf("the row has gone back from version %d to version %d", newest, countOf(row))
		}
		newest = countOf(row)
	}
	w.export(targetWith(t, revising))
	w.want("2 revised")
}

func TestRewindKeepsARevisionThatKafkaHasLost(t *testing.T) {
	w := newWorld(t)
	w.fetchSize = 1
	target := targetWith(t, revising)
	w.produce(ofHour("[1]", 0, 1).record(sinkTopic, ""))
	w.produce(ofHour("[1]", 0, 1).tombstone(sinkTopic, hasTwin))
	w.produce(ofHour("[1]", 0, 1).tombstone(updatesTopic))
	w.backfill(ofHour("[1]", 0, 2))
	w.backfill(ofHour("[1]", 0, 3))
	w.produce(ofHour("[1]", 0, 4).update(stream.Revised, backfilled))
	w.export(target)
	w.expire(updatesTopic)
	w.rewind()
	w.export(target)
	w.want("4 revised")

	clear(w.rows)
	w.rewind()
	w.export(target)
	w.want("3 final")
	if !w.missing.IsZero() {
		t.Errorf("results that had been exported before the rewind are reported as the gap %v", w.missing)
	}
}

func TestLostRevisionOutlastsItsTopicAndItsGroup(t *testing.T) {
	revised := func() *world {
		w := newWorld(t)
		w.backfill(ofHour("[1]", 0, 1))
		w.produce(ofHour("[1]", 0, 2).update(stream.Revised, backfilled))
		w.export(targetWith(t, revising))
		return w
	}
	w := revised()
	delete(w.topics, updatesTopic)
	w.rewind()
	w.export(targetWith(t, "window: 1h, group_by: g"))
	w.want("2 revised")

	w = revised()
	w.expire(updatesTopic)
	clear(w.positions)
	w.isInherited = true
	w.export(targetWith(t, revising))
	w.want("2 revised")
}

func TestGapDuringARewindCoversTheLostWindows(t *testing.T) {
	w := newWorld(t)
	target := targetWith(t, "window: 1h, group_by: g")
	var id stream.Partition
	for window := range 9 {
		id = stream.Partition{Topic: sinkTopic, ID: w.produce(ofHour("[1]", window, 1).record(sinkTopic, ""))}
	}
	w.export(target)
	p := w.positions[id]
	p.Next = 2 // The first window has been read again when the next two expire.
	w.positions[id] = p
	w.starts[id] = 6
	w.export(target)
	if want := (Period{To: firstHour + 4*hour}); w.missing != want {
		t.Errorf("got the gap %v, want %v", w.missing, want)
	}
}

func TestRewindWithoutRevisionsTrustsTheSink(t *testing.T) {
	w := newWorld(t)
	target := targetWith(t, "window: 1h, group_by: g, updates: 1s")
	w.backfill(ofHour("[1]", 0, 1))
	w.export(target)
	backup := w.clone()
	w.backfill(ofHour("[1]", 0, 2))
	w.export(target)
	w.expire(updatesTopic)
	w.rows = backup.rows
	w.rewind()
	w.export(target)
	w.want("2 revised")
}

func TestRewindDoesNotHideAGap(t *testing.T) {
	w := newWorld(t)
	target := targetWith(t, "window: 1h, group_by: g")
	id := stream.Partition{Topic: sinkTopic, ID: w.produce(ofHour("[1]", 9, 1).record(sinkTopic, ""))}
	w.export(target)
	w.committed = map[stream.Partition]int64{id: w.positions[id].Next}
	w.produce(ofHour("[1]", 10, 2).record(sinkTopic, ""))
	w.expire(sinkTopic)
	w.produce(ofHour("[1]", 14, 3).record(sinkTopic, ""))
	w.rewind()
	w.export(target)
	if want := (Period{firstHour + 9*hour, firstHour + 15*hour}); w.missing != want {
		t.Errorf("got the gap %v, want %v", w.missing, want)
	}
}

func TestBatchSize(t *testing.T) {
	var size BatchSize
	write := func(rows int, took time.Duration, err error, want int) {
		t.Helper()
		size.learn(rows, took, err)
		if size.isFull(&Batch{changes: make([]change, want-1)}) || !size.isFull(&Batch{changes: make([]change, want)}) {
			t.Fatalf("after %d rows in %s with the error %v, the size is %+v, want %d rows", rows, took, err, size, want)
		}
	}
	write(5000, time.Second, errLost, 5000)
	write(5000, 2*time.Second, ErrTooMuch, 1250)
	write(1250, time.Second, nil, 1250)
	write(10, time.Millisecond, nil, 1250)
	write(1250, time.Millisecond, nil, 2500)
	write(2, 2*time.Second, ErrTooMuch, 1)
	write(1, time.Millisecond, nil, 2)
}

// Brokers write the marker of a commit after they have answered it, and so at any moment of the export that follows.
func TestExpiredMarkerOfAFinishedExportIsNoGap(t *testing.T) {
	target := targetWith(t, "window: 1h")
	for delay := range 23 {
		w := newWorld(t)
		id := stream.Partition{Topic: sinkTopic, ID: w.produce(ofHour("a", 0, 1).record(sinkTopic, ""))}
		committed := w.logs[id]
		w.logs[id] = committed[:1]
		w.hidden[id] = 0
		requests := 0
		w.meddle = func() error {
			requests++
			if requests > delay {
				w.logs[id] = committed
				clear(w.hidden)
			}
			return nil
		}
		if err := w.mustOpen(target).Finish(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.want("1 final")
		w.expire(sinkTopic)
		w.export(target)
		if !w.missing.IsZero() {
			t.Errorf("a marker that comes after %d requests is reported as lost results", delay)
		}
	}
}
