package records

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
)

// This file compares records of plain JSON with the names in a spec.

// Sample is an object of plain JSON that is used like a schema.
type Sample struct {
	body   []byte
	within string // where names begin
	masked bool   // Describe gives only the kind of a value
}

// Masked returns the sample with descriptions that show none of its values.
func (s Sample) Masked() planner.Schema {
	s.masked = true
	return s
}

// mask returns what stands for a value in JSON. A string keeps its quotes, because advice may use it in an expression.
func mask(value string) string {
	switch {
	case strings.HasPrefix(value, `"`):
		return `"..."`
	case value == "true" || value == "false":
		return "a boolean"
	}
	return "a number"
}

// leaves are not kept, since there may be samples of thousands of partitions.
func (s Sample) leaves() []stream.Leaf { return plainjson.Leaves(s.body, s.within) }

// mostOffered limits the paths in a message.
const mostOffered = 10

// SampleOf returns the first of SamplesOf. The error says that there is none, because the record has no
// object at the path within.
func SampleOf(value []byte, within string) (s Sample, ok bool, err error) {
	all, err := SamplesOf(value, within)
	if len(all) == 0 {
		return s, false, err
	}
	return all[0], true, nil
}

// SamplesOf returns a sample for each shape that the rows in a record's value have, if that is
// plain JSON. The error says that one of its objects has nothing at the path within.
func SamplesOf(value []byte, within string) (all []Sample, err error) {
	body, _ := plainjson.Body(value) // after an error the body is empty, and cannot be read
	record, inner := readerOf("", absent, stream.Key), readerOf(within, absent, stream.Key)
	shapes, objects := map[string]bool{}, someRows(body, within)
	for _, object := range objects {
		if _, wrong := record(object); wrong != nil {
			continue
		}
		if _, wrong := inner(object); wrong != nil {
			if !errors.Is(wrong, format.ErrNothing) {
				err = wrong
			}
			continue
		}
		s, shape := Sample{body: object, within: within}, ""
		if len(objects) > 1 {
			shape = fmt.Sprint(s.leaves())
		}
		if !shapes[shape] && len(all) < mostShapes {
			all, shapes[shape] = append(all, s), true
		}
	}
	return all, err
}

// someRows returns an object of each shape in a body. One that has several rows is returned for some of them, each
// time without the others.
func someRows(body []byte, within string) (rows [][]byte) {
	d, _ := plainjson.NewDecoder(format.Request{Within: within}) // only columns can be wrong
	var shapes plainjson.Shapes
	for _, object := range (plainjson.Records{}).Show(body) {
		if !shapes.IsNew(object) {
			continue
		}
		n, err := d.Split(object)
		if err != nil {
			rows = append(rows, object)
		}
		some := min(n, max(mostShapes-len(rows), 1), max(sampleBytes/(len(object)+1), 2))
		for i := range some {
			rows = append(rows, d.Only(object, []int{i * (n - 1) / max(some-1, 1)}))
		}
	}
	return rows
}

// sampleBytes limits the work for the rows of one object, which is read again for each.
const sampleBytes = 256 << 10

// mostShapes limits the samples of one record.
const mostShapes = 100

// absent is a path that no record has: an error in reading it is an error of the record.
const absent = "\x00"

// ObjectsOf returns what within could be for a record's value: the paths of the objects that have
// numbers, and of the arrays of such objects.
func ObjectsOf(value []byte) []string {
	s, _, _ := SampleOf(value, "")
	return s.paths(func(l stream.Leaf) string {
		if l.Kind != stream.LeafPlain && l.Kind != stream.LeafQuoted {
			return ""
		}
		return l.Within()
	})
}

// paths returns the first few paths that a function gives for leaves, each once. It gives "" for none.
func (s Sample) paths(of func(stream.Leaf) string) (paths []string) {
	for _, l := range s.leaves() {
		if path := of(l); path != "" && len(paths) < mostOffered && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// Describe implements planner.Schema. It returns the value itself instead of a type.
func (s Sample) Describe(path string, form stream.Form) (value string, fits, ok bool) {
	key, err := readerOf(s.within, path, stream.Key)(s.body)
	if stream.HasEvery(path) {
		if err != nil && s.masked {
			return "field " + strings.TrimSuffix(path, stream.Every) + " is not an array of single values", false, true
		}
		if err != nil {
			return err.Error(), false, true
		}
		key = firstElement(key)
	}
	if err == nil && key == nil {
		field := strings.TrimSuffix(path, stream.Every)
		null := slices.ContainsFunc(s.leaves(), func(l stream.Leaf) bool { return l.Kind == stream.LeafNull && l.First() == field })
		return planner.Null, false, null
	}
	value = planner.Nested
	if err == nil {
		value = string(key.AppendJSON(nil))
	}
	if err == nil && s.masked {
		value = mask(value)
	}
	_, err = readerOf(s.within, path, form)(s.body)
	return value, err == nil || form == stream.Time && errors.As(err, new(*stream.UnitError)), true // the unit is checked apart
}

// firstElement returns the first value that is not missing in a row of elements, or nil.
func firstElement(row []byte) stream.GroupValue {
	for _, v := range stream.ElementTexts(nil, row) {
		if v != nil {
			return v
		}
	}
	return nil
}

// readerOf returns what reads one value of objects in a form, from their first row. That returns the value only for the
// form Key.
func readerOf(within, path string, form stream.Form) func(body []byte) (stream.GroupValue, error) {
	d, err := plainjson.NewDecoder(format.Request{Within: within, Columns: []stream.Column{
		{Path: path, Form: form, Unit: "ns"}, {Path: format.BareField, Form: stream.Presence, Slot: 1}, // so that bare values are read
	}})
	return func(body []byte) (stream.GroupValue, error) {
		if err != nil {
			return nil, err
		}
		row := stream.Batch{Numbers: [][]float64{{0}, {0}}, Texts: [][][]byte{{nil}}, Times: []int64{0}}
		_, err := d.DecodeRun([][]byte{body}, 0, &row)
		if err != nil {
			if n, _ := d.Split(body); n > 0 {
				err = d.DecodeRow(0, 0, &row)
			}
		}
		return row.Texts[0][0], err
	}
}

// Fields implements planner.Numbers.
func (s Sample) Fields() (numbers []stream.Field) {
	for _, l := range s.leaves() {
		if l.Kind == stream.LeafPlain && len(l.Steps) == 1 {
			numbers = append(numbers, stream.Field{Path: l.Name()})
		}
	}
	return numbers
}

// Number implements planner.Numbers.
func (s Sample) Number(path string) (stream.Field, bool) {
	_, fits, ok := s.Describe(path, stream.Number)
	return stream.Field{Path: path}, fits && ok
}

// Expand implements planner.Numbers. If a glob reaches only numbers in arrays, it returns them with
// an error, because a decoder does not take them.
func (s Sample) Expand(glob string) (numbers []stream.Field, err error) {
	return s.ExpandWith(glob, false)
}

// ExpandWith implements planner.Expander.
func (s Sample) ExpandWith(glob string, booleans bool) (numbers []stream.Field, err error) {
	if arrays, ok := strings.CutSuffix(glob, stream.Every); ok {
		for _, l := range s.leaves() {
			array, isFlat := planner.FlatArray(l)
			if l.IsPlain(booleans) && isFlat && planner.Reaches(arrays, array.Name()) {
				numbers = append(numbers, stream.Field{Path: array.Name() + stream.Every})
			}
		}
		return numbers, nil
	}
	var elements []stream.Field
	offers := s.paths(func(l stream.Leaf) string {
		switch f := (stream.Field{Path: l.First()}); {
		case !l.IsPlain(booleans) || !planner.Reaches(glob, f.Path):
		case l.InArray():
			elements = append(elements, f)
			return l.Range()
		default:
			numbers = append(numbers, f)
		}
		return ""
	})
	if len(numbers) == 0 && len(elements) > 0 {
		return elements, fmt.Errorf("%s selects no field, because globs do not enter arrays of plain JSON; "+
			"list the elements instead, as in `%s`", glob, strings.Join(offers, ", "))
	}
	return numbers, nil
}

// Offer implements planner.Numbers.
func (s Sample) Offer(glob string) []string {
	return s.paths(func(l stream.Leaf) string {
		path := l.First()
		if (l.Kind == stream.LeafQuoted || l.Kind == stream.LeafBoolean) && planner.Reaches(glob, path) {
			return l.Range()
		}
		for end := strings.LastIndexAny(path, ".["); end > 0; end = strings.LastIndexAny(path[:end], ".[") {
			if (l.Kind == stream.LeafPlain || l.Kind == stream.LeafQuoted) && planner.Reaches(glob, path[:end]) {
				return l.Range()
			}
		}
		return ""
	})
}

// Known implements planner.Schema.
func (s Sample) Known() (paths []string) {
	for _, l := range s.leaves() {
		paths = append(paths, l.First())
	}
	return paths
}
