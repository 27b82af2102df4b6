package spans

// This file lists what can become of a record in the topic of spans, whose records declare windows.

// Outcome says what became of a record in the topic of spans.
type Outcome int

// The outcomes. Only Counted gives a new window. Wait is the duration that the spec allows between the start of a span
// and its record.
const (
	Counted     Outcome = iota
	Repeated            // an equal span counts already
	Unusable            // the record cannot be read
	Backwards           // the span does not end after it starts
	Overdue             // the span began more than Wait before the timestamp of its record, or before its own end
	Ahead               // the span ends more than Wait after the timestamp of its record
	Overlapping         // the span begins before the end of an earlier one, and the spec does not allow that
	Closed              // the span would count, but later spans were written before its record came
	NumOutcomes         // the number of outcomes
)

// String returns the name of the outcome as users see it.
func (o Outcome) String() string {
	names := [NumOutcomes]string{
		Counted:     "counted",
		Repeated:    "repeated",
		Unusable:    "unusable",
		Backwards:   "backwards",
		Overdue:     "overdue",
		Ahead:       "ahead",
		Overlapping: "overlapping",
		Closed:      "late",
	}
	return names[o]
}

// Lost reports whether a span with this outcome gets no result. A repeated span has the result of its first copy.
func (o Outcome) Lost() bool { return o > Repeated }

// Entry is a record of the topic of spans, with its outcome.
type Entry struct {
	Declared
	Outcome Outcome
}
