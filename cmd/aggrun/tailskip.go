package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/display"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
)

// This file lets tail name a damaged record and continue. One record cannot show whether it is damaged or whether the
// registry is wrong, so tail gives up only as long as it has not been able to read any record.
//
// Not all damage is noticed. A damaged record that looks like plain text is shown as such, in the field value.

const (
	mostNamedInARow   = 10   // Further unreadable records are only counted, until one can be read.
	mostMisfitsNamed  = 10   // Further rows that do not fit the CSV are only counted.
	mostWithoutSchema = 1000 // If a topic begins with this many, tail does not search the rest for a readable one.
)

// skipped reports and counts the records that tail leaves out.
type skipped struct {
	notes         io.Writer
	misfits       int  // rows that could be read, but have a column that the CSV lacks
	total         int  // unreadable records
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

// skippingCSV leaves out the rows that have a column which the first row did not have.
type skippingCSV struct {
	*display.CSV
	skipped *skipped
}

func (c *skippingCSV) Write(r *results.Record) error {
	err := c.CSV.Write(r)
	misfit, ok := errors.AsType[*results.ColumnError](err)
	if !ok {
		return err
	}
	s := c.skipped
	s.misfits++
	if s.misfits <= mostMisfitsNamed {
		fmt.Fprintf(s.notes, "skipped: topic %s, partition %d, offset %d: the CSV has no column %q, because its first "+
			"row did not have it\n", r.Topic, r.Partition, r.Offset, misfit.Column)
	} else if s.misfits == mostMisfitsNamed+1 {
		fmt.Fprintln(s.notes, "note: more rows do not fit the CSV. They are only counted. Use --format json to see them.")
	}
	return nil
}

// csvErr is like err, for the rows that skippingCSV has left out.
func (s *skipped) csvErr() error {
	if s.misfits == 0 {
		return nil
	}
	return fmt.Errorf("tail: %s did not fit the columns of the CSV, and %s missing from the output. Use --format json "+
		"to see all rows", words.Plural(s.misfits, "row"), words.Choose(s.misfits, "is", "are"))
}
