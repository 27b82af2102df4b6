package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/jackc/pgx/v5/pgtype"
)

// This file writes a batch with a single statement, whose parts are common table expressions:
//
//	WITH stored    AS (lock the offsets of the feed),
//	     verdict   AS (are they, the table and its lease as this worker has read them?),
//	     advanced  AS (if so, store the new offsets),
//	     upserted  AS (if so, upsert the rows),
//	     withdrawn AS (if so, delete the withdrawn rows)
//	SELECT the verdict
//
// Each column of the batch is bound as one array, so the text does not depend on the number of rows.

// Write implements feed.Store.
func (s *Store) Write(ctx context.Context, batch *feed.Batch) error {
	columns, err := s.columnsOf(ctx, batch.Rows)
	if err != nil {
		return err
	}
	w := &statement{table: s.existing.Name}
	for _, arg := range s.feedArgs() {
		w.bind("text", arg)
	}
	w.check(batch.From)
	if s.stored < len(s.written) {
		w.advanceOffsets(batch.To, s.written)
	} else {
		w.advanceOffsets(batch.To, nil)
	}
	w.upsert(batch.Rows, columns)
	mayHavePolicies := s.existing.hasRowSecurity || s.existing.isView
	checksDeletion := mayHavePolicies && len(batch.Withdrawals) > 0
	countMatches := w.withdraw(batch.Withdrawals)
	w.text.WriteString("\nSELECT is_current")
	if checksDeletion {
		// A policy makes DELETE pass over rows in silence. Plain SQL cannot raise an error, but this subquery fails
		// with moreThanOneRow if any were left, and so undoes the whole write.
		fmt.Fprintf(&w.text, ", (SELECT true FROM generate_series((SELECT count(*) FROM withdrawn), (%s)))", countMatches)
	}
	w.text.WriteString(" FROM verdict")

	s.digest = ""
	isCurrent, err := s.Database.decide(ctx, w.text.String(), w.params)
	if hasCode(err, queryCanceled, timedOut, limitExceeded) {
		return errors.Join(err, feed.ErrTooMuch)
	}
	if failure, ok := errors.AsType[*Error](err); ok && !failure.Temporary() {
		// A changed column can make the statement fail before it comes to its verdict.
		if _, err := s.Positions(ctx); errors.Is(err, feed.ErrStale) {
			return err
		}
		if checksDeletion && failure.Code == moreThanOneRow && !failure.isNested {
			failure.Message = "row-level security keeps the role from deleting the row of a withdrawn result"
			failure.Action = "Give the role a policy that lets it delete the rows of the table."
		}
		nameMisfit(failure, columns)
	}
	if err != nil {
		return staleIfDropped(err)
	}
	if !isCurrent {
		return feed.ErrStale
	}
	s.stored = len(s.written)
	return nil
}

// statement builds the text of a write, and collects its parameters. The first are those of Store.feedArgs.
type statement struct {
	table  table.Name
	text   strings.Builder
	params []parameter
}

// typeIDs has the types of the parameters.
var typeIDs = map[string]uint32{
	"text": pgtype.TextOID, "text[]": pgtype.TextArrayOID, "timestamptz": pgtype.TimestamptzOID,
	"smallint[]": pgtype.Int2ArrayOID, "integer[]": pgtype.Int4ArrayOID, "bigint[]": pgtype.Int8ArrayOID,
	"timestamptz[]": pgtype.TimestamptzArrayOID, "uuid[]": pgtype.UUIDArrayOID,
}

// bind adds a parameter of an SQL type, and returns its placeholder.
func (w *statement) bind(typ string, value any) string {
	w.params = append(w.params, parameter{typeIDs[typ], value})
	return fmt.Sprintf("$%d::%s", len(w.params), typ)
}

// bindEach adds an array with one element for each item.
func bindEach[Item, Element any](w *statement, typ string, items []Item, of func(Item) Element) string {
	elements := make(pgtype.FlatArray[Element], len(items))
	for i, item := range items {
		elements[i] = of(item)
	}
	return w.bind(typ+"[]", elements)
}

// bindOffsets adds the topics, partitions and offsets of some positions, and returns their placeholders.
func (w *statement) bindOffsets(positions []feed.Position) string {
	return strings.Join([]string{
		bindEach(w, "text", positions, func(p feed.Position) string { return p.Topic }),
		bindEach(w, "integer", positions, func(p feed.Position) int32 { return p.ID }),
		bindEach(w, "bigint", positions, func(p feed.Position) int64 { return p.Next }),
		bindEach(w, "bigint", positions, func(p feed.Position) int64 { return p.Moved }),
	}, ", ")
}

// check adds stored and verdict. If another worker is writing, FOR UPDATE waits for it, and then returns the
// offsets that it has committed.
func (w *statement) check(from []feed.Position) {
	fmt.Fprintf(&w.text, `WITH stored AS (
  SELECT topic, partition, next_offset, moved_offset FROM %s WHERE %s ORDER BY topic, partition FOR UPDATE
), expected AS (
  SELECT * FROM unnest(%s)
), verdict AS (
  SELECT NOT EXISTS (TABLE stored EXCEPT TABLE expected) AND NOT EXISTS (TABLE expected EXCEPT TABLE stored)
    AND %s AS is_current
)`, w.table.Offsets().SQL(), ofFeed, w.bindOffsets(from), isPrepared(w.table.Offsets().SQL()))
}

const ifCurrent = "(SELECT is_current FROM verdict)"

// advanceOffsets adds the part that stores new positions. written is nil unless the feed has written further columns.
// A row that another worker has only just inserted was not checked, so it stays as it is.
func (w *statement) advanceOffsets(to []feed.Position, written []string) {
	arrays := []string{
		w.bindOffsets(to),
		bindEach(w, "text", to, func(p feed.Position) string { return p.TopicID }),
		bindEach(w, "timestamptz", to, func(p feed.Position) pgtype.Timestamptz { return timeIf(p.Newest != 0, p.Newest) }),
		bindEach(w, "timestamptz", to, func(p feed.Position) pgtype.Timestamptz { return timeIf(!p.Missing.IsZero(), p.Missing.From) }),
		bindEach(w, "timestamptz", to, func(p feed.Position) pgtype.Timestamptz { return timeIf(!p.Missing.IsZero(), p.Missing.To) }),
	}
	fmt.Fprintf(&w.text, `, advanced AS (
  INSERT INTO %s AS o (table_name, consumer_group, sink, written_columns,
    topic, partition, next_offset, moved_offset, topic_id, newest_window, missing_from, missing_to)
  SELECT $1::text, $2::text, $3::text, %s, * FROM unnest(%s) WHERE %s
  ON CONFLICT (table_name, consumer_group, topic, partition) DO UPDATE SET
    next_offset = excluded.next_offset, moved_offset = excluded.moved_offset,
    topic_id = excluded.topic_id, newest_window = excluded.newest_window,
    missing_from = least(o.missing_from, excluded.missing_from), missing_to = greatest(o.missing_to, excluded.missing_to),
    written_columns = coalesce(excluded.written_columns, o.written_columns)
  WHERE (o.topic, o.partition) IN (SELECT topic, partition FROM stored)
)`, w.table.Offsets().SQL(), w.bind("text[]", written), strings.Join(arrays, ", "), ifCurrent)
}

func timeIf(isValid bool, ns int64) pgtype.Timestamptz {
	return pgtype.Timestamptz{Time: time.Unix(0, ns), Valid: isValid}
}

// withinReach has, for each reach, the condition under which it includes the existing row t.
var withinReach = [...]string{
	feed.Nothing:    "false",
	feed.Partials:   "t." + table.Status + " = '" + stream.Partial.String() + "'",
	feed.Finals:     "t." + table.Status + " IS DISTINCT FROM '" + stream.Revised.String() + "'",
	feed.Everything: "true",
}

// bindRows adds what identifies some rows, and returns the placeholders for rowKeys.
func (w *statement) bindRows(rows []feed.Row) []string {
	return []string{
		bindEach(w, "timestamptz", rows, func(r feed.Row) pgtype.Timestamptz { return timeIf(r.Start != feed.AnyStart, r.Start) }),
		bindEach(w, "timestamptz", rows, func(r feed.Row) pgtype.Timestamptz { return timeIf(true, r.End) }),
		bindEach(w, "uuid", rows, func(r feed.Row) pgtype.UUID { return pgtype.UUID{Bytes: r.ID, Valid: true} }),
		bindEach(w, "smallint", rows, func(r feed.Row) int16 { return int16(r.Reach) }),
	}
}

const rowKeys = "window_start, window_end, id, reach"

// upsert adds a part for each reach that the rows have, since the condition of ON CONFLICT cannot see a row's reach.
func (w *statement) upsert(rows []feed.Row, columns []column) {
	if len(rows) == 0 {
		return
	}
	arrays := append(w.bindRows(rows),
		bindEach(w, "text", rows, func(r feed.Row) string { return r.Status.String() }),
		bindEach(w, "text", rows, func(r feed.Row) string { return r.Warnings }))
	aliases := []string{rowKeys, "status", "warnings"}
	targets := []string{table.WindowEnd, table.ID, table.Sink, table.WindowStart, table.Status, table.Warnings}
	values := []string{"window_end", "id", "$3::text", "window_start", "status", "string_to_array(nullif(warnings, ''), ',')"}
	const unchanging = 3 // The first targets are the same in all versions of a row.
	for i, c := range columns {
		alias := fmt.Sprint("v", i)
		arrays = append(arrays, w.bind("text[]", c.values))
		aliases = append(aliases, alias)
		targets = append(targets, table.Quote(c.name))
		if !c.typ.IsText { // A cast to a type of text could silently cut the value short, which an assignment refuses to.
			alias += "::" + c.typ.Name
		}
		values = append(values, alias)
	}
	var assignments []string
	for _, target := range targets[unchanging:] {
		assignments = append(assignments, target+" = excluded."+target)
	}

	fmt.Fprintf(&w.text, ", results AS (\n  SELECT * FROM unnest(%s) AS r (%s) WHERE %s\n)",
		strings.Join(arrays, ", "), strings.Join(aliases, ", "), ifCurrent)
	for reach, condition := range withinReach {
		if !slices.ContainsFunc(rows, func(r feed.Row) bool { return int(r.Reach) == reach }) {
			continue
		}
		fmt.Fprintf(&w.text, `, upserted_%d AS (
  INSERT INTO %s AS t (%s) SELECT %s FROM results WHERE reach = %[1]d
  ON CONFLICT (window_end, aggrun_id) DO UPDATE SET %[5]s WHERE %[6]s
)`, reach, w.table.SQL(), strings.Join(targets, ", "), strings.Join(values, ", "), strings.Join(assignments, ", "), condition)
	}
}

// withdraw adds the part that deletes rows. It returns a query for how many rows that part ought to delete.
func (w *statement) withdraw(rows []feed.Row) (countMatches string) {
	if len(rows) == 0 {
		return ""
	}
	var cases strings.Builder
	for reach, condition := range withinReach {
		fmt.Fprintf(&cases, " WHEN %d THEN %s", reach, condition)
	}
	// Only constant bounds keep TimescaleDB from decompressing the rows of all other windows, of which it allows few.
	byEnd := func(a, b feed.Row) int { return cmp.Compare(a.End, b.End) }
	first := w.bind("timestamptz", timeIf(true, slices.MinFunc(rows, byEnd).End))
	last := w.bind("timestamptz", timeIf(true, slices.MaxFunc(rows, byEnd).End))
	matching := fmt.Sprintf(`unnest(%s) AS r (%s)
  WHERE %s AND t.window_end BETWEEN %s AND %s AND t.window_end = r.window_end AND t.aggrun_id = r.id
    AND t.window_start = coalesce(r.window_start, t.window_start) AND CASE r.reach%s END`,
		strings.Join(w.bindRows(rows), ", "), rowKeys, ifCurrent, first, last, cases.String())
	fmt.Fprintf(&w.text, ", withdrawn AS (\n  DELETE FROM %s AS t USING %s RETURNING true\n)", w.table.SQL(), matching)
	return fmt.Sprintf("SELECT count(DISTINCT (t.window_end, t.aggrun_id)) FROM %s AS t, %s", w.table.SQL(), matching)
}
