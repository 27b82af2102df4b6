package feed

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Tables have rows with these ids. If one changes, a new version no longer replaces its row.
func TestStoredIDs(t *testing.T) {
	check := func(settings string, r *kgo.Record, want string) {
		t.Helper()
		w := newWorld(t)
		w.produce(r)
		w.export(targetWith(t, settings))
		if len(w.rows) != 1 {
			t.Fatalf("got %d rows", len(w.rows))
		}
		for key := range w.rows {
			if got := fmt.Sprintf("%x", key.id); got != want {
				t.Errorf("%s, key %s: got %s, want %s", settings, r.Key, got, want)
			}
		}
	}
	inShard := header(records.HeaderShard, "in/3")
	check("window: 1h, group_by: g", ofHour(`[1]`, 0, 1).record(sinkTopic, ""), "e297300c22f58125960d6794b68bfb8f")
	check("window: 1h, group_by: g", ofHour(`["1"]`, 0, 1).record(sinkTopic, ""), "1edfef6469438cc897be8dfec9e9a86d")
	check("window: 1h", ofHour("in", 0, 1).record(sinkTopic, ""), "d009b72790708b9aaf370931eb423e50")
	check("window: 1h, group_by: $partition, shard: partition", ofHour(`[1]`, 0, 1).record(sinkTopic, "", inShard), "e297300c22f58125960d6794b68bfb8f")
	check("window: 1h, group_by: $key, shard: partition, partitioner: crc32", ofHour(`[1]`, 0, 1).record(sinkTopic, "", inShard), "3f53020440598f129416d67ccd73b065")
	check("window: {from: spans, start: a, end: b, overlap: true}", ofHour("in", 0, 1).record(sinkTopic, ""), "2f5ceb012a8d80e98694bed451aa9431")
}

func TestWithdrawalSparesTheResultThatHasReplacedIt(t *testing.T) {
	for _, inOneBatch := range []bool{false, true} {
		w := newWorld(t)
		target := targetWith(t, "window: 1h")
		send := func(r *kgo.Record) {
			if w.produce(r); !inOneBatch {
				w.export(target)
			}
		}
		// One window now begins earlier, and one has another key.
		short, renamed := ofHour("in", 1, 1), ofHour("former", 2, 2)
		long := version{key: "in", start: firstHour, end: short.end, count: 3}
		send(short.record(sinkTopic, ""))
		send(renamed.record(sinkTopic, ""))
		send(long.record(sinkTopic, "", backfilled, overwrites))
		send(ofHour("in", 2, 4).record(sinkTopic, "", backfilled, overwrites))
		send(short.tombstone(sinkTopic))
		send(renamed.tombstone(sinkTopic, header(records.HeaderSuperseded, records.SupersededKey)))
		w.export(target)
		w.want("3 revised", "4 revised")
	}
}

func TestResultThatIsWithdrawnInItsBatchStillRemovesTheOneBefore(t *testing.T) {
	w := newWorld(t)
	target := targetWith(t, "window: 1h")
	short := ofHour("in", 1, 1)
	long := version{key: "in", start: firstHour, end: short.end, count: 2}
	w.produce(short.record(sinkTopic, ""))
	w.export(target)
	w.want("1 final")
	w.produce(long.record(sinkTopic, "", backfilled, overwrites))
	w.produce(long.tombstone(sinkTopic))
	w.export(target)
	w.want()
}

// An open transaction of another writer can hide a result in the sink while its tombstone is visible in the updates topic.
func TestWithdrawalWaitsForItsResultInTheSink(t *testing.T) {
	w := newWorld(t)
	target := targetWith(t, "window: 1h, group_by: g, updates: 1s")
	f := w.mustOpen(target)
	if err := f.CatchUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	result := ofHour("[1]", 0, 1)
	w.hidden[stream.Partition{Topic: sinkTopic, ID: w.produce(result.record(sinkTopic, ""))}] = 0
	w.produce(result.tombstone(sinkTopic, hasTwin))
	w.produce(result.tombstone(updatesTopic))
	requests := 0
	w.meddle = func() error {
		if requests++; requests > 25 { // A round that does not wait has ended by then.
			clear(w.hidden)
		}
		return nil
	}
	if err := f.CatchUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	clear(w.hidden)
	w.export(target)
	w.want()
}

func TestFailureAfterAFullBatchLosesNothing(t *testing.T) {
	w := newWorld(t)
	target := targetWith(t, "window: 1h, group_by: g")
	w.topics[sinkTopic] = Topic{ID: "a", Partitions: 1}
	w.fetchSize = 2 * batchRows
	id := stream.Partition{Topic: sinkTopic}
	for window := range batchRows + 2 { // They are of one transaction, so no marker lies between them.
		r := ofHour("[1]", window, 1).record(sinkTopic, "")
		r.Offset = int64(window)
		w.logs[id] = append(w.logs[id], r)
	}
	f := w.mustOpen(target)
	w.meddle = func() error {
		if len(w.rows) > 0 {
			return errLost
		}
		return nil
	}
	if err := f.CatchUp(t.Context()); !errors.Is(err, errLost) || len(w.rows) != batchRows {
		t.Fatalf("got %v after %d rows, want a lost connection after one batch", err, len(w.rows))
	}
	w.meddle = func() error { return nil }
	w.export(target)
	if len(w.rows) != batchRows+2 {
		t.Errorf("the table has %d rows, want %d", len(w.rows), batchRows+2)
	}
}

func TestRestoredDatabaseIsNoticedWithoutNewResults(t *testing.T) {
	w := newWorld(t)
	f := w.mustOpen(targetWith(t, "window: 1h"))
	backup := w.clone()
	w.produce(ofHour("in", 0, 1).record(sinkTopic, ""))
	if err := errors.Join(f.CatchUp(t.Context()), f.Verify(t.Context())); err != nil {
		t.Fatal(err)
	}
	w.database = backup
	if err := f.Verify(t.Context()); !errors.Is(err, ErrStale) {
		t.Errorf("got %v, want %v", err, ErrStale)
	}
}

func TestBackfillIsLoadedIfItsTwinHasExpired(t *testing.T) {
	for _, followsLone := range []bool{false, true} {
		w := newWorld(t)
		w.produce(ofHour("[1]", 0, 1).record(sinkTopic, ""))
		if followsLone {
			w.produce(ofHour("[1]", 0, 2).record(sinkTopic, "", backfilled, overwrites))
		}
		w.produce(ofHour("[1]", 0, 3).record(sinkTopic, "", backfilled, overwrites, hasTwin))
		w.produce(ofHour("[1]", 0, 3).update(stream.Revised, backfilled))
		w.expire(updatesTopic)
		w.produce(ofHour("[1]", 1, 4).update(stream.Partial))
		w.export(targetWith(t, "window: 1h, group_by: g, updates: 1s"))
		w.want("3 revised", "4 partial")
		if !w.missing.IsZero() {
			t.Errorf("results that had expired before the export was added are reported as the gap %v", w.missing)
		}
	}
}

func TestUpdatesComeBackAfterTheSinkWasExported(t *testing.T) {
	w := newWorld(t)
	w.produce(ofHour("[1]", 0, 1).record(sinkTopic, ""))
	w.produce(ofHour("[1]", 0, 2).update(stream.Revised, backfilled))
	w.produce(ofHour("[1]", 0, 3).record(sinkTopic, "", backfilled, overwrites))
	w.export(targetWith(t, "window: 1h, group_by: g"))
	w.produce(ofHour("[1]", 1, 4).update(stream.Partial))
	w.export(targetWith(t, "window: 1h, group_by: g, updates: 1s"))
	w.want("3 revised", "4 partial")
}

func TestGapOutlastsARestartUntilItIsCleared(t *testing.T) {
	w := newWorld(t)
	target := targetWith(t, "window: 1h, group_by: g")
	w.produce(ofHour("[1]", 9, 1).record(sinkTopic, ""))
	w.export(target)
	w.produce(ofHour("[1]", 10, 2).record(sinkTopic, ""))
	w.expire(sinkTopic)
	partition := w.produce(ofHour("[1]", 14, 3).record(sinkTopic, ""))
	w.export(target)
	w.missing = Period{}
	f, err := w.open(target)
	if want := (Period{firstHour + 9*hour, firstHour + 15*hour}); err != nil || w.missing != want {
		t.Fatalf("got %v and the gap %v, want %v", err, w.missing, want)
	}
	w.want("1 final", "3 final")

	p := w.positions[stream.Partition{Topic: sinkTopic, ID: partition}]
	p.Missing = Period{}
	w.positions[p.Partition] = p
	w.produce(ofHour("[1]", 15, 4).record(sinkTopic, ""))
	if err := errors.Join(f.CatchUp(t.Context()), f.Verify(t.Context())); err != nil || !w.missing.IsZero() {
		t.Errorf("got %v and the gap %v after it was cleared", err, w.missing)
	}
}

func TestRecreatedSinkIsReadFromItsBeginning(t *testing.T) {
	for _, ids := range [][2]string{{"a", "b"}, {"", ""}} {
		w := newWorld(t)
		target := targetWith(t, "window: 1h, group_by: g")
		w.topics[sinkTopic] = Topic{ID: ids[0], Partitions: 4}
		w.produce(ofHour("[1]", 0, 1).record(sinkTopic, ""))
		w.produce(ofHour("[1]", 1, 2).record(sinkTopic, ""))
		w.export(target)
		clear(w.logs)
		w.topics[sinkTopic] = Topic{ID: ids[1], Partitions: 2}
		w.produce(ofHour("[1]", 0, 3).record(sinkTopic, ""))
		w.export(target)
		w.want("2 final", "3 final")
		if w.missing.IsZero() {
			t.Error("the former sink may have had further results, but no gap is reported")
		}
	}
}

func TestGapBeforeTheFirstWrite(t *testing.T) {
	w := newWorld(t)
	partition := w.produce(ofHour("[1]", 0, 1).record(sinkTopic, ""))
	w.committed = map[stream.Partition]int64{{Topic: sinkTopic, ID: partition}: 0}
	w.expire(sinkTopic)
	w.produce(ofHour("[1]", 3, 2).record(sinkTopic, ""))
	w.export(targetWith(t, "window: 1h, group_by: g"))
	if want := (Period{To: firstHour + 4*hour}); w.missing != want {
		t.Errorf("got the gap %v, want %v", w.missing, want)
	}
}

func TestValuesKeepTheirText(t *testing.T) {
	w := newWorld(t)
	const fields = `,"id":9007199254740993,"none":null,"empty":"","flag":true,"quoted":"a\"b","zero":"a\u0000b",` +
		`"tags":{"path":"c:\\u0000"},"more":{"a":"\u0000"},"window_end":"x","small":1e-7`
	w.produce(ofHour("[1]", 0, 1).record(sinkTopic, fields, header(records.HeaderWarnings, "a,b")))
	w.produce(&kgo.Record{Topic: sinkTopic, Key: []byte("of another program"), Value: []byte("x")})
	w.export(targetWith(t, "window: 1h, group_by: g"))
	got := map[string]any{}
	for _, row := range w.rows {
		got["warnings"] = row.Warnings
		for i, v := range row.Values {
			if v.Text != nil {
				got[row.Fields.Names[i]] = string(v.Text)
			}
		}
	}
	want := map[string]any{
		"count": "1", "id": "9007199254740993", "empty": "", "flag": "true", "quoted": `a"b`, "zero": "a\ufffdb",
		"tags": `{"path":"c:\\u0000"}`, "more": `{"a":"\ufffd"}`, "small": "1e-7", "warnings": "a,b",
	}
	if !reflect.DeepEqual(got, want) || fmt.Sprint(w.changedText) != "[zero more]" {
		t.Errorf("got %q with changes to %v", got, w.changedText)
	}
}

// A batch has to have the same effect as its records have one by one.
func TestBatchEqualsItsRecords(t *testing.T) {
	kinds := []Row{
		{Status: stream.Partial, Reach: Partials}, {Status: stream.Final, Reach: Partials}, {Status: stream.Final, Reach: Finals},
		{Status: stream.Final, Reach: Everything}, {Status: stream.Revised, Reach: Everything},
		{Reach: Everything}, // a withdrawal
	}
	dice := rand.New(rand.NewPCG(1, 2))
	for round := range 5000 {
		merged, single := newWorld(t), newWorld(t)
		if existing := kinds[dice.IntN(len(kinds))]; existing.Status != 0 {
			merged.upsert(existing)
			single.upsert(existing)
		}
		batch := &Batch{}
		for i := range 1 + dice.IntN(4) {
			row := kinds[dice.IntN(len(kinds))]
			row.Warnings = fmt.Sprint(i)
			if row.Status == 0 {
				batch.withdraw(row)
				single.remove(row)
			} else {
				batch.put(row)
				single.upsert(row)
			}
		}
		batch.finish()
		if err := merged.Write(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
		got, want := merged.rows[rowKey{}], single.rows[rowKey{}]
		if got.Status != want.Status || got.Warnings != want.Warnings {
			t.Fatalf("round %d: got %+v, want %+v", round, got, want)
		}
	}
}

func TestResultNamedLikeABoundIsKept(t *testing.T) {
	for settings, want := range map[string]string{
		`sink: {topic: out, fields: "{field}"}`:                   "[count window_start]",
		`sink: {topic: out, fields: "{field}", timestamps: true}`: "[count]",
		`sink: out`: "[count]",
	} {
		w := newWorld(t)
		w.produce(ofHour("in", 0, 1).record(sinkTopic, `,"window_start":5`))
		w.export(targetOf(t, "window: 1h, "+settings))
		var got []string
		for _, row := range w.rows {
			got = row.Fields.Names
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", settings, got, want)
		}
	}
}
