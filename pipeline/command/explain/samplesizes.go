package explain

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the fields and elements to which small_sample applies, since their results cannot be recomputed from
// the rows without that rule.

// sampleSizes counts, for each group, the values of each field of operations.
type sampleSizes map[owner]map[string]*sampleSize

// sampleSize counts the values of one field. With [:], each position has its own number instead of a total.
type sampleSize struct {
	total      int
	byPosition []int
}

// sampleOwner returns the key in sampleSizes for the group of a row or a result.
func (e *explainer) sampleOwner(sink string, group []stream.GroupValue) owner {
	o := e.ownerOf(sink, group)
	if e.kind == spec.KindSpans {
		o.key += string(stream.GroupKey(group[len(group)-len(e.plan.Groups):]))
	}
	return o
}

// add counts the values of a row. inputs has the numbers of its batch.
func (sizes sampleSizes) add(o owner, b *batch, inputs [][]float64, row int) {
	if sizes[o] == nil {
		sizes[o] = map[string]*sampleSize{}
	}
	fields := slices.Clip(b.Fields)
	for _, f := range b.Quoted {
		if !slices.ContainsFunc(b.Fields, func(other stream.Field) bool { return other.Path == f.Path }) {
			fields = append(fields, f)
		}
	}
	for _, f := range fields {
		size := sizes[o][f.Name]
		if size == nil {
			size = &sampleSize{}
			sizes[o][f.Name] = size
		}
		if f.Elements != stream.NoElements {
			size.addElements(stream.ElementNumbers(nil, b.Texts[f.Slot][row]), f.Elements)
		} else if numbers := inputs[f.Input]; numbers != nil && !math.IsNaN(numbers[row]) {
			size.total++
		}
	}
}

func (size *sampleSize) addElements(elements []float64, way stream.Elementwise) {
	for i, element := range elements {
		if way == stream.EachElement && i == len(size.byPosition) {
			size.byPosition = append(size.byPosition, 0)
		}
		switch {
		case math.IsNaN(element):
		case way == stream.EachElement:
			size.byPosition[i]++
		default:
			size.total++
		}
	}
}

// smallSamples names the fields and elements of a result that have values, but fewer than min_sample_size.
func (c *comparer) smallSamples(r *stream.Result) (names []string) {
	isSmall := func(values int) bool { return values > 0 && values < c.plan.Spec.MinSample }
	sizes := c.samples[c.sampleOwner(r.Sink, r.Group)]
	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		if isSmall(sizes[name].total) {
			names = append(names, name)
		}
		for i, values := range sizes[name].byPosition {
			if isSmall(values) {
				names = append(names, fmt.Sprintf("%s[%d]", name, i))
			}
		}
	}
	return names
}
