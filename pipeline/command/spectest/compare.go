package spectest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file compares one result with what a test expects of it.

// expectation is an item of results.
type expectation struct {
	place
	fields []field
	topic  string // "": it names none
}

type field struct {
	place
	want any // as encoding/json decodes it, except that warnings are a []string
}

// The names of what a result has beside its value, as aggrun tail prints them.
const (
	topicField     = "$topic"
	keyField       = "$key"
	timestampField = "$timestamp"
)

// expectation reads the fields of a result, or a whole record with these in its value.
func (p *parser) expectation(at place) expectation {
	e := expectation{place: at}
	if at.JSON[0] != '{' {
		p.wrong(at, "a mapping of the fields to compare, such as {count: 2}")
		return e
	}
	whole := isWhole(at.Parts)
	for i := range at.Parts {
		switch f := at.part(i); {
		case whole && f.Name == "value":
			f.Parts = partsOf(f.Data)
			for j := range f.Parts {
				e.add(p, f.part(j))
			}
		case whole && f.Name != results.WarningsName:
			f.Name = "$" + f.Name
			fallthrough
		default:
			e.add(p, f)
		}
	}
	return e
}

func isWhole(parts []spec.Data) bool {
	return slices.ContainsFunc(parts, func(d spec.Data) bool { return d.Name == "value" && d.JSON[0] == '{' }) &&
		!slices.ContainsFunc(parts, func(d spec.Data) bool {
			return !slices.Contains([]string{"topic", "key", "timestamp", "value", results.WarningsName}, d.Name)
		})
}

func (e *expectation) add(p *parser, at place) {
	f := field{place: at}
	if f.Name == results.WarningsName {
		f.want = p.warnings(at)
	} else if json.Unmarshal(at.JSON, &f.want) != nil {
		p.wrong(at, "a number that a double can hold")
	}
	if f.Name == topicField {
		p.into(at, &e.topic, "the name of a sink topic")
	}
	e.fields = append(e.fields, f)
}

// comparison has what is known about all results of a test.
type comparison struct {
	*test
	names    map[string]map[string]bool // the fields that some result has, by sink
	failures []spec.Error
}

// get returns a field of a result. A field of plain JSON that joined the sink later is null.
func (c *comparison) get(r *result, name string) (value any, exact, ok bool) {
	if i := slices.Index(r.Names, name); i >= 0 {
		return r.Values[i], name == results.Time || name == results.WindowSize || name == results.Count || r.IsResult() && i < 3+r.Groups(), true
	}
	if name == results.WarningsName {
		return codesOf(r), true, true
	}
	switch "$" + strings.TrimPrefix(name, "$") {
	case topicField:
		return r.Topic, true, true
	case keyField:
		return r.Key, true, true
	case timestampField:
		return float64(r.Timestamp.UnixMilli()), true, true
	}
	return nil, false, c.names[r.Topic][name]
}

// wrong returns the fields in which a result is not as expected.
func (c *comparison) wrong(e *expectation, r *result) (fields []field) {
	for _, f := range e.fields {
		if got, exact, ok := c.get(r, f.Name); !ok || !c.equal(f, got, exact) {
			fields = append(fields, f)
		}
	}
	return fields
}

func (c *comparison) equal(f field, got any, exact bool) bool {
	if nested, ok := got.(json.RawMessage); ok && json.Unmarshal(nested, &got) != nil {
		return false
	}
	number, isNumber := got.(float64)
	switch want := f.want.(type) {
	case float64:
		return isNumber && (want == number || !exact && c.near(want, number))
	case []any:
		items, isList := got.([]any)
		return isList && slices.EqualFunc(want, items, func(wanted, item any) bool { return c.equalElement(f, wanted, item, exact) })
	case bool:
		return got == want || isNumber && want == (number == 1) && (number == 0 || number == 1)
	case string:
		if at, ok := momentOf(f.JSON); ok && isNumber && f.Name == results.Time {
			return math.Abs(float64(at)/1e9-number) < 1e-6
		}
		if x, err := strconv.ParseFloat(want, 64); err == nil && x-x != 0 && (isNumber && x == number || math.IsNaN(x) && got == nil) {
			return true // JSON has no NaN and no infinity
		}
	}
	return reflect.DeepEqual(f.want, got)
}

// near compares relatively. Nothing else is near 0 in that way, so there a stated tolerance is absolute.
func (c *comparison) near(want, got float64) bool {
	scale := math.Abs(want)
	if want == 0 && c.tolerant {
		scale = 1
	}
	return math.Abs(want-got) <= c.tolerance*scale
}

// differ reports the fields in which a result is not as expected.
func (c *comparison) differ(e *expectation, r *result) {
	for _, f := range c.wrong(e, r) {
		got, _, ok := c.get(r, f.Name)
		if known := slices.Sorted(maps.Keys(c.names[r.Topic])); !ok {
			hint := planner.DidYouMean(f.Name, known)
			if hint == "" {
				hint = "; their fields are " + shortened([]byte(strings.Join(known, ", ")))
			}
			c.failures = append(c.failures, f.errorf("the results in %s have no field %s%s", r.Topic, f.Name, hint))
			continue
		}
		if _, isText := f.want.(string); isText && f.Name == results.Time {
			got = clock(r.start+(r.end-r.start)/2) + ", the middle of the window"
			if r.TimeIsStart {
				got = clock(r.start) + ", the start of the window"
			}
			if r.TimeIsEnd {
				got = clock(r.end) + ", the end of the window"
			}
		}
		var mismatch string
		if r.isArray(f.Name) {
			mismatch = c.mismatchOfElements(f, got)
		}
		mismatch = cmp.Or(mismatch, fmt.Sprintf("expected %s, got %s", shortened(f.JSON), shortened(asJSON(got))))
		c.failures = append(c.failures, f.errorf("%s, in %s", mismatch, r.window()))
	}
}

// window says which result this is.
func (r *result) window() string {
	text := fmt.Sprintf("the window %s to %s of %s", clock(r.start), clock(r.end), r.Topic)
	if strings.HasPrefix(r.Key, "[") {
		text += ", group " + shortened([]byte(r.Key))
	}
	return text
}
