package explain

import "time"

// The outcomes of rows.
const (
	Counted   = "counted"
	Duplicate = "duplicate"
	Filtered  = "filtered"
	Bad       = "bad"
	Baseline  = "baseline" // an earlier sample, from which a counter or a gauge continues
)

// Options say which results to explain, and where their rows go.
type Options struct {
	At time.Time // any time in the window
	// Length chooses among the sessions or spans at that time. It is 0 for any length.
	Length time.Duration
	For    []string // each of the form NAME=VALUE

	// Row gets each row as soon as it is known. All calls have the same names. The values have the types of
	// results.Record.Values, and are valid only during the call.
	Row func(names []string, values []any) error
	// Note gets sentences for the operator. They may concern records of other groups, so they stay apart from the rows.
	Note func(text string)
	// Progress says how many offsets of a step are done.
	Progress func(step string, done, total int64)
}

// Report has what follows the rows.
type Report struct {
	Start, End time.Time
	Rows       map[string]int64 // by outcome
	Results    []Result         // sorted by sink and group
}

// Result compares the result that the rows give with the latest version in Kafka.
type Result struct {
	Sink   string
	Group  string // such as customer="acme"; it is empty without groups
	Fields []Field
	Notes  []string // sentences that say how the two sides relate
	// Differs says that the window is closed, and that Kafka does not have what the rows give. Warnings do not count.
	Differs bool
}

// Field is a value of a result, as text. A side that does not have the value is nil.
type Field struct {
	Name                  string
	Recomputed, Published []byte
}
