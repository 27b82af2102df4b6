package records

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file finds the types of aggregates in the Avro schema of a sink. last(x) is a number or a
// string, as x is. Writer schemas say that beforehand; plain JSON does not. So the schema also grows
// by the results that are about to be written.

// learnTypes notes the types that the aggregates have in results of one sink. Results that lack their
// values have no strings that the plan does not know of: see windows.Store.Emit.
func (s *Serde) learnTypes(sh *shard, results []stream.Result) {
	if s.untyped == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, i := range s.untyped {
		if sh.types == nil {
			sh.types = make([]stream.Aggregate, len(s.plan.Spec.Aggregates))
		}
		types := sh.types[i]
		for j := range results {
			v, text := results[j].Aggregate(i)
			types.Strings = types.Strings || text != nil
			types.Numbers = types.Numbers || v == v || results[j].Aggregates == nil
			for _, item := range results[j].Items(i) {
				types.Strings = types.Strings || item.Text != nil
				types.Numbers = types.Numbers || item.Text == nil
			}
		}
		if types != sh.types[i] {
			sh.types[i] = types
			sh.grew()
		}
	}
}

// addTypes adds to aggregates the types that their results have had.
func (sh *shard) addTypes(aggregates []stream.Aggregate) {
	for i, had := range sh.types {
		a := &aggregates[i]
		a.Strings, a.Numbers = a.Strings || had.Strings, a.Numbers || had.Numbers
	}
}

// keepTypes adds to aggregates the types that they have in the registered schema.
func keepTypes(aggregates []stream.Aggregate, registered *format.Schema) {
	for i := range aggregates {
		a := &aggregates[i]
		if a.List {
			keepItemTypes(a, registered)
			continue
		}
		if info, ok, err := registered.Field(a.Name); ok && err == nil {
			a.Strings = a.Strings || slices.Contains(info.KeyTypes, stream.KeyText)
			a.Numbers = a.Numbers || slices.Contains(info.KeyTypes, stream.KeyNumber)
		}
	}
}
