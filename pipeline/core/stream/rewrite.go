package stream

// This file defines the label that says how a result relates to those that its sink had before. A second stage needs it,
// because it has counted the earlier results already.

// Rewrite is the label of a result. All results of one window of a shard that one run writes have the same one.
type Rewrite uint8

// These are the labels.
const (
	// Unlabelled is an ordinary result, which a worker writes in the order of the windows.
	Unlabelled Rewrite = iota
	// RewritesNothing is a result of a backfill whose window had no results.
	RewritesNothing
	// RewritesWindow is a result of a window that had results, and is written again as a whole. Those earlier results
	// that it does not replace are leftovers.
	RewritesWindow
	// AddsToWindow is a missing result of a window whose other results stay.
	AddsToWindow
	// Overlaps is a result that shares records with earlier windows, and has new records too. For example, the size
	// changed from 1h to 6h at 15:00, and the window from 12:00 to 18:00 follows three written hours.
	Overlaps
	// RewritesChanges is a result of a window that had results, of which a backfill writes only those that have changed. The
	// others stay, and none is a leftover. It is stored as RewritesWindow, which means the same to a consumer that upserts, and
	// package backfill adds a header of its own.
	RewritesChanges
)

// rewriteNames has the values of the header aggrun-rewrite. They are stored in sinks, so they must not change.
var rewriteNames = [...]string{
	RewritesNothing: "none",
	RewritesWindow:  "window",
	AddsToWindow:    "addition",
	Overlaps:        "overlap",
	RewritesChanges: "window",
}

// String returns the value of the header aggrun-rewrite, which is "" for Unlabelled.
func (r Rewrite) String() string { return rewriteNames[r] }

// ParseRewrite is the inverse of String, but never returns RewritesChanges. A value of a later release counts as Overlaps,
// which leads to a warning.
func ParseRewrite(text string) Rewrite {
	for label, name := range rewriteNames {
		if name == text {
			return Rewrite(label)
		}
	}
	return Overlaps
}

// Repeats reports whether a second stage may have counted the records of such a result under its own window already.
func (r Rewrite) Repeats() bool { return r == RewritesWindow || r == AddsToWindow }
