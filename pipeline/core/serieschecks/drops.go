package serieschecks

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// drops notices a counter that drops too often to be one. Mostly the spec has put several in one series.
//
// Dips count, or two meters at 46,000 and 45,000 would pass for one, but a flickering last digit does not. Nor does a
// crash loop: it falls to what it counts in one step, and seldom gets higher than ever before. The highest of
// several counters does each time.
type drops struct {
	all, doubtful     int
	windows, withDrop int
	dropped           bool // in this window

	peak, trough float64 // the highest values before and after any drop
	rises        int     // since the last drop
	last         step    // the last drop
	risen        float64
	zero         bool // the last change was a doubtful drop to 0
}

// A counter is doubtful if all of these hold, and a third of its drops are.
const (
	fewDrops     = 10
	manyWindows  = 0.4 // so many of its windows have a drop
	stepsPerDrop = 20  // at most; a counter of the day's total that is read hourly has more
)

func (d *drops) see(t *track, s step) {
	if s.opens {
		d.windows, d.dropped = d.windows+1, false
	}
	switch {
	case s.change() > 0:
		if d.zero && s.counted < s.change()/2 { // it was a glitch, and is taken back
			d.doubtful--
		}
		d.rises, d.risen, d.zero = d.rises+1, d.risen+s.change(), false
	case t.flickers(s), d.repeats(s):
	case s.drops() && s.kind != functions.StepWrap && t.fit.modulus == 0:
		d.last = s
		d.drop(s)
	}
}

// repeats reports whether a step is the same small drop as the last one, as when an idle meter flickers.
func (d *drops) repeats(s step) bool {
	return !s.needsNeighbours() && s.from.Value == d.last.from.Value && s.to.Value == d.last.to.Value
}

func (d *drops) meanRise() float64 { return d.risen / float64(max(d.rises, 1)) }

func (d *drops) drop(s step) {
	if !d.dropped {
		d.withDrop, d.dropped = d.withDrop+1, true
	}
	from, to := s.from.Value, s.to.Value
	advances := d.all == 0 || from > d.peak || from == d.peak && to > d.trough
	restarts := d.rises > 0 && 0 <= to && to <= 2*d.meanRise() && !advances
	if d.all++; !restarts {
		d.doubtful++
	}
	d.peak, d.trough, d.rises, d.risen, d.zero = max(d.peak, from), max(d.trough, to), 0, 0, !restarts && to == 0
}

func (d *drops) judge(t *track) *diagnosis {
	records := t.steps + 1
	if d.doubtful < fewDrops || 3*d.doubtful < d.all || float64(d.withDrop) < manyWindows*float64(d.windows) || d.all*stepsPerDrop < records {
		return nil
	}
	found := &diagnosis{
		symptom: fmt.Sprintf("decreased in %d of %d records, so its increase is probably wrong", d.all, records),
		cure:    "If the records mix several counters, add the field that distinguishes them to series",
	}
	if lacking := lackingNames(t.plan); len(lacking) > 0 {
		found.cure = "If the records mix several counters, write"
		found.edits = []advice.Edit{{Path: "series", Value: slices.Concat(t.plan.Spec.Series, lacking)}}
	}
	return found
}

// lackingNames returns what tells series apart in the formats of a pipeline, and is in neither group_by nor series.
func lackingNames(p *planner.Plan) (lacking []string) {
	for _, s := range p.Spec.Sources {
		for _, name := range s.Format.SeriesNames() {
			if !slices.Contains(slices.Concat(p.Spec.GroupBy, p.KeyNames(), lacking), name) {
				lacking = append(lacking, name)
			}
		}
	}
	return lacking
}
