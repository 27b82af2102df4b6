package records

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// This file compares records of plain JSON with the names in a spec.

// Sample is a record of plain JSON that is used like a schema.
type Sample struct {
	body   []byte
	within string // where names begin
}

// SampleOf returns the sample that a record's value is, if it is plain JSON with an object at the path
// within. The error says that it has no object there.
func SampleOf(value []byte, within string) (s Sample, ok bool, err error) {
	if s, ok = firstObject(value); !ok {
		return s, false, nil
	}
	s.within = within
	if _, err = s.read(absent, stream.Key); errors.Is(err, codec.ErrNothing) {
		return s, false, nil
	}
	return s, err == nil, err
}

// firstObject returns the first object in a record's value, if that is plain JSON.
func firstObject(value []byte) (s Sample, ok bool) {
	s.body, _ = codec.PlainBody(value) // after an error the body is empty, and cannot be read
	if objects, ok := codec.Objects(s.body); ok && len(objects) > 0 {
		s.body = objects[0]
	}
	_, err := s.read(absent, stream.Key)
	return s, err == nil
}

// absent is a path that no record has: an error in reading it is an error of the record.
const absent = "\x00"

// ObjectsOf returns the paths of the objects in a record's value that have numbers.
func ObjectsOf(value []byte) (paths []string) {
	s, _, _ := SampleOf(value, "")
	for _, path := range s.numbers() {
		if end := strings.LastIndexByte(path, '.'); end > 0 && !slices.Contains(paths, path[:end]) {
			paths = append(paths, path[:end])
		}
	}
	return paths[:min(len(paths), 10)]
}

// NumbersAsTexts returns the fields that would be aggregated if their texts were
// numbers. The first sample that has a field decides. Fields that the spec lists are
// aggregated anyway, and fields that it uses as texts are meant to be texts.
func (s *Serde) NumbersAsTexts(source int, samples []planner.Schema) (names []string) {
	first := map[string]Sample{}
	named := s.plan.Listed(source)
	for _, c := range s.plan.NewLayout(source).Columns {
		if c.Form != stream.Number {
			named = append(named, c.Path)
		}
	}
	for _, from := range samples {
		for _, name := range from.Known() {
			if _, met := first[name]; !met {
				first[name] = from.(Sample)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(first)) {
		key, _ := first[name].read(name, stream.Key)
		_, err := first[name].read(name, stream.Number)
		if key != nil && key.Type() == stream.KeyText && err == nil && !slices.Contains(named, name) && s.takes(source, name) {
			names = append(names, name)
		}
	}
	return names
}

// InnerNumbers returns the paths of some numbers in the objects and arrays of the
// samples, if otherwise no field would be aggregated.
func (s *Serde) InnerNumbers(source int, samples []planner.Schema) (paths []string) {
	if len(s.plan.Operations) == 0 || len(s.plan.Spec.Sources[source].Fields) > 0 || len(s.plan.NewLayout(source).Fields) > 0 {
		return nil
	}
	for _, from := range samples {
		object := from.(Sample).object()
		for _, name := range slices.Sorted(maps.Keys(object)) {
			if _, number := object[name].(float64); !number {
				paths = appendNumbers(paths, name, object[name])
			} else if s.takes(source, name) {
				return nil
			}
		}
	}
	slices.Sort(paths)
	paths = slices.Compact(paths)
	return paths[:min(len(paths), 10)]
}

// appendNumbers appends the paths of the numbers in a value.
func appendNumbers(paths []string, path string, value any) []string {
	switch v := value.(type) {
	case float64:
		return append(paths, path)
	case []any:
		for i := range v {
			paths = appendNumbers(paths, fmt.Sprintf("%s[%d]", path, i), v[i])
		}
	case map[string]any:
		for name := range v {
			paths = appendNumbers(paths, path+"."+name, v[name])
		}
	}
	return paths
}

// Describe implements planner.Schema. It returns the value itself instead of a type.
func (s Sample) Describe(path string, form stream.Form) (value string, fits, ok bool) {
	key, err := s.read(path, stream.Key)
	if err == nil && key == nil {
		return "", false, false
	}
	value = "an object or an array"
	if err == nil {
		value = string(key.AppendJSON(nil))
	}
	_, err = s.read(path, form)
	return value, err == nil, true
}

// read reads one value in a form. It returns the value only for the form Key.
func (s Sample) read(path string, form stream.Form) (stream.GroupValue, error) {
	d, err := codec.NewJSONDecoderWithin(s.within, []stream.Column{{Path: path, Form: form, Unit: "ns"}}, nil)
	if err != nil {
		return nil, err
	}
	row := stream.Batch{Numbers: [][]float64{{0}}, Texts: [][][]byte{{nil}}, Times: []int64{0}}
	_, err = d.DecodeRun([][]byte{s.body}, 0, &row)
	return row.Texts[0][0], err
}

// Fields implements planner.Numbers.
func (s Sample) Fields() (numbers []stream.Field) {
	for name, value := range s.object() {
		if _, number := value.(float64); number {
			numbers = append(numbers, stream.Field{Path: name})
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
	var elements []string
	for _, path := range planner.Reached(glob, s.numbers()) {
		numbers = append(numbers, stream.Field{Path: path})
		if index.MatchString(path) {
			elements = append(elements, index.ReplaceAllString(path, "[0:N]"))
		}
	}
	if len(elements) > 0 && len(elements) == len(numbers) {
		elements = slices.Compact(elements)
		return numbers, fmt.Errorf("%s takes no field, since globs do not enter arrays of plain JSON; write %s (N: how many elements)",
			glob, strings.Join(elements[:min(len(elements), 10)], ", "))
	}
	return slices.DeleteFunc(numbers, func(f stream.Field) bool { return index.MatchString(f.Path) }), nil
}

// Offer implements planner.Numbers.
func (s Sample) Offer(glob string) (paths []string) {
	for _, path := range s.numbers() {
		for end := strings.LastIndexAny(path, ".["); end > 0; end = strings.LastIndexAny(path[:end], ".[") {
			offer := index.ReplaceAllString(path, "[0:N]")
			if len(planner.Reached(glob, []string{path[:end]})) > 0 && !slices.Contains(paths, offer) {
				paths = append(paths, offer)
			}
		}
	}
	return paths[:min(len(paths), 10)]
}

// index matches the index of an array element.
var index = regexp.MustCompile(`\[[0-9]+\]`)

// numbers returns the paths of all numbers in the sample, sorted.
func (s Sample) numbers() (paths []string) {
	for name, value := range s.object() {
		paths = appendNumbers(paths, name, value)
	}
	slices.Sort(paths)
	return paths
}

// object returns the members of the object in which names begin.
func (s Sample) object() (members map[string]any) {
	var v any
	_ = json.Unmarshal(codec.StrictJSON(s.body), &v) // SampleOf checked it
	for _, step := range strings.FieldsFunc(s.within, func(c rune) bool { return strings.ContainsRune(".[]", c) }) {
		if text, ok := v.(string); ok {
			_ = json.Unmarshal([]byte(text), &v)
		}
		switch in := v.(type) {
		case map[string]any:
			v = in[step]
		case []any:
			if i, err := strconv.Atoi(step); err == nil && i < len(in) {
				v = in[i]
			}
		}
	}
	if text, ok := v.(string); ok {
		_ = json.Unmarshal([]byte(text), &v)
	}
	members, _ = v.(map[string]any)
	return members
}

// Known implements planner.Schema.
func (s Sample) Known() []string {
	return slices.Collect(maps.Keys(s.object()))
}
