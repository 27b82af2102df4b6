package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file selects the arrays of a source: those of the items of fields that end in [:] or [*]. The rest of such an
// item is an ordinary name, path or glob, which is matched with the path of the array. With
//
//	fields: ["*[:]", "accel*[*]", "accel_z[:]"]
//
// the array force has a result for each position, accel_x has one for all elements together, and accel_z has both.

// HasArrays reports whether the setting fields of a source has an item with [:] or [*].
func (s *Source) HasArrays() bool { return len(s.arrays) > 0 }

// splitArrays divides the items of fields into those that select single values, and those that select arrays.
func splitArrays(all []selector) (values, arrays []selector) {
	for _, sel := range all {
		if sel.elements == stream.NoElements {
			values = append(values, sel)
		} else {
			arrays = append(arrays, sel)
		}
	}
	return values, arrays
}

// seriesOperation returns the name of the first operation that follows a counter or a gauge, or "".
func (p *Plan) seriesOperation() string {
	for _, fn := range p.Operations {
		if fn.Kind.Carried() {
			return fn.Name
		}
	}
	return ""
}

// checkArrays refuses arrays in a plan whose operations follow series, since the series state has one sample of a field.
func (p *Plan) checkArrays(s *Source) (errs spec.Errors) {
	op := p.seriesOperation()
	last := -1
	for _, sel := range s.arrays {
		if sel.item == last { // A range has written the item out.
			continue
		}
		last = sel.item
		at := fmt.Sprintf("%s.fields[%d]", s.Spec.Path, sel.item)
		item := s.Spec.Fields[sel.item]
		array, _ := stream.CutElements(item)
		switch {
		case op != "":
			why := fmt.Sprintf("%s selects whole arrays, but %s follows a single counter or gauge, so it needs a range", item, op)
			errs = append(errs, p.refuseItem(s.Spec.Path+".fields", s.Spec.Fields, sel.item, wrongItem{why, array + stream.ExampleRange, firstElements}, false))
		case derives(s.Spec, array):
			errs = append(errs, p.Spec.Errorf(at, "the derived field %s is a single value, so it has no elements to select", array))
		}
	}
	return errs
}

// arrayCandidates returns the arrays of a schema that one item of fields selects, unless their names collide.
func (p *Plan) arrayCandidates(s *Source, sel selector, schema Numbers) (fields []stream.Field, err error) {
	if !sel.glob {
		f, found := schema.Number(sel.text + stream.Every)
		if !found || s.excludes(sel.text) {
			return nil, nil
		}
		return []stream.Field{s.arrayField(f, sel.text, sel.elements)}, nil
	}
	found, err := s.expandArrays(sel, schema)
	for _, f := range found {
		array := strings.TrimSuffix(f.Path, stream.Every)
		if p.globsTakeArray(s, array, strings.Contains(array, "."), sel.elements) {
			fields = append(fields, s.arrayField(f, array, sel.elements))
		}
	}
	return fields, err
}

// expandArrays returns the elements of the arrays of a schema that a glob matches, with paths such as wave[*].
func (s *Source) expandArrays(sel selector, schema Numbers) ([]stream.Field, error) {
	wide, ok := schema.(Expander)
	if !ok {
		return nil, nil
	}
	return wide.ExpandWith(sel.text+stream.Every, s.Spec.Booleans)
}

// arrayField returns the field for the array at a path, under its name outside the source. described has its Doc and Units.
func (s *Source) arrayField(described stream.Field, array string, e stream.Elementwise) stream.Field {
	described.Path = array
	return s.rename(stream.OfElements(described, e))
}

// globsTakeArray reports whether a glob selects the array at a path in the way e. inner is as in Opens.
func (p *Plan) globsTakeArray(s *Source, array string, inner bool, e stream.Elementwise) bool {
	isSelected := func(e stream.Elementwise) bool {
		return slices.ContainsFunc(s.arrays, func(sel selector) bool { return sel.elements == e && sel.takesAt(array, inner) })
	}
	if !isSelected(e) {
		return false
	}
	if e == stream.EachElement && (isSelected(stream.AllElements) || s.listsArray(array, stream.AllElements)) {
		return false // The user has declared that its elements are samples of one quantity.
	}
	_, isDerived := s.find(array)
	name := s.arrayField(stream.Field{}, array, e).Name
	return !isDerived && !s.excludesWithin(array) && !s.used(array) && !p.aggregatedAs(name)
}

// takesAt reports whether a glob matches a path into objects if inner is set, and otherwise a key that may have dots.
func (sel selector) takesAt(path string, inner bool) bool {
	if !inner {
		return sel.matches(path)
	}
	takes, _ := sel.reaches(path)
	return takes
}

// listsArray reports whether the spec names an array without a pattern, to be aggregated in the way e.
func (s *Source) listsArray(array string, e stream.Elementwise) bool {
	return slices.ContainsFunc(s.arrays, func(sel selector) bool { return !sel.glob && sel.elements == e && sel.text == array })
}

// ListedArrays returns the fields of the arrays that a source names without a pattern.
func (p *Plan) ListedArrays(source int) (fields []stream.Field) {
	s := p.Sources[source]
	for _, sel := range s.arrays {
		if !sel.glob && !s.excludes(sel.text) {
			fields = append(fields, s.arrayField(stream.Field{}, sel.text, sel.elements))
		}
	}
	return fields
}

// MustBeNumbers returns the paths that a schema must not have with another type than a number: those of Plan.Listed,
// and those of ListedArrays, which end in [:] or [*] and stand for the elements.
func (p *Plan) MustBeNumbers(source int) []string {
	paths := p.Listed(source)
	for _, f := range p.ListedArrays(source) {
		paths = append(paths, f.Path)
	}
	return paths
}

// OpensArray is Opens for an array in plain JSON. It reports whether the array has operations in the way e, although the
// spec does not list it. A listed array has its column from the start, so it never joins.
func (p *Plan) OpensArray(source int, at string, inner bool, e stream.Elementwise) bool {
	s := p.Sources[source]
	if len(p.Operations) == 0 || !stream.CanJoin(at) {
		return false
	}
	return p.globsTakeArray(s, at, inner, e) && !s.listsArray(at, e)
}

// JoiningArrays returns the fields that join when a record of plain JSON has an array at a path. The key a.b and the
// member b of the object a share their fields, and the decoder asks OpensArray which of the two counts.
func (p *Plan) JoiningArrays(source int, at string) (fields []stream.Field) {
	for _, e := range stream.Elementwises {
		if p.OpensArray(source, at, false, e) || p.OpensArray(source, at, true, e) {
			fields = append(fields, p.Sources[source].arrayField(stream.Field{}, at, e))
		}
	}
	return fields
}

// mayTakeArray is mayTake for a field with Elements. It covers listed arrays too, and any spelling of a path in plain JSON.
func (p *Plan) mayTakeArray(s *Source, f stream.Field) bool {
	array := f.ArrayPath()
	if s.listsArray(array, f.Elements) {
		return !s.excludes(array)
	}
	return p.globsTakeArray(s, array, false, f.Elements) || p.globsTakeArray(s, array, true, f.Elements)
}

var lastIndex = regexp.MustCompile(`\[([0-9]+)\]$`)

// ExcludedElements returns the positions of an array that exclude_fields names, in ascending order.
func (s *Source) ExcludedElements(array string) (positions []int) {
	for _, sel := range s.leave {
		index := lastIndex.FindStringSubmatch(sel.text)
		if index == nil {
			continue
		}
		path := array + index[0]
		position, err := strconv.Atoi(index[1])
		if err == nil && sel.takes(path) {
			positions = append(positions, position)
		}
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}
