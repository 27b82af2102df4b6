package audit_test

import (
	"fmt"
	"math/big"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file has a fake of PostgreSQL that answers only the queries of an audit. The tests fill its table in place of an export.
// .ci/integrations/export/audits.py has the cases with a real database and a real export, which also run the suggested SQL.

// database has the table usage, and the offsets of its export.
type database struct {
	s *auditStage

	mu    sync.Mutex
	types map[string]string // of the columns for groups and results; nil if the table does not exist
	rows  []*tableRow
	next  map[stream.Partition]int64
	sinks []string // those that have offsets

	hasRowSecurity, deniesRows bool
	// beforeOffsets is called each time that the offsets are asked for. It may be nil.
	beforeOffsets func()
}

// tableRow is a row of the table. A column that values lacks is null.
type tableRow struct {
	table.Key
	start                  time.Time
	sink, status, warnings string
	values                 map[string]string
}

// exported gives the pipeline an export to a new database, which has all results of some topics.
func (s *auditStage) exported(topics ...string) *database {
	s.T.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.Must(err)
	s.T.Cleanup(func() { _ = listener.Close() })
	db := &database{s: s, next: map[stream.Partition]int64{}}
	db.types = map[string]string{"count": table.Bigint, "g": table.Text, "total": table.Double}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go db.serve(conn)
		}
	}()
	url := s.Spec("postgres://app@" + listener.Addr().String() + "/db?sslmode=disable")
	s.set("export: usage")
	s.others += fmt.Sprintf("databases: {billing: {postgres: {file: %q}}}", url)
	for _, topic := range topics {
		db.copy(topic)
	}
	return db
}

// fieldOfResult matches the name and the value of a field in JSON, without their quotes.
var fieldOfResult = regexp.MustCompile(`(\w+)":"?(\[.*?]|[^",}]*)`)

// copy gives each result of a topic its row, and moves the offsets to the end. It ignores tombstones.
func (db *database) copy(topic string) {
	s := db.s
	s.T.Helper()
	_, plans := s.Load(s.path(), "MY-p")
	sink := s.Prefix + strings.TrimSuffix(topic, "-updates")
	target := &table.Target{Sink: sink, Plan: plans[0].SizeOf(sink)}
	db.sinks = append(db.sinks, sink)
	for _, r := range s.Records(s.Prefix + topic) {
		db.next[stream.Partition{Topic: r.Topic, ID: r.Partition}] = r.Offset + 1
		if r.Value == nil {
			continue
		}
		start, end := cluster.BoundsOf(r)
		row := &tableRow{start: time.Unix(0, start), sink: sink, status: "final", values: map[string]string{}}
		row.Key = table.Key{End: end, ID: feed.IDOf(target, r, start, end)}
		row.warnings = strings.Join(records.WarningsOf(r), ",")
		if records.BackfillMark(r) != nil {
			row.status = "revised"
		}
		for _, field := range fieldOfResult.FindAllStringSubmatch(string(r.Value), -1) {
			if field[2] != "null" {
				row.values[field[1]] = strings.NewReplacer("[", "{", "]", "}", "null", "NULL").Replace(field[2])
			}
		}
		db.rows = slices.DeleteFunc(db.rows, func(old *tableRow) bool { return old.Key == row.Key })
		db.rows = append(db.rows, row)
	}
}

// row returns the first row of a group whose window begins on a day.
func (db *database) row(day int, group string) *tableRow {
	db.s.T.Helper()
	for _, row := range db.rows {
		if row.start.UTC().Day() == day && row.values["g"] == group {
			return row
		}
	}
	db.s.T.Fatalf("group %s has no row on day %d", group, day)
	return nil
}

// insert adds a row for a day, whose id follows from its group.
func (db *database) insert(day int, group, status string) *tableRow {
	row := &tableRow{start: december(day, 0), sink: db.s.Prefix + "1d", status: status}
	row.End = december(day+1, 0).UnixNano()
	copy(row.ID[:], group)
	row.values = map[string]string{"count": "1", "g": group, "total": "5"}
	db.rows = append(db.rows, row)
	return row
}

func (db *database) delete(row *tableRow) {
	db.rows = slices.DeleteFunc(db.rows, func(other *tableRow) bool { return other == row })
}

// serve speaks the protocol of PostgreSQL, with all parameters and values as text.
func (db *database) serve(conn net.Conn) {
	defer conn.Close()
	backend := pgproto3.NewBackend(conn, conn)
	if _, err := backend.ReceiveStartupMessage(); err != nil {
		return
	}
	ready := &pgproto3.ReadyForQuery{TxStatus: 'I'}
	backend.Send(&pgproto3.AuthenticationOk{})
	backend.Send(ready)
	statement := ""
	for backend.Flush() == nil {
		message, err := backend.Receive()
		if err != nil {
			return
		}
		switch m := message.(type) {
		case *pgproto3.Query: // It begins or ends a transaction.
			backend.Send(&pgproto3.CommandComplete{CommandTag: []byte("OK")})
			backend.Send(ready)
		case *pgproto3.Parse:
			statement = m.Query
			backend.Send(&pgproto3.ParseComplete{})
		case *pgproto3.Bind: // The client always goes on to describe and execute the statement.
			backend.Send(&pgproto3.BindComplete{})
			db.execute(backend, statement, m.Parameters)
		case *pgproto3.Sync:
			backend.Send(ready)
		}
	}
}

func (db *database) execute(backend *pgproto3.Backend, statement string, params [][]byte) {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.deniesRows && strings.Contains(statement, " BETWEEN ") {
		backend.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: "42501", Message: "permission denied for table usage"})
		return
	}
	types, rows := db.answer(statement, params)
	description := &pgproto3.RowDescription{}
	for _, oid := range types {
		description.Fields = append(description.Fields, pgproto3.FieldDescription{Name: []byte("column"), DataTypeOID: oid})
	}
	backend.Send(description)
	for _, row := range rows {
		values := make([][]byte, len(row))
		for i, value := range row {
			if value != nil {
				values[i] = fmt.Append([]byte{}, value)
			}
		}
		backend.Send(&pgproto3.DataRow{Values: values})
	}
	backend.Send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT")})
}

// answer returns the types of a statement's columns, and its rows.
func (db *database) answer(statement string, params [][]byte) (types []uint32, rows [][]any) {
	const text, oid, boolean = pgtype.TextOID, pgtype.OIDOID, pgtype.BoolOID
	has := func(part string) bool { return strings.Contains(statement, part) }
	switch {
	case has("set_config") || has("SET transaction_isolation"):
		return nil, nil
	case has("pg_catalog.pg_class"):
		id := min(len(db.types), 1)
		return []uint32{text, oid, oid, boolean, boolean, text}, [][]any{{"public", id, id, false, db.hasRowSecurity, "shape"}}
	case has("pg_catalog.pg_attribute"):
		return []uint32{text, text, text, boolean}, db.columns()
	case has("DISTINCT sink"):
		for _, sink := range slices.Compact(slices.Sorted(slices.Values(db.sinks))) {
			rows = append(rows, []any{sink})
		}
		return []uint32{text}, rows
	case has("next_offset"):
		return []uint32{text, pgtype.Int4OID, pgtype.Int8OID, pgtype.TextArrayOID}, db.offsets(string(params[1]))
	case has(" BETWEEN "):
		return db.selectRows(statement, params)
	case has("IS DISTINCT FROM"):
		for _, row := range db.rows {
			_, key, _ := strings.Cut(table.HasKeyIn([]table.Key{row.Key}), " IN (")
			if row.sink != string(params[0]) && has(strings.TrimSuffix(key, ")")) {
				rows = append(rows, []any{true})
			}
		}
		return []uint32{boolean}, rows
	case has("unnest"):
		for _, literal := range parameter[[]string](db, pgtype.TextArrayOID, params[0]) {
			if number, isNumber := new(big.Rat).SetString(literal); isNumber && has("numeric(12,2)") {
				literal = number.FloatString(2)
			}
			rows = append(rows, []any{strings.ReplaceAll(literal, `"`, "")}) // The numbers in an array lose their quotes.
		}
		return []uint32{text}, rows
	}
	db.s.T.Errorf("the audit has sent an unexpected statement: %s", statement)
	return nil, nil
}

func (db *database) columns() (rows [][]any) {
	all := table.Own()
	for name, exact := range db.types {
		all = append(all, table.Column{Name: name, Type: exact})
	}
	for _, column := range all {
		typ, _, _ := strings.Cut(column.Type, "(")
		rows = append(rows, []any{column.Name, typ, column.Type, typ == table.Text || typ == "bpchar"})
	}
	return rows
}

func (db *database) offsets(group string) (rows [][]any) {
	if db.beforeOffsets != nil {
		db.beforeOffsets()
	}
	if group != db.s.Expand("MY-group.MY-p.export") {
		return nil
	}
	for id, next := range db.next {
		rows = append(rows, []any{id.Topic, id.ID, next, "{count,g,total,former}"})
	}
	return rows
}

var quotedColumn = regexp.MustCompile(`"(\w+)"::text`)

func (db *database) selectRows(statement string, params [][]byte) (types []uint32, rows [][]any) {
	sinks := parameter[[]string](db, pgtype.TextArrayOID, params[0])
	firstEnd := parameter[time.Time](db, pgtype.TimestamptzOID, params[1])
	lastEnd := parameter[time.Time](db, pgtype.TimestamptzOID, params[2])
	columns := quotedColumn.FindAllStringSubmatch(statement, -1)
	for _, row := range db.rows {
		end := time.Unix(0, row.End)
		if !slices.Contains(sinks, row.sink) || end.Before(firstEnd) || end.After(lastEnd) {
			continue
		}
		values := []any{row.start.UnixNano(), row.End, fmt.Sprintf("%x", row.ID), row.sink, row.status, row.warnings}
		for _, column := range columns {
			values = append(values, nil)
			if value, isSet := row.values[column[1]]; isSet {
				values[len(values)-1] = value
			}
		}
		rows = append(rows, values)
	}
	return slices.Repeat([]uint32{pgtype.TextOID}, 6+len(columns)), rows
}

// parameter parses the text of a parameter that has some type.
func parameter[T any](db *database, oid uint32, text []byte) (value T) {
	if err := pgtype.NewMap().Scan(oid, pgtype.TextFormatCode, text, &value); err != nil {
		db.s.T.Error(err)
	}
	return value
}
