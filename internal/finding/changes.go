package finding

// The codes of what only aggrun plan reports.
const (
	WindowChanged Code = "window-changed"
)

var changes = []Kind{
	{WindowChanged, Warning, "The sink will hold windows of two sizes or alignments.", "Write to a new sink, or allow it."},
}
