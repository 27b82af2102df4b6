package declared

import (
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/pipeline/verify/falsealarm"
)

// This file checks that the results of a span are exact, or carry a warning.
//
// The judge knows the values even of a span that has lost records or has had some rejected, and checks them in any case
// (sums_test.go). On the way it notes each flaw, which is a difference from the exact result. A flaw needs a warning of
// its own kind, so a bad record does not excuse a lost one.

// recordsLost has the warnings that explain records which the logs no longer had.
const recordsLost = stream.StartEstimated | stream.WindowsPartial | stream.WindowsUncertain

// figures are what the judges of all schedules of a test count together.
type figures struct {
	allowances  allowance.Tally
	falseAlarms falsealarm.Tally
}

func (f *figures) print() { fmt.Printf("%v\n%v\n", &f.allowances, &f.falseAlarms) }

// flaw is a reason why the results of a span are not exact.
type flaw struct {
	at        place
	what      string
	warnings  stream.Warnings      // Each of them explains it.
	allowance *allowance.Allowance // It lets the flaw pass without a warning. It is usually nil.
}

// checkFlaws checks that the results of a span carry a warning for each of their flaws.
func (v *verdict) checkFlaws(flaws []flaw, results []written) error {
	if len(results) == 0 {
		v.allowUnwritten(flaws)
		return nil
	}
	warnings := otherWarnings(&results[0].Result)
	if slices.ContainsFunc(results, func(r written) bool { return otherWarnings(&r.Result) != warnings }) {
		return errors.New("its groups have different warnings")
	}
	needed := map[*allowance.Allowance]bool{}
	for _, f := range flaws {
		switch {
		case warnings.Has(f.warnings):
			v.seen[flawWarned+f.what]++
		case f.allowance != nil:
			needed[f.allowance] = true
		default:
			return fmt.Errorf("it carries [%v], and no warning says that %s, at %v", warnings, f.what, f.at)
		}
	}
	for a := range needed {
		v.figures.allowances.Use(a)
	}
	v.figures.falseAlarms.Note(len(results), warnings, len(flaws) == 0)
	return nil
}

// allowUnwritten counts a span that has flaws, but no result to carry a warning.
func (v *verdict) allowUnwritten(flaws []flaw) {
	if len(flaws) > 0 {
		v.figures.allowances.Use(allowance.NoResult)
	}
}

// These are the kinds of flaw. flawWarned and a kind make an event.
const (
	flawWarned = "a warning says that "

	recordRemoved   = "a record is removed"
	recordDeleted   = "a record was in a deleted topic"
	recordBad       = "a record is bad"
	recordInFuture  = "max_future refuses a record"
	rowRefused      = "max_groups refuses a row"
	repeatUnchecked = "a repeat counts, because its original is forgotten"
	repeatOfLost    = "a repeat counts, because its original is gone"
)

// noteWitnesses notes if a start finds a recreated topic, and neither a commit nor a result tells of the old one. A resume
// has any result for that, but under --start it takes one from before the first records of the topic.
func (b *broker) noteWitnesses(id stream.Partition) {
	if _, hasCommit := b.committed[id]; hasCommit || b.marks[id] == 0 {
		return
	}
	first, hasResults := b.firstResults()[id.Topic]
	isAsOld := func(r record) bool { return r.timestamp() < first.End+b.grace }
	hasOldRecords := func(other stream.Partition) bool {
		return other.Topic == id.Topic && slices.ContainsFunc(b.logs[other][:b.end(other).High], isAsOld)
	}
	resumes := b.written[b.plan.Sink(id.Topic)] != 0
	if !resumes && (!hasResults || slices.ContainsFunc(b.ids, hasOldRecords)) {
		b.isUnwitnessed[id] = true
	}
}

// flawOfLost returns the flaw of a span that lacks the rows of a record which is gone.
func flawOfLost(at place, r record, what string) flaw {
	f := flaw{at: at, what: what, warnings: recordsLost}
	if r.timestamp() > r.appended+clocksDiffer {
		f.allowance = allowance.AheadOfStart
	}
	return f
}

// flawsOfDeleted returns the flaws of a span that are due to an earlier topic with the name of a partition's.
func (v *verdict) flawsOfDeleted(id stream.Partition, s span, hasUnique bool) (flaws []flaw) {
	for offset, r := range v.deleted[id] {
		if len(r.rowsIn(s, hasUnique)) == 0 {
			continue
		}
		f := flawOfLost(place{id, int64(offset)}, r, recordDeleted)
		if v.isUnwitnessed[id] {
			f.allowance = allowance.UnnoticedMirror
		}
		flaws = append(flaws, f)
	}
	return flaws
}

// flawsOfRejected returns the flaw of a span if a record of it is bad, or has a wrong time far in the future.
func (v *verdict) flawsOfRejected(at place, s span) []flaw {
	r := v.logs[at.id][at.offset]
	f := flaw{at: at}
	switch {
	case v.isDismissed(at) && s.holds(r.stamp):
		v.seen[dismissedInSpan]++
		return nil
	case r.rows == nil && s.holds(r.stamp):
		f.what = recordBad
		f.warnings = stream.BadRecords
	case r.future && s.holds(r.meant):
		f.what = recordInFuture
		f.warnings = stream.FutureRecords
		if v.dirty || !v.hasEarlierNeighbour(at) { // In a dirty world, its neighbours can be far out of order.
			f.allowance = allowance.UndatedElsewhere
		}
	default:
		return nil
	}
	if at.offset < v.logStartAtLastSearch(at.id) {
		f.warnings |= recordsLost
	}
	return []flaw{f}
}

// hasEarlierNeighbour reports whether a usable record comes before a place, and after any at which reading has begun.
func (v *verdict) hasEarlierNeighbour(at place) bool {
	since := max(v.start, v.written[v.plan.Sink(at.id.Topic)])
	isUsable := func(r record) bool { return r.rows != nil && !r.future && r.timestamp() >= since }
	first := min(v.removed[at.id], at.offset)
	return slices.ContainsFunc(v.logs[at.id][first:at.offset], isUsable)
}

// flawsOfRepeats returns a flaw for each row of a record that counts, although it repeats an earlier row.
func flawsOfRepeats(at place, counted []row) (flaws []flaw) {
	for _, r := range counted {
		switch {
		case r.duplicateInFullLog, r.repeatsAny && !r.repeatsKept:
			flaws = append(flaws, flaw{at, repeatOfLost, stream.RepeatsMissed | stream.DuplicatesUnchecked, allowance.OriginalExpired})
		case r.repeatsRecent, r.repeatsKept && r.isUnchecked:
			flaws = append(flaws, flaw{at: at, what: repeatUnchecked, warnings: stream.DuplicatesUnchecked})
		case r.repeatsKept:
			flaws = append(flaws, flaw{at, repeatUnchecked, stream.DuplicatesUnchecked, allowance.ForgottenOriginal})
		}
	}
	return flaws
}
