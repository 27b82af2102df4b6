package format

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// class is the meaning of a type's values, however their bytes are written.
type class uint8

// The classes.
const (
	ClassOther     class = iota // no form takes it
	ClassNull                   // missing
	ClassInteger                // int, long
	ClassNumber                 // float, double
	ClassDecimal                // decimal
	ClassBoolean                // boolean
	ClassText                   // string
	ClassSymbol                 // enum
	ClassInstant                // date, timestamp-*, local-timestamp-*
	ClassTimeOfDay              // time-*, and the durations of Debezium
)

// Classes lists the forms that take each class, and the type of its group values. A
// whole number of type KeyNumber is written as an integer.
var Classes = [...]struct {
	Forms Forms
	key   stream.KeyType
}{
	ClassInteger:   {forms(stream.Number, stream.Key, stream.Time), stream.KeyInteger},
	ClassNumber:    {forms(stream.Number, stream.Key, stream.Time), stream.KeyNumber},
	ClassDecimal:   {forms(stream.Number, stream.Key, stream.Time), stream.KeyNumber},
	ClassBoolean:   {forms(stream.Number, stream.Boolean, stream.Key), stream.KeyBoolean},
	ClassText:      {forms(stream.Text, stream.Key, stream.Time), stream.KeyText},
	ClassSymbol:    {forms(stream.Text, stream.Key), stream.KeyText},
	ClassInstant:   {forms(stream.Number, stream.Key, stream.Time), stream.KeyNumber},
	ClassTimeOfDay: {forms(stream.Number, stream.Key), stream.KeyNumber},
}

// wants describes what each form takes, for messages.
var wants = [...]string{
	stream.Number:   "a number",
	stream.Boolean:  "a boolean",
	stream.Text:     "a string or an enum",
	stream.Key:      "a number, boolean, string or enum, which grouping requires",
	stream.Time:     "a number, a date, a timestamp or a string, so it cannot be used as a time",
	stream.Rest:     "a number",
	stream.Seconds:  "a number or a time",
	stream.Float:    "a number",
	stream.Presence: "a number, boolean, string or enum; compare one of its fields with nil instead",
	stream.Quantity: "a number",
	stream.Entries:  "a map or a record without bytes",
}

// Forms is a set of forms.
type Forms uint8

// entriesForm stands for stream.Entries, whose number is beyond the bits of a set.
const entriesForm Forms = 1 << 7

func forms(list ...stream.Form) (set Forms) {
	for _, f := range list {
		set |= 1 << f
	}
	return set
}

// Has reports whether f is in the set. The forms that follow from others are where those are.
func (s Forms) Has(f stream.Form) bool {
	switch f {
	case stream.Rest, stream.Seconds:
		return s&forms(stream.Number, stream.Time) != 0
	case stream.Float, stream.Presence, stream.Quantity:
		f = stream.Key
	case stream.Entries:
		return s&entriesForm != 0
	}
	return s&(1<<f) != 0
}

// kindClasses are the classes of types without a logical one.
var kindClasses = map[Kind]class{
	KindNull: ClassNull, KindBoolean: ClassBoolean, KindString: ClassText, KindEnum: ClassSymbol,
	KindInt: ClassInteger, KindLong: ClassInteger, KindFloat: ClassNumber, KindDouble: ClassNumber,
}

// logicalClasses are the classes of logical types, and the number of their ticks in
// a second. A date is converted from days to seconds when it is read.
var logicalClasses = map[string]struct {
	class class
	per   uint64
}{
	"date":                   {ClassInstant, 1},
	"time-millis":            {ClassTimeOfDay, 1e3},
	"time-micros":            {ClassTimeOfDay, 1e6},
	"time-nanos":             {ClassTimeOfDay, 1e9},
	"duration-micros":        {ClassTimeOfDay, 1e6},
	"duration-nanos":         {ClassTimeOfDay, 1e9},
	"timestamp-millis":       {ClassInstant, 1e3},
	"timestamp-micros":       {ClassInstant, 1e6},
	"timestamp-nanos":        {ClassInstant, 1e9},
	"local-timestamp-millis": {ClassInstant, 1e3},
	"local-timestamp-micros": {ClassInstant, 1e6},
	"local-timestamp-nanos":  {ClassInstant, 1e9},
	"decimal":                {ClassDecimal, 0},
}

// Class returns the class of a type that is not a union.
func (n *Type) Class() class {
	if l, ok := logicalClasses[n.Logical]; ok {
		return l.class
	}
	return kindClasses[n.Kind]
}

// members returns the branches of a union without null, or n itself.
func (n *Type) members() []*Type {
	if n.Kind != KindUnion {
		return []*Type{n}
	}
	return slices.DeleteFunc(slices.Clone(n.Branches), func(b *Type) bool { return b.Kind == KindNull })
}

// forms returns the forms that take every value of n. For a union these are the
// forms that take each of its types; null does not count.
func (n *Type) forms() Forms {
	members := n.members()
	if len(members) == 0 {
		return 0
	}
	all := ^Forms(0)
	for _, m := range members {
		all &= Classes[m.Class()].Forms
	}
	return all
}

// Numeric reports whether n is aggregated by default: its values are plain numbers,
// or null. A date or a time does not count, although it is written as an int.
func (n *Type) Numeric() bool { return n.isPlain(false) }

// isPlain is like Numeric, but can let booleans count too.
func (n *Type) isPlain(booleans bool) bool {
	members := n.members()
	return len(members) > 0 && !slices.ContainsFunc(members, func(m *Type) bool { return !IsPlain(m.Class(), booleans) })
}

// IsPlain reports whether an optional column takes the values of a class. booleans is the setting of that name.
func IsPlain(c class, booleans bool) bool {
	return c == ClassInteger || c == ClassNumber || booleans && c == ClassBoolean
}
