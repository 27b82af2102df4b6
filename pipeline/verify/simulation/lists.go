package simulation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the judge's own computation of the aggregates that are lists.

// listOutcome is a call of collect_list or collect_set.
type listOutcome struct {
	function, argument string
	limit              int
}

var listOutcomes = []listOutcome{
	{"collect_list", "2 * a", 2}, {"collect_list", "2 * a", 40}, {"collect_list", "g", 1}, {"collect_list", "g", 5},
	{"collect_set", "2 * a", 3}, {"collect_set", "2 * a", 20}, {"collect_set", "g", 2}, {"collect_set", "g", 5},
}

func (o listOutcome) text() string { return fmt.Sprintf("%s(%s, %d)", o.function, o.argument, o.limit) }

// listOf returns the list that an aggregate's text asks for. ok is false if it asks for none.
func listOf(text string) (o listOutcome, ok bool) {
	if !strings.HasPrefix(text, "collect_") {
		return o, false
	}
	return named(listOutcomes, func(o listOutcome) bool { return o.text() == text }), true
}

// valueOf returns the argument of a sample as a float64 or a string, or nil if it is missing.
func (o listOutcome) valueOf(s sample) any {
	if o.argument != "g" {
		if a := fieldA(s); a == a {
			return 2 * a
		}
		return nil
	}
	switch v := keys[s.e.g].value.(type) {
	case int64:
		return float64(v)
	case bool:
		if v {
			return 1.0
		}
		return 0.0
	default:
		return v
	}
}

// of returns the items of the list. The samples have to be in the order of their times.
func (o listOutcome) of(samples []sample) (items []any) {
	var numbers []float64
	var texts []string
	for _, s := range samples {
		switch v := o.valueOf(s).(type) {
		case float64:
			items = append(items, v)
			numbers = append(numbers, v)
		case string:
			items = append(items, v)
			texts = append(texts, v)
		}
	}
	if o.function == "collect_set" {
		items = slices.Concat(sortedSet(numbers), sortedSet(texts))
	}
	return items[:min(len(items), o.limit)]
}

func sortedSet[T float64 | string](values []T) (set []any) {
	slices.Sort(values)
	for _, v := range slices.Compact(values) {
		set = append(set, v)
	}
	return set
}

// compareLists compares the lists of a result with the samples of its group.
func (j *judge) compareLists(r *stream.Result, samples []sample) {
	for i, n := range j.s.spec.Aggregates {
		o, isList := listOf(n.Text)
		if !isList {
			continue
		}
		var got []any
		for _, item := range r.Items(i) {
			if item.Text != nil {
				got = append(got, string(item.Text))
			} else {
				got = append(got, item.Number)
			}
		}
		if want := o.of(samples); !slices.Equal(got, want) {
			j.violate("V2: %s: window %s, group %s has %s = %#v, should be %#v", r.Sink, j.w.clockTime(r.Start), r.Key, n.Text, got, want)
		}
	}
}
