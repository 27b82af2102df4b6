package simulation

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file has the judge's own computation of the arrays that a spec selects with [:] and [*]. It takes each position
// for a field by itself. For the records [1, 2], [] and [3, NaN, NaN]:
//
//	field   values       count       mean
//	u[:]    by position  [2, 1, 0]   [2, 2, NaN]
//	u[*]    1, 2, 3      3           2
//
// The judge gets these results from withArraysApart in arraycolumns.go, which describes their form.

// arrayNames are the arrays that records can have. Stored schedules have indexes into it.
var arrayNames = []string{"u", "v", "w"}

// arrayField is one way to aggregate one array.
type arrayField struct {
	array  string
	pooled bool // true for [*], and false for [:]
}

var arrayFields = []arrayField{{"u", false}, {"u", true}, {"v", false}, {"v", true}, {"w", false}, {"w", true}}

// String returns the item that lists the field in a spec.
func (f arrayField) String() string {
	if f.pooled {
		return f.array + "[*]"
	}
	return f.array + "[:]"
}

// isSelectedBy reports whether a source has the operations of the field. The only glob of the schedules is a single star.
func (f arrayField) isSelectedBy(src *spec.Source) bool {
	if slices.Contains(src.ExcludeFields, f.array) {
		return false
	}
	isListed := slices.Contains(src.Fields, f.String())
	matchesGlob := slices.Contains(src.Fields, arrayField{"*", f.pooled}.String())
	yieldsToPooled := !f.pooled && arrayField{f.array, true}.isSelectedBy(src)
	return isListed || matchesGlob && !yieldsToPooled
}

// array returns the elements that a record has in an array, with NaN for null. It returns nil if the array is absent.
func (e *entry) array(name string) []float64 {
	if e.arrays == nil {
		return nil
	}
	return e.arrays[slices.Index(arrayNames, name)]
}

// valuesIn returns the values that the samples of a source have at each position, or in a single list if the field is
// pooled. The samples have to be in the order of their times.
func (f arrayField) valuesIn(p *spec.Pipeline, source int, samples []sample) (positions [][]float64) {
	for _, s := range samples {
		if s.source != source {
			continue
		}
		for i, v := range s.e.array(f.array) {
			position := i
			if f.pooled {
				position = 0
			}
			if position == len(positions) {
				positions = append(positions, nil)
			}
			isExcluded := slices.Contains(p.Sources[source].ExcludeFields, fmt.Sprintf("%s[%d]", f.array, i))
			if v == v && !isExcluded {
				positions[position] = append(positions[position], v)
			}
		}
	}
	return positions
}

// arraysOf computes the operations of all arrays that the spec selects.
func (s *script) arraysOf(samples []sample) (all []stream.ArrayResult) {
	p := &s.spec
	for source := range p.Sources {
		for number, field := range arrayFields {
			if !field.isSelectedBy(&p.Sources[source]) {
				continue
			}
			positions := field.valuesIn(p, source, samples)
			for i, op := range p.Operations {
				var values []float64
				for _, atPosition := range positions {
					values = append(values, operation(p, op, atPosition))
				}
				isEmpty := values == nil || field.pooled && equal(values, []float64{operation(p, op, nil)})
				if !isEmpty {
					all = append(all, stream.ArrayResult{Source: source, Index: number*len(p.Operations) + i, Values: values})
				}
			}
		}
	}
	return all
}

// sameArray reports whether two results are of the same operation and field, and have the same values, bit for bit.
func sameArray(have, want stream.ArrayResult) bool {
	samePlace := have.Source == want.Source && have.Index == want.Index
	return samePlace && len(have.Values) == len(want.Values) && equal(have.Values, want.Values)
}

// compareArrays compares the arrays of a result with those that the samples of its group give.
func (j *judge) compareArrays(r *stream.Result, want []stream.ArrayResult) {
	if !slices.EqualFunc(r.Arrays, want, sameArray) {
		j.violate("V2: %s: window %s, group %s has the arrays %s, should be %s", r.Sink, j.w.clockTime(r.Start), r.Key,
			j.s.differing(r.Arrays, want), j.s.differing(want, r.Arrays))
	}
}

// compareRemainingArrays is compareArrays for a window that may lack values. Each of its results is either null or right.
func (j *judge) compareRemainingArrays(l *shardModel, r *stream.Result, samples []sample) {
	own := slices.DeleteFunc(slices.Clone(samples), func(s sample) bool { return s.group != joined(r.Group) })
	followedGroup{judge: j, l: l, samples: own}.sortSamples()
	remaining := slices.DeleteFunc(slices.Clone(r.Arrays), func(a stream.ArrayResult) bool {
		return arrayFields[a.Index/len(j.s.spec.Operations)].pooled && a.Values[0] != a.Values[0]
	})
	want := j.s.arraysOf(own)
	if wrong := j.s.differing(remaining, want); wrong != nil {
		j.violate("V2: %s: window %s, group %s has the arrays %s, should be null or among %s", r.Sink, j.w.clockTime(r.Start),
			r.Key, wrong, j.s.differing(want, remaining))
	}
	j.s.noteIf(arraysLackValues, len(remaining) > 0 && len(remaining) < len(want))
}

// differing describes those of some arrays that are not among the others.
func (s *script) differing(arrays, others []stream.ArrayResult) (texts []string) {
	operations := s.spec.Operations
	for _, a := range arrays {
		if slices.ContainsFunc(others, func(other stream.ArrayResult) bool { return sameArray(a, other) }) {
			continue
		}
		field := arrayFields[a.Index/len(operations)]
		texts = append(texts, fmt.Sprintf("%s(%v) of source %d = %v", operations[a.Index%len(operations)], field, a.Source, a.Values))
	}
	return texts
}

// pooledMeasures returns the measures that having and top can take of the arrays with [*] in the first source.
func pooledMeasures(p *spec.Pipeline) (all []measure) {
	for _, field := range arrayFields {
		if !field.pooled || !field.isSelectedBy(&p.Sources[0]) {
			continue
		}
		for _, op := range p.Operations {
			of := func(g followedGroup) float64 {
				return operation(&g.s.spec, op, slices.Concat(field.valuesIn(&g.s.spec, 0, g.samples)...))
			}
			all = append(all, measure{fmt.Sprintf("%s_%s_all", op, field.array), of, []float64{0, 1, 8, 100}})
		}
	}
	return all
}

const (
	arraysLackValues = "a result that has some of its arrays, and lacks others after a change of the spec"
	arraysReordered  = "a snapshot that is restored by a process with another order of arrays"
	noElements       = "a result whose records have no element in a selected array"
	lengthsDiffer    = "a result of arrays with different lengths"
	positionEmpty    = "a position without any value"
	foldedByRecords  = "an array with [:] that has accumulators, without exact quantiles"
	foldedQuantiles  = "an array with [:] that has accumulators, with exact quantiles"
	foldedPooled     = "an array with [*] that has accumulators"
)

// noteArrays counts the properties of the arrays in a result that has been compared.
func (s *script) noteArrays(samples []sample) {
	for source := range s.spec.Sources {
		for _, field := range arrayFields {
			if field.isSelectedBy(&s.spec.Sources[source]) {
				s.noteArray(field, source, samples)
			}
		}
	}
}

func (s *script) noteArray(field arrayField, source int, samples []sample) {
	// These are the limits of package windows.
	const maxRecords, maxQuantileRecords, maxPooledValues = 64, 128, 1024
	type stateID struct {
		partition int
		pane      int64
	}
	records := map[stateID]int{}
	elements := map[stateID]int{}
	lengths := map[int]bool{}
	for _, one := range samples {
		length := len(one.e.array(field.array))
		if one.source != source || length == 0 {
			continue
		}
		id := stateID{partition: one.from}
		if !s.hasSessions() {
			id.pane = s.pane(one.at)
		}
		records[id]++
		elements[id] += length
		lengths[length] = true
	}
	hasQuantiles := slices.Contains(s.spec.Operations, "median")
	for id, n := range records {
		s.noteIf(foldedByRecords, !field.pooled && !hasQuantiles && n > maxRecords)
		s.noteIf(foldedQuantiles, !field.pooled && hasQuantiles && n > maxQuantileRecords)
		s.noteIf(foldedPooled, field.pooled && elements[id] >= maxPooledValues)
	}
	s.noteIf(noElements, len(lengths) == 0)
	s.noteIf(lengthsDiffer, len(lengths) > 1)
	s.noteIf(positionEmpty, slices.ContainsFunc(field.valuesIn(&s.spec, source, samples), func(values []float64) bool { return values == nil }))
}
