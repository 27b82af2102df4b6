package declared

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// This file adds source.expect and source.dismiss to the schedules. A result carries unexpected-values if and only if a
// failing row has counted in it, or in a group of its span that is left out. That warning excuses no flaw.

const (
	markedResults    = "results with a failing row"
	markedForLeftOut = "results that are marked because a failing group is left out"
	cleanBeside      = "clean results beside a marked one"
	undecided        = "results whose mark depends on whether a row of a group that is left out was late"
	dismissedInSpan  = "dismissed records in spans"
)

func TestSchedulesWithChecks(t *testing.T) {
	var counted figures
	defer counted.print()
	seeds.Run(t, seeds.Kind{
		Count:  testsize.Rounds(20, 300),
		Events: seeds.From(300, markedResults, markedForLeftOut, cleanBeside, dismissedInSpan, "deploys", "duplicates", deltas),
		Play: func(run *seeds.Schedule) error {
			s := draw(run, false, &counted)
			d := dice{rand.New(rand.NewPCG(run.Seed, 26))}
			if d.oneIn(2) {
				s.drawQueries(d)
			}
			s.drawChecks(d)
			return s.playAndJudge()
		},
	})
}

type checks struct {
	divisors  [2]int64 // a row fails if its x is a multiple of this, by version; 0 if there is no expect
	dismissed []place  // in both versions
}

func (w *world) drawChecks(d dice) {
	w.divisors = [2]int64{[]int64{0, 7, 11}[d.IntN(3)], 11}
	for _, id := range w.ids {
		for offset, r := range w.logs[id] {
			if r.rows == nil && !d.oneIn(4) || d.oneIn(40) {
				w.dismissed = append(w.dismissed, place{id, int64(offset)})
			}
		}
	}
}

func (c *checks) applyChecks(source *spec.Source, version int) {
	if c.divisors[version] > 0 {
		source.Expect = []string{fmt.Sprintf("x %% %d != 0", c.divisors[version])}
	}
	for _, at := range c.dismissed {
		source.Dismiss = append(source.Dismiss, spec.RecordPosition{Topic: at.id.Topic, Partition: at.id.ID, Offset: at.offset})
	}
}

// isDismissed reports whether a record is both listed and bad.
func (w *world) isDismissed(at place) bool {
	return w.logs[at.id][at.offset].rows == nil && slices.Contains(w.dismissed, at)
}

// otherWarnings returns the warnings of a result without the one that checkUnexpected judges.
func otherWarnings(r *stream.Result) stream.Warnings {
	return r.Warnings &^ (stream.RowsUnexpected | stream.UnexpectedValues)
}

// checkUnexpected judges the warning unexpected-values in the results of a span.
func (v *verdict) checkUnexpected(results []written) error {
	for _, r := range results {
		divisor := v.divisors[r.version]
		fails := func(o row) bool { return divisor > 0 && int64(o.x)%divisor == 0 }
		failsInResult := func(o row) bool { return fails(o) && o.group == v.groupOf(r) }
		failsLeftOut := func(o row) bool { return fails(o) && v.countOf(o.group, results) == 0 }
		want := true
		switch {
		case slices.ContainsFunc(v.countedRows, failsInResult):
			v.seen[markedResults]++
		case slices.ContainsFunc(v.countedRows, failsLeftOut):
			v.seen[markedForLeftOut]++
		case v.filters() && slices.ContainsFunc(v.lateRows, failsLeftOut):
			v.seen[undecided]++
			continue
		default:
			want = false
		}
		if r.Warnings.Shown().Has(stream.UnexpectedValues) != want {
			return fmt.Errorf("%s carries [%v], and should carry unexpected-values: %t", r.Key, r.Warnings, want)
		}
		if !want && slices.ContainsFunc(v.countedRows, fails) {
			v.seen[cleanBeside]++
		}
	}
	return nil
}
