package windows

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file lists the results of closed windows, and releases their panes after the commit. The engine decides when a
// window closes (see engine/watermark.go). The values of the results are filled in later (see compute.go).
//
// A pane is a stretch of event time that no window boundary divides, and a shard is the partitions that are aggregated
// together. A result is made of shares: the states that its group has in all panes of the window, in all partitions of
// the shard. Committed-through is the time up to which windows are final. Times are event times in ns.
//
// For example, take windows of 20 s that advance by 10 s, with records in the panes [10, 20), [20, 30) and [60, 70).
// Committed-through is 20, and the windows that end by 70 have closed. Emit lists these:
//
//	window     panes
//	[10, 30)   [10, 20) and [20, 30)
//	[20, 40)   [20, 30)
//	[50, 70)   [60, 70)
//
// The windows that end at 50 and 60 have no records, and are passed over. Once committed-through is 70, Forget releases
// the first two panes. The third stays, because it also belongs to the window [60, 80).
//
// Panes.open has the panes of a partition by ascending start. For the start of a pane, FirstEnd and LastEnd give the
// ends of the first and the last window that contain it: 30 and 40 for the pane at 20. NextEnd(start, from) gives the
// end of the first of these windows that ends after from. None is lower than any time.

// emitter holds the results of a commit, and the memory in which they are computed. The next commit uses all of it
// again.
type emitter struct {
	plan   *planner.Plan
	tables *stateTables
	// untyped is true if the schema of the sink has to learn the type of some aggregate from the results.
	untyped bool
	// writesRank is true if the results have the field of top.rank.
	writesRank bool

	// nextPane has, for each partition of the shard that is being listed, the index in Panes.open of the first pane
	// that the current window or a later one needs.
	nextPane []int
	// cutoffTime is the event time at which windows are cut short for partial results (see EmitOpen). It is MaxInt64
	// while final results are listed.
	cutoffTime int64

	// These are used to list one window after the other.
	sorter      sorter         // sorts the shares of the window by group
	inheritance inheritance    // what its panes have inherited from earlier versions of the spec
	follower    follower       // computes the functions of series, such as increase
	names       nameBuffer     // holds the group values of results
	unlisted    unlistedGroups // the rest of a window that is listed in pages
	chooser     *chooser       // applies having and top; nil if the plan has neither
	fitChecker  *fitChecker    // checks that the sink can hold the values; nil if it holds all

	// results has the results of the commit, or of its current page. origins has an entry for each of them, and shares
	// has the shares of one result after the other.
	results []stream.Result
	origins []resultOrigin
	shares  []share
	// listedElements is about how many values the arrays of the commit's results have.
	listedElements int
	// leadInResults counts the results of the commit that were dropped because they belong to a lead-in.
	leadInResults int
	// computedCount is the number of results, from the first one on, that have their values.
	computedCount int
	// These are the memory into which the Fields, Arrays and Aggregates of the results point.
	fields       [][]float64
	arrayResults []stream.ArrayResult
	arrayValues  []float64
	values       []float64

	// These are used to compute one result after the other.
	merged       mergedGroup       // the sum of the result's shares
	aggregates   *aggregateValues  // evaluates the aggregates of the spec
	readers      []operationReader // one for each operation of the plan, such as mean
	few          *functions.Few    // computes operations without accumulators; nil if the plan's do not allow that
	emptyInput   inputState        // stays empty, and stands in for a field that the window does not have
	emptyValues  []float64         // the operations of such a field
	scratchInput inputState        // takes the values of a field for which few has no valid results
	arrays       arrayReader       // computes the operations of one array
	sized        []sizedArray      // the arrays of a result that may be too large
}

// resultOrigin says what the values of a result are computed from.
type resultOrigin struct {
	// The shares of the result are emitter.shares[from:to].
	from, to int
	// fields lists, for each source, the fields whose operations the result has.
	fields [][]stream.Field
	// carried has the values of the functions of series, which are computed when the result is listed. It is nil if the
	// plan has neither such functions nor a carry (see Emission).
	carried []float64
	// blanks says which values have to be left blank, because an earlier version of the spec has begun the window
	// without them. It is nil if there are none.
	blanks *planner.Blanks
	// rank is the position that top has given the result.
	rank rank
}

func newEmitter(plan *planner.Plan, tables *stateTables) emitter {
	// These are two states with the accumulators of a field that has joined at run time. Such fields are numbered after
	// the plan's own inputs, and the first of them stands in for all.
	states := newInputStates(plan, len(plan.Inputs), len(plan.Inputs)+1, 2)
	few := functions.NewFew(plan.Operations)
	canComputeFew := few != nil
	em := emitter{
		plan:         plan,
		tables:       tables,
		merged:       newMerged(plan, tables, canComputeFew),
		emptyInput:   states[0],
		emptyValues:  plan.Empty(),
		scratchInput: states[1],
		arrays:       newArrayReader(&tables.arrays),
		few:          few,
		aggregates:   newAggregateValues(plan),
		untyped:      plan.Untyped() != nil,
		writesRank:   plan.RankField() != "",
		follower:     follower{plan: plan, tables: tables},
		chooser:      newChooser(plan),
		fitChecker:   newFitChecker(plan),
		cutoffTime:   math.MaxInt64,
	}
	// An operation is computed for each field. Its slot says which of the field's accumulators it reads.
	for op, fn := range plan.Operations {
		em.readers = append(em.readers, operationReader{value: fn.Value, slot: plan.Slots[op]})
	}
	return em
}

// begin empties the emitter for another commit.
func (em *emitter) begin() {
	em.unlisted = unlistedGroups{}
	em.listedElements = 0
	em.leadInResults = 0
	if em.chooser != nil {
		em.chooser.leftOut = 0
		em.chooser.leftOutWarnings = em.chooser.leftOutWarnings[:0]
	}
	em.beginPage()
}

// beginPage drops the listed results, so that the next ones can use their memory. It is called for each commit, and by
// NextPage once the client is done with a page. It leaves the sorter alone, because unlisted points into it.
func (em *emitter) beginPage() {
	em.names.reset()
	em.results = em.results[:0]
	em.fields = em.fields[:0]
	em.dropArrays()
	em.values = em.values[:0]
	em.origins = em.origins[:0]
	em.shares = em.shares[:0]
	em.computedCount = 0
}

// ResetResults drops the results of the last commit.
func (s *Store) ResetResults() {
	s.emitter.begin()
	s.emitter.sorter.trim(s.Held)
}

// Results returns the results that all shards have listed for the commit that is being built.
func (s *Store) Results() []stream.Result { return s.emitter.results }

// Emission is what the results of one shard have in common.
type Emission struct {
	// Sink is the topic of the results. Key is their record key, unless they have group values.
	Sink, Key string
	// Shard is the name of the source partition under shard: partition, and otherwise "".
	Shard string
	// Fields lists, for each source, the fields whose operations are computed.
	Fields [][]stream.Field
	// Carry is the series state: the last sample of each series, which one window hands to the next. It is nil if the
	// plan needs none. Emit moves it on to the window after the last one that it lists.
	Carry *carry.Table
	// Warned has the times of the shard's bad records, if the plan continues series from window to window.
	Warned warned.Ranges
	// LeadInThrough is the end of the last window that only moves Carry on, and has no results. It may be None.
	LeadInThrough int64
}

// Emit lists the results of a shard's windows that end in (from, to], in the order of their ends and then of their
// groups. partitions has the open panes of the shard. from is None if no window has been committed yet. The results
// are valid until ResetResults is called. Emit leaves the panes as they are, because it is asked for the same windows
// again if the commit is aborted.
//
// A window is never divided between commits, so limit is not exact: Emit stops before the next window once it has
// listed limit results or more. It also stops after a window that has more pages (see ListInPages). through is the end
// of the last window that it has listed, or from if there was none. all reports whether no window is left.
//
// The results usually have no values until Compute is called, which is after the schema of the sink is registered. But
// that schema depends on the values if an aggregate without a fixed type may be something other than a number. In that
// case, Emit computes them at once.
func (s *Store) Emit(
	partitions []*Panes, e Emission, from, to int64, limit int,
) (results []stream.Result, through int64, all bool) {
	em := &s.emitter
	if s.schemaNeedsValues() {
		defer func() { s.Compute(len(em.results)) }()
	}
	if e.Carry != nil {
		em.follower.beginShard(e) // finds the accumulators and the columns of the carry that functions of series read
	}
	first := len(em.results) // earlier results belong to other shards
	consideredBefore := s.Considered()
	em.nextPane = em.nextPane[:0]
	for _, p := range partitions {
		em.nextPane = append(em.nextPane, p.firstOpenAfter(from, s.plan.Windows))
	}
	through = from
	for {
		end, found := em.nextWindowEnd(partitions, through)
		end, found = s.nextEndWithEmpty(e, through, end, found) // with window.empty, an earlier one may have results
		if !found || end > to {
			return em.results[first:], through, true
		}
		hasEnough := s.hasEnough(consideredBefore, limit)
		hasMorePages := s.Unlisted() > 0 // only the last window of a commit can have them
		if hasEnough || hasMorePages {
			return em.results[first:], through, false
		}
		s.listWindow(partitions, e, end)
		through = end
	}
}

// noLimit lets Emit list all windows.
const noLimit = math.MaxInt

// hasEnough reports whether limit results have been considered since there were consideredBefore, or whether the arrays of
// the commit are as large as its results should be. MostResults cannot foresee that, since it goes by the average group
// state, and one long array may be in many overlapping windows.
func (s *Store) hasEnough(consideredBefore, limit int) bool {
	hasLargeArrays := s.emitter.listedElements >= s.plan.MaxResults*usualListItems
	return s.Considered()-consideredBefore >= limit || hasLargeArrays && limit != noLimit
}

// nextWindowEnd returns the end of the first window that ends after from and has a record in any of the partitions, and
// whether there is one. It moves em.nextPane past the panes whose windows all end by from.
func (em *emitter) nextWindowEnd(partitions []*Panes, from int64) (end int64, found bool) {
	w := em.plan.Windows
	for i, p := range partitions {
		for em.nextPane[i] < len(p.open) && w.LastEnd(p.open[em.nextPane[i]].start) <= from {
			em.nextPane[i]++
		}
		if em.nextPane[i] == len(p.open) {
			continue
		}
		partitionEnd := w.NextEnd(p.open[em.nextPane[i]].start, from)
		if !found || partitionEnd < end {
			end = partitionEnd
			found = true
		}
	}
	return end, found
}

// listWindow adds a result for each group of the window that ends at end. nextWindowEnd must have moved nextPane past
// the panes before this window.
func (s *Store) listWindow(partitions []*Panes, e Emission, end int64) {
	start := s.plan.StartOf(end)

	// The shares are collected by partition and then by pane. They are later merged in this order, on which the bits of
	// a result can depend.
	st := &s.emitter.sorter
	st.begin()
	s.emitter.inheritance = inheritance{}
	for i, p := range partitions {
		for _, pn := range p.open[s.emitter.nextPane[i]:] {
			if pn.start >= end {
				break
			}
			st.addPane(p.Source, pn)
			s.emitter.inheritance.add(s.plan, p.Source, pn)
		}
	}

	s.markNarrow(e, partitions)

	first := len(s.emitter.results)
	isLeadIn := end <= e.LeadInThrough
	end = min(end, s.emitter.cutoffTime) // a partial result covers only the time so far (see EmitOpen)
	if e.Carry != nil {                  // the window also reads the series state, and moves it on
		s.listCarriedWindow(e, start, end, st.sorted(&s.tables.groups))
		if isLeadIn {
			s.emitter.dropLeadIn(first)
		}
		s.ChooseResults(e, first)
		return
	}
	if len(s.plan.Groups) == 0 { // without group_by, all shares make one result
		s.listResult(e, start, end, st.sorted(&s.tables.groups))
		s.ChooseResults(e, first)
		return
	}
	s.listFirstPage(e, start, end) // all groups, unless there are so many that NextPage gets the rest
}

// dropLeadIn removes the results from the index first on, which must not have their values yet.
func (em *emitter) dropLeadIn(first int) {
	em.leadInResults += len(em.results) - first
	em.results = em.results[:first]
	em.origins = em.origins[:first]
}

// listResult adds the result of one group in the window from start to end. shares has the states of that group.
func (s *Store) listResult(e Emission, start, end int64, shares []share) {
	r := stream.Result{Sink: e.Sink, Key: e.Key, Shard: e.Shard, Start: start, End: end}
	if len(s.plan.Groups) > 0 {
		r.Group, r.Key = s.emitter.names.of(&s.tables.groups, shares[0].state.group)
	}
	s.emitter.addResult(&r, e.Fields, shares, nil)
}

// addResult counts the records of a result, and adds a copy of it to the list. It also notes what Compute needs for the
// values: the shares, and the fields and carried values that resultOrigin describes.
func (em *emitter) addResult(r *stream.Result, fields [][]stream.Field, shares []share, carried []float64) {
	positions := 0
	for _, sh := range shares {
		r.Count += em.tables.count(sh.state)
		positions = max(positions, em.tables.arrays.positionsOf(sh.state))
	}
	r.Warnings |= em.inheritance.warnings
	em.listedElements += positions * len(em.readers)
	em.results = append(em.results, *r)
	em.origins = append(em.origins, resultOrigin{
		from:    len(em.shares),
		to:      len(em.shares) + len(shares),
		fields:  fields,
		carried: carried,
		blanks:  em.inheritance.blanks,
	})
	em.shares = append(em.shares, shares...)
}

// Forget releases the panes of a partition whose windows all end by committedThrough.
func (s *Store) Forget(p *Panes, committedThrough int64) {
	n := 0
	for n < len(p.open) && s.plan.LastEnd(p.open[n].start) <= committedThrough {
		p.Held -= len(p.open[n].states) // Held counts the group states of the partition
		s.putPane(p.Source, p.open[n])
		n++
	}
	p.open = slices.Delete(p.open, 0, n)
}

// Drop releases all panes of a partition. p still lists them afterwards, so the caller has to discard or reset it.
func (s *Store) Drop(p *Panes) {
	for _, pn := range p.open {
		s.putPane(p.Source, pn)
	}
}

// CountSamples returns how many values count against max_samples in those panes of a shard that begin at or before
// watermark, and belong to a window that ends after through. It also returns how many such windows have these panes.
//
// The engine passes the watermark of the shard's slowest partition. Later panes are left out, because how far the other
// partitions have been read ahead depends on how records were fetched. It stops the pipeline if too many values remain
// although all closed windows are committed.
func (s *Store) CountSamples(partitions []*Panes, watermark, through int64) (values int64, windows int) {
	var ends []int64 // a window is in here once for each of its panes
	w := s.plan.Windows
	for _, p := range partitions {
		for _, pn := range p.open {
			if pn.start > watermark {
				break
			}
			if w.LastEnd(pn.start) <= through {
				continue
			}
			for i := range pn.states {
				values += s.tables.samples(&pn.states[i]) // what exact quantiles, counters and gauges keep
			}
			// The end of a window is the start of a pane, so FirstEnd steps from it to the end of the next window.
			for end := w.NextEnd(pn.start, through); end <= w.LastEnd(pn.start); end = w.FirstEnd(end) {
				ends = append(ends, end)
			}
		}
	}
	slices.Sort(ends)
	return values, len(slices.Compact(ends))
}
