package audit

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/command/published"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file reads the rows of the exported tables, and keeps them until their results have been computed.

// tables has the rows of one window size.
type tables struct {
	database *postgres.Database
	all      []*storedTable
	spool    published.Spool
	// unconverted has the values that wait for compareConverted.
	unconverted map[postgres.ColumnType][]unconverted
}

// storedTable is a table that one or more sinks share.
type storedTable struct {
	postgres.Selection
	exported *postgres.Exported
	types    []postgres.ColumnType         // by exported.Columns
	rows     map[packedKey]published.Place // those that no result has claimed yet
	firstEnd int64                         // of the earliest row of Sinks, or None
	columnOf map[string]int                // the results of column

	wrongRows         int64 // those that SQL has to delete, replace or bring back
	toDelete          []table.Key
	deletesLastCopies bool // Kafka may have had the results of some of these rows, and no longer has them
}

// packedKey is a table.Key that needs no padding in a map, which saves a quarter of the memory. Its bytes sort by window_end.
type packedKey [24]byte

func pack(key table.Key) (packed packedKey) {
	binary.BigEndian.PutUint64(packed[:], uint64(key.End))
	copy(packed[8:], key.ID[:])
	return packed
}

func (k packedKey) unpack() table.Key {
	return table.Key{End: int64(binary.BigEndian.Uint64(k[:])), ID: [16]byte(k[8:])}
}

// row is a row of a storedTable.
type row struct {
	postgres.StoredRow
	warnings stream.Warnings
}

func (r *row) hasStatus(status stream.Status) bool {
	return r != nil && string(r.Status) == status.String()
}

// readTables reads the rows of the windows, and then the results that the export has seen and the audit has not.
func (s *size) readTables(ctx context.Context) error {
	export := s.plan.Spec.Export
	if !export.Enabled() {
		return nil
	}
	if s.NoDatabase {
		s.note("The exported table was not compared, because of --no-database.")
		return nil
	}
	exported, err := s.readRows(ctx)
	if err != nil {
		return fmt.Errorf("cannot read the exported results in database %s: %w. The audit needs SELECT on their table and on %s. "+
			"To compare only with Kafka, pass --no-database", export.To, err, table.OffsetsTable)
	}
	return s.kafka.ReadTo(ctx, exported)
}

// readRows returns the offsets up to which the rows were exported.
func (s *size) readRows(ctx context.Context) (exported map[stream.Partition]int64, err error) {
	s.progressOf("reading the exported rows")(0, 0)
	if err := s.selectTables(ctx); err != nil {
		return nil, err
	}
	if err := s.awaitExport(ctx); err != nil {
		return nil, err
	}
	exported = map[stream.Partition]int64{}
	for _, t := range s.tables.all {
		if err := s.tables.read(ctx, t); err != nil {
			return nil, err
		}
		maps.Copy(exported, t.exported.Next)
	}
	return exported, nil
}

// selectTables finds the table of each sink that has windows.
func (s *size) selectTables(ctx context.Context) (err error) {
	if s.tables.database, err = s.databases.Open(s.plan.Spec.Export); err != nil {
		return err
	}
	s.tables.unconverted = map[postgres.ColumnType][]unconverted{}
	byName := map[table.Name]*storedTable{}
	for _, name := range slices.Sorted(maps.Keys(s.kafka.Periods)) {
		k := s.sinks[name]
		period := s.kafka.Periods[name]
		t := byName[k.target.Name]
		if t == nil {
			existing, err := s.tables.database.Describe(ctx, k.target.Name)
			if err := cmp.Or(err, existing.Check()); err != nil {
				return err
			}
			t = &storedTable{rows: map[packedKey]published.Place{}, firstEnd: stream.None, columnOf: map[string]int{}}
			t.Selection = postgres.Selection{Table: existing, Group: groupname.OfExport(s.source.Known.Group), From: period.From, To: period.To}
			if err := s.findFormerSinks(ctx, t); err != nil {
				return err
			}
			byName[k.target.Name] = t
			s.tables.all = append(s.tables.all, t)
		}
		t.Sinks = append(t.Sinks, name)
		t.From = min(t.From, period.From)
		t.To = max(t.To, period.To)
		for _, column := range k.target.Layout.Columns() {
			t.Columns = append(t.Columns, column.Name)
		}
		k.table = t
		k.counts.Table = k.target.Name.String()
	}
	return nil
}

// awaitExport waits until the tables have all results that have been read from Kafka, or no longer come closer to that.
func (s *size) awaitExport(ctx context.Context) error {
	behind := int64(math.MaxInt64) // in offsets
	for {
		before := behind
		err := s.await(ctx, func(ctx context.Context) (_ bool, err error) {
			behind, err = s.unexportedOffsets(ctx)
			return behind < before, err
		})
		if err != nil || behind == 0 || behind >= before {
			return err
		}
	}
}

func (s *size) unexportedOffsets(ctx context.Context) (total int64, err error) {
	next := map[stream.Partition]int64{}
	for _, t := range s.tables.all {
		exported, err := s.tables.database.Progress(ctx, t.Selection)
		if err != nil {
			return 0, err
		}
		maps.Copy(next, exported.Next)
	}
	for id, last := range s.kafka.LastOffsets {
		total += max(last+1-next[id], 0)
	}
	return total, nil
}

// isBehind reports whether the export had not come to some version of a result when the rows were read.
func (t *storedTable) isBehind(v published.Versions) bool {
	isUnexported := func(r *kgo.Record) bool {
		return r != nil && r.Offset >= t.exported.Next[stream.Partition{Topic: r.Topic, ID: r.Partition}]
	}
	return isUnexported(v.InSink) || isUnexported(v.InUpdates)
}

func (all *tables) read(ctx context.Context, t *storedTable) (err error) {
	var it published.Item
	t.exported, err = all.database.Read(ctx, t.Selection, func(r *postgres.StoredRow) (err error) {
		it = it[:0]
		it.PutInt(r.Start)
		it.PutBytes(r.Sink)
		it.PutBytes(r.Status)
		it.PutBytes(r.Warnings)
		for _, v := range r.Values {
			it.PutBytes(v)
		}
		isFirst := t.firstEnd == stream.None || r.End < t.firstEnd
		if isFirst && !t.isFormerSink(r.Sink) {
			t.firstEnd = r.End
		}
		before := len(t.rows)
		t.rows[pack(r.Key)], err = all.spool.Add(it)
		if len(t.rows) == before {
			return fmt.Errorf("the table %s has lost its primary key, and has a row twice in the window that ends at %s",
				t.Table.Name, cluster.Moment(r.End))
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, name := range t.exported.Columns {
		t.types = append(t.types, t.Table.Columns[name])
	}
	return nil
}

// take returns the row with a key, or nil, and forgets it.
func (all *tables) take(t *storedTable, key table.Key) (*row, error) {
	place, exists := t.rows[pack(key)]
	if !exists {
		return nil, nil
	}
	delete(t.rows, pack(key))
	stored, err := all.spool.Get(place)
	if err != nil {
		return nil, err
	}
	it := published.Item(stored)
	r := &row{}
	r.Key = key
	r.Start = it.TakeInt()
	r.Sink = it.TakeBytes()
	r.Status = it.TakeBytes()
	r.warnings = stream.ParseWarnings(string(it.TakeBytes()))
	r.Values = make([][]byte, len(t.types))
	for i := range r.Values {
		r.Values[i] = it.TakeBytes()
	}
	return r, nil
}

// rowOf returns the key and the window_start of the row to which a record of the sink is exported.
func (k *sink) rowOf(r *kgo.Record) (key table.Key, start int64) {
	start, end := cluster.BoundsOf(r)
	return table.Key{End: end, ID: feed.IDOf(&k.target, r, start, end)}, start
}

// column returns the index of the column for a field of a result, or -1 if the table has none.
func (t *storedTable) column(field string) int {
	i, isKnown := t.columnOf[field]
	if !isKnown {
		i = slices.Index(t.exported.Columns, table.ColumnName(field))
		t.columnOf[field] = i
	}
	return i
}
