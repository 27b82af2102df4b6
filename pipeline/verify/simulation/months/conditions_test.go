package months

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

// This file lets the operator add, change and remove source.expect in open months. Such an edit is no cause of anything
// (costs_test.go), so it must not stop a start, end revisions, or give a window another warning.
//
// A result carries unexpected-values if it has a failing row that was checked, and must not if it has no failing row. A row
// can be unchecked only if the condition is newer than the row, and its partition has lost records of the window, or earlier
// ones that unique may need to count the window again.

const (
	expectEdited   = "an edit of expect"
	markedMonth    = "a result of a month with unexpected-values"
	unmarkedMonth  = "a result of a month without a failing row"
	uncheckedMonth = "an unmarked result of a month whose failing rows are unchecked"
	checkedAgain   = "a failing row that has to be checked again for a new condition"
)

func TestOperatorWithExpect(t *testing.T) {
	var counted figures
	seeds.Run(t, seeds.Kind{
		Count:  testsize.Rounds(5, 300),
		Events: seeds.From(150, expectEdited, markedMonth, unmarkedMonth, uncheckedMonth, checkedAgain, partialJudged, "monthly mixed"),
		Play: func(run *seeds.Schedule) error {
			o := newOperator(run, plans{}, &counted)
			o.expectDice = &dice{rand.New(rand.NewPCG(run.Seed, 40))}
			first := firstVersion(int(run.Seed), o.features.first)
			first.limit = limits[o.expectDice.IntN(len(limits))]
			return errors.Join(o.play(first), o.invariants.Err())
		},
	})
}

// limits has the values of version.limit. The field v goes up to 1000.
var limits = []float64{0, 900, 990}

// editExpect sometimes deploys another condition, or none.
func (o *operator) editExpect() error {
	if o.expectDice == nil || !o.expectDice.oneIn(15) {
		return nil
	}
	o.count(expectEdited)
	next := o.wanted.version
	next.limit = another(*o.expectDice, next.limit, limits...)
	return o.deploy(next)
}

// addFailure counts a record among the failing rows of its group, if it fails.
func (e *expectation) addFailure(group *expectedGroup, r *record, part share) {
	if e.by.limit == 0 || r.v < e.by.limit {
		return
	}
	hasOtherLimit := func(d *deployment) bool { return d.limit != e.by.limit }
	isLost := func(other *record) bool { return other.gone && other.partition == r.partition }
	needed := e.start
	if e.by.within != 0 {
		needed = stream.None // Deduplication starts at a block of offsets, which can be of any age in these sparse topics.
	}
	switch {
	case !slices.ContainsFunc(e.since(r.arrived), hasOtherLimit):
	case slices.ContainsFunc(e.between(needed, e.end), isLost):
		part = doubtful
	default:
		e.count(checkedAgain)
	}
	group.failures.add("sum", 1, part)
}

// checkUnexpected compares the warning of a result with the number of its failing rows.
func (e *expectation) checkUnexpected(r *stream.Result, failures bounds) error {
	isMarked := r.Warnings.Has(stream.RowsUnexpected)
	switch {
	case isMarked && failures.most == 0, !isMarked && failures.least > 0:
		return fmt.Errorf("it carries [%v], and has %v failing rows", r.Warnings, failures)
	case e.size != months || e.by.limit == 0 || r.Status == stream.Partial:
	case isMarked:
		e.count(markedMonth)
	case failures.most == 0:
		e.count(unmarkedMonth)
	default:
		e.count(uncheckedMonth)
	}
	return nil
}
