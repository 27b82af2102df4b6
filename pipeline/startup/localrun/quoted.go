package localrun

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the fields of a sample whose numbers have become strings. Numeric strings among numbers are aggregated,
// so only those after the last real number are trouble.

// leastStrings is how many strings have to follow the last number, unless they are half of the field's values.
const leastStrings = 30

// typedValue is a value of a field that a row has at an event time, in ns.
type typedValue struct {
	time     int64
	isString bool
}

// becameStrings warns of the fields that end with a run of numeric strings in a topic.
func becameStrings(plan *planner.Plan, batches []stream.Batch) (found []finding.Finding) {
	quoted := map[string]map[string]bool{} // the paths that have had numeric strings, by topic
	for i := range batches {
		topic := batches[i].Partition.Topic
		for _, f := range batches[i].Quoted {
			if quoted[topic] == nil {
				quoted[topic] = map[string]bool{}
			}
			quoted[topic][f.Path] = true
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(quoted)) {
		byPath := valuesOf(plan, batches, topic, quoted[topic])
		for _, path := range slices.Sorted(maps.Keys(byPath)) {
			if !endsWithStrings(byPath[path]) {
				continue
			}
			f := finding.New(finding.FieldTypeChanged, "Field %s of topic %s changed from a number to a string in recent records, "+
				"so its statistics are null wherever a window and group has no real number.", path, topic).
				Do("Change the type back in the producer. If the change is intended, add its name to fields, where " +
					"\"*\" stands for the default selection.")
			f.Severity = finding.Warning
			found = append(found, f.On(topic).At(plan.Spec, plan.SourceSpec(topic).Path))
		}
	}
	return found
}

// valuesOf returns the values that some paths have in those rows of a topic which where accepts.
func valuesOf(plan *planner.Plan, batches []stream.Batch, topic string, paths map[string]bool) map[string][]typedValue {
	source, _ := plan.SourceOf(topic)
	deriver := plan.Sources[source].NewDeriver()
	byPath := map[string][]typedValue{}
	for i := range batches {
		b := &batches[i]
		if b.Partition.Topic != topic || len(b.Times) == 0 {
			continue
		}
		deriver.Derive(b)
		passes := deriver.Pass()
		for n, f := range slices.Concat(b.Fields, b.Quoted) {
			if !paths[f.Path] || f.Slot == planner.Absent || f.Elements != stream.NoElements {
				continue
			}
			for row, time := range b.Times {
				if !math.IsNaN(b.Numbers[f.Slot][row]) && (passes == nil || passes[row] == 1) {
					byPath[f.Path] = append(byPath[f.Path], typedValue{time: time, isString: n >= len(b.Fields)})
				}
			}
		}
	}
	return byPath
}

// endsWithStrings sorts values by time, and reports whether enough strings follow the last number.
func endsWithStrings(values []typedValue) bool {
	slices.SortStableFunc(values, func(a, b typedValue) int { return cmp.Compare(a.time, b.time) })
	for i, v := range slices.Backward(values) {
		if !v.isString {
			isLater := values[len(values)-1].time > v.time
			return isLater && len(values)-1-i >= min(leastStrings, max(len(values)/2, 2))
		}
	}
	return false
}
