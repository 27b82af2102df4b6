package page

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the results of [:] and reads their elements. In Avro and JSON, such a result is an array, as in
// mean_wave_each. Line protocol has the fields mean_wave_each_0 and so on, which the page shows as one array too.

// columnsOf returns the merged record of a series, in which each array has one column.
func (s *standing) columnsOf(series []results.Record) *results.Record {
	all := merged(series)
	if !s.writesElements() {
		return all
	}
	joined := *all
	joined.Names = nil
	joined.Values = nil
	isArray := map[string]bool{}
	for i, name := range all.Names {
		column, _, isElement := arrayfield.CutPosition(name)
		if _, known := isArray[column]; isElement && !known {
			isArray[column] = s.isResultOfEach(column)
			if isArray[column] {
				joined.Names = append(joined.Names, column)
				joined.Values = append(joined.Values, json.RawMessage("[]"))
			}
		}
		if !isElement || !isArray[column] {
			joined.Names = append(joined.Names, name)
			joined.Values = append(joined.Values, all.Values[i])
		}
	}
	joined.Units = make([]string, len(joined.Names)) // Line protocol has none.
	return &joined
}

// writesElements reports whether the results can have a field for each element of an array.
func (s *standing) writesElements() bool {
	selectsEach := func(source spec.Source) bool { return arrayfield.Selects(source.Fields, arrayfield.Each) }
	return s.Plan.Spec.Sink.Format == spec.FormatInflux && slices.ContainsFunc(s.Plan.Spec.Sources, selectsEach)
}

// isResultOfEach reports whether a column is named like an operation of an array that [:] selects.
func (s *standing) isResultOfEach(column string) bool {
	probe := results.Record{Names: []string{results.Time, results.WindowSize, results.Count, column}, Units: make([]string, 4)}
	found := probe.Measures(&s.Plan.Spec)
	if len(found) != 1 || found[0].Operation == "" {
		return false
	}
	_, isEach := arrayfield.CutName(found[0].Name)
	return isEach
}

// isArray reports whether a measure of a merged record is of [:]. No other operation has a nested value.
func isArray(columns *results.Record, m results.Measure) bool {
	i := slices.Index(columns.Names, m.Mid)
	if i < 0 || m.Operation == "" {
		return false
	}
	_, isNested := columns.Values[i].(json.RawMessage)
	return isNested
}

// withOperation returns the measure of an array for one of its operations. It keeps the operation of m if the array
// lacks that one. Its band is that of the elements.
func (s *standing) withOperation(columns *results.Record, m results.Measure, operation string) results.Measure {
	only := s.Plan.Spec
	only.Operations = []string{m.Operation}
	if slices.Contains(m.Others, operation) {
		only.Operations = []string{operation}
	}
	all := columns.Measures(&only)
	one := all[slices.IndexFunc(all, func(other results.Measure) bool { return other.Name == m.Name && other.Operation != "" })]
	one.Others = m.Others
	one.Low = one.Mid
	one.High = one.Mid
	return one
}

// elementsOf returns the array that a result has in a column, or in a field for each position, with NaN for an element
// without a value.
func elementsOf(r *results.Record, column string) (elements []float64) {
	if whole := arrayfield.InColumn(r.Names, r.Values, column); whole != nil {
		return whole
	}
	prefix := column + "_"
	for i, name := range r.Names {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		if of, position, ok := arrayfield.CutPosition(name); ok && of == column {
			for len(elements) <= position {
				elements = append(elements, math.NaN())
			}
			one := results.Record{Names: r.Names[i : i+1], Values: r.Values[i : i+1]} // Number searches all names.
			elements[position] = one.Number(name)
		}
	}
	return elements
}

// arrayPoints is points for an array. The band of a window reaches from its lowest to its highest element, and its line
// is their mean.
func arrayPoints(found []results.Record, m results.Measure, n int) []point {
	return lastPoints(found, n, func(w *point, r *results.Record) {
		w.elements = elementsOf(r, m.Mid)
		if lowest, highest, _ := survey(w.elements); lowest >= 0 {
			w.low = w.elements[lowest]
			w.high = w.elements[highest]
			w.mid = meanOf(w.elements)
		}
		if len(w.elements) > 0 {
			w.text = many(len(w.elements), "element")
		}
	})
}

// survey returns the positions of the lowest and the highest element, which are -1 if none has a value.
func survey(elements []float64) (lowest, highest, missing int) {
	lowest = -1
	highest = -1
	for i, x := range elements {
		if math.IsNaN(x) {
			missing++
			continue
		}
		if lowest < 0 || x < elements[lowest] {
			lowest = i
		}
		if highest < 0 || x > elements[highest] {
			highest = i
		}
	}
	return lowest, highest, missing
}

// meanOf returns the mean of the elements that a plot can have, or NaN if there are none.
func meanOf(elements []float64) float64 {
	var sum, count float64
	for _, x := range elements {
		if math.Abs(x) < drawable {
			sum += x
			count++
		}
	}
	return sum / count
}

// describeElements adds to the text of each window what a reader cannot take from a heat map exactly.
func describeElements(all []point) {
	for i := range all {
		w := &all[i]
		lowest, highest, missing := survey(w.elements)
		if missing > 0 {
			w.text += ", " + words.Number(missing) + " missing"
		}
		if lowest != highest {
			w.text += fmt.Sprintf(", lowest at [%d], highest at [%d]", lowest, highest)
		}
	}
}
