package windows

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file computes the versions of results that updates topics get.

// EmitOpen lists the results so far of the windows that end after from and have begun by until, with their values.
// No record may be later than until, and a window that ends after it is computed as if it ended there. The caller
// has to discard what this sets in the carry.
func (cs *Store) EmitOpen(of []*Panes, e Emission, from, until int64) {
	c := &cs.emitter
	c.cutoffTime = until
	results, _, _ := cs.Emit(of, e, from, cs.plan.LastEnd(cs.plan.Pane(until)), math.MaxInt)
	cs.Compute(len(c.results))
	c.cutoffTime = math.MaxInt64
	for i := range results {
		results[i].End = cs.plan.LastEnd(results[i].Start)
	}
}

// AppendVersions appends the Results from the first'th on as their updates topics get them. They share their values.
func (cs *Store) AppendVersions(dst []stream.Result, first int, status stream.Status) []stream.Result {
	c := &cs.emitter
	cs.Compute(len(c.results))
	d := digester{seed: uint64(cs.plan.Encoding()), empty: cs.plan.Empty()}
	var sink, topic string
	for i := first; i < len(c.results); i++ {
		r := c.results[i]
		if r.Sink != sink {
			sink, topic = r.Sink, cs.plan.Spec.Updates.TopicOf(r.Sink)
		}
		r.Sink, r.Status = topic, status
		r.Digest = d.ofWindow(&r) + d.ofFields(c, &r, c.origins[i].fields) + d.ofAggregates(c, &r)
		dst = append(dst, r)
	}
	return dst
}

// digester hashes results. Headers store the digest, so a change makes the next revision write equal results once.
//
// Each process lists the fields of plain JSON as it meets them. So the digest is a sum over names and values,
// without the values that an absent field has.
type digester struct {
	seed  uint64
	empty []float64 // by operation
}

func (d digester) ofWindow(r *stream.Result) uint64 {
	return mix(mix(mix(mixText(d.seed, r.Key), uint64(r.Start)), uint64(r.End)), uint64(r.Count))
}

func (d digester) ofFields(c *emitter, r *stream.Result, fields [][]stream.Field) (sum uint64) {
	for source, values := range r.Fields {
		for i := 0; i < len(values); i += len(d.empty) {
			field := mixText(0, fields[source][i/len(d.empty)].Name)
			for op, none := range d.empty {
				if v := bitsOf(values[i+op]); v != bitsOf(none) {
					sum += mix(mixText(field, c.plan.Operations[op].Name), v)
				}
			}
		}
	}
	return sum
}

func (digester) ofAggregates(c *emitter, r *stream.Result) (sum uint64) {
	for i, a := range c.plan.Spec.Aggregates {
		if v, text := r.Aggregate(i); text != nil {
			sum += mixText(mixText(0, a.Name), text)
		} else {
			sum += mix(mixText(0, a.Name), bitsOf(v))
		}
	}
	return sum
}

// bitsOf returns the same bits for every NaN.
func bitsOf(v float64) uint64 {
	if missing(v) {
		v = nan
	}
	return math.Float64bits(v)
}

// mixText adds a text to a hash, as FNV-1a does.
func mixText[T string | []byte](h uint64, text T) uint64 {
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * 0x100000001b3
	}
	return mix(h, uint64(len(text)))
}

// mix adds a word to a hash, with the finalizer of SplitMix64.
func mix(h, word uint64) uint64 {
	h = (h + 0x9e3779b97f4a7c15) ^ word
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}
