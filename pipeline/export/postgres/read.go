package postgres

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file reads the rows of an exported table for an audit. It needs no privilege but SELECT.

// Selection names some rows of a table.
type Selection struct {
	Table Existing
	Group string // the consumer group of the export
	Sinks []string
	// FormerSinks has the sinks that the pipeline no longer has. Their rows are read too, but not their offsets.
	FormerSinks []string
	From, To    int64    // the first and the last window_end, in ns since the epoch
	Columns     []string // those to read, in addition to the ones that the export has written
}

// Exported says how far the sinks of a Selection have been exported.
type Exported struct {
	Next map[stream.Partition]int64 // the first offset of each partition that the table lacks
	// Columns has the existing columns of groups and results.
	Columns []string
	// Written has all columns that the export has written, even those that were dropped since.
	Written map[string]bool
	// MayHideRows says that row-level security applies to the role.
	MayHideRows bool
}

// StoredRow is a row, with its values as the server prints them.
type StoredRow struct {
	table.Key
	Start                  int64
	Sink, Status, Warnings []byte
	Values                 [][]byte // by Exported.Columns; nil for null
}

// ExportedSinks returns the sinks that the export with a consumer group has ever copied to a table, sorted.
func (db *Database) ExportedSinks(ctx context.Context, e Existing, group string) (sinks []string, err error) {
	if e.OID == 0 || !e.hasOffsets() {
		return nil, nil
	}
	statement := "SELECT DISTINCT sink FROM " + e.Name.Offsets().SQL() + " WHERE table_name = $1 AND consumer_group = $2 ORDER BY sink"
	var sink string
	err = db.query(ctx, statement, []any{e.Name.Table, group}, []any{&sink}, func() { sinks = append(sinks, sink) })
	return sinks, err
}

// Progress returns how far the sinks of a selection have been exported.
func (db *Database) Progress(ctx context.Context, s Selection) (*Exported, error) {
	batch := newBatch()
	exported := s.queueProgress(batch)
	return exported, db.send(ctx, batch)
}

// queueProgress returns a value that is complete once the batch has been sent.
func (s Selection) queueProgress(batch *pgx.Batch) *Exported {
	exported := &Exported{Next: map[stream.Partition]int64{}, Written: map[string]bool{}, MayHideRows: s.Table.hasRowSecurity}
	isAdded := map[string]bool{}
	addColumns := func(names []string) {
		for _, name := range names {
			if _, exists := s.Table.Columns[name]; exists && !isAdded[name] && !table.IsOwn(name) {
				isAdded[name] = true
				exported.Columns = append(exported.Columns, name)
			}
		}
	}
	addColumns(s.Columns)
	if s.Table.OID == 0 || !s.Table.hasOffsets() {
		return exported
	}
	statement := "SELECT topic, partition, next_offset, written_columns FROM " + s.Table.Name.Offsets().SQL() +
		" WHERE table_name = $1 AND consumer_group = $2 AND sink = ANY($3::text[])"
	var id stream.Partition
	var next int64
	var written []string
	queue(batch, statement, []any{s.Table.Name.Table, s.Group, s.Sinks}, []any{&id.Topic, &id.ID, &next, &written}, func() {
		exported.Next[id] = next
		addColumns(written)
		for _, name := range written {
			exported.Written[name] = true
		}
	})
	return exported
}

// allDigits makes the rest of a transaction print doubles without rounding them, whatever the server's default is.
const allDigits = "SELECT set_config('extra_float_digits', '3', true)"

// Read calls use for each selected row, which is valid only during the call. It returns the offsets of the same snapshot.
func (db *Database) Read(ctx context.Context, s Selection, use func(*StoredRow) error) (*Exported, error) {
	if s.Table.OID == 0 {
		return &Exported{}, nil
	}
	// Many rows may take any time, so the limit applies only to a silence.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(statementLimit, func() { cancel(context.DeadlineExceeded) })
	defer silence.Stop()

	var exported *Exported
	var useErr error
	err := pgx.BeginTxFunc(ctx, db.pool, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		batch := &pgx.Batch{}
		batch.Queue(allDigits)
		exported = s.queueProgress(batch)
		if err := tx.SendBatch(ctx, batch).Close(); err != nil {
			return err
		}
		rows, err := tx.Query(ctx, s.query(exported.Columns), slices.Concat(s.Sinks, s.FormerSinks), time.Unix(0, s.From), time.Unix(0, s.To))
		if err != nil {
			return err
		}
		defer rows.Close()
		var row StoredRow
		for n := 0; useErr == nil && rows.Next(); n++ {
			if n%1024 == 0 {
				silence.Reset(statementLimit)
			}
			row.fill(rows.RawValues())
			useErr = use(&row)
		}
		return rows.Err()
	})
	return exported, cmp.Or(useErr, db.explain(cmp.Or(context.Cause(ctx), err)))
}

// query returns the statement whose rows StoredRow.fill takes.
func (s Selection) query(columns []string) string {
	selected := []string{
		nanoseconds(table.WindowStart), nanoseconds(table.WindowEnd), "replace(" + table.ID + "::text, '-', '')",
		table.Sink, table.Status, "array_to_string(" + table.Warnings + ", ',')",
	}
	for _, name := range columns {
		selected = append(selected, table.Quote(name))
	}
	return fmt.Sprintf("SELECT %s::text FROM %s WHERE %s = ANY($1::text[]) AND %s BETWEEN $2::timestamptz AND $3::timestamptz",
		strings.Join(selected, "::text, "), s.Table.Name.SQL(), table.Sink, table.WindowEnd)
}

// fill takes the texts of a row. The server has printed the first three from a bigint or a UUID, so they can be parsed.
func (r *StoredRow) fill(texts [][]byte) {
	*r = StoredRow{Sink: texts[3], Status: texts[4], Warnings: texts[5], Values: texts[6:]}
	r.Start, _ = strconv.ParseInt(string(texts[0]), 10, 64)
	r.End, _ = strconv.ParseInt(string(texts[1]), 10, 64)
	_, _ = hex.Decode(r.ID[:], texts[2])
}

// IsUnderOtherSink reports whether a table has any of the keys of a sink in a row that names another sink.
func (db *Database) IsUnderOtherSink(ctx context.Context, name table.Name, sink string, keys []table.Key) (bool, error) {
	return db.holds(ctx, fmt.Sprintf("SELECT true FROM %s WHERE %s IS DISTINCT FROM $1 AND %s", name.SQL(), table.Sink, table.HasKeyIn(keys)), sink)
}

// Convert returns what a column of some type would show for each literal, as numeric(8,2) shows 10.40 for 10.3999. The
// answer is nil for a literal that the column would refuse.
func (db *Database) Convert(ctx context.Context, typ ColumnType, literals []string) (shown [][]byte, err error) {
	statement := "SELECT v::" + typ.exact + "::text FROM unnest($1::text[]) WITH ORDINALITY AS given (v, n) ORDER BY n"
	batch := newBatch()
	batch.Queue(allDigits)
	var text string
	queue(batch, statement, []any{literals}, []any{&text}, func() { shown = append(shown, []byte(text)) })
	err = db.send(ctx, batch)

	const checkViolation = "23514" // of a domain
	failure, isFailure := errors.AsType[*Error](err)
	isMisfit := isFailure && (strings.HasPrefix(failure.Code, classDataException) || failure.Code == checkViolation)
	switch {
	case !isMisfit:
		return shown, err
	case len(literals) == 1:
		return [][]byte{nil}, nil
	}
	first, err := db.Convert(ctx, typ, literals[:len(literals)/2])
	if err != nil {
		return nil, err
	}
	second, err := db.Convert(ctx, typ, literals[len(literals)/2:])
	return append(first, second...), err
}
