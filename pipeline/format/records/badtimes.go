package records

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the event time of a bad record, so that only the windows which lack the record get a warning. Most bad
// records have one wrong value, such as a string in place of a number, and a perfectly good time.

// canTimeBadRecords reports whether a field holds the event time of a source, and needs nothing from a record's key.
func canTimeBadRecords(source *planner.Source) bool {
	needsKey := slices.ContainsFunc(source.Timing, func(c stream.Column) bool {
		return !stream.InValue(c.Path) && !stream.IsHeader(c.Path)
	})
	return source.Spec.Time != nil && !needsKey
}

// compileTiming returns a decoder of the columns that event time needs, or nil if they cannot be read by themselves from
// records of the schema.
func (s *Serde) compileTiming(t topicShard, schema *format.Schema) format.Decoder {
	source := s.plan.Sources[t.source]
	if !canTimeBadRecords(source) {
		return nil
	}
	return s.compileSome(t, schema, source.Timing)
}

// timesOfBad returns the event times of the objects in a bad record, or nil unless all of them can be read.
func (rs *rowDecoder) timesOfBad(r *kgo.Record, body []byte) []int64 {
	timing := rs.decoder.timing
	if eventTime, ok := rs.timeOfRow(timing, r, body); ok {
		return []int64{eventTime}
	}
	splitter, ok := timing.(format.Splitter)
	if !ok {
		return nil
	}
	rows, err := splitter.Split(body)
	if err != nil {
		return nil
	}
	var times []int64
	for n := range rows {
		eventTime, ok := rs.timeOfRow(oneRow{splitter, n}, r, body)
		if !ok {
			return nil
		}
		times = append(times, eventTime)
	}
	return times
}

// timeOfRow returns the event time of the one row that a decoder reads from a record.
func (rs *rowDecoder) timeOfRow(by format.Decoder, r *kgo.Record, body []byte) (eventTime int64, ok bool) {
	one := &rs.deriver.one
	one.Partition = rs.batch.Partition
	one.Arena = one.Arena[:0]
	one.Times[0] = stampOf(r)
	if !decodes(by, body, one) {
		return 0, false
	}
	rs.decoder.missing.blankOnly(rs.deriver.source.Timing, one)
	if err := readHeaders(rs.deriver.source.Timing, r, 0, one); err != nil {
		return 0, false
	}
	rs.deriver.readStamp(r, 0, one)
	ok = rs.timeOne()
	return one.Times[0], ok
}
