package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/command/published"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file compares rows with results. A user may give a column any type, so 10.3999 may rightly be stored as 10.40, and
// 1767225600 as a date. If a value is not plainly the same, the database is asked what it would make of it.

// unconverted is a value that may still turn out to be the same as the one in its row.
type unconverted struct {
	of      *comparison
	field   string
	literal string
	inRow   []byte
	shown   []byte // what the column would show for literal, once the database has been asked
}

// compareWithTable finds the row of a computed result. c.inTable is complete only after compareConverted.
func (s *size) compareWithTable(ctx context.Context, c *comparison) error {
	if c.sink.table == nil {
		return nil
	}
	expected, decoder := c.stored, s.ofStored
	if c.stored == nil {
		expected, decoder = c.Record, s.ofComputed
	}
	key, _ := c.sink.rowOf(expected)
	found, err := s.tables.take(c.sink.table, key)
	if found == nil {
		return err
	}
	c.row = found
	return s.compareWithRow(ctx, c, expected, decoder)
}

// compareWithRow compares c.row with the record that it should hold.
func (s *size) compareWithRow(ctx context.Context, c *comparison, expected *kgo.Record, decoder *resultvalues.Decoder) (err error) {
	found := c.row
	_, start := c.sink.rowOf(expected)
	s.expected, err = published.FieldsOf(ctx, decoder, &c.sink.target, expected, s.expected)
	if err != nil {
		return err
	}
	s.compareColumns(c, s.expected)

	if string(found.Sink) != c.Sink {
		c.inTable = append(c.inTable, table.Sink)
	}
	if found.Start != start {
		c.inTable = append(c.inTable, table.WindowStart)
	}
	if !found.hasStatus(stream.Final) && !found.hasStatus(stream.Revised) {
		c.inTable = append(c.inTable, table.Status)
	}
	if c.stored == nil {
		s.acceptOptionalWarnings(c, found.warnings)
	}
	hasOtherWarnings := s.differInWarnings(c.Warnings, found.warnings)
	if c.stored != nil {
		hasOtherWarnings = found.warnings != cluster.WarningsOf(c.stored)
	}
	if hasOtherWarnings {
		c.inTable = append(c.inTable, WarningsField)
	}
	return nil
}

func (s *size) compareColumns(c *comparison, expected []resultvalues.Field) {
	t := c.sink.table
	isCompared := make([]bool, len(t.types))
	for _, f := range expected {
		i := t.column(f.Name)
		switch {
		case i >= 0 && c.row.Values[i] != nil:
			isCompared[i] = true
			s.tables.compareValue(c, f, i)
		case f.Text == nil, c.stored == nil && resultvalues.IsBlank(s.plan, f):
		case i < 0 && c.stored == nil && !t.exported.Written[table.ColumnName(f.Name)]:
			c.gained = append(c.gained, f.Name)
		default:
			c.inTable = append(c.inTable, f.Name)
		}
	}
	// The other columns of the spec have to be empty. The user may have filled in one that is newer than the result.
	for i, name := range t.exported.Columns {
		inRow := resultvalues.Field{Name: name, Value: resultvalues.Value{Text: c.row.Values[i]}}
		if isCompared[i] || resultvalues.IsBlank(s.plan, inRow) || slices.Contains(c.gained, name) {
			continue
		}
		if _, isOfSpec := c.sink.target.Layout.ColumnOf(name); isOfSpec {
			c.inTable = append(c.inTable, name)
		}
	}
}

// compareValue compares a field with the value in a column of its row, which is not null.
func (all *tables) compareValue(c *comparison, f resultvalues.Field, column int) {
	typ := c.sink.table.types[column]
	inRow := c.row.Values[column]
	if resultvalues.IsArray(c.sink.target.Plan, f) && resultvalues.Equal(f.Value, c.inColumn(f.Name, typ, inRow).Value) {
		return
	}
	storable, _ := feed.Storable(f.Value)
	literal := typ.Literal(storable)
	if typ.Name == "bpchar" { // This is char(n), whose trailing spaces mean nothing.
		literal = bytes.TrimRight(literal, " ")
	}
	isText := typ.IsText && f.IsString
	switch {
	case resultvalues.Equal(resultvalues.Value{Text: literal, IsString: isText}, resultvalues.Value{Text: inRow, IsString: isText}):
	case typ.IsText || literal == nil:
		c.inTable = append(c.inTable, f.Name)
	default:
		all.unconverted[typ] = append(all.unconverted[typ], unconverted{of: c, field: f.Name, literal: string(literal), inRow: inRow})
	}
}

// arrayAsJSON turns an array of numbers, as PostgreSQL prints it, into that of a result.
var arrayAsJSON = strings.NewReplacer("{", "[", "}", "]", "NULL", "null", "NaN", `"NaN"`, "-Infinity", `"-Inf"`, "Infinity", `"+Inf"`)

// inColumn returns the field that a column of some type shows. A result of [:] is converted to JSON, so that its elements
// can be compared and named. Any other text stays as it is.
func (c *comparison) inColumn(name string, typ postgres.ColumnType, text []byte) resultvalues.Field {
	f := resultvalues.Field{Name: name}
	if strings.HasSuffix(typ.Name, table.Array) {
		f.Text = []byte(arrayAsJSON.Replace(string(text)))
	}
	if !resultvalues.IsArray(c.sink.target.Plan, f) || !json.Valid(f.Text) {
		f.Text = text
	}
	return f
}

// compareConverted settles the values that compareValue has left open.
func (all *tables) compareConverted(ctx context.Context) error {
	defer clear(all.unconverted)
	for typ, values := range all.unconverted {
		differing, err := all.withoutConvertible(ctx, typ, values)
		if err == nil && typ.Name == "numeric" {
			// If the column was a double when the row was written, ALTER TABLE has first rounded it to 15 digits. That makes
			// 27.064999999999998 into 27.07, where the export stores 27.06.
			for i, v := range differing {
				if number, err := strconv.ParseFloat(v.literal, 64); err == nil && number != math.Trunc(number) {
					differing[i].literal = strconv.FormatFloat(number, 'g', 15, 64)
				}
			}
			differing, err = all.withoutConvertible(ctx, typ, differing)
		}
		if err != nil {
			return fmt.Errorf("the database cannot convert results to the type %s: %w", typ.Name, err)
		}
		for _, v := range differing {
			c := v.of
			paths := resultvalues.DifferingPaths(c.sink.target.Plan, c.inColumn(v.field, typ, v.shown), c.inColumn(v.field, typ, v.inRow))
			c.inTable = append(c.inTable, paths...)
		}
	}
	return nil
}

// withoutConvertible returns the values that still differ from their rows once the database has converted them.
func (all *tables) withoutConvertible(ctx context.Context, typ postgres.ColumnType, values []unconverted) (differing []unconverted, err error) {
	if len(values) == 0 {
		return nil, nil
	}
	literals := make([]string, len(values))
	for i, v := range values {
		literals[i] = v.literal
	}
	converted, err := all.database.Convert(ctx, typ, literals)
	if err != nil {
		return nil, err
	}
	for i, v := range values {
		v.shown = converted[i]
		if !resultvalues.Equal(v.of.inColumn(v.field, typ, v.shown).Value, v.of.inColumn(v.field, typ, v.inRow).Value) {
			differing = append(differing, v)
		}
	}
	return differing, nil
}
