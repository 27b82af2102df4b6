package format

import (
	"fmt"
	"math"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// Clock reads the values of one record as event times, in ns since the epoch.
type Clock struct {
	Tick  int64            // the unit of a number, ns
	Zone  *timestring.Zone // of times without an offset
	Stamp int64            // the record's timestamp, or stream.None; only a Zone needs it
}

// local converts what a local clock shows.
func (c Clock) local(ns int64, err error) (int64, error) {
	if err != nil || c.Zone == nil {
		return ns, err
	}
	return Multiply(c.Zone.Instant(ns, c.Stamp), 1) // it may have left the range
}

func (c Clock) read(v *Value) (int64, error) {
	if v.Class == ClassText {
		number := NumberIn(*v)
		v = &number
	}
	switch v.Class {
	case ClassInteger:
		return c.whole(v.Integer)
	case ClassNumber, ClassDecimal:
		if whole, negative, ok := v.whole(); ok && whole <= math.MaxInt64 {
			return c.whole(signed(negative, int64(whole)))
		}
		return fractionalTime(v.Number, c.Tick)
	case ClassInstant:
		if v.Of.local {
			return c.local(Multiply(v.Integer, second/int64(v.Of.per)))
		}
		return Multiply(v.Integer, second/int64(v.Of.per))
	case ClassText:
		return c.parse(v.Text)
	}
	return 0, ErrNoTime
}

func (c Clock) parse(text []byte) (int64, error) {
	ns, local, err := timestring.ParseLocal(text)
	if local {
		return c.local(ns, err)
	}
	return ns, err
}

// OfValue reads a group value as the value of a field would be read.
func (c Clock) OfValue(of stream.GroupValue) (int64, error) {
	var v Value
	switch {
	case of == nil:
	case of.Type() == stream.KeyInteger:
		v = Value{Class: ClassInteger, Integer: of.Integer()}
	case of.Type() == stream.KeyNumber:
		v = Value{Class: ClassNumber, Number: of.Number()}
	case of.Type() == stream.KeyText:
		v = Value{Class: ClassText, Text: of.Text()}
	}
	return c.read(&v)
}

// OfNumber reads a number; NaN has no time.
func (c Clock) OfNumber(v float64) (int64, error) {
	if math.IsNaN(v) {
		return 0, ErrNoTime
	}
	if v == math.Trunc(v) && math.Abs(v) < 1<<63 {
		return c.whole(int64(v))
	}
	return fractionalTime(v, c.Tick)
}

// OfText reads a time in a string; nil has none.
func (c Clock) OfText(text []byte) (int64, error) {
	if text == nil {
		return 0, ErrNoTime
	}
	return c.parse(text)
}

// YearlessTimes reads times without a year. In a busy log, most lines have the same one as the line before, so it
// remembers the last. It points to that text, and must not outlive it.
type YearlessTimes struct {
	text   []byte
	second float64 // of the timestamp
	local  int64   // what the two have given, in ns, before any time zone applies
}

// Read reads a time without a year, as syslog writes it, in the year that brings it nearest to a timestamp. That is
// in seconds, or NaN if there is none. isYearless is false for any other text.
func (last *YearlessTimes) Read(c Clock, text []byte, timestamp float64) (ns int64, isYearless bool, err error) {
	if len(text) > 0 && math.Trunc(timestamp) == last.second && string(text) == string(last.text) {
		ns, err = c.local(last.local, nil)
		return ns, true, err
	}
	yearless, isYearless := timestring.ParseYearless(text)
	if !isYearless {
		return 0, false, nil
	}
	if math.IsNaN(timestamp) {
		return 0, true, fmt.Errorf("%.40q has no year, and the record has no timestamp to take it from", text)
	}
	local, exists := yearless.Near(int64(timestamp) * second)
	if !exists {
		return 0, true, fmt.Errorf("%.40q is not a date in the year of the record's timestamp, or in the year before or after it", text)
	}
	*last = YearlessTimes{text, math.Trunc(timestamp), local}
	ns, err = c.local(local, nil)
	return ns, true, err
}

// TimeOfNumber returns the event time that a number in a unit (s, ms, us or ns) stands for, in ns.
func TimeOfNumber(v float64, unit string) (int64, error) { return Clock{Tick: Ticks[unit]}.OfNumber(v) }

// TimeOfText returns the event time that a text stands for, in ns; nil has none.
func TimeOfText(text []byte) (int64, error) { return Clock{}.OfText(text) }
