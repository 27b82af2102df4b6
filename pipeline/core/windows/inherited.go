package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file handles windows with panes that an earlier version of the spec has begun. A pane is a stretch of event time
// in one partition, and such panes come from a snapshot, which saves the open panes of a partition (see package shape).
//
// For example, a version that adds max(x) is deployed at 10:20, and continues the window from 10:00 to 11:00. The
// restored pane has no accumulator for max(x), so that function sees only the records from 10:20 on. Its value would be
// wrong for the window, and is left blank. The other values of the result are written as usual.

// inheritance is what the panes of one window have inherited from earlier versions. It is zero for nearly all windows.
type inheritance struct {
	// bySource combines what the panes of each source have inherited. It is indexed by the position of the source.
	bySource []shape.Inherited
	// blanks says which values of the window's results have to be left blank.
	blanks *planner.Blanks
	// warnings has those that all results of the window get for its inheritance.
	warnings stream.Warnings
}

// add takes in what one pane of the window has inherited. source is the position of the source of its partition.
func (inh *inheritance) add(plan *planner.Plan, source int, pn *pane) {
	if pn.inherited == nil {
		return
	}
	if inh.bySource == nil {
		inh.bySource = make([]shape.Inherited, len(plan.Sources))
	}
	// With unites the lists of accumulators that have missed records, and takes the larger max_gap.
	inh.bySource[source] = inh.bySource[source].With(*pn.inherited)
	inh.blanks = plan.Blanks(inh.bySource)
}

// markNarrow gives the window a warning if a release up to 0.9.0 has fed one of its panes, and the source has since brought
// values which that release left out: a field called count, or numeric strings in a field that has numbers too.
func (s *Store) markNarrow(e Emission, partitions []*Panes) {
	inh := &s.emitter.inheritance
	for source, inherited := range inh.bySource {
		isNew := func(f stream.Field) bool {
			isCount := f.Path == stream.CountField && s.plan.TakesCount(s.plan.Sources[source])
			hadStrings := func(p *Panes) bool { return p.Source == source && p.hadStrings.has(f.Input) }
			return f.Elements == stream.NoElements && (isCount || slices.ContainsFunc(partitions, hadStrings))
		}
		if inherited.Narrow && slices.ContainsFunc(e.Fields[source], isNew) {
			inh.warnings = stream.WindowsMixed
		}
	}
}

// maxGap returns the largest max_gap, in ns, with which an earlier version has dropped samples of counters and gauges
// in these panes. It returns 0 if none was larger than the plan's own. The samples that are left can be that far apart,
// so the window has to allow differences across such a stretch.
func (inh *inheritance) maxGap() int64 {
	var gap int64
	for _, inherited := range inh.bySource {
		gap = max(gap, inherited.MaxGap)
	}
	return gap
}

// blankIncomplete removes the values of a result that would cover only a part of the records of its window.
// origin.blanks says which these are, and must not be nil.
func (em *emitter) blankIncomplete(r *stream.Result, origin *resultOrigin) {
	// r.Fields has a list for each source, with all operations of one field after the other.
	operations := len(em.plan.Operations)
	for source, values := range r.Fields {
		for i := range values {
			field := &origin.fields[source][i/operations]
			if origin.blanks.Operation(source, field, i%operations) {
				values[i] = nan
			}
		}
	}
	for i := range r.Aggregates {
		if !origin.blanks.Aggregate(i) {
			continue
		}
		r.Aggregates[i] = nan
		if r.Strings != nil {
			r.Strings[i] = nil
		}
		if r.Lists != nil {
			r.Lists[i] = stream.List{}
		}
	}
}

// Describe returns the description that is stored with a snapshot of a partition. It says which accumulators the group
// states have, and what each pane has inherited, so that this is still known after the next restart.
func (s *Store) Describe(p *Panes) shape.Description {
	d := shape.Description{Shape: s.plan.Shape(p.Source), Panes: map[int64]shape.Inherited{}, Marks: s.encodeMarks(p)}
	for _, pn := range p.open {
		if pn.inherited != nil {
			d.Panes[pn.start] = *pn.inherited
		}
	}
	return d
}
