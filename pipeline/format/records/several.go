package records

import (
	"errors"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads records that hold several rows, or none: JSON lines, the elements of an array. All rows
// have the record's offset. If one of them is bad, the record is, and none is a row: its dead letter can
// then be fixed and sent again.

// splitOrRefuse deals with the gathered record i, which could not be decoded as one row because of err.
func (rs *rowDecoder) splitOrRefuse(i int, err error) {
	if !rs.several(i) {
		rs.refuseGathered(i, err)
	}
}

// several decodes the gathered record i if it does not hold one row. ok is false if it does.
func (rs *rowDecoder) several(i int) (ok bool) {
	by, ok := rs.decoder.codec.(format.Splitter)
	if !ok {
		return false
	}
	b, r, first := rs.batch, rs.from[rs.places[i]], len(rs.batch.Offsets)
	rows, err := by.Split(rs.bodies[i])
	if errors.Is(err, format.ErrSingle) {
		return false
	} else if err != nil { // they were not counted to the end, so the record is one row
		rs.refuseGathered(i, err)
		return true
	}
	switch m, wrong, err := rs.addRows(i, rows); {
	case err != nil:
		b.Offsets, b.Schemas = b.Offsets[:first], b.Schemas[:first]
		bad := badRecord(r, stream.OfObject(wrong, err.Error()))
		bad.Classify(err)
		bad.Objects = rows
		bad.Times = rs.timesOfBad(r, rs.bodies[i])
		b.Bad = append(b.Bad, bad)
	case len(m.Numbers) == 0:
		b.Bad = append(b.Bad, stream.BadRecord{Offset: r.Offset, LeftOut: true, Objects: rows, Deleted: m.Deleted})
	case rows > 1:
		b.Several = true
		b.Multi = append(b.Multi, m)
		rs.cuts = append(rs.cuts, cut{by, rs.bodies[i], rows})
	}
	b.Times = b.Times[:len(b.Offsets)]
	return true
}

// addRows adds the rows of the gathered record i, which is split. It stops at the first bad one, and
// returns its number and its error.
func (rs *rowDecoder) addRows(i, rows int) (m stream.MultiRow, wrong int, err error) {
	r, body := rs.from[rs.places[i]], rs.bodies[i]
	m = stream.MultiRow{Offset: r.Offset, Numbers: make([]int32, 0, rows)}
	rs.rows.extend(rs.batch, len(rs.batch.Offsets)+rows)
	by, tests := rs.decoder.codec.(format.Splitter), rowTests{tests: rs.decoder.tests, body: body}
	runLength := format.MaxRun
	for n := 0; n < rows && rs.err == nil; n++ {
		n, runLength = rs.addRuns(by, i, n, rows, runLength, &m)
		if n == rows {
			break
		}
		switch err := rs.addRow(by, i, n); {
		case err == nil:
			m.Numbers = append(m.Numbers, int32(n+1))
		case errors.Is(err, format.ErrNothing) && rs.nullIsDeletion(body):
			m.Deleted++
		case errors.Is(err, format.ErrNothing):
			m.Filtered++
		case errors.Is(err, format.ErrFiltered):
			m.Filtered, rs.unread = m.Filtered+1, r
		case rs.joined(err, tests.of(n), r, body):
			if n--; rs.err == nil {
				by = rs.decoder.codec.(format.Splitter)
				_, _ = by.Split(body) // the columns do not decide where rows are
			}
		case rs.leavesOut(tests.of(n), r, body):
			m.Filtered++
		default:
			return m, n + 1, err
		}
	}
	return m, 0, nil
}

// addRuns adds the rows [from, to) of the gathered record i to the batch and to m, for as long as its decoder can read
// several at once. It returns the row at which it has stopped, and the length for the next run.
//
// If a row cannot be read in a run, the rows after it may have been decoded in vain. So a run is at most twice as long as
// the one before.
func (rs *rowDecoder) addRuns(by format.Splitter, i, from, to, length int, m *stream.MultiRow) (next, nextLength int) {
	runs, ok := by.(format.RunSplitter)
	if !ok {
		return from, length
	}
	b := rs.batch
	for from < to {
		row := len(b.Offsets)
		n := min(to-from, length)
		b.Times = b.Times[:row+n]
		fill(b.Times[row:], rs.times[i])
		places := rs.runPlaces[:runs.DecodeRows(from, n, row, b)]
		fill(places, rs.places[i])
		done, _ := rs.complete(row, places) // If a row has an error, addRow decodes it again and reports that.
		rs.keep(places[:done])
		for range done {
			from++
			m.Numbers = append(m.Numbers, int32(from))
		}
		length = min(max(2*done, 1), format.MaxRun)
		if done < n {
			break
		}
	}
	return from, length
}

// addRow adds the n-th row of the gathered record i.
func (rs *rowDecoder) addRow(by format.Splitter, i, n int) error {
	b, row, place := rs.batch, len(rs.batch.Offsets), rs.places[i:i+1]
	b.Times = append(b.Times[:row], rs.times[i])
	if err := by.DecodeRow(n, row, b); err != nil {
		return err
	}
	if _, err := rs.complete(row, place); err != nil {
		return err
	}
	rs.keep(place)
	return nil
}

// rowTests reads the columns that where needs from the rows of one body.
type rowTests struct {
	tests format.Decoder // nil: they cannot be read
	body  []byte
	asked bool  // for the rows
	rows  int   // its answer
	err   error // of that
}

// of returns a decoder that reads the n-th row of the body, or nil. If there is no such row, as in an object
// with an empty array at within, it reads the whole body.
func (t *rowTests) of(n int) format.Decoder {
	by, ok := t.tests.(format.Splitter)
	if ok && !t.asked {
		t.asked = true
		t.rows, t.err = by.Split(t.body)
	}
	if !ok || t.err != nil || n >= t.rows {
		return t.tests
	}
	return oneRow{by, n}
}

// oneRow reads a row of the body that was split, whatever body it is given.
type oneRow struct {
	by format.Splitter
	n  int
}

// DecodeRun implements format.Decoder.
func (o oneRow) DecodeRun(_ [][]byte, row int, b *stream.Batch) (done int, err error) {
	if err := o.by.DecodeRow(o.n, row, b); err != nil {
		return 0, err
	}
	return 1, nil
}

// objectsIn returns how many rows a record holds that is not decoded, or 0 if that is not known.
func (rs *rowDecoder) objectsIn(r *kgo.Record) int {
	if of := rs.topic.schemaless; of != nil {
		if body, err := of.Body(r.Value); err == nil {
			if n := len(of.Show(body)); n > 1 {
				return n
			}
		}
	}
	return 0
}
