package protobuf

import (
	"errors"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file has the messages that are one value. Kafka Connect writes its dates, times and decimals as
// the last three.

// known describes such a message.
type known struct {
	fields  []protoreflect.Kind // numbered from 1
	kind    format.Kind
	logical string
	units   []string                                    // the logical types of its values: the usual one, and that of large ones
	read    func(*scalar, []byte) (format.Value, error) // of a message that was scanned into the parts
}

const i32, i64 = protoreflect.Int32Kind, protoreflect.Int64Kind

var knownTypes = map[protoreflect.FullName]known{
	"google.protobuf.Timestamp": {[]protoreflect.Kind{i64, i32}, format.KindLong, "timestamp-nanos", []string{"timestamp-nanos", "timestamp-micros"}, (*scalar).seconds},
	"google.protobuf.Duration":  {[]protoreflect.Kind{i64, i32}, format.KindDouble, "", []string{"duration-nanos", "duration-micros"}, (*scalar).seconds},
	"google.type.Date":          {[]protoreflect.Kind{i32, i32, i32}, format.KindInt, "date", nil, (*scalar).date},
	"google.type.TimeOfDay":     {[]protoreflect.Kind{i32, i32, i32, i32}, format.KindLong, "time-nanos", []string{"time-nanos", "time-micros"}, (*scalar).timeOfDay},
	"confluent.type.Decimal":    {[]protoreflect.Kind{protoreflect.BytesKind, protoreflect.Uint32Kind, i32}, format.KindBytes, "decimal", nil, (*scalar).decimal},
}

// knownOf returns the row of a field's type. A schema may declare other fields under such a name.
func knownOf(f fieldType) (k known, ok bool) {
	if f.Message() == nil {
		return k, false
	}
	k, ok = knownTypes[f.Message().FullName()]
	return k, ok && slices.EqualFunc(fieldsOf(f.Message()), k.fields, func(f fieldType, kind protoreflect.Kind) bool {
		return f.Kind() == kind && !f.IsList() && int(f.Number()) == f.Index()+1
	})
}

// part returns the i-th part, which is an int32.
func (s *scalar) part(i int) int64 { return int64(int32(s.parts.cells[i].bits)) }

var errRange = errors.New("a time or duration is out of range")

func (s *scalar) seconds([]byte) (format.Value, error) {
	return s.ticks(int64(s.parts.cells[0].bits), s.part(1))
}

// ticks counts ns. Beyond 292 years, as in Go's zero time, it counts µs.
func (s *scalar) ticks(seconds, nanos int64) (format.Value, error) {
	const most = 315_576_000_000 // seconds: 10,000 years, as Protobuf says
	switch {
	case nanos <= -1e9 || nanos >= 1e9 || seconds < -most || seconds > most:
		return format.Value{}, &format.FieldError{Path: s.Path, Err: errRange}
	case seconds <= math.MinInt64/int64(1e9) || seconds >= math.MaxInt64/int64(1e9):
		return format.Value{Class: s.times[1].Class, Integer: seconds*1e6 + nanos/1e3, Of: &s.times[1]}, nil
	}
	return format.Value{Class: s.times[0].Class, Integer: seconds*1e9 + nanos, Of: &s.times[0]}, nil
}

func (s *scalar) timeOfDay([]byte) (format.Value, error) {
	return s.ticks(3600*s.part(0)+60*s.part(1)+s.part(2), s.part(3))
}

// date reads a date. One without a year, month or day is missing.
func (s *scalar) date([]byte) (format.Value, error) {
	year, month, day := int(s.part(0)), time.Month(s.part(1)), int(s.part(2))
	if year == 0 || month == 0 || day == 0 {
		return format.Value{Class: format.ClassNull}, nil
	}
	at := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	if year < 0 || year > 9999 || at.Month() != month || at.Day() != day || at.Year() != year {
		return format.Value{}, &format.FieldError{Path: s.Path, Err: errRange}
	}
	return format.Value{Class: s.Class, Integer: at.Unix(), Of: &s.Scalar}, nil
}

func (s *scalar) decimal(b []byte) (format.Value, error) {
	unscaled, _ := s.parts.value(0, b) // only a message can fail
	v := format.Value{Class: s.Class, Text: unscaled.bytes, Integer: s.part(2), Of: &s.Scalar}
	if len(v.Text) > format.MaxDecimal {
		return v, &format.FieldError{Path: s.Path, Err: errors.New("a decimal has too many digits")}
	}
	v.Number = format.Decimal(v.Text, int(v.Integer))
	return v, nil
}
