package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file computes what a record needs before it is a row: event time, if a derived field holds it,
// and where, if something is wrong with the record. A record that where leaves out needs no time and
// no numbers: it may be of another type, or say that something was deleted. leftout.go keeps its time.

// deriver computes this for one source.
type deriver struct {
	*planner.Deriver
	source *planner.Source
	view   stream.Batch // some rows of a batch
	one    stream.Batch // one record, as far as where reads it

	valueless bool // there is a where, and it reads nothing of the value
}

func newDeriver(s *planner.Source) *deriver {
	d := &deriver{Deriver: s.NewDeriver(), source: s, one: stream.Batch{Offsets: []int64{0}, Times: []int64{0}}}
	d.valueless = s.Where != nil && !slices.ContainsFunc(s.Tests, func(c stream.Column) bool { return stream.InValue(c.Path) })
	for range s.Numbers {
		d.one.Numbers = append(d.one.Numbers, []float64{0})
	}
	for range s.Texts {
		d.one.Texts = append(d.one.Texts, [][]byte{nil})
	}
	return d
}

// derive chooses the deriver of a source.
func (rs *rowDecoder) derive(plan *planner.Plan, source int) {
	if rs.derivers == nil {
		rs.derivers = make([]*deriver, len(plan.Spec.Sources))
	}
	if rs.derivers[source] == nil {
		rs.derivers[source] = newDeriver(plan.Sources[source])
	}
	rs.deriver = rs.derivers[source]
}

// times computes the event times of the rows [from, to) of b. It stops at the first row without one,
// and returns what is wrong there.
func (d *deriver) times(b *stream.Batch, from, to int, seconds bool) (n int, err error) {
	d.cut(b, from, to)
	field := *d.source.Spec.Time
	if seconds {
		field.Unit = spec.Seconds
	}
	clock := format.Clock{Tick: format.Ticks[string(field.Unit)], Zone: d.source.Zone}
	numbers, texts, values := d.Times(&d.view)
	var yearless format.YearlessTimes
	for n = range to - from {
		at := &b.Times[from+n]
		clock.Stamp = *at
		switch {
		case texts != nil:
			*at, err = d.timeOfText(clock, &yearless, texts[n], n)
		case values != nil:
			*at, err = clock.OfValue(values[n])
		default:
			*at, err = clock.OfNumber(numbers[n])
		}
		if err != nil {
			return n, fmt.Errorf("derived field %s: %w", field.Field, d.explainNoTime(err, n))
		}
	}
	return to - from, nil
}

// cut makes view the rows [from, to) of b.
func (d *deriver) cut(b *stream.Batch, from, to int) {
	d.view.Partition, d.view.Offsets, d.view.Times = b.Partition, d.view.Offsets[:0], b.Times[from:to]
	for range to - from {
		d.view.Offsets = append(d.view.Offsets, 0) // only their number counts
	}
	d.view.Numbers, d.view.Texts = d.view.Numbers[:0], d.view.Texts[:0]
	for _, column := range b.Numbers {
		d.view.Numbers = append(d.view.Numbers, column[from:to])
	}
	for _, column := range b.Texts {
		d.view.Texts = append(d.view.Texts, column[from:to])
	}
}

// liesAround reports whether some columns lie only in the envelope. Then they can also be read from records
// that have nothing at within.
func liesAround(s *planner.Source, columns []stream.Column) bool {
	return s.Spec.Within != "" && !slices.ContainsFunc(columns, func(c stream.Column) bool {
		return !strings.HasPrefix(c.Path, "$") || strings.HasPrefix(c.Path, stream.Outer+s.Spec.Within+".")
	})
}

// compileTests returns decoders of the columns that where needs, and of those and event time. Each is nil if
// the source has no where, or if its columns cannot be read from records of the schema.
func (s *Serde) compileTests(t topicShard, schema *format.Schema) (tests, timed format.Decoder) {
	source := s.plan.Sources[t.source]
	if source.Where == nil {
		return nil, nil
	}
	return s.compileSome(t, schema, source.Tests), s.compileSome(t, schema, source.TimedTests())
}

func (s *Serde) compileSome(t topicShard, schema *format.Schema, columns []stream.Column) format.Decoder {
	source := s.plan.Sources[t.source]
	inner, err := schema.Within(source.Spec.Within)
	if liesAround(source, columns) && (err != nil || !inner.HasRows()) {
		inner, err = schema, nil
	}
	if err != nil {
		return nil
	}
	some, err := inner.Called(s.plan.Names(t.source)).Compile(columns)
	if err != nil {
		return nil
	}
	return some
}

// leavesOut reports whether where leaves out a record, whatever else is wrong with it. tests reads the
// columns that where needs; nil: they cannot be read.
func (rs *rowDecoder) leavesOut(tests format.Decoder, r *kgo.Record, body []byte) bool {
	d := rs.deriver
	d.one.Partition, d.one.Arena, d.one.Times[0] = rs.batch.Partition, d.one.Arena[:0], stampOf(r)
	if !d.valueless && !decodes(tests, body, &d.one) {
		return rs.leavesOutRows(tests, r, body)
	}
	if !d.valueless {
		rs.decoder.missing.blankOnly(d.source.Tests, &d.one)
	}
	if rs.key != nil && !rs.testKey(r, &d.one) {
		return false
	}
	rs.meta(&d.one, r, 0)
	d.readStamp(r, 0, &d.one)
	if readHeaders(d.source.Tests, r, 0, &d.one) != nil || d.source.TestsTime && !rs.timeOne() {
		return false
	}
	d.Derive(&d.one)
	return d.Pass()[0] != 1
}

// timeOne completes the event time of the record that where is asked about, and reports whether it has one.
func (rs *rowDecoder) timeOne() bool {
	d := rs.deriver
	if d.source.TimeIndex() < 0 {
		return d.one.Times[0] != stream.None
	}
	_, err := d.times(&d.one, 0, 1, rs.decoder != nil && rs.decoder.seconds)
	return err == nil
}

// leavesOutRows reports whether a record can be split into rows, and where leaves out all of them.
func (rs *rowDecoder) leavesOutRows(tests format.Decoder, r *kgo.Record, body []byte) bool {
	by, ok := tests.(format.Splitter)
	if !ok {
		return false
	}
	rows, err := by.Split(body)
	for n := range rows {
		if !rs.leavesOut(oneRow{by, n}, r, body) {
			return false
		}
	}
	return err == nil
}

// decodes fills the only row of b, and reports whether that is possible.
func decodes(by format.Decoder, body []byte, b *stream.Batch) bool {
	if by == nil {
		return false
	}
	n, _ := by.DecodeRun([][]byte{body}, 0, b)
	return n == 1
}

// unframed sets a record aside, or leaves it out, if err says that it has no schema id. It returns any
// other error.
func (rs *rowDecoder) unframed(ctx context.Context, r *kgo.Record, err error) error {
	if !errors.As(err, new(FrameError)) {
		return err
	}
	if rs.deriver.valueless && rs.key != nil {
		if err := rs.chooseKey(ctx, r); err != nil {
			return err
		}
	}
	rs.decode() // The records before this one come first.
	bad := stream.BadRecord{Offset: r.Offset, LeftOut: true}
	if !rs.leavesOut(nil, r, nil) {
		bad = badRecord(r, err.Error())
	}
	rs.batch.Bad = append(rs.batch.Bad, bad)
	return nil
}

// refuse sets aside the record at a place of the batch, or leaves it out. at is its timestamp as event time.
// It returns nil if the record has become a row, which where leaves out.
func (rs *rowDecoder) refuse(place int, at int64, body []byte, reason string) *stream.BadRecord {
	r := rs.from[place]
	var bad stream.BadRecord
	if rs.leavesOut(rs.decoder.tests, r, body) {
		if rs.addLeftOut(place, at, body) {
			return nil
		}
		bad = stream.BadRecord{Offset: r.Offset, LeftOut: true}
	} else {
		bad = badRecord(r, reason)
		bad.Times = rs.timesOfBad(r, body)
	}
	rs.batch.Bad = append(rs.batch.Bad, bad)
	return &rs.batch.Bad[len(rs.batch.Bad)-1]
}

// refuseGathered refuses the gathered record i because of an error.
func (rs *rowDecoder) refuseGathered(i int, err error) {
	if bad := rs.refuse(rs.places[i], rs.times[i], rs.bodies[i], err.Error()); bad != nil {
		bad.Classify(err)
	}
}
