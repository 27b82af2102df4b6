package postgres

import (
	"context"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file sorts the groups and results of a batch into columns. The values are bound as text, and the server converts
// them to the type that each column has, so a user can choose any type that accepts them.

// column has the values of one column for all rows of a batch.
type column struct {
	name   string
	typ    ColumnType
	values pgtype.FlatArray[[]byte]
}

// columnsOf returns the columns that the rows of a batch set, after adding those that the table lacks.
func (s *Store) columnsOf(ctx context.Context, rows []feed.Row) ([]column, error) {
	names := map[*feed.Fields][]string{} // the column of each field
	for _, row := range rows {
		if _, isKnown := names[row.Fields]; isKnown {
			continue
		}
		var err error
		if names[row.Fields], err = s.provideFields(ctx, row.Fields, rows); err != nil {
			return nil, err
		}
	}

	var columns []column
	for _, name := range s.written {
		if typ, exists := s.existing.Columns[name]; exists {
			columns = append(columns, column{name: name, typ: typ, values: make([][]byte, len(rows))})
		}
	}
	byName := map[string]*column{}
	for i := range columns {
		byName[columns[i].name] = &columns[i]
	}
	var fields *feed.Fields
	var targets []*column // for each of fields
	for i, row := range rows {
		if row.Fields != fields {
			fields = row.Fields
			targets = targets[:0]
			for _, name := range names[fields] {
				targets = append(targets, byName[name])
			}
		}
		for field, v := range row.Values {
			if v.Text != nil { // A field that has only been null may have no column.
				targets[field].values[i] = targets[field].typ.Literal(v)
			}
		}
	}
	return columns, nil
}

// Literal returns the text from which the server makes the value for a column of the type. It is nil for null.
func (typ ColumnType) Literal(v resultvalues.Value) []byte {
	switch {
	case v.IsString && (typ.Name == table.JSONB || typ.Name == "json"):
		return stream.AppendJSONString(nil, v.Text)
	case v.IsString || v.Text == nil:
		return v.Text
	case strings.HasSuffix(typ.Name, table.Array):
		return arrayLiteral(v.Text, typ.Name == table.Timestamp+table.Array)
	case typ.Name == table.Timestamp:
		return []byte(timeLiteral(string(v.Text)))
	}
	return v.Text
}

// timeLiteral converts a number of seconds since the epoch, such as last_time returns, to a time that is rounded to the
// microsecond. It does so from 1e8 to 1e11, which are in 1973 and 5138. It returns any other text as it is, because the
// server reads a number such as 20251201 as a date.
func timeLiteral(number string) string {
	seconds, err := strconv.ParseFloat(number, 64)
	isTime := err == nil && seconds >= 1e8 && seconds <= 1e11
	if !isTime {
		return number
	}
	// The decimal digits decide, since a float64 near 1e11 can be several microseconds away from them.
	exact, _ := new(big.Rat).SetString(number)
	exact.Mul(exact, big.NewRat(1e6, 1))
	microseconds, _ := strconv.ParseInt(exact.FloatString(0), 10, 64)
	return time.UnixMicro(microseconds).UTC().Format(time.RFC3339Nano)
}

// provideFields returns the column of each field of some of the rows, and makes sure that the table has it. A column is
// left for later if its type depends on a value that none of these rows has.
func (s *Store) provideFields(ctx context.Context, fields *feed.Fields, rows []feed.Row) (names []string, err error) {
	var missing []table.Column
	var written []string
	hasUnknown := false
	for i, field := range fields.Names {
		name := table.ColumnName(field)
		names = append(names, name)
		if name != field {
			s.Renamed(field, name)
		}
		if _, exists := s.existing.Columns[name]; !exists {
			c, isKnown := table.ColumnFor(s.Target.Layout, field, firstValue(rows, fields, i))
			if c.Type == "" {
				continue
			}
			missing = append(missing, c)
			hasUnknown = hasUnknown || !isKnown
		}
		written = append(written, name)
	}
	if hasUnknown {
		if err := s.AwaitNewerSpec(ctx); err != nil {
			return nil, err
		}
	}
	if err := s.provide(ctx, missing); err != nil {
		return nil, err
	}
	for _, c := range missing {
		if _, exists := s.existing.Columns[c.Name]; !exists {
			return nil, feed.ErrStale // The column has been dropped again.
		}
	}
	if !slices.Equal(written, s.written) {
		s.noteWritten(written)
	}
	return names, nil
}

// firstValue returns the first value of fields.Names[i] that is not null in the rows with these fields, or nil.
func firstValue(rows []feed.Row, fields *feed.Fields, i int) []byte {
	for _, row := range rows {
		if row.Fields == fields && row.Values[i].Text != nil {
			return row.Values[i].Text
		}
	}
	return nil
}

// nameMisfit adds the column to the error about a value that a column cannot hold. The server's message has only the
// value and the type, as in: invalid input syntax for type bigint: "1.5". If no column is to blame, as with a
// character that the encoding of the database lacks, another type would not help, so the error gets no advice.
func nameMisfit(failure *Error, columns []column) {
	if !strings.HasPrefix(failure.Code, classDataException) || failure.isNested {
		return
	}
	var suspects []string
	for _, c := range columns {
		isQuoted := func(v []byte) bool { return v != nil && strings.Contains(failure.Message, `"`+string(v)+`"`) }
		// The message about a text that is too long has no value, and the one about a number has no type either.
		hasType := strings.Contains(failure.Message, "type "+c.typ.Name)
		isTooLarge := hasType && c.typ.IsText || c.typ.Name == "numeric" && strings.HasPrefix(failure.Message, "numeric field overflow")
		isOfTimes := c.typ.Name == "date" || strings.HasPrefix(c.typ.Name, "time")
		isBadTime := isOfTimes && strings.HasPrefix(failure.Message, "date/time field value out of range")
		if isTooLarge || (hasType || isBadTime) && slices.ContainsFunc(c.values, isQuoted) {
			suspects = append(suspects, strconv.Quote(c.name))
		}
	}
	if len(suspects) > 0 {
		failure.Message = "a value does not fit the column " + strings.Join(suspects, " or ") + ": " + failure.Message
		failure.Action = "Give the column a type that can hold the value."
	}
}
