package stream

import "errors"

// BadKind says what is wrong with a bad record, for the checks that depend on it. Its reason is only
// for people.
type BadKind uint8

// The kinds of bad records.
const (
	BadOther    BadKind = iota
	BadMismatch         // its bytes do not match the schema of its id
	BadUnit             // its event time is a number, but not of its unit
	BadBatch            // it stands for a whole Kafka batch that cannot be read, and has the last offset of that batch
)

// ErrMismatch is the error of a record of the kind BadMismatch.
var ErrMismatch = errors.New("the value does not match its schema")

// UnitError is the error of a record of the kind BadUnit.
type UnitError struct {
	Err  error
	Unit string // that the number seems to have; "" if none makes it right
}

func (e *UnitError) Error() string {
	if e.Unit == "" {
		return e.Err.Error()
	}
	return e.Err.Error() + "; should the unit be " + e.Unit + "?"
}

func (e *UnitError) Unwrap() error { return e.Err }

// Classify sets the kind of a record from the error that made it bad.
func (b *BadRecord) Classify(err error) {
	if wrong, ok := errors.AsType[*UnitError](err); ok {
		b.Kind, b.unit = BadUnit, wrong.Unit
	} else if errors.Is(err, ErrMismatch) {
		b.Kind = BadMismatch
	}
}

// OtherUnit returns the unit that the record's event time seems to have, or "" if it seems to have none.
func (b *BadRecord) OtherUnit() string { return b.unit }
