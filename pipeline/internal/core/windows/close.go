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
	// These are two states with the accumulators of a field that has joined at run time.
	states := newInputStates(plan, len(plan.Inputs), len(plan.Inputs)+1, 2)
	few := functions.NewFew(plan.Operations)
	canComputeFew := few != nil
	em := emitter{
		plan:         plan,
		merged:       newMerged(plan, canComputeFew),
		emptyInput:   states[0],
		scratchInput: states[1],
		few:          few,
		aggregates:   newAggregateValues(plan),
		untyped:      plan.Untyped() != nil,
		follower:     follower{plan: plan},
		cutoffTime:   math.MaxInt64,
	}
	for op, fn := range plan.Operations {
		em.readers = append(em.readers, operationReader{fn.Value, plan.Slots[op]})
	}
	return em
}

func (em *emitter) begin() {
	em.unlisted = unlistedGroups{}
	em.sorter.trim()
	em.beginPage()
}

func (em *emitter) beginPage() {
	em.names.reset()
	em.results = em.results[:0]
	em.fields = em.fields[:0]
	em.values = em.values[:0]
	em.origins = em.origins[:0]
	em.shares = em.shares[:0]
	em.computedCount = 0
}

// ResetResults drops the results of the last commit.
func (s *Store) ResetResults() { s.emitter.begin() }

// Results are those of the commit that is being built.
func (s *Store) Results() []stream.Result { return s.emitter.results }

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
func (s *Store) Emit(of []*Panes, e Emission, from, to int64, most int) (results []stream.Result, through int64, all bool) {
	em := &s.emitter
	if s.schemaNeedsValues() {
		defer func() { s.Compute(len(em.results)) }()
	}
	if e.Carry != nil {
		em.follower.beginShard(e)
	}
	first := len(em.results)
	em.nextPane = em.nextPane[:0]
	for _, p := range of {
		em.nextPane = append(em.nextPane, p.firstOpenAfter(from, s.plan.Windows))
	}
	through = from
	for {
		end, found := em.nextWindowEnd(of, through)
		end, found = s.nextEndWithEmpty(e, through, end, found)
		if !found || end > to {
			return em.results[first:], through, true
		}
		if len(em.results)-first >= most || s.Unlisted() > 0 {
			return em.results[first:], through, false
		}
		s.listWindow(of, e, end)
		through = end
	}
}

// nextWindowEnd gives the end of the first window after from that holds a record, and finds its
// first pane in each partition.
func (em *emitter) nextWindowEnd(of []*Panes, from int64) (end int64, found bool) {
	w := em.plan.Windows
	for i, p := range of {
		for em.nextPane[i] < len(p.open) && w.LastEnd(p.open[em.nextPane[i]].start) <= from {
			em.nextPane[i]++
		}
		if em.nextPane[i] == len(p.open) {
			continue
		}
		if own := w.NextEnd(p.open[em.nextPane[i]].start, from); !found || own < end {
			end = own
			found = true
		}
	}
	return end, found
}

// listWindow adds the results of the window that ends at end, by group.
func (s *Store) listWindow(of []*Panes, e Emission, end int64) {
	start := s.plan.StartOf(end)
	st := &s.emitter.sorter
	st.begin()
	s.emitter.inheritance = inheritance{}
	for i, p := range of {
		for _, pn := range p.open[s.emitter.nextPane[i]:] {
			if pn.start >= end {
				break
			}
			st.addRun(p.Source, pn.byGroup())
			s.emitter.inheritance.add(s.plan, p.Source, pn)
		}
	}
	end = min(end, s.emitter.cutoffTime) // a partial result covers only the time so far (see EmitOpen)
	if e.Carry != nil {
		s.listCarriedWindow(e, start, end, st.sorted())
		return
	}
	if len(s.plan.Groups) == 0 {
		s.listResult(e, start, end, st.shares)
		return
	}
	s.listFirstPage(e, start, end, st.sorted())
}

// listResult adds the result of one group of a window.
func (s *Store) listResult(e Emission, start, end int64, shares []share) {
	r := stream.Result{Sink: e.Sink, Key: e.Key, Shard: e.Shard, Start: start, End: end}
	if len(s.plan.Groups) > 0 {
		r.Group, r.Key = s.emitter.names.of(shares[0].state.group)
	}
	s.emitter.addResult(&r, e.Fields, shares, nil)
}

func (em *emitter) addResult(r *stream.Result, fields [][]stream.Field, shares []share, carried []float64) {
	for _, sh := range shares {
		r.Count += sh.state.count
	}
	em.results = append(em.results, *r)
	em.origins = append(em.origins, resultOrigin{len(em.shares), len(em.shares) + len(shares), fields, carried, em.inheritance.blanks})
	em.shares = append(em.shares, shares...)
}

// Compute gives the first n results their values. Their windows must not have changed
// since Emit.
func (s *Store) Compute(n int) {
	for em := &s.emitter; em.computedCount < n; em.computedCount++ {
		em.compute(&em.results[em.computedCount], &em.origins[em.computedCount])
	}
}

func (em *emitter) compute(r *stream.Result, o *resultOrigin) {
	em.merged.combine(em.plan, em.shares[o.from:o.to])
	from := len(em.fields)
	for source, fields := range o.fields {
		em.fields = append(em.fields, em.operations(source, fields))
	}
	r.Fields = slices.Clip(em.fields[from:])
	r.Aggregates = em.allocValues(len(em.plan.Aggregates))
	if o.carried != nil {
		em.aggregates.carried = em.fillCarried(r, o.carried)
	}
	em.aggregates.compute(r, em.merged.inputs)
	if o.blanks != nil {
		em.blankIncomplete(r, o)
	}
}

// operations gives the operations of a source's fields. A field that the window does not have is
// one without values.
func (em *emitter) operations(source int, fields []stream.Field) []float64 {
	all := em.allocValues(len(fields) * len(em.readers))
	for dst := all; len(fields) > 0; {
		n := 1
		if f := &fields[0]; source == em.merged.fewSource && f.Input >= len(em.plan.Inputs) && f.Input < em.merged.gathered.width {
			n = em.readFew(dst, fields)
		} else if in := em.merged.fieldState(source, f); in != nil {
			em.read(dst, in)
		} else {
			em.read(dst, &em.emptyInput)
		}
		dst = dst[n*len(em.readers):]
		fields = fields[n:]
	}
	return all
}

// allocValues gives memory for n values. If it has to make more, earlier results stay where they are.
func (em *emitter) allocValues(n int) []float64 {
	if len(em.values)+n > cap(em.values) {
		em.values = make([]float64, 0, max(2*cap(em.values), n))
	}
	from := len(em.values)
	to := from + n
	em.values = em.values[:to]
	return em.values[from:to:to]
}

// readFew computes the operations of the first fields from the gathered records, as far as their
// inputs lie side by side. It gives how many fields these are.
func (em *emitter) readFew(dst []float64, fields []stream.Field) int {
	g := &em.merged.gathered
	first := fields[0].Input
	n := 1
	for most := min(len(fields), g.width-first, functions.FewColumns); n < most && fields[n].Input == first+n; {
		n++
	}
	em.few.Compute(dst, g.rows[first:], int(em.merged.count), g.stride(), n)
	enough := max(em.plan.Spec.MinSample, 1)
	for i := range n {
		if em.few.Count(i) < enough { // too few values, or an infinite or extreme one
			em.scratchInput.reset()
			g.fold(&em.scratchInput, first+i, em.plan)
			em.read(dst[i*len(em.readers):], &em.scratchInput)
		}
	}
	return n
}

// read reads the operations of a field from its state.
func (em *emitter) read(dst []float64, in *inputState) {
	if in.count < int64(em.plan.Spec.MinSample) {
		for op := range em.readers {
			dst[op] = operationValue(em.plan, in, op)
		}
		return
	}
	for op, r := range em.readers {
		v, ok := r.value(in.accumulators[r.slot])
		if !ok {
			v = nan
		}
		dst[op] = v
	}
}

// Forget drops the panes whose windows have all ended by closed.
func (s *Store) Forget(p *Panes, closed int64) {
	n := 0
	for n < len(p.open) && s.plan.LastEnd(p.open[n].start) <= closed {
		p.Held -= len(p.open[n].states)
		s.putPane(p.Source, p.open[n])
		n++
	}
	p.open = slices.Delete(p.open, 0, n)
}

// Drop releases all panes of a partition.
func (s *Store) Drop(p *Panes) {
	for _, pn := range p.open {
		s.putPane(p.Source, pn)
	}
}

// CountSamples gives how many values exact quantiles keep in the panes that begin no later than low,
// and how many windows that end after closed have such a pane.
func (s *Store) CountSamples(of []*Panes, low, closed int64) (values int64, windows int) {
	var ends []int64
	w := s.plan.Windows
	for _, p := range of {
		for _, pn := range p.open {
			if pn.start > low {
				break
			}
			for _, gs := range pn.states {
				values += gs.samples()
			}
			for end := w.NextEnd(pn.start, closed); end <= w.LastEnd(pn.start); end = w.FirstEnd(end) {
				ends = append(ends, end)
			}
		}
	}
	slices.Sort(ends)
	return values, len(slices.Compact(ends))
}
