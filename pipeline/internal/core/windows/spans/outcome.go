package spans

// Fate is what becomes of a record of the topic.
type Fate int

// The fates. Only the first gives a window.
const (
	Counted     Fate = iota
	Repeated         // an equal span counts
	Unusable         // the record cannot be read
	Backwards        // it does not end after it starts
	Overdue          // it began more than Rules.Wait before its record, or before its end
	Ahead            // it ends more than Rules.Wait after its record
	Overlapping      // it begins before the end of an earlier one
	Closed           // it would count, but later spans were written before its record came
	Fates
)

func (f Fate) String() string {
	return [Fates]string{"counted", "repeated", "unusable", "backwards", "overdue", "ahead", "overlapping", "late"}[f]
}

// Lost reports whether a span lacks a result because of its fate.
func (f Fate) Lost() bool { return f > Repeated }

// Entry is a record, and its fate.
type Entry struct {
	Declared
	Fate Fate
}
