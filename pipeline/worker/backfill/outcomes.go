package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file remembers what a run with --overwrite has done with the windows that it has computed. That decides which of
// the stored results that it has not yielded are leftovers (absences.go).

// outcomes says what the run has done with the windows that it has computed.
type outcomes struct {
	ids  identifier
	isOn bool // the run replaces results; otherwise nothing is remembered
	run  decision.Run

	current   periods // the windows whose results are now in the sink
	kept      periods // the windows in which it has left some result unwritten, to protect the existing ones
	estimated periods // the windows whose results carry start-estimated
	crowded   periods // the windows whose results carry too-many-groups
	// totals has the sum of the counts in each current window.
	totals map[totalsKey]int64
	// sessions has the bounds of the sessions that are now in the sink, by group. It is empty for other windows.
	sessions map[groupID][]engine.Gap
	// yielded has all computed results. It is filled only if results are withdrawn from updates topics.
	yielded map[resultID]bool
	// ungrouped has the current windows, by windowOf. It is filled only if results are withdrawn, and the spec has no
	// groups.
	ungrouped map[resultID]bool
}

// windowOf returns the id of a result without its key.
func windowOf(r *stream.Result) resultID {
	id := r.ID()
	id.Key = ""
	return compactID(id)
}

func newOutcomes(t *task) *outcomes {
	return &outcomes{
		ids:       newIdentifier(t),
		isOn:      t.traits.replaces,
		run:       factsOfRun(t),
		current:   periods{},
		kept:      periods{},
		estimated: periods{},
		crowded:   periods{},
		totals:    map[totalsKey]int64{},
		sessions:  map[groupID][]engine.Gap{},
		yielded:   map[resultID]bool{},
		ungrouped: map[resultID]bool{},
	}
}

// note takes note of a computed result, given the reason why it was written to the sink or not.
func (o *outcomes) note(r *stream.Result, reason decision.Reason) {
	if !o.isOn {
		return
	}
	if o.run.WithdrawsUpdates() {
		o.yielded[o.ids.sinkID(r)] = true
		o.yielded[o.ids.formerID(r)] = true
	}
	if reason == decision.LeadIn || reason == decision.OutsideRequest {
		return
	}
	if reason.Protects() {
		o.kept.add(r, periodOf(r))
		return
	}

	o.current.add(r, periodOf(r))
	o.totals[o.ids.windowKeyOf(r)] += r.Count
	if o.run.Withdraws && !o.ids.hasGroups {
		o.ungrouped[windowOf(r)] = true
	}
	if r.Warnings.Has(stream.TooManyGroups) {
		o.crowded.add(r, periodOf(r))
	}
	if r.Warnings.Has(stream.StartEstimated) {
		o.estimated.add(r, periodOf(r))
	}
	if o.ids.plan.Spec.Window.Kind() == spec.KindSessions {
		group := groupID{sink: r.Sink, key: r.Key}
		o.sessions[group] = append(o.sessions[group], engine.Gap{From: r.Start, To: r.End})
	}
}

// isInCurrentSession reports whether an existing result lies within a session of its group that the run has yielded, as
// it does if late records have extended it or joined it to another.
func (o *outcomes) isInCurrentSession(r *stream.Result) bool {
	const rounding = 1e3 // The bounds of an existing result are known to a microsecond.
	return slices.ContainsFunc(o.sessions[groupID{sink: r.Sink, key: r.Key}], func(session engine.Gap) bool {
		return session.From <= r.Start+rounding && r.End-rounding <= session.To
	})
}
