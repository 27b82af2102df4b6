package feed

import (
	"context"
	"errors"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// elect gives a partition a leader that has only the records below an offset.
func (w *world) elect(id stream.Partition, end int64) {
	topic := w.topics[id.Topic]
	topic.Elections++
	w.topics[id.Topic] = topic
	w.logs[id] = w.logs[id][:end]
	w.diverged = map[stream.Partition]int64{id: end}
}

func (w *world) caughtUp(target table.Target) *Feed {
	w.t.Helper()
	f := w.mustOpen(target)
	if err := f.CatchUp(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	return f
}

// replace expects a Feed to be stale, and continues with new ones as its owner would.
func (w *world) replace(f *Feed) {
	w.t.Helper()
	if err := f.CatchUp(w.t.Context()); !errors.Is(err, ErrStale) {
		w.t.Fatalf("got %v, want %v", err, ErrStale)
	}
	if _, err := w.open(f.Target); err != nil && !errors.Is(err, ErrStale) {
		w.t.Fatal(err)
	}
	w.export(f.Target)
}

func TestTruncatedLogIsReadFromWhereItDiverges(t *testing.T) {
	rows := []string{"1 final", "2 final", "3 final", "4 final", "5 final", "6 final"}
	for added := range 4 { // The log ends up shorter than it was, as long, or longer.
		w := newWorld(t)
		id := stream.Partition{Topic: sinkTopic}
		for n := 1; n <= 3; n++ {
			id.ID = w.produce(ofHour("[1]", n, n).record(sinkTopic, ""))
		}
		f := w.caughtUp(targetWith(t, "window: 1h, group_by: g"))
		w.elect(id, 2)
		for n := 4; n < 4+added; n++ {
			w.produce(ofHour("[1]", n, n).record(sinkTopic, ""))
		}
		written := 0
		w.changed = func(Row) { written++ }
		w.replace(f)
		w.want(rows[:3+added]...)
		if written != added || w.missing.From != firstHour+3*hour {
			t.Errorf("after %d new results, got %d writes and the gap %v", added, written, w.missing)
		}
	}
}

func TestShorterLogWithoutEpochsRewindsAllTopics(t *testing.T) {
	w := newWorld(t)
	withdrawn := ofHour("[1]", 0, 1)
	id := stream.Partition{Topic: sinkTopic, ID: w.produce(withdrawn.record(sinkTopic, ""))}
	w.produce(withdrawn.tombstone(sinkTopic, hasTwin))
	w.produce(withdrawn.tombstone(updatesTopic))
	w.produce(ofHour("[1]", 1, 2).record(sinkTopic, ""))
	w.produce(ofHour("[1]", 2, 3).record(sinkTopic, ""))
	f := w.caughtUp(targetWith(t, "window: 1h, group_by: g, updates: 1s"))
	w.logs[id] = w.logs[id][:4]
	w.produce(ofHour("[1]", 3, 4).record(sinkTopic, ""))
	w.replace(f)
	w.want("2 final", "3 final", "4 final")
	if w.missing.IsZero() {
		t.Error("the lost end of the log may have had further results, but no gap is reported")
	}
}

// outdatedEnds is a Log whose shared ends were sampled while the topics were empty.
type outdatedEnds struct{ Log }

func (l outdatedEnds) Ends(ctx context.Context, ids []stream.Partition, fresh bool) (map[stream.Partition]stream.End, error) {
	if !fresh {
		return map[stream.Partition]stream.End{}, nil
	}
	return l.Log.Ends(ctx, ids, fresh)
}

func TestOutdatedEndsAndOrdinaryElectionsAreNoTruncation(t *testing.T) {
	w := newWorld(t)
	id := stream.Partition{Topic: sinkTopic, ID: w.produce(ofHour("[1]", 0, 1).record(sinkTopic, ""))}
	f := w.caughtUp(targetWith(t, "window: 1h, group_by: g"))
	w.changed = func(Row) { t.Error("a row is written again") }
	f.Log = outdatedEnds{w}
	if err := f.CatchUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.elect(id, w.endOf(id).High)
	w.replace(f)
	if !w.missing.IsZero() {
		t.Errorf("got the gap %v", w.missing)
	}
}
