package simulation

import (
	"reflect"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/spec"
)

// This file follows a rollout that changes what the open windows hold, while the sources lose the records that
// snapshots have. If the new spec can compute its windows, they are judged as usual. Otherwise the schedule ends in one
// of two ways, and only the schedules of package months go on from there.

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
	blamesChange := strings.Contains(err.Error(), "differs in") && strings.Contains(err.Error(), "retention has removed")
	if sameRows || !blamesChange {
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

// sourcesWithoutTables leaves out the tables, since an edit of them must never stop a pipeline. It keeps the number
// of lookups: a new one takes its key out of the fields that have operations, as exclude_fields would.
func (s *script) sourcesWithoutTables() []spec.Source {
	sources := slices.Clone(s.spec.Sources)
	for i := range sources {
		sources[i].Lookups = make([]spec.Lookup, len(sources[i].Lookups))
	}
	return sources
}

// keepsOldCells reports whether a position warns that its earlier records stay as the old table had them, and has a
// reason to: a table was really edited, and the shard has lost records.
func (w *world) keepsOldCells(pos *checkpoint.Position) bool {
	warns := pos.Takeover != nil && pos.Takeover.Fate == checkpoint.OldTables
	return warns && w.scripts[1].hasEditedPast() && w.hasLostRecords(w.judge.ledger(pos.Partition))
}

func (w *world) hasLostRecords(l *shardModel) bool {
	return slices.ContainsFunc(l.books, func(b *partitionModel) bool { return b.begin(w.now) > 0 })
}

// continuesInPart reports whether a position says that its open windows continue without something that the new spec
// would have given them: the values of some results, the rows that the old limits have refused, or the cells of an
// edited table.
func (w *world) continuesInPart(positions []checkpoint.Position) bool {
	n := w.script.snapshots
	if n == nil {
		return false
	}
	for i := range positions {
		for _, pos := range positions[i].Sizes() {
			underOldLimits := pos.Takeover != nil && pos.Takeover.Fate == checkpoint.OldLimits
			if n.expiresAtAnyChange && (pos.Lacks.Results != nil || underOldLimits) {
				return true
			}
			if pos.Snapshot != nil && w.keepsOldCells(pos) {
				return true
			}
		}
	}
	return false
}
