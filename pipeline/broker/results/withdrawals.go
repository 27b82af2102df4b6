package results

import (
	"slices"
	"time"
)

// This file shows the tombstones with which a backfill withdraws results.

// withdrawn is the name under which such a tombstone has the window of its result.
const withdrawn = "$withdrawn"

// IsWithdrawal reports whether the record is a tombstone that withdraws the result with the same key and a window. The
// value called $withdrawn has the start and the end of that window in RFC 3339, with a slash between them.
func (r *Record) IsWithdrawal() bool { return slices.Equal(r.Names, []string{tombstone, withdrawn}) }

// withdrawalOf gives a record the values of a tombstone for a window, whose bounds are in ns since the epoch.
func withdrawalOf(out Record, start, end int64) Record {
	format := func(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339Nano) }
	out.Names = []string{tombstone, withdrawn}
	out.Units = []string{"", ""}
	out.Values = []any{true, format(start) + "/" + format(end)}
	return out
}
