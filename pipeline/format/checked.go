package format

import (
	"errors"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file fills the columns that only source.expect reads, for all formats alike. Such a column must not make a record bad.
//
// A row is first decoded with all columns, so a good record is read only once. If that fails, each checked column is tried
// without the others, to find those with a value of the wrong type. A decoder without any of them then decides what becomes
// of the row, just as it would without expect.

// WithChecks returns a decoder of some columns, of which any may be Checked. compile makes a decoder of the format.
func WithChecks(columns []stream.Column, compile func([]stream.Column) (Decoder, error)) (Decoder, error) {
	needed, checked := stream.SplitChecked(columns)
	plain, err := compile(needed)
	checked = slices.DeleteFunc(checked, func(c stream.Column) bool { return !stream.InValue(c.Path) })
	if err != nil || len(checked) == 0 {
		return plain, err
	}

	d := &checkingDecoder{needed: attempt{Decoder: plain}}
	needed = slices.Clip(needed)
	readable := needed
	for _, c := range checked {
		// The needed columns are included, because they can decide how a record is taken apart.
		single, err := compile(append(needed, c))
		if err != nil {
			d.unreadable = append(d.unreadable, c)
			continue
		}
		d.singles = append(d.singles, checkedColumn{c, attempt{Decoder: single}})
		readable = append(readable, c)
	}
	d.all.Decoder, err = compile(readable)
	return d, err
}

// checkingDecoder implements RunSplitter.
type checkingDecoder struct {
	all, needed attempt
	singles     []checkedColumn
	// unreadable has the checked columns to which the schema gives the wrong type.
	unreadable []stream.Column

	body   []byte // that was split last
	splits int    // how many bodies have been split
}

type checkedColumn struct {
	stream.Column
	attempt
}

// attempt is one of the decoders that are tried on a row.
type attempt struct {
	Decoder
	splits int // checkingDecoder.splits at the time when this decoder last split a body
}

// DecodeRun implements Decoder.
func (d *checkingDecoder) DecodeRun(bodies [][]byte, row int, b *stream.Batch) (done int, err error) {
	for done < len(bodies) {
		// Decoding replaces the record's timestamp with the event time, and another attempt needs the timestamp again.
		var stamps [MaxRun]int64
		run := bodies[done:min(done+MaxRun, len(bodies))]
		copy(stamps[:len(run)], b.Times[row+done:])
		n, err := d.all.DecodeRun(run, row+done, b)
		d.markRows(b, row+done, n)
		done += n
		if errors.Is(err, ErrSeveral) {
			return done, err
		}
		if err == nil {
			continue
		}
		copy(b.Times[row+done:], stamps[n:len(run)])
		err = d.retry(b, row+done, func(a *attempt) error {
			_, err := a.DecodeRun(run[n:n+1], row+done, b)
			return err
		})
		if err != nil {
			return done, err
		}
		done++
	}
	return done, nil
}

// markRows fills the columns Mistyped for n rows from the row first on, as if all readable columns had been decoded.
func (d *checkingDecoder) markRows(b *stream.Batch, first, n int) {
	for i := range d.singles {
		clear(b.Numbers[d.singles[i].Mistyped][first : first+n])
	}
	for i := range d.unreadable {
		for row := first; row < first+n; row++ {
			b.SetMistyped(&d.unreadable[i], row)
		}
	}
}

// retry decodes a row that cannot be decoded with all columns. The needed columns come last, because an attempt that fails
// may leave anything in them.
func (d *checkingDecoder) retry(b *stream.Batch, row int, decode func(*attempt) error) error {
	d.markRows(b, row, 1)
	stamp := b.Times[row]
	for i := range d.singles {
		single := &d.singles[i]
		if decode(&single.attempt) != nil {
			b.SetMistyped(&single.Column, row)
		}
		b.Times[row] = stamp
	}
	return decode(&d.needed)
}

// Split implements Splitter. The columns do not decide where the rows are, so the other decoders split the body only if one
// of its rows needs them.
func (d *checkingDecoder) Split(body []byte) (rows int, err error) {
	all, ok := d.all.Decoder.(Splitter)
	if !ok {
		return 0, ErrSingle
	}
	d.body = body
	d.splits++
	return all.Split(body)
}

// DecodeRow implements Splitter.
func (d *checkingDecoder) DecodeRow(i, row int, b *stream.Batch) error {
	stamp := b.Times[row]
	if d.all.Decoder.(Splitter).DecodeRow(i, row, b) == nil {
		d.markRows(b, row, 1)
		return nil
	}
	b.Times[row] = stamp
	return d.retry(b, row, func(a *attempt) error {
		splitter := a.Decoder.(Splitter)
		if a.splits != d.splits {
			if _, err := splitter.Split(d.body); err != nil {
				return err
			}
			a.splits = d.splits
		}
		return splitter.DecodeRow(i, row, b)
	})
}

// DecodeRows implements RunSplitter.
func (d *checkingDecoder) DecodeRows(i, n, row int, b *stream.Batch) (done int) {
	if runs, ok := d.all.Decoder.(RunSplitter); ok {
		done = runs.DecodeRows(i, n, row, b)
		d.markRows(b, row, done)
	}
	return done
}

// Only implements Splitter.
func (d *checkingDecoder) Only(body []byte, rows []int) []byte {
	return d.needed.Decoder.(Splitter).Only(body, rows)
}
