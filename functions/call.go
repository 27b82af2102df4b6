package functions

import "strings"

// This file describes how a function is called: its arguments, its constant parameters and its signature.

// Param describes a constant parameter that follows the arguments of a function, such as p in quantile(x, p).
type Param struct {
	// Name is the parameter's name in the signature, and Doc says what it means.
	Name, Doc string
	// Want describes the allowed values for error messages, such as "a number from 0 to 1".
	Want string
	// Optional is set if a call may leave the parameter out. Optional parameters come after the required ones.
	Optional bool
}

// Literal is the value that a call gives for a [Param]. It is either a number or a string.
type Literal struct {
	// Number is the value if IsText is false.
	Number float64
	// Text is the value if IsText is true.
	Text string
	// IsText says whether the value is a string.
	IsText bool
}

// ParamError is the error that Function.With returns for a parameter that is missing, invalid or superfluous.
type ParamError struct {
	// Index is the index of the parameter in Function.Params. It is len(Params) if the call has too many.
	Index int
	// Msg says what is wrong and what is allowed. It is worded to follow the function's name and a colon.
	Msg string
}

// Error returns e.Msg.
func (e *ParamError) Error() string { return e.Msg }

// arguments says for each argument how a signature shows it, which values it takes, and what
// happens to a missing one.
var arguments = [...]struct{ name, takes, missing string }{
	Numbers:           {"x", "numbers", "left out"},
	Condition:         {"condition", "a condition", "not counted"},
	Anything:          {"x", "numbers, booleans or strings", "left out"},
	AnythingOrNothing: {"[x]", "numbers, booleans or strings, or nothing", "left out; without x every record counts"},
	Values:            {"x", "numbers, booleans (as 1 and 0) or strings", "left out"},
	ValueAndNumber:    {"x, y", "numbers, booleans (as 1 and 0) or strings for x, and numbers for y", eitherMissing},
	TwoNumbers:        {"x, y", "numbers", eitherMissing},
	Nothing:           {"", "nothing", "have no effect"},
	NumberAndCondition: {"x, condition", "numbers for x, and a condition", "a record is left out if x is missing, " +
		"and a missing condition counts as false"},
}

const eitherMissing = "a record is left out if x or y is missing"

// Count returns the largest number of arguments that the function takes from each record: 0, 1 or 2. Constant
// parameters are not included.
func (a Argument) Count() int {
	switch a {
	case Nothing:
		return 0
	case ValueAndNumber, TwoNumbers, NumberAndCondition:
		return 2
	}
	return 1
}

// String describes the accepted values for the documentation, such as "numbers, booleans or strings".
func (a Argument) String() string { return arguments[a].takes }

// Missing describes, for the documentation, what happens to a record whose argument is missing, such as "left out". An
// argument is missing if it is null or NaN, or if the record has no such field.
func (a Argument) Missing() string { return arguments[a].missing }

var units = [...]string{
	SameUnit: "the unit of x", SquaredUnit: "the unit of x, squared", NoUnit: "none", SecondsUnit: "s",
	PerSecondUnit: "the unit of x, per second", TimesSecondsUnit: "the unit of x, times seconds",
}

// String describes the unit for the documentation, such as "the unit of x, per second".
func (u Unit) String() string { return units[u] }

// Signature returns how the function is called, with optional parts in brackets, such as "quantile(x, p[, method])".
func (f Function) Signature() string {
	var b strings.Builder
	b.WriteString(f.Name + "(" + arguments[f.Takes].name)
	for _, p := range f.Params {
		if p.Optional {
			b.WriteString("[, " + p.Name + "]")
		} else {
			b.WriteString(", " + p.Name)
		}
	}
	return b.String() + ")"
}
