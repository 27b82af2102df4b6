package page

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/spec"
)

// account says what became of every record that was committed, and of every row if records hold several.
func (d *Detail) account(s *standing) {
	moved := int64(0)
	for _, n := range s.Offsets {
		moved += n
	}
	records := s.sum.Records()
	d.Ledger = append(s.entries(records), entry("Other offsets", records.Other, "transaction markers, aborted or compacted records"))
	d.Sum = total("Committed", moved, records)
	if rows := s.sum.Rows(); s.sum.Further > 0 {
		d.Rows, d.RowSum = s.entries(rows), total("Rows", moved-s.sum.Other+s.sum.Further, rows)
	}
	d.Came = fmt.Sprintf("This worker has written %s for %s.", many(int(s.Results), "result"), many(int(s.Windows), "window"))
	if s.LeftOut > 0 {
		d.Came += fmt.Sprintf(" It has left out %s because of having or top.", many(int(s.LeftOut), "result"))
	}
	d.Came += s.rollupAccounts()
}

// entries returns the lines of an account. Fates that few pipelines have are left out while they are 0.
func (s *standing) entries(f engine.Outcomes) []Entry {
	aggregated, skipped := "counted in all their windows", "older than the first complete window"
	if f.LatePartial > 0 {
		aggregated = "including " + words.Number(f.LatePartial) + " that arrived too late for some windows"
	}
	if s.Plan.Spec.OnError == spec.OnErrorSkip {
		skipped = "invalid, or " + skipped
	} else if slices.ContainsFunc(s.Plan.Spec.Sources, func(s spec.Source) bool { return len(s.Dismiss) > 0 }) {
		skipped = "dismissed, or " + skipped
	}
	var all []Entry
	filtered := "did not match source.where"
	if slices.ContainsFunc(s.Plan.Spec.Sources, func(s spec.Source) bool { return s.Within != "" }) {
		filtered += ", or had no data at source.within"
	}
	for _, e := range []struct {
		name   string
		n      int64
		more   string
		always bool
	}{
		{"Aggregated", f.Aggregated, aggregated, true},
		{"Filtered", f.Filtered, filtered, false},
		{"Duplicates", f.Duplicate, "removed by deduplication", slices.ContainsFunc(s.Plan.Spec.Sources, func(s spec.Source) bool { return s.Unique != nil })},
		{"Deletions", f.Deleted, "had null instead of their fields", false},
		{"Outside", f.Outside, "not in any declared span", s.Plan.Spec.Window.Spans != nil},
		{"Late", f.Late, "arrived after their window had closed", true},
		{"Dead-lettered", f.Bad, "could not be processed", true},
		{"Skipped", f.Skipped, skipped, true},
		{"Tombstones", f.Tombstones, "records without a value", false},
	} {
		if e.always || e.n > 0 {
			all = append(all, entry(e.name, e.n, e.more))
		}
	}
	return all
}

func entry(name string, n int64, more string) Entry { return Entry{name, words.Number(n), more} }

// total is the last line of an account. n was counted in another place than the fates.
func total(name string, n int64, f engine.Outcomes) Entry {
	if miss := n - f.Sum(); miss != 0 {
		return entry(name, n, "differs from the sum by "+words.Number(miss)+"; please report this as a bug")
	}
	return entry(name, n, "matches the sum above")
}
