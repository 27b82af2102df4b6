package outlook

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file lists the windows that have already been written with a warning.
//
// Adjacent windows with the same size and cause share an entry. If the minutes 1, 3, 5, 7 and 8 had bad records, the
// entries are "from 7 to 9", "from 5 to 6" and "some from 1 to 4". The oldest entries are joined instead of dropped, so
// the list stays short and still covers every warning, and many short windows cannot push out a month.

// WrittenTitle is the heading of a Written list.
const WrittenTitle = "Windows written with a warning"

// mostStretches is how many entries a Written list has for one size and cause.
const mostStretches = 3

// Written has the entries of one pipeline in one worker, with the latest windows first.
type Written []Entry

// Add adds the windows of further results.
func (w *Written) Add(e Entry) {
	var alike, others []Entry
	for _, known := range *w {
		switch {
		case known.Size != e.Size || known.Cause != e.Cause || known.Zone != e.Zone:
			others = append(others, known)
		case known.From.After(e.To) || known.To.Before(e.From):
			alike = append(alike, known)
		default:
			e.cover(known)
		}
	}
	alike = append(alike, e)
	slices.SortFunc(alike, latestFirst)
	if len(alike) > mostStretches {
		oldest := &alike[mostStretches-1]
		oldest.cover(alike[mostStretches])
		oldest.Sparse = true
		alike = alike[:mostStretches]
	}
	*w = slices.Concat(others, alike) // This is a new slice, because snapshots of the status share the old one.
	slices.SortStableFunc(*w, latestFirst)
}

func latestFirst(a, b Entry) int { return b.To.Compare(a.To) }

// Counted names the results of a Written entry, as in "2 results of 1d windows from 2026-03-01 to 2026-03-03 UTC".
func (e Entry) Counted() string { return words.Plural(e.Results, "result") + " of " + e.Windows() }
