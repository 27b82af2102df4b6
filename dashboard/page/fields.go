package page

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the fields that a series offers. Topics differ, so only the series' own results can tell.

// merged returns a record with every column of some results, beginning with those of the newest. Each column has its
// newest value that is not null. The newest result alone is not enough, because schemas change, and line protocol leaves
// out the fields that have no value.
func merged(series []results.Record) *results.Record {
	all := series[len(series)-1]
	all.Names = nil
	all.Units = nil
	all.Values = nil
	places := map[string]int{}
	for _, r := range slices.Backward(series) {
		for i, name := range r.Names {
			at := i // Most results have the same columns.
			if i >= len(all.Names) || all.Names[i] != name {
				if _, known := places[name]; !known {
					places[name] = len(all.Names)
					all.Names = append(all.Names, name)
					all.Units = append(all.Units, r.Units[i])
					all.Values = append(all.Values, nil)
				}
				at = places[name]
			}
			if isNull(all.Values[at]) {
				all.Values[at] = r.Values[i]
			}
		}
	}
	return &all
}

func isNull(value any) bool {
	number, isNumber := value.(float64)
	return value == nil || isNumber && math.IsNaN(number)
}

// hasValue reports whether a merged record has anything to plot for a measure.
func hasValue(r *results.Record, m results.Measure) bool {
	return !math.IsNaN(r.Number(m.Mid)) || !math.IsNaN(r.Number(m.Low)) || textOf(r, m.Mid) != ""
}

// measuresOf returns what can be plotted of the series of a merged record. Without any field, that is its count.
func (s *standing) measuresOf(r *results.Record) []results.Measure {
	all := r.Measures(&s.Plan.Spec)
	if slices.Contains(s.Plan.Spec.GroupBy, "$topic") {
		// In a shared sink, the results of each topic also have the columns of the other topics, without values.
		all = slices.DeleteFunc(all, func(m results.Measure) bool { return m.Operation != "" && !hasValue(r, m) })
	}
	if s.Plan.Spec.Sink.Format == spec.FormatInflux {
		// There is no schema, so the order of the columns depends on which had values in the newest window.
		slices.SortFunc(all, func(a, b results.Measure) int {
			return results.Series{Key: a.Name}.Compare(results.Series{Key: b.Name})
		})
	}
	if len(all) == 0 {
		return []results.Measure{{Name: results.Count, Mid: results.Count}}
	}
	return all
}

// measureFor returns the measure with a name. If the series has no such measure, it returns the first that is worth a plot.
func (s *standing) measureFor(name string, all []results.Measure, r *results.Record) results.Measure {
	i := slices.IndexFunc(all, func(m results.Measure) bool { return m.Name == name })
	if i < 0 { // A field that names the group is the same in all of its windows, and their bounds are the time axis.
		dull := append([]string{"window_start", "window_end"}, s.Plan.Spec.GroupBy...)
		worthy := slices.DeleteFunc(slices.Clone(all), func(m results.Measure) bool { return slices.Contains(dull, m.Name) })
		if len(worthy) > 0 {
			all = worthy
		}
		i = slices.IndexFunc(all, func(m results.Measure) bool { return hasValue(r, m) })
	}
	return all[max(i, 0)]
}
