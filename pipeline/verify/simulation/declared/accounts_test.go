package declared

import (
	"fmt"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file checks the dead letters and the counts of outcomes against the results.

// accounts checks that each offset is counted once, and that no record is missed in silence.
func (v *verdict) accounts() error {
	// If the versions differ in unique, the version that first read a record need not be the one that wrote its span.
	// And on a truncated log, a new version may skip a span in which the old one has counted records.
	v.repaired = v.repaired || v.oneUnique || v.seen[truncated] > 0
	if v.repaired || v.disturbed {
		v.figures.allowances.Use(allowance.OutcomesUnchecked)
	}
	if v.disturbed {
		return nil // The counts and the dead letters are those of several readings, or of several topics.
	}

	letters := map[place]bool{}
	for _, d := range v.letters {
		at := place{d.Partition, d.Offset}
		isInResult := v.used[at] && !v.several && !v.repaired
		if letters[at] || isInResult {
			return fmt.Errorf("%v is a dead letter (%s), and is one already or is in a result", at, d.Reason)
		}
		letters[at] = true
	}
	for _, id := range v.ids {
		if err := v.accountsOf(id, letters); err != nil {
			return err
		}
	}
	return nil
}

// accountsOf checks the counts of one partition. letters has the records that are dead letters.
func (v *verdict) accountsOf(id stream.Partition, letters map[place]bool) error {
	records := int64(len(v.logs[id]))
	inResults := int64(0)
	for offset := range records {
		at := place{id, offset}
		switch {
		case v.used[at]:
			inResults++
		case v.missed[at] && !letters[at] && !v.repaired && !v.drops:
			return fmt.Errorf("%v is in no result of its span, and is no dead letter", at)
		}
	}

	totals := v.totals[id]
	got := totals.Records()
	unread := records - got.Sum()
	maySkip := v.start != 0 || v.lastRemoved() != 0
	isAllRead := unread == 0 || unread > 0 && maySkip
	eachOnce := isAllRead && totals.Offsets() == got.Sum() && totals.Early == 0
	differsFromResults := !v.repaired && !v.several && got.Aggregated != inResults
	if !eachOnce || differsFromResults {
		return fmt.Errorf("%v has %d records, %d of them in results, and counts %+v", id, records, inResults, got)
	}
	v.seen["duplicates"] += int(got.Duplicate)
	v.seen["records outside"] += int(got.Outside)
	return nil
}
