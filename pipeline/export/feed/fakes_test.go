package feed

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has a Log and a Store in memory, and makes the records that workers and backfills write.

const (
	sinkTopic    = "out"
	updatesTopic = "out-updates"
	hour         = int64(time.Hour)
	firstHour    = 490_000 * hour
)

// world is a cluster and a database. It implements Log, Store and Observer.
type world struct {
	t *testing.T
	// meddle is called before each request, so that a test can change the world between two of them, or fail one.
	meddle func() error

	topics map[string]Topic
	logs   map[stream.Partition][]*kgo.Record // by offset; nil stands for a transaction marker
	starts map[stream.Partition]int64
	// hidden has the offset from which a partition cannot be read yet, because a transaction is open there.
	hidden    map[stream.Partition]int64
	committed map[stream.Partition]int64
	fetchSize int
	clock     int64
	// diverged has the offset at which the leader epochs show a log to be truncated, until it is fetched again.
	diverged map[stream.Partition]int64
	size     BatchSize

	database
	isInherited bool
	// changed is called with each row that is written.
	changed func(Row)

	missing     Period
	changedText []string
}

type database struct {
	rows      map[rowKey]Row
	positions map[stream.Partition]Position
}

func (d database) clone() database { return database{maps.Clone(d.rows), maps.Clone(d.positions)} }

func newWorld(t *testing.T) *world {
	return &world{
		t:         t,
		meddle:    func() error { return nil },
		topics:    map[string]Topic{sinkTopic: {ID: "a", Partitions: 4}, updatesTopic: {ID: "b", Partitions: 4}},
		logs:      map[stream.Partition][]*kgo.Record{},
		starts:    map[stream.Partition]int64{},
		hidden:    map[stream.Partition]int64{},
		fetchSize: 100,
		database:  database{map[rowKey]Row{}, map[stream.Partition]Position{}},
		changed:   func(Row) {},
	}
}

func targetWith(t *testing.T, settings string) table.Target {
	t.Helper()
	return targetOf(t, "sink: out, "+settings)
}

func targetOf(t *testing.T, settings string) table.Target {
	t.Helper()
	text := "databases: {db: {postgres: {env: URL}}}\n" +
		"pipelines: {p: {source: {topics: in, format: json}, operations: sum, export: t, " + settings + "}}"
	loaded, err := spec.LoadYAML("p.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	plan, err := planner.Compile(loaded.Pipelines[0], planner.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return table.Targets(plan, "in", nil)[0]
}

func (w *world) open(target table.Target) (*Feed, error) {
	// A write takes place as late as it can, which is when the Feed waits for it.
	start := func(write func() error) func() error { return write }
	return Open(w.t.Context(), Config{Target: target, Log: w, Store: w, Observer: w, Size: &w.size, Slots: make(chan struct{}, 1), Start: start})
}

func (w *world) mustOpen(target table.Target) *Feed {
	w.t.Helper()
	f, err := w.open(target)
	if err != nil {
		w.t.Fatal(err)
	}
	return f
}

// export copies all that the topics have with a new Feed.
func (w *world) export(target table.Target) {
	w.t.Helper()
	if err := w.mustOpen(target).CatchUp(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
}

// version is a version of a result. Its count tells it from the other versions.
type version struct {
	key        string
	start, end int64
	count      int
}

func ofHour(key string, n, count int) version {
	return version{key: key, start: firstHour + int64(n)*hour, end: firstHour + int64(n+1)*hour, count: count}
}

func header(key string, value any) kgo.RecordHeader {
	return kgo.RecordHeader{Key: key, Value: fmt.Append(nil, value)}
}

// record returns the record of a version. more is added to its JSON object.
func (v version) record(topic, more string, headers ...kgo.RecordHeader) *kgo.Record {
	return &kgo.Record{
		Topic: topic,
		Key:   []byte(v.key),
		Value: fmt.Appendf(nil, `{"time":%d,"window_size":%d,"count":%d%s}`, (v.start+v.end)/2e9, (v.end-v.start)/1e9, v.count, more),
		Headers: slices.Concat(
			[]kgo.RecordHeader{header(records.HeaderPipeline, "p"), header(records.HeaderWindowEnd, v.end/1e6)}, headers),
	}
}

func (v version) update(status stream.Status, headers ...kgo.RecordHeader) *kgo.Record {
	return v.record(updatesTopic, `,"window_status":"`+status.String()+`"`, headers...)
}

func (v version) tombstone(topic string, headers ...kgo.RecordHeader) *kgo.Record {
	r := records.Withdrawal(v.record(topic, ""), v.start, v.end)
	r.Headers = append(r.Headers, backfilled)
	r.Headers = append(r.Headers, headers...)
	return r
}

var (
	backfilled = header(records.HeaderBackfill, "0/0")
	overwrites = header(records.HeaderRewrite, stream.RewritesWindow)
	hasTwin    = header(records.HeaderUpdatesTopic, updatesTopic)
)

// produce appends a record and a marker to the partition of its key, and returns that partition.
func (w *world) produce(r *kgo.Record) int32 {
	w.produceTo(w.homeOf(r), r)
	return r.Partition
}

func (w *world) homeOf(r *kgo.Record) int32 {
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(r, w.topics[r.Topic].Partitions))
}

func (w *world) produceTo(partition int32, r *kgo.Record) {
	id := stream.Partition{Topic: r.Topic, ID: partition}
	w.clock++
	if r.Topic != sinkTopic || records.BackfillMark(r) != nil {
		r.Headers = append(r.Headers, records.Written(w.clock))
	}
	r.Partition = partition
	r.Offset = int64(len(w.logs[id]))
	w.logs[id] = append(w.logs[id], r, nil)
}

// expire removes all records that a topic has.
func (w *world) expire(topic string) {
	for id, log := range w.logs {
		if id.Topic == topic {
			w.starts[id] = int64(len(log))
		}
	}
}

// rewind does what the statement of table.Rewind does.
func (w *world) rewind() {
	for id, p := range w.positions {
		p.Next = Unread
		p.Moved = Unread
		w.positions[id] = p
	}
}

func (w *world) Topics(_ context.Context, names []string, _ bool) (map[string]Topic, error) {
	err := w.meddle()
	found := maps.Clone(w.topics)
	maps.DeleteFunc(found, func(name string, _ Topic) bool { return !slices.Contains(names, name) })
	return found, err
}

func (w *world) Starts(context.Context, []stream.Partition) (map[stream.Partition]int64, error) {
	err := w.meddle()
	return maps.Clone(w.starts), err
}

func (w *world) Committed(context.Context) (map[stream.Partition]int64, error) {
	return w.committed, nil
}

func (w *world) endOf(id stream.Partition) stream.End {
	high := int64(len(w.logs[id]))
	if stable, isOpen := w.hidden[id]; isOpen {
		return stream.End{Stable: stable, High: high}
	}
	return stream.End{Stable: high, High: high}
}

func (w *world) Ends(_ context.Context, ids []stream.Partition, _ bool) (map[stream.Partition]stream.End, error) {
	ends := map[stream.Partition]stream.End{}
	for _, id := range ids {
		if err := w.meddle(); err != nil { // Each partition may have another leader.
			return nil, err
		}
		ends[id] = w.endOf(id)
	}
	return ends, nil
}

func (w *world) Fetch(_ context.Context, from map[stream.Partition]int64) (map[stream.Partition]Fetched, error) {
	if err := w.meddle(); err != nil {
		return nil, err
	}
	found := map[stream.Partition]Fetched{}
	for id, offset := range from {
		if offset < w.starts[id] || offset > w.endOf(id).High {
			return nil, ErrStale
		}
		delete(w.diverged, id)
		next := max(offset, min(offset+int64(w.fetchSize), w.endOf(id).Stable))
		isMarker := func(r *kgo.Record) bool { return r == nil }
		found[id] = Fetched{Records: slices.DeleteFunc(slices.Clone(w.logs[id][offset:next]), isMarker), Next: next}
	}
	return found, nil
}

func (w *world) Intact(_ context.Context, id stream.Partition, offset int64) (int64, error) {
	if end, isKnown := w.diverged[id]; isKnown {
		return min(offset, end), nil
	}
	if offset > w.endOf(id).High {
		return Unread, nil
	}
	return offset, nil
}

func (w *world) Prepare(context.Context) error { return w.meddle() }

func (w *world) IsInherited() bool { return w.isInherited }

func (w *world) Positions(context.Context) ([]Position, error) {
	err := w.meddle()
	return slices.Collect(maps.Values(w.positions)), err
}

// errLost is the error of a request that has failed. A write may have taken effect all the same.
var errLost = errors.New("the connection was lost")

func (w *world) Write(_ context.Context, batch *Batch) error {
	if err := w.meddle(); err != nil {
		return err
	}
	differs := func(p Position) bool { return !p.hasOffsetsOf(w.positions[p.Partition]) }
	if len(batch.From) != len(w.positions) || slices.ContainsFunc(batch.From, differs) {
		return ErrStale
	}
	for _, p := range batch.To {
		p.Missing = missingIn([]Position{p, w.positions[p.Partition]})
		w.positions[p.Partition] = p
	}
	upserted := map[rowKey]bool{}
	for _, row := range batch.Rows {
		if upserted[rowKey{row.End, row.ID}] {
			w.t.Fatal("a batch has a row twice")
		}
		upserted[rowKey{row.End, row.ID}] = true
		w.upsert(row)
	}
	for _, row := range batch.Withdrawals {
		if upserted[rowKey{row.End, row.ID}] {
			w.t.Fatal("a batch both writes and deletes a row")
		}
		w.remove(row)
	}
	return w.meddle()
}

func (w *world) upsert(row Row) {
	key := rowKey{row.End, row.ID}
	if old, exists := w.rows[key]; !exists || row.Reach.Includes(old.Status) {
		w.rows[key] = row
		w.changed(row)
	}
}

func (w *world) remove(row Row) {
	key := rowKey{row.End, row.ID}
	old, exists := w.rows[key]
	if exists && (row.Start == AnyStart || row.Start == old.Start) && row.Reach.Includes(old.Status) {
		delete(w.rows, key)
	}
}

func (w *world) Moved([]Position, map[stream.Partition]stream.End, int, int) {}
func (w *world) Lacks(missing Period)                                        { w.missing = missing }
func (w *world) Begins(string)                                               {}
func (w *world) Reloads(string)                                              {}
func (w *world) ChangedText(field string)                                    { w.changedText = append(w.changedText, field) }

// want compares the rows with their counts and statuses, such as "3 final", in sorted order.
func (w *world) want(rows ...string) {
	w.t.Helper()
	var got []string
	for _, row := range w.rows {
		got = append(got, fmt.Sprintf("%s %s", row.Values[0].Text, row.Status))
	}
	slices.Sort(got)
	if !slices.Equal(got, rows) {
		w.t.Errorf("the table has %q, want %q", got, rows)
	}
}
