package windows

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file computes the values of the results that have been listed for a commit. For each result, the states of its
// group in all panes (stretches of event time) and partitions are merged in emitter.merged, and then read.
//
// An operation is a statistic that the spec asks for of each field. A result has a list for each source, with all
// operations of one field after the other. With the fields a and b, and the operations min and max, that is
//
//	min(a)  max(a)  min(b)  max(b)
//
// An input is a column of values that are aggregated. The plan's own inputs come first, followed by the fields that
// have joined at run time. An input usually has accumulators. But if all states of a result have kept their few records
// as they are, the operations of the joined fields can be computed directly from these records (see functions.Few).
// NaN stands for a missing value.

// operationReader reads one operation from the accumulators of a field.
type operationReader struct {
	// value returns the value of the operation, and whether it has one.
	value func(functions.Accumulator) (float64, bool)
	// slot is the index in inputState.accumulators of the accumulator that value needs.
	slot int
}

// Compute fills in the values of the first n listed results, as far as they do not have them yet. The windows of these
// results must not have changed since they were listed.
func (s *Store) Compute(n int) {
	for em := &s.emitter; em.computedCount < n; em.computedCount++ {
		r := &em.results[em.computedCount]
		origin := &em.origins[em.computedCount]
		em.compute(r, origin)
		if em.tables.arrays.positions > 0 { // Neither having nor top can read arrays, so compute leaves them out.
			em.computeArrays(r, origin)
		}
		if len(r.Arrays) > 0 {
			em.fitArrays(r, origin.fields)
		}
		if em.fitChecker != nil {
			em.fitChecker.check(r, origin.fields)
		}
	}
}

// compute fills in the operations, the aggregates and the rank of one result.
func (em *emitter) compute(r *stream.Result, origin *resultOrigin) {
	shares := em.shares[origin.from:origin.to]
	em.merged.combine(em.plan, shares)

	firstList := len(em.fields)
	for source, fields := range origin.fields {
		values := em.operations(shares, source, fields)
		em.blankQuoted(values, shares, source, fields)
		em.fields = append(em.fields, values)
	}
	r.Fields = slices.Clip(em.fields[firstList:])

	r.Aggregates = em.allocValues(len(em.plan.Aggregates))
	if origin.carried != nil { // the functions of series were computed when the result was listed
		em.aggregates.carried = em.fillCarried(r, origin.carried)
	}
	em.aggregates.compute(r, em.merged.inputs)
	em.markUnexpected(r)

	if origin.blanks != nil { // an earlier version of the spec has begun the window without some of the values
		em.blankIncomplete(r, origin)
	}
	if em.writesRank {
		withRank := em.allocValues(len(r.Aggregates) + 1)
		copy(withRank, r.Aggregates)
		withRank[len(r.Aggregates)] = origin.rank.value()
		r.Aggregates = withRank
	}
}

// operations returns the operations of the fields of a source, from em.merged. A field that the window does not have
// counts as a field without values, and so does one with [:], whose results are in Result.Arrays.
func (em *emitter) operations(shares []share, source int, fields []stream.Field) []float64 {
	all := em.allocValues(len(fields) * len(em.readers))
	// Each round takes one or more fields from the front of fields, and fills the front of dst.
	dst := all
	for len(fields) > 0 {
		field := &fields[0]
		fieldsRead := 1
		// fewSource is a source only if all states of the result are of that source and have few records. Its joined
		// fields are then in the gathered records, which have width inputs each, and have no accumulators.
		hasJoined := field.Input >= len(em.plan.Inputs)
		switch {
		case field.Elements == stream.EachElement:
			copy(dst, em.emptyValues)
		case field.Elements == stream.AllElements:
			em.readPooled(dst, shares, source, field)
		case source == em.merged.fewSource && hasJoined && field.Input < em.merged.gathered.width:
			fieldsRead = em.readFew(dst, fields)
		default:
			em.read(dst, cmp.Or(em.merged.fieldState(source, field), &em.emptyInput))
		}
		dst = dst[fieldsRead*len(em.readers):]
		fields = fields[fieldsRead:]
	}
	return all
}

// allocValues returns memory for n values, which is not cleared. If the buffer is full, it starts a larger one without
// copying, and earlier results keep pointing into the old one.
func (em *emitter) allocValues(n int) []float64 { return allocFrom(&em.values, n) }

// allocFrom is allocValues for any buffer.
func allocFrom(buffer *[]float64, n int) []float64 {
	if len(*buffer)+n > cap(*buffer) {
		*buffer = make([]float64, 0, max(2*cap(*buffer), n))
	}
	from := len(*buffer)
	to := from + n
	*buffer = (*buffer)[:to]
	return (*buffer)[from:to:to]
}

// readFew computes the operations of one or more fields directly from the gathered records, and writes them to dst. It
// returns how many fields it has taken from the front of fields. These are the first one and those whose inputs follow
// it without a gap, because functions.Few computes neighbouring columns together, up to FewColumns of them.
func (em *emitter) readFew(dst []float64, fields []stream.Field) int {
	g := &em.merged.gathered
	firstInput := fields[0].Input
	limit := min(len(fields), g.width-firstInput, functions.FewColumns)
	n := 1
	for n < limit && fields[n].Input == firstInput+n && fields[n].Elements == stream.NoElements {
		n++
	}
	// g.rows has one record after the other, each of stride values. So a field's values are that far apart.
	em.few.Compute(dst, g.rows[firstInput:], em.merged.parts, g.stride, n)

	for i := range n {
		if em.needsAccumulators(i) {
			em.merged.foldGathered(&em.scratchInput, firstInput+i, em.plan)
			em.read(dst[i*len(em.readers):], &em.scratchInput)
		}
	}
	return n
}

// needsAccumulators reports whether em.few has no valid results for one of its last columns. That is so if the column has
// no values, or fewer than min_sample_size, or an infinite or extreme one, for which Count returns 0.
func (em *emitter) needsAccumulators(column int) bool {
	return em.few.Count(column) < max(em.plan.Spec.MinSample, 1)
}

// read writes the operations of one field to the front of dst. in is the state of that field.
func (em *emitter) read(dst []float64, in *inputState) {
	// With fewer values than min_sample_size, the spec's small_sample can replace an operation by the field's first
	// value, or leave it without one.
	if in.count < int64(em.plan.Spec.MinSample) {
		for op := range em.readers {
			dst[op] = operationValue(em.plan, in, op)
		}
		return
	}
	for op, reader := range em.readers {
		v, ok := reader.value(in.accumulators[reader.slot])
		if !ok {
			v = nan
		}
		dst[op] = v
	}
}
