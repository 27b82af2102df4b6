package format

import (
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// FieldError is an error in the value of one field. The body itself fits its
// schema.
type FieldError struct {
	Path string
	Err  error
}

func (e *FieldError) Error() string { return fmt.Sprintf("field %s: %v", e.Path, e.Err) }

func (e *FieldError) Unwrap() error { return e.Err }

// The errors that a value can have.
var (
	ErrNoTime = errors.New("the event time is missing")
	ErrUTF8   = errors.New("a string is not UTF-8")
)

// Store stores v in the columns, each in its form.
func (t *Cursor) Store(columns []Dest, v *Value) error {
	var err error
	for i := range columns {
		switch c := &columns[i]; c.Form {
		case stream.Number, stream.Boolean:
			t.Numbers[c.Slot][t.Row] = v.float()
		case stream.Text:
			t.Out.Texts[c.Slot][t.Row], err = t.text(v)
		case stream.Key, stream.Entries: // the latter only if it is missing
			t.Out.Texts[c.Slot][t.Row], err = t.Key(v)
		case stream.Rest:
			t.Numbers[c.Slot][t.Row] = v.rest()
		case stream.Seconds:
			t.Numbers[c.Slot][t.Row], _, err = v.seconds()
		case stream.Float:
			t.Numbers[c.Slot][t.Row] = v.isFloat()
		case stream.Presence:
			t.Numbers[c.Slot][t.Row] = v.presence()
		case stream.Quantity:
			t.Numbers[c.Slot][t.Row] = v.quantity()
		case stream.Time:
			t.Out.times[t.Row], err = Clock{c.Tick, c.Zone, t.Out.times[t.Row]}.read(v)
		case inside:
			return ErrNothing
		}
		if err != nil {
			return &FieldError{columns[i].Path, err}
		}
	}
	return nil
}

// StoreInteger is a fast path of Store for an integer. It returns false if a column has an unusual form, and then Store
// has to fill all of them.
func (t *Cursor) StoreInteger(columns []Dest, n int64) bool {
	for i := range columns {
		switch c := &columns[i]; c.Form {
		case stream.Number:
			t.Numbers[c.Slot][t.Row] = float64(n)
		case stream.Rest:
			t.Numbers[c.Slot][t.Row] = functions.Rest(n)
		case stream.Key:
			from := len(t.Out.Arena)
			arena := stream.AppendKeyInteger(t.Out.Arena, n)
			t.Out.Texts[c.Slot][t.Row] = arena[from:len(arena):len(arena)]
			t.Out.Arena = arena
		default:
			return false
		}
	}
	return true
}

// StoreUsualTime is a fast path of Store for a string in the column of event times. It returns false, and stores
// nothing, unless timestring.ParseUsual takes the string.
func (t *Cursor) StoreUsualTime(c *Dest, text []byte) bool {
	ns, local, ok := timestring.ParseUsual(text)
	if !ok {
		return false
	}
	if local && c.Zone != nil {
		ns = c.Zone.Instant(ns, t.Out.times[t.Row]) // The column has the record's timestamp until now.
	}
	t.Out.times[t.Row] = ns
	return true
}

// Missing stores no value in the columns.
func (t *Cursor) Missing(columns []Dest) error {
	return t.Store(columns, &Value{Class: ClassNull})
}

// float returns the value for a column of numbers.
func (v *Value) float() float64 {
	switch v.Class {
	case ClassInteger, ClassBoolean:
		return float64(v.Integer)
	case ClassNumber, ClassDecimal:
		return v.Number
	case ClassInstant, ClassTimeOfDay:
		return fraction(v.Integer, v.Of.per)
	}
	return math.NaN()
}

// seconds returns the value for a column of the form Seconds and, if it is a string, its rest.
func (v *Value) seconds() (x, rest float64, err error) {
	if v.Class != ClassText {
		return v.float(), 0, nil
	}
	if n := NumberIn(*v); n.Class != ClassText {
		return n.float(), n.rest(), nil
	}
	ns, err := timestring.ParseOrClock(v.Text)
	if err != nil {
		return 0, 0, fmt.Errorf("%.40q is not a number or a time", v.Text)
	}
	x, rest = timestring.Seconds(ns, second)
	return x, rest, nil
}

func (v *Value) isFloat() float64 {
	if v.Of != nil && v.Of.Kind == KindFloat {
		return 1
	}
	return 0
}

func (v *Value) presence() float64 {
	if v.Class == ClassNull || v.Class == ClassNumber && math.IsNaN(v.Number) {
		return math.NaN()
	}
	return 1
}

func (v *Value) quantity() float64 {
	switch v.Class {
	case ClassBoolean:
		return math.NaN()
	case ClassText:
		return QuantityIn(v.Text)
	}
	return v.float()
}

// rest returns what float or seconds loses of a whole number or a time.
func (v *Value) rest() float64 {
	switch v.Class {
	case ClassText:
		_, rest, _ := v.seconds() // the column of the number has the error
		return rest
	case ClassInstant, ClassTimeOfDay:
		return timestring.Rest(v.float(), v.Integer, int64(v.Of.per))
	case ClassInteger:
		return functions.Rest(v.Integer)
	case ClassNumber:
		return float64(v.Integer)
	case ClassDecimal:
		if whole, negative, ok := v.whole(); ok {
			return signed(negative, functions.Rest(whole))
		}
	}
	return 0
}

// bytes returns the value for a column of texts.
func (v *Value) bytes() ([]byte, error) {
	switch {
	case v.Class == ClassSymbol:
		return v.Of.Symbols[v.Integer], nil
	case !utf8.Valid(v.Text):
		return nil, ErrUTF8
	}
	return v.Text, nil
}

// Key returns the value as a group value, in the arena. If the arena has to grow,
// it moves; earlier views keep the old memory.
func (t *Cursor) Key(v *Value) ([]byte, error) {
	arena := t.Out.Arena
	from := len(arena)
	switch v.Class {
	case ClassInteger:
		arena = stream.AppendKeyInteger(arena, v.Integer)
	case ClassNumber, ClassDecimal, ClassInstant, ClassTimeOfDay:
		if whole, negative, ok := v.whole(); ok && whole <= math.MaxInt64 {
			arena = stream.AppendKeyInteger(arena, signed(negative, int64(whole)))
			break
		}
		number := v.float()
		if math.IsNaN(number) {
			return nil, nil
		}
		arena = stream.AppendKeyNumber(arena, number)
	case ClassBoolean:
		arena = stream.AppendKeyBoolean(arena, v.Integer == 1)
	case ClassText:
		if !utf8.Valid(v.Text) {
			return nil, ErrUTF8
		}
		arena = stream.AppendKeyText(arena, v.Text)
	case ClassSymbol:
		return v.Of.keys[v.Integer], nil
	default:
		return nil, nil
	}
	t.Out.Arena = arena
	return arena[from:len(arena):len(arena)], nil
}
