package records

import (
	"errors"
	"fmt"
	"math"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file gives a time without a year, as syslog writes it, the year of its record's timestamp. The clock plays no
// part, so a replay or a backfill finds the same year at any later date.

// readStamp fills the column of timestamps for one row, if the source has that column.
func (d *deriver) readStamp(r *kgo.Record, row int, b *stream.Batch) {
	if d.source.Stamps == planner.Absent {
		return
	}
	seconds := math.NaN()
	if ns := stampOf(r); ns > 0 { // A timestamp of 0 was never set.
		seconds = float64(ns / 1e9)
	}
	b.Numbers[d.source.Stamps][row] = seconds
}

// timeOfText reads a derived string as the event time of a row of the view.
func (d *deriver) timeOfText(clock format.Clock, yearless *format.YearlessTimes, text []byte, row int) (int64, error) {
	at, isYearless, err := yearless.Read(clock, text, d.view.Numbers[d.source.Stamps][row])
	if isYearless {
		return at, err
	}
	at, err = clock.OfText(text)
	if err != nil && text != nil { // It may hold a number, as a field may.
		return clock.OfValue(stream.AppendKeyText(nil, text))
	}
	return at, err
}

// explainNoTime adds a likely cause to the error of a row of the view whose derived event time is missing.
func (d *deriver) explainNoTime(err error, row int) error {
	if !errors.Is(err, format.ErrNoTime) || d.source.Spec.Format != spec.FormatText {
		return err
	}
	if d.source.Stamps != planner.Absent && math.IsNaN(d.view.Numbers[d.source.Stamps][row]) {
		return fmt.Errorf("%w; either the line does not match the expression, or its time has no year", err)
	}
	return fmt.Errorf("%w, because the expression finds no time in the line", err)
}
