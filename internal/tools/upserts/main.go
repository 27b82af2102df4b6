// Command upserts is the baseline of the export's benchmark, .ci/integrations/export/speed.py.
//
// It reads the table usage of the database in $DATABASE_URL into memory, empties the table, and writes the same rows
// again in the same order. Each transaction is one prepared upsert of arrays in PostgreSQL's binary format, so there
// is nothing to fetch, decode or hash, and no offset to store.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

const (
	batchSize = 5000

	columns = `window_start, window_end, customer, count, total, mean, largest, window_status, aggrun_sink, aggrun_id`
	upsert  = `INSERT INTO usage (` + columns + `)
		SELECT * FROM unnest($1::timestamptz[], $2::timestamptz[], $3::text[], $4::bigint[], $5::float8[], $6::float8[], $7::float8[], $8::text[], $9::text[], $10::uuid[])
		ON CONFLICT (window_end, aggrun_id) DO UPDATE SET
			count = excluded.count, total = excluded.total, mean = excluded.mean, largest = excluded.largest, window_status = excluded.window_status`
)

// batch holds the rows of one statement, column by column.
type batch struct {
	starts, ends               []time.Time
	customers, statuses, sinks []string
	counts                     []int64
	totals, means, largest     []float64
	ids                        []pgtype.UUID
}

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "upserts:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	conn, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	batches, err := read(ctx, conn)
	if err != nil {
		return err
	}
	for _, statement := range []string{"TRUNCATE usage", "CHECKPOINT"} {
		if _, err := conn.Exec(ctx, statement); err != nil {
			return err
		}
	}
	for _, b := range batches {
		_, err := conn.Exec(ctx, upsert, b.starts, b.ends, b.customers, b.counts, b.totals, b.means, b.largest, b.statuses, b.sinks, b.ids)
		if err != nil {
			return err
		}
	}
	return conn.Close(ctx)
}

// read returns the rows of the table in the order in which they are stored.
func read(ctx context.Context, conn *pgx.Conn) ([]*batch, error) {
	rows, err := conn.Query(ctx, "SELECT "+columns+" FROM usage ORDER BY ctid")
	if err != nil {
		return nil, err
	}
	var (
		batches                []*batch
		start, end             time.Time
		customer, status, sink string
		count                  int64
		total, mean, largest   float64
		id                     pgtype.UUID
	)
	targets := []any{&start, &end, &customer, &count, &total, &mean, &largest, &status, &sink, &id}
	_, err = pgx.ForEachRow(rows, targets, func() error {
		if len(batches) == 0 || len(batches[len(batches)-1].ids) == batchSize {
			batches = append(batches, &batch{})
		}
		b := batches[len(batches)-1]
		b.starts = append(b.starts, start)
		b.ends = append(b.ends, end)
		b.customers = append(b.customers, customer)
		b.counts = append(b.counts, count)
		b.totals = append(b.totals, total)
		b.means = append(b.means, mean)
		b.largest = append(b.largest, largest)
		b.statuses = append(b.statuses, status)
		b.sinks = append(b.sinks, sink)
		b.ids = append(b.ids, id)
		return nil
	})
	return batches, err
}
