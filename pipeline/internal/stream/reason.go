package stream

import "strings"

// Mismatch begins the reason for a bad record whose bytes do not match the schema of its id.
const Mismatch = "the value does not match its schema"

// AskDerive is part of the reason for a bad record whose event time is a number that no unit makes right.
const AskDerive = "compute the time with derive"

const unitQuestion = "is its unit "

// AskUnit returns the end of a reason for a bad record whose event time seems to have another unit.
func AskUnit(unit string) string { return unitQuestion + unit + "?" }

// IsOfUnit reports whether a reason says that an event time is a number, but not of its unit.
func IsOfUnit(reason string) bool {
	return strings.Contains(reason, unitQuestion) || strings.Contains(reason, AskDerive)
}

// OtherUnit returns the unit that the record's reason asks for, or "" if it asks for none.
func (b *BadRecord) OtherUnit() string {
	for _, unit := range []string{"s", "ms", "us", "ns"} {
		if strings.HasSuffix(b.Reason, AskUnit(unit)) {
			return unit
		}
	}
	return ""
}
