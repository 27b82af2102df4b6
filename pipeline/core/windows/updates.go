package windows

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file makes the versions of results that updates topics get. Beside the final result of a window, such a topic
// can get partial ones while the window is open, and revised ones after late records. Each version has a digest, which
// is a hash of its content. A version is written again only if its digest has changed.
//
// A pane is a stretch of event time that no window boundary divides. Times are event times in ns.

// EmitOpen lists the partial results of the windows that end after from and have begun by until, and computes their
// values. The caller gets them from Results or AppendVersions. partitions has the open panes of one shard, which is the
// partitions that are aggregated together. None of their records may be later than until.
//
// A window that ends after until is computed as if it ended there. Otherwise a gauge would be held, and a rate be
// taken, over time that has not passed yet.
//
// Listing a window moves on e.Carry, the last sample of each series. The caller has to discard these changes.
func (s *Store) EmitOpen(partitions []*Panes, e Emission, from, until int64) {
	em := &s.emitter
	lastEnd := s.plan.LastEnd(s.plan.Pane(until)) // of the last window that contains until
	em.cutoffTime = until                         // Emit cuts the ends of windows short at this time
	first := len(em.results)
	s.Emit(partitions, e, from, lastEnd, noLimit)
	em.dropUnchecked(e, first)
	s.Compute(len(em.results))
	em.cutoffTime = math.MaxInt64

	// The values are computed, so the results get the real ends of their windows back. LastEnd gives the end of the
	// last window that contains a pane, which is the window that begins with it.
	results := em.results[first:]
	for i := range results {
		results[i].End = s.plan.LastEnd(results[i].Start)
	}
}

// dropUnchecked removes the partial results, from the index first on, to which having could not be applied because it
// reads a value that their window lacks (see inherited.go). They would be false alerts. The final results of such a window
// are all written, since there is no later chance for those that qualify.
func (em *emitter) dropUnchecked(e Emission, first int) {
	c := em.chooser
	if c == nil || c.having == nil {
		return
	}
	em.keepResults(first, func(origin *resultOrigin) bool { return !c.having.readsBlank(e, origin.blanks) })
}

// AppendVersions appends a version of each result in Results()[first:] to dst. A version has the updates topic as its
// sink, the given status, and a digest. It shares the memory of its values with the result. All results that have no
// values yet are computed first.
func (s *Store) AppendVersions(dst []stream.Result, first int, status stream.Status) []stream.Result {
	em := &s.emitter
	s.Compute(len(em.results))
	d := digester{seed: uint64(s.plan.Encoding()), emptyValues: em.emptyValues}
	var sink, updatesTopic string // of the previous result, which usually has the same ones
	for i := first; i < len(em.results); i++ {
		r := em.results[i]
		if r.Sink != sink {
			sink = r.Sink
			updatesTopic = s.plan.Spec.Updates.TopicOf(r.Sink)
		}
		r.Sink = updatesTopic
		r.Status = status
		r.Rewrite = stream.Unlabelled // The label is about the sink.
		r.Digest = d.ofWindow(&r) + d.ofFields(em, &r, em.origins[i].fields) + d.ofAggregates(em, &r)
		r.Digest += r.Warnings.Digest()
		dst = append(dst, r)
	}
	return dst
}

// digester computes the parts of the digest of a result. The digest is stored in a header of the result's record. So if
// the way it is computed ever changes, the next revision run writes results once more that have not changed.
//
// Equal results must have the same digest in all processes. But each process lists the fields of plain JSON in the
// order in which it meets them, and may know fields that another does not. So the digest is a sum of hashes of names
// and values, and leaves out the values that an absent field would have too.
type digester struct {
	// seed is a hash of the settings that change the record of a result, beside its names and values.
	seed uint64
	// emptyValues has, for each operation, what it gives for a field without values.
	emptyValues []float64
}

// ofWindow hashes the seed, and the key, the window and the number of records of a result.
func (d digester) ofWindow(r *stream.Result) uint64 {
	h := mixText(d.seed, r.Key)
	h = mix(h, uint64(r.Start))
	h = mix(h, uint64(r.End))
	return mix(h, uint64(r.Count))
}

// ofFields hashes the operations of a result's fields. fields lists these fields by source. r.Fields has a list for
// each source too, with all operations of one field after the other.
func (d digester) ofFields(em *emitter, r *stream.Result, fields [][]stream.Field) uint64 {
	operations := len(d.emptyValues)
	var sum uint64
	for source, values := range r.Fields {
		for i := 0; i < len(values); i += operations {
			fieldHash := mixText(0, fields[source][i/operations].Name)
			for op, emptyValue := range d.emptyValues {
				if bits := canonicalBits(values[i+op]); bits != canonicalBits(emptyValue) {
					sum += mix(mixText(fieldHash, em.plan.Operations[op].Name), bits)
				}
			}
		}
	}
	for _, a := range r.Arrays {
		if a.TooLarge { // It is null, like one that is absent.
			continue
		}
		h := mixText(mixText(0, fields[a.Source][a.Index/operations].Name), em.plan.Operations[a.Index%operations].Name)
		for _, v := range a.Values {
			h = mix(h, canonicalBits(v))
		}
		sum += h
	}
	return sum
}

// ofAggregates hashes the names and the values of a result's aggregates, each of which is a string, a number or a list.
func (digester) ofAggregates(em *emitter, r *stream.Result) uint64 {
	var sum uint64
	for i, aggregate := range em.plan.Spec.Aggregates {
		nameHash := mixText(0, aggregate.Name)
		number, text := r.Aggregate(i)
		if text != nil {
			sum += mixText(nameHash, text)
		} else {
			sum += mixItems(mix(nameHash, canonicalBits(number)), r.Items(i))
		}
	}
	return sum
}

// canonicalBits returns the bits of a number. All NaNs give the same bits, because all stand for a missing value.
func canonicalBits(v float64) uint64 {
	if missing(v) {
		v = nan
	}
	return math.Float64bits(v)
}

// mixText adds the bytes of a text to the hash h, as FNV-1a does, and then its length.
func mixText[T string | []byte](h uint64, text T) uint64 {
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * 0x100000001b3
	}
	return mix(h, uint64(len(text)))
}

// mix adds a word to the hash h, with the finalizer of SplitMix64.
func mix(h, word uint64) uint64 {
	h = (h + 0x9e3779b97f4a7c15) ^ word
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}
