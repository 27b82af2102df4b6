package records

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file has what lists and the results of [:] need when results are encoded.

// reportLargeLists reports the lists of a result that have no value because they are too large. Each is reported once
// for each sink in a commit.
func (s *Serde) reportLargeLists(o *Outgoing, r *stream.Result) {
	for i, list := range r.Lists {
		large := largeList{r.Sink, i}
		if !list.TooLarge || slices.Contains(o.largeLists, large) {
			continue
		}
		o.largeLists = append(o.largeLists, large)
		name := s.plan.Spec.Aggregates[i].Name
		f := finding.Problem(finding.ListTooLarge, "In topic %s, the list %s does not fit in the %s bytes that the lists of "+
			"one result may take, so it is written as null, and its result carries the warning values-missing. The result "+
			"has the key %.200s, and its window starts at %s.", r.Sink, name, words.Number(stream.MaxListBytes), r.Key, momentOf(r.Start)).
			Do("Lower the limit of the list, or collect shorter strings. Then use the backfill command with --overwrite to "+
				"write the affected results again.").
			With("sink", r.Sink, "field", name)
		s.Problems.Observe(f.At(s.plan.Spec, "aggregates."+name).On(r.Sink).In("field " + name))
	}
}

// reportLargeArrays reports the arrays that a result leaves out because it is too large, once for each sink in a commit.
func (s *Serde) reportLargeArrays(o *Outgoing, r *stream.Result) {
	large := largeList{r.Sink, anyArray}
	first := slices.IndexFunc(r.Arrays, func(a stream.ArrayResult) bool { return a.TooLarge })
	if first < 0 || slices.Contains(o.largeLists, large) {
		return
	}
	o.largeLists = append(o.largeLists, large)
	a := r.Arrays[first]
	sh := s.sinkShard(r.Sink)
	s.mu.Lock()
	array := sh.layouts[a.Source].Fields[a.Index/len(s.plan.Operations)].ArrayPath()
	s.mu.Unlock()
	f := finding.Problem(finding.ListTooLarge, "In topic %s, a result does not fit in the %s bytes that its values may take, "+
		"so its longest arrays, such as those of %s, are written as null, and it carries the warning values-missing. The result "+
		"has the key %.200s, and its window starts at %s.", r.Sink, words.Number(stream.MaxListBytes), array, r.Key, momentOf(r.Start)).
		Do("Divide the operations or the arrays among several pipelines, or use an Avro sink, which needs the least room. Then use "+
			"the backfill command with --overwrite to write the affected results again.").
		With("sink", r.Sink, "field", array)
	s.Problems.Observe(f.At(s.plan.Spec, s.plan.Spec.Sources[a.Source].Path+".fields").On(r.Sink).In("field " + array))
}

// anyArray is the index in a largeList that stands for the results of [:].
const anyArray = -1

// largeList is a list that has been reported, by its sink and its index among the aggregates.
type largeList struct {
	sink      string
	aggregate int
}

// keepItemTypes adds to a list the types that its items have in the registered schema.
func keepItemTypes(a *stream.Aggregate, registered *format.Schema) {
	for _, field := range registered.Root().Fields {
		for _, branch := range field.Type.Branches {
			if field.Name != a.Name || branch.Kind != format.KindArray {
				continue
			}
			for _, item := range append([]*format.Type{branch.Item}, branch.Item.Branches...) {
				a.Strings = a.Strings || item.Kind == format.KindString
				a.Numbers = a.Numbers || item.Kind == format.KindDouble || item.Kind == format.KindLong
			}
		}
	}
}
