package simulation

import (
	"reflect"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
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
	sameRows := before.frame() == after.frame() && reflect.DeepEqual(before.spec.Sources, after.spec.Sources)
	blamesChange := strings.Contains(err.Error(), "differs in") && strings.Contains(err.Error(), "retention has removed")
	if sameRows || !blamesChange {
		return
	}
	hasLostRecords := func(b *partitionModel) bool { return b.begin(w.now) > 0 }
	for _, src := range w.script.sources {
		isNamed := strings.HasPrefix(err.Error(), "topic "+src.id.Topic)
		if isNamed && slices.ContainsFunc(w.judge.ledger(src.id).books, hasLostRecords) {
			n.stoppedByChange = true
			w.over = true
		}
	}
}

// continuesInPart reports whether a position says that its open windows continue without something that the new spec
// would have given them: the values of some results, or the rows that the old limits have refused.
func (n *snapshotting) continuesInPart(positions []checkpoint.Position) bool {
	if n == nil || !n.expiresAtAnyChange {
		return false
	}
	for i := range positions {
		for _, pos := range positions[i].Sizes() {
			underOldLimits := pos.Takeover != nil && pos.Takeover.Fate == checkpoint.OldLimits
			if pos.Lacks.Results != nil || underOldLimits {
				return true
			}
		}
	}
	return false
}
