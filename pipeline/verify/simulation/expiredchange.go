package simulation

import (
	"reflect"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/spec"
)

// This file follows a rollout that changes what the open windows hold, while the sources lose the records that
// snapshots have. If the new spec can compute its windows, they are judged as usual. Otherwise they continue in part, and
// have to carry a warning, or the pipeline stops. Only the schedules of package months go on from such a stop.

// noteLostByChange is given an error of Locate. It accepts that as the end of the schedule if the specs put other rows
// into the windows, and the error names a topic whose shard has lost records.
func (w *world) noteLostByChange(err error) {
	n := w.script.snapshots
	if n == nil || !n.expiresAtAnyChange {
		return
	}
	before := w.scripts[0]
	after := w.scripts[1]
	sameRows := before.frame() == after.frame() && reflect.DeepEqual(before.sourcesWithoutTables(), after.sourcesWithoutTables())
	// The commits of release 0.3.0 have no identity, and their hashes cannot tell another max_gap from other windows.
	seemsOtherWindow := !n.identified() && len(before.columns()) == 0 && before.spec.MaxGap != after.spec.MaxGap
	blamesChange := strings.Contains(err.Error(), "differs in") && strings.Contains(err.Error(), "retention has removed")
	if sameRows && !seemsOtherWindow || !blamesChange {
		return
	}
	for _, src := range w.script.sources {
		isNamed := strings.HasPrefix(err.Error(), "topic "+src.id.Topic)
		if isNamed && w.hasLostRecords(w.judge.ledger(src.id)) {
			n.stoppedByChange = true
			w.over = true
		}
	}
}

// sourcesWithoutTables leaves out the tables, expect and dismiss, since an edit of them must never stop a pipeline. It
// keeps the number of lookups: a new one takes its key out of the fields that have operations, as exclude_fields would.
func (s *script) sourcesWithoutTables() []spec.Source {
	sources := slices.Clone(s.spec.Sources)
	for i := range sources {
		sources[i].Lookups = make([]spec.Lookup, len(sources[i].Lookups))
		sources[i].Expect = nil
		sources[i].Dismiss = nil
	}
	return sources
}

// keepsOldCells reports whether a position warns that its earlier records stay as the old table had them, and has a
// reason to: a table was really edited, and the shard has lost records.
func (w *world) keepsOldCells(pos *checkpoint.Position) bool {
	warns := pos.Takeover != nil && pos.Takeover.Outcome == checkpoint.OldTables
	return warns && w.scripts[1].hasEditedPast() && w.hasLostRecords(w.judge.ledger(pos.Partition))
}

func (w *world) hasLostRecords(l *shardModel) bool {
	return slices.ContainsFunc(l.books, func(b *partitionModel) bool { return b.begin(w.now) > 0 })
}

// keepsOldRows reports whether a position warns that its earlier records stay as the old limits or the old table had
// them, and has a reason to.
func (w *world) keepsOldRows(pos *checkpoint.Position) bool {
	underOldLimits := pos.Takeover != nil && pos.Takeover.Outcome == checkpoint.OldLimits
	return w.keepsOldCells(pos) || underOldLimits && w.hasLostRecords(w.judge.ledger(pos.Partition))
}

// continuesInPart reports whether a position says that its open windows continue from a snapshot, without something that
// the new spec would have given them: the values of some results, the rows that the old limits have refused, or the cells
// of an edited table.
func (w *world) continuesInPart(positions []checkpoint.Position) bool {
	for i := range positions {
		for _, pos := range positions[i].Sizes() {
			lacksValues := pos.Lacks.Results != nil && w.hasLostRecords(w.judge.ledger(pos.Partition))
			if lacksValues || pos.Snapshot != nil && w.keepsOldRows(pos) {
				return true
			}
		}
	}
	return false
}

// mayLackValues reports whether the values of a window need not be those of its records. That takes a snapshot which
// has continued in part, and a warning from a start. If having or top leave no result, nothing shows that warning.
func (j *judge) mayLackValues(w judgedWindow) bool {
	if !j.w.continuedInPart {
		return false
	}
	if len(w.results) == 0 {
		return j.s.filtersResults()
	}
	return w.results[0].Warnings.Has(stream.FromStarts) || j.w.olderReleaseCommits
}

// decideWithoutValues judges only the groups, the counts and the arrays of a window's results.
func (j *judge) decideWithoutValues(l *shardModel, w *window, results []stream.Result) {
	counts := map[string]int64{}
	for _, s := range w.samples {
		counts[s.group]++
	}
	for _, r := range results {
		group := joined(r.Group)
		if r.Count != counts[group] {
			j.violate("V2: %s: window %s, group %s has count %d, should be %d", l.sink, j.w.clockTime(w.start), r.Key, r.Count, counts[group])
		}
		j.compareRemainingArrays(l, &r, w.samples)
		delete(counts, group)
	}
	if len(results) == 0 && len(counts) > 0 {
		j.w.allow(allowance.NoResult)
	}
	if j.s.filtersResults() {
		j.w.leftOutIsUnknown = true
	} else if len(counts) > 0 {
		j.violate("V1: %s: window %s lacks the results of %d groups", l.sink, j.w.clockTime(w.start), len(counts))
	}
	j.rememberAll(l, w)
}
