package windows

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/shape"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file handles windows whose panes another version of the spec has begun (package shape).

// inheritance is what the panes of one window have inherited. It is zero for nearly all windows.
type inheritance struct {
	bySource []shape.Inherited
	blanks   *planner.Blanks
}

func (w *inheritance) add(plan planner.Opened, source int, pn *pane) {
	if pn.inherited == nil {
		return
	}
	if w.bySource == nil {
		w.bySource = make([]shape.Inherited, len(plan.Sources))
	}
	w.bySource[source] = w.bySource[source].With(*pn.inherited)
	w.blanks = plan.Blanks(w.bySource)
}

func (w *inheritance) maxGap() (gap int64) {
	for _, inherited := range w.bySource {
		gap = max(gap, inherited.MaxGap)
	}
	return gap
}

// blankLacking removes the values of a result that would be of a part of its window.
func (c *emitter) blankLacking(r *stream.Result, o *resultOrigin) {
	ops := len(c.plan.Operations)
	for source, values := range r.Fields {
		for i := range values {
			if o.blanks.Operation(source, &o.fields[source][i/ops], i%ops) {
				values[i] = nan
			}
		}
	}
	for i := range r.Aggregates {
		if !o.blanks.Aggregate(i) {
			continue
		}
		if r.Aggregates[i] = nan; r.Strings != nil {
			r.Strings[i] = nil
		}
	}
}

// Describe returns the description for a snapshot of a partition.
func (cs *Store) Describe(p *Panes) shape.Description {
	d := shape.Description{Shape: cs.plan.Shape(p.Source), Panes: map[int64]shape.Inherited{}}
	for _, pn := range p.open {
		if pn.inherited != nil {
			d.Panes[pn.start] = *pn.inherited
		}
	}
	return d
}
