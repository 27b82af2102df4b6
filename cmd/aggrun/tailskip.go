package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/display"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/results"
)

// This file lets tail name a damaged record and continue. One record cannot show whether it is damaged or whether the
// registry is wrong, so tail gives up only as long as it has not been able to read any record.

const (
	mostNamedInARow   = 10   // Further unreadable records are only counted, until one can be read.
	mostWithoutSchema = 1000 // If a topic begins with this many, tail does not search the rest for a readable one.
)

// skipped reports and counts the records that tail leaves out.
type skipped struct {
	notes         io.Writer
	total         int
	inARow        int  // since the last record that could be read
	withoutSchema int  // before the first record that could be read
	readAny       bool // Tombstones do not count, because they can be read without a registry.
}

// add leaves out a record. The error has its position and the cause.
func (s *skipped) add(err error, noSchema bool) {
	s.total++
	if noSchema && !s.readAny {
		s.withoutSchema++
		if s.withoutSchema > 1 {
			return // The advice about the registry has been given.
		}
	}
	s.inARow++
	if s.inARow <= mostNamedInARow {
		fmt.Fprintf(s.notes, "skipped: %v\n", err)
	} else if s.inARow == mostNamedInARow+1 {
		fmt.Fprintln(s.notes, "note: more unreadable records follow. They are only counted, until one can be read again.")
	}
}

// err returns the error with which tail ends, so that a script does not take its output for complete.
func (s *skipped) err() error {
	switch {
	case s.total == 0:
		return nil
	case !s.readAny && s.total > 1:
		return fmt.Errorf("tail: none of the %s could be read. Check the format of the topic, and its registry or schema file",
			words.Plural(s.total, "record"))
	}
	return fmt.Errorf("tail: %s could not be read, and %s missing from the output",
		words.Plural(s.total, "record"), words.Choose(s.total, "is", "are"))
}

// skippingReader is a reader for which an unreadable record has no rows.
type skippingReader struct {
	reader  *results.Reader
	skipped *skipped
}

// Poll waits for new records, unless those so far suggest that none will be readable.
func (r skippingReader) Poll(ctx context.Context) ([]*kgo.Record, error) {
	s := r.skipped
	if !s.readAny && (s.withoutSchema > 0 || s.total > mostNamedInARow) {
		return nil, s.err()
	}
	return r.reader.Poll(ctx)
}

func (r skippingReader) DecodeRows(ctx context.Context, record *kgo.Record) ([]results.Record, error) {
	s := r.skipped
	rows, err := r.reader.DecodeRows(ctx, record)
	if err == nil && len(record.Value) > 0 {
		s.readAny = true
		s.inARow = 0
	}
	unreadable, ok := errors.AsType[*results.UnreadableError](err)
	if !ok {
		return rows, err
	}
	s.add(err, unreadable.NoSchema)
	if s.withoutSchema >= mostWithoutSchema {
		return nil, s.err()
	}
	return nil, nil
}

// skippingCSV leaves out bare values among records that have fields. A damaged record is often still readable as text,
// which has the single column value. That must neither become the heading, nor end the output as an unknown column.
type skippingCSV struct {
	*display.CSV
	skipped *skipped
	columns []string // of the first record that has fields, if it came together with the first row
	begun   bool     // A row has been written.
}

const bareColumn = "value"

func isBare(r *results.Record) bool { return slices.Equal(r.Names, []string{bareColumn}) }

func isTombstone(r *results.Record) bool { return slices.Contains(r.Names, "$tombstone") }

// Fit sees all records that came together before the first of them is written.
func (c *skippingCSV) Fit(r *results.Record) {
	if !c.begun && c.columns == nil && !isBare(r) && !isTombstone(r) {
		c.columns = r.Names
	}
	c.CSV.Fit(r)
}

func (c *skippingCSV) Write(r *results.Record) error {
	hasColumn := c.columns == nil || c.begun && slices.Contains(c.columns, bareColumn)
	if isBare(r) && !hasColumn {
		c.skipped.add(fmt.Errorf("topic %s, partition %d, offset %d: the value %+.40q has none of the fields of the "+
			"other records; use --format json to see it", r.Topic, r.Partition, r.Offset, fmt.Sprint(r.Values[0])), false)
		return nil
	}
	if !isTombstone(r) {
		c.begun = true
		c.skipped.inARow = 0
	}
	return c.CSV.Write(r)
}
