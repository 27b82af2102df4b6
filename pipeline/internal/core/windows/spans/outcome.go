package spans

// This file lists what can become of a record in the topic of spans, whose records declare windows.

// Fate is the outcome of a record in the topic of spans.
type Fate int

// The outcomes. Only Counted gives a new window. Wait is the duration that the spec allows between the start of a span
// and its record.
const (
	Counted     Fate = iota
	Repeated         // an equal span counts already
	Unusable         // the record cannot be read
	Backwards        // the span does not end after it starts
	Overdue          // the span began more than Wait before the timestamp of its record, or before its own end
	Ahead            // the span ends more than Wait after the timestamp of its record
	Overlapping      // the span begins before the end of an earlier one, and the spec does not allow that
	Closed           // the span would count, but later spans were written before its record came
	Fates            // the number of outcomes
)

// String returns the name of the outcome as users see it.
func (f Fate) String() string {
	names := [Fates]string{
		Counted:     "counted",
		Repeated:    "repeated",
		Unusable:    "unusable",
		Backwards:   "backwards",
		Overdue:     "overdue",
		Ahead:       "ahead",
		Overlapping: "overlapping",
		Closed:      "late",
	}
	return names[f]
}

// Lost reports whether a span with this outcome gets no result. A repeated span has the result of its first copy.
func (f Fate) Lost() bool { return f > Repeated }

// Entry is a record of the topic of spans, with its outcome.
type Entry struct {
	Declared
	Fate Fate
}
