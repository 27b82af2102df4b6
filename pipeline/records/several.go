package records

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads records of plain JSON that hold several objects: JSON lines, or an array. Each object
// is a row, and all have the record's offset. If one of them is bad, the record is, and none is a row:
// its dead letter can then be fixed and sent again.

// several decodes the gathered record i if it holds several objects. ok is false if it does not.
func (rs *rowDecoder) several(i int) (ok bool) {
	if !rs.topic.plain {
		return false
	}
	objects, ok := codec.Objects(rs.bodies[i])
	if !ok && len(objects) <= codec.MaxObjects {
		return false
	}
	b, r, first := rs.batch, rs.from[rs.places[i]], len(rs.batch.Offsets)
	if !ok { // they were not counted to the end, so the record is one row
		rs.refuse(r, rs.bodies[i], fmt.Sprintf("the record has more than %d objects", codec.MaxObjects))
		return true
	}
	switch m, wrong, err := rs.addObjects(i, objects); {
	case err != nil:
		b.Offsets, b.Schemas = b.Offsets[:first], b.Schemas[:first]
		bad := badRecord(r, stream.OfObject(wrong, err.Error()))
		bad.Classify(err)
		bad.Objects = len(objects)
		b.Bad = append(b.Bad, bad)
	case len(m.Numbers) == 0:
		b.Bad = append(b.Bad, stream.BadRecord{Offset: r.Offset, LeftOut: true, Objects: len(objects), Deleted: m.Deleted})
	case len(objects) > 1:
		b.Several, b.Multi = true, append(b.Multi, m)
	}
	b.Times = b.Times[:len(b.Offsets)]
	return true
}

// addObjects adds rows for the objects of the gathered record i. It stops at the first bad one, and
// returns its number and its error.
func (rs *rowDecoder) addObjects(i int, objects [][]byte) (m stream.MultiRow, wrong int, err error) {
	r := rs.from[rs.places[i]]
	m = stream.MultiRow{Offset: r.Offset, Numbers: make([]int32, 0, len(objects))}
	rs.rows.extend(rs.batch, len(rs.batch.Offsets)+len(objects))
	for n := 0; n < len(objects) && rs.err == nil; n++ {
		switch err := rs.addObject(i, objects[n:n+1]); {
		case err == nil:
			m.Numbers = append(m.Numbers, int32(n+1))
		case errors.Is(err, codec.ErrNothing):
			m.Deleted++
		case rs.joined(err, r, objects[n]):
			n--
		case rs.leavesOut(rs.decoder.tests, r, objects[n]):
			m.Filtered++
		default:
			return m, n + 1, err
		}
	}
	return m, 0, nil
}

// addObject adds the row for one object of the gathered record i.
func (rs *rowDecoder) addObject(i int, object [][]byte) error {
	b, row, place := rs.batch, len(rs.batch.Offsets), rs.places[i:i+1]
	b.Times = append(b.Times[:row], rs.times[i])
	if _, err := rs.decoder.codec.DecodeRun(object, row, b); err != nil {
		return err
	}
	if _, err := rs.complete(row, place); err != nil {
		return err
	}
	rs.keep(place)
	return nil
}

// part is a record with only some objects of the original.
type part struct {
	*kgo.Record
	objects string // which ones, for headerObjects
}

// partsOf returns Batch.Part for a complete batch.
func partsOf(b stream.Batch) func(rows []int) any {
	return func(rows []int) any {
		first, _ := slices.BinarySearch(b.Offsets, b.Offsets[rows[0]])
		m, _ := b.RecordAt(first)
		numbers := make([]int, len(rows))
		for i, row := range rows {
			numbers[i] = int(m.Numbers[row-first])
		}
		return newPart(b.Record(first).(*kgo.Record), numbers)
	}
}

// newPart removes the objects from r that do not have one of these numbers, which ascend. An array
// stays an array, and a schema id stays in front.
func newPart(r *kgo.Record, numbers []int) part {
	body, _ := codec.PlainBody(r.Value) // it was decoded before
	objects, _ := codec.Objects(body)
	chosen := make([][]byte, len(numbers))
	for i, n := range numbers {
		chosen[i] = objects[n-1]
	}
	value := bytes.Join(chosen, []byte("\n"))
	if bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) {
		value = slices.Concat([]byte("["), bytes.Join(chosen, []byte(",")), []byte("]"))
	}
	if front, ok := bytes.CutSuffix(r.Value, body); ok {
		value = slices.Concat(front, value)
	}
	r.Value = value
	return part{r, fmt.Sprintf("%s of %d", ranges(numbers), len(objects))}
}

// ranges writes ascending numbers as in 1-3,7.
func ranges(numbers []int) string {
	var all []string
	for len(numbers) > 0 {
		n := 1
		for n < len(numbers) && numbers[n] == numbers[0]+n {
			n++
		}
		text := strconv.Itoa(numbers[0])
		if n > 1 {
			text += "-" + strconv.Itoa(numbers[n-1])
		}
		all, numbers = append(all, text), numbers[n:]
	}
	return strings.Join(all, ",")
}

// objectsIn returns how many objects a record holds that is not decoded, or 0 if it is not several.
func (rs *rowDecoder) objectsIn(r *kgo.Record) int {
	if body, err := codec.PlainBody(r.Value); rs.topic.plain && err == nil {
		if objects, ok := codec.Objects(body); ok {
			return len(objects)
		}
	}
	return 0
}
