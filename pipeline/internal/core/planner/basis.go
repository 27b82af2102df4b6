package planner

import (
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/spec"
)

// This file identifies what a revision must have in common with the result that it replaces: the same rows, in the
// same groups and windows (checkpoint.Basis). Names, spelling and the order of sources make no difference. Neither
// does unique.within, whose default follows updates.revise. The hash is stored, so it must stay as it is.

// hashBasis gives a compiled source its basis. Only windows by the clock can be revised, so others have none.
func (p *Plan) hashBasis(d *sourceCompiler) {
	if p.Spec.Window.Kind() != spec.KindClock {
		return
	}
	where := uint64(0)
	if d.where != nil {
		where = d.where.tree.Digest(d.digestInside)
	}
	rows := digest(d.formatText(), d.Spec.Within, d.timeText(), where, d.Unique.digests)
	if len(d.Spec.Missing) > 0 {
		rows = digest(rows, specfields.MissingText(d.Spec))
	}
	groups := digest(d.groupDigests(p.Spec.GroupBy), d.groupDigests(p.Spec.Series), d.groupDigests(p.Spec.Without))
	windows := windowText(p.Spec.Window) + checkpoint.SinkTimeText(p.Spec.Sink)
	d.Basis = max(uint32(digest(rows, groups, windows)), 1)
}

// basisOf returns the hash of the basis of a topic's results.
func (p Opened) basisOf(topic string) uint32 {
	if source, ok := p.SourceOf(topic); ok {
		return p.Sources[source].Basis
	}
	return 0
}
