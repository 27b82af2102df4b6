package functions

// This file defines what the rest of aggrun has to know about each function, so that no other package needs a list of their
// names.

// Traits are the decisions about one function. The entries of the table write them without keys, so that a new trait cannot be
// forgotten. The zero value promises nothing, so a name that is not a function gets the cautious answer.
type Traits struct {
	Repair  Repair
	Repeats Repeats
	Trend   Trend
	Result  Result
}

// Repair says whether an audit lets a script run a backfill that computes the function again.
type Repair int8

const (
	// NeedsReview is for a function that also depends on earlier windows, as increase does.
	NeedsReview Repair = iota + 1
	// Safe is for a function whose result depends on nothing but the rows of its own window.
	Safe
)

// Repeats says what a function makes of a record that comes more than once. That happens in an updates topic, which has
// several versions of each result, and in a change stream, which has several versions of each row.
type Repeats int8

const (
	// Weighted is for a function in which every record has weight, such as mean, or is a sample of a series, such as
	// increase. It gets the warning updates-counted.
	Weighted Repeats = iota
	// Added is like Weighted for a function that adds records up, such as sum. It also gets the warning about the sums of a
	// change stream.
	Added
	// Ignored is for a function whose result stays the same if a record comes twice, such as max.
	Ignored
)

// Trend says in which direction a result moves as its window gets more records. With updates.every, having can only use
// functions that keep one direction. The negative of a Trend is its opposite.
type Trend int8

const (
	// Varies is for a result that may both rise and fall.
	Varies Trend = 0
	// Rises is for a result that never falls, and that never becomes null again once it has a value.
	Rises Trend = 1
	// Falls is the opposite of Rises.
	Falls Trend = -1
)

// Result says what kind of value a function returns.
type Result int8

const (
	// Other is for a result that is none of the following.
	Other Result = iota
	// Whole is for a result that is always a whole number. An exported table gives it a column of the type bigint.
	Whole
	// Level is for a result that says how high the values were, such as mean or max. The plot of a field takes its unit
	// from such an operation.
	Level
	// RecordTime is for the event time of one of the window's records. A second stage that takes its event time from such
	// a result is known to stay inside the windows of the first.
	RecordTime
)
