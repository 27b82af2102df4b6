package windows

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
)

// This file computes the results of closed windows, and releases their panes. The engine decides
// when a window closes (engine/watermark.go).

// emitter holds the results of a commit, and the memory to compute them. The next commit uses
// all of it again.
type emitter struct {
	plan         planner.Opened
	merged       mergedGroup // of one window and group
	emptyInput   inputState  // an input without values
	scratchInput inputState  // of a field that has few values
	few          *functions.Few
	aggregates   *aggregateValues
	untyped      bool // the schema of the sink depends on results
	readers      []operationReader
	nextPane     []int // by partition: the first open pane of the windows that follow
	sorter       sorter
	unlisted     unlistedGroups
	names        nameBuffer
	follower     follower

	inheritance inheritance // of the window that is being listed
	cutoffTime  int64       // no window lasts beyond it: see EmitOpen

	results       []stream.Result
	origins       []resultOrigin // by result
	shares        []share        // of all results, one after the other
	computedCount int            // results that have their values
	fields        [][]float64
	values        []float64
}

// resultOrigin says what the values of a result are computed of.
type resultOrigin struct {
	from, to int              // of the emitter's shares
	fields   [][]stream.Field // by source
	carried  []float64        // the values of functions of series; nil without a carry
	blanks   *planner.Blanks  // nil: nothing
}

// operationReader reads an operation from the accumulator that is at its slot.
type operationReader struct {
	value func(functions.Accumulator) (float64, bool)
	slot  int
}

func newEmitter(plan planner.Opened) emitter {
	states, few := newInputStates(plan, len(plan.Inputs), len(plan.Inputs)+1, 2), functions.NewFew(plan.Operations)
	c := emitter{
		plan: plan, cutoffTime: math.MaxInt64, merged: newMerged(plan, few != nil), aggregates: newAggregateValues(plan),
		emptyInput: states[0], scratchInput: states[1], few: few, untyped: plan.Untyped() != nil, follower: follower{plan: plan},
	}
	for op, fn := range plan.Operations {
		c.readers = append(c.readers, operationReader{fn.Value, plan.Slots[op]})
	}
	return c
}

func (c *emitter) begin() {
	c.unlisted = unlistedGroups{}
	c.sorter.trim()
	c.beginPage()
}

func (c *emitter) beginPage() {
	c.names.reset()
	c.results, c.fields, c.values = c.results[:0], c.fields[:0], c.values[:0]
	c.origins, c.shares, c.computedCount = c.origins[:0], c.shares[:0], 0
}

// ResetResults drops the results of the last commit.
func (cs *Store) ResetResults() { cs.emitter.begin() }

// Results are those of the commit that is being built.
func (cs *Store) Results() []stream.Result { return cs.emitter.results }

// Emission is what results of a shard have in common.
type Emission struct {
	Sink, Key string
	Shard     string           // as in stream.Result
	Fields    [][]stream.Field // by source
	Carry     *carry.Table     // nil, unless the plan carries. Emit moves it on to the window after through
}

// Emit lists the results of the closed windows that end in (from, to], in the order of their
// end and group. They lack their values until Compute is called. Once there are most
// results or more, it stops before the next window, so that a window is never divided between
// commits. through is the end of the last window whose results it gives. all reports whether
// none is left. The windows stay as they are, since an aborted commit asks again. The results
// are valid until ResetResults is called.
//
// The schema of a sink is registered before Compute is called. So results have their values at once
// if the schema depends on them: if an aggregate without a type may be anything but a number.
func (cs *Store) Emit(of []*Panes, e Emission, from, to int64, most int) (results []stream.Result, through int64, all bool) {
	c := &cs.emitter
	if cs.schemaNeedsValues() {
		defer func() { cs.Compute(len(c.results)) }()
	}
	if e.Carry != nil {
		c.follower.beginShard(e)
	}
	first := len(c.results)
	c.nextPane = c.nextPane[:0]
	for _, p := range of {
		c.nextPane = append(c.nextPane, p.firstOpenAfter(from, cs.plan.Windows))
	}
	through = from
	for {
		end, found := c.nextWindowEnd(of, through)
		end, found = cs.nextEndWithEmpty(e, through, end, found)
		if !found || end > to {
			return c.results[first:], through, true
		}
		if len(c.results)-first >= most || cs.Unlisted() > 0 {
			return c.results[first:], through, false
		}
		cs.listWindow(of, e, end)
		through = end
	}
}

// nextWindowEnd gives the end of the first window after from that holds a record, and finds its
// first pane in each partition.
func (c *emitter) nextWindowEnd(of []*Panes, from int64) (end int64, found bool) {
	w := c.plan.Windows
	for i, p := range of {
		for c.nextPane[i] < len(p.open) && w.LastEnd(p.open[c.nextPane[i]].start) <= from {
			c.nextPane[i]++
		}
		if c.nextPane[i] == len(p.open) {
			continue
		}
		if own := w.NextEnd(p.open[c.nextPane[i]].start, from); !found || own < end {
			end, found = own, true
		}
	}
	return end, found
}

// listWindow adds the results of the window that ends at end, by group.
func (cs *Store) listWindow(of []*Panes, e Emission, end int64) {
	s, start := &cs.emitter.sorter, cs.plan.StartOf(end)
	s.begin()
	cs.emitter.inheritance = inheritance{}
	for i, p := range of {
		for _, pn := range p.open[cs.emitter.nextPane[i]:] {
			if pn.start >= end {
				break
			}
			s.addRun(p.Source, pn.byGroup())
			cs.emitter.inheritance.add(cs.plan, p.Source, pn)
		}
	}
	if end = min(end, cs.emitter.cutoffTime); e.Carry != nil {
		cs.listCarriedWindow(e, start, end, s.sorted())
		return
	}
	if len(cs.plan.Groups) == 0 {
		cs.listResult(e, start, end, s.shares)
		return
	}
	cs.listFirstPage(e, start, end, s.sorted())
}

// listResult adds the result of one group of a window.
func (cs *Store) listResult(e Emission, start, end int64, shares []share) {
	r := stream.Result{Sink: e.Sink, Key: e.Key, Shard: e.Shard, Start: start, End: end}
	if len(cs.plan.Groups) > 0 {
		r.Group, r.Key = cs.emitter.names.of(shares[0].state.group)
	}
	cs.emitter.addResult(&r, e.Fields, shares, nil)
}

func (c *emitter) addResult(r *stream.Result, fields [][]stream.Field, shares []share, carried []float64) {
	for _, s := range shares {
		r.Count += s.state.count
	}
	c.results = append(c.results, *r)
	c.origins = append(c.origins, resultOrigin{len(c.shares), len(c.shares) + len(shares), fields, carried, c.inheritance.blanks})
	c.shares = append(c.shares, shares...)
}

// Compute gives the first n results their values. Their windows must not have changed
// since Emit.
func (cs *Store) Compute(n int) {
	for c := &cs.emitter; c.computedCount < n; c.computedCount++ {
		c.compute(&c.results[c.computedCount], &c.origins[c.computedCount])
	}
}

func (c *emitter) compute(r *stream.Result, o *resultOrigin) {
	c.merged.combine(c.plan, c.shares[o.from:o.to])
	from := len(c.fields)
	for s, fields := range o.fields {
		c.fields = append(c.fields, c.operations(s, fields))
	}
	r.Fields, r.Aggregates = slices.Clip(c.fields[from:]), c.allocValues(len(c.plan.Aggregates))
	if o.carried != nil {
		c.aggregates.carried = c.fillCarried(r, o.carried)
	}
	c.aggregates.compute(r, c.merged.inputs)
	if o.blanks != nil {
		c.blankLacking(r, o)
	}
}

// operations gives the operations of a source's fields. A field that the window does not have is
// one without values.
func (c *emitter) operations(source int, fields []stream.Field) []float64 {
	all := c.allocValues(len(fields) * len(c.readers))
	for dst := all; len(fields) > 0; {
		n := 1
		if f := &fields[0]; source == c.merged.fewSource && f.Input >= len(c.plan.Inputs) && f.Input < c.merged.gathered.width {
			n = c.readFew(dst, fields)
		} else if s := c.merged.state(source, f); s != nil {
			c.read(dst, s)
		} else {
			c.read(dst, &c.emptyInput)
		}
		dst, fields = dst[n*len(c.readers):], fields[n:]
	}
	return all
}

// allocValues gives memory for n values. If it has to make more, earlier results stay where they are.
func (c *emitter) allocValues(n int) []float64 {
	if len(c.values)+n > cap(c.values) {
		c.values = make([]float64, 0, max(2*cap(c.values), n))
	}
	from, to := len(c.values), len(c.values)+n
	c.values = c.values[:to]
	return c.values[from:to:to]
}

// readFew computes the operations of the first fields from the gathered records, as far as their
// inputs lie side by side. It gives how many fields these are.
func (c *emitter) readFew(dst []float64, fields []stream.Field) int {
	g, first, n := &c.merged.gathered, fields[0].Input, 1
	for most := min(len(fields), g.width-first, functions.FewColumns); n < most && fields[n].Input == first+n; {
		n++
	}
	c.few.Compute(dst, g.rows[first:], int(c.merged.count), g.stride(), n)
	enough := max(c.plan.Spec.MinSample, 1)
	for i := range n {
		if c.few.Count(i) < enough { // too few values, or an infinite or extreme one
			c.scratchInput.reset()
			g.fold(&c.scratchInput, first+i, c.plan)
			c.read(dst[i*len(c.readers):], &c.scratchInput)
		}
	}
	return n
}

// read reads the operations of a field from its state.
func (c *emitter) read(dst []float64, s *inputState) {
	if s.count < int64(c.plan.Spec.MinSample) {
		for op := range c.readers {
			dst[op] = operationValue(c.plan, s, op)
		}
		return
	}
	for op, r := range c.readers {
		v, ok := r.value(s.accumulators[r.slot])
		if !ok {
			v = nan
		}
		dst[op] = v
	}
}

// Forget drops the panes whose windows have all ended by closed.
func (cs *Store) Forget(p *Panes, closed int64) {
	n := 0
	for n < len(p.open) && cs.plan.LastEnd(p.open[n].start) <= closed {
		p.Held -= len(p.open[n].states)
		cs.putPane(p.Source, p.open[n])
		n++
	}
	p.open = slices.Delete(p.open, 0, n)
}

// Drop releases all panes of a partition.
func (cs *Store) Drop(p *Panes) {
	for _, pn := range p.open {
		cs.putPane(p.Source, pn)
	}
}

// CountSamples gives how many values exact quantiles keep in the panes that begin no later than low,
// and how many windows that end after closed have such a pane.
func (cs *Store) CountSamples(of []*Panes, low, closed int64) (values int64, windows int) {
	var ends []int64
	w := cs.plan.Windows
	for _, p := range of {
		for _, pn := range p.open {
			if pn.start > low {
				break
			}
			for _, c := range pn.states {
				values += c.samples()
			}
			for end := w.NextEnd(pn.start, closed); end <= w.LastEnd(pn.start); end = w.FirstEnd(end) {
				ends = append(ends, end)
			}
		}
	}
	slices.Sort(ends)
	return values, len(slices.Compact(ends))
}
