package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file reads --for, and says which groups it selects. A group has a value for each name of the spec's Keys: first
// those that spans keep, and then those of group_by.

const topicName = "$topic"

// selector selects the groups that meet all its conditions.
type selector struct {
	conditions []condition
	sink       string // the only sink, or "" for all
}

// condition is one --for.
type condition struct {
	part  int    // the index of the value in a group
	entry string // the path within that value, if it has all entries of an object
	text  string
	// isJSON says that text matches only as JSON. Otherwise it also matches a string as it is.
	isJSON bool
	// ofSpan says that only spans have the value, and rows do not.
	ofSpan bool
}

func newSelector(plan *planner.Plan, written []string) (*selector, error) {
	s := &selector{}
	var seen []string
	for _, pair := range written {
		name, text, hasValue := strings.Cut(pair, "=")
		if !hasValue {
			return nil, fmt.Errorf("--for %s has no value. Write it as NAME=VALUE", pair)
		}
		if slices.Contains(seen, name) {
			return nil, fmt.Errorf("--for names %s twice, but a row has to meet all conditions. Explain one value at a time", name)
		}
		seen = append(seen, name)

		part, entry := findPart(plan, name)
		choosesSink := name == topicName && plan.HasSeveralSinks()
		if part < 0 && !choosesSink {
			return nil, unknownName(plan, name)
		}
		if part >= 0 {
			s.conditions = append(s.conditions, condition{part: part, entry: entry, text: text, ofSpan: isOfSpan(plan, part)})
		}
		if choosesSink {
			s.sink = plan.Sink(strings.Trim(text, `"`))
		}
	}
	return s, nil
}

// findPart returns the index of a name in a group, or -1. The name may be spelled as in the spec or as in results.
func findPart(plan *planner.Plan, name string) (part int, entry string) {
	keys := plan.Spec.Keys()
	for i, field := range plan.ResultGroups() {
		if name == keys[i] || name == field.Name {
			return i, ""
		}
	}
	for i, key := range keys {
		object, hasEntries := stream.ObjectOf(key)
		if entry, isInside := strings.CutPrefix(name, object+"."); hasEntries && isInside {
			return i, entry
		}
	}
	return -1, ""
}

func isOfSpan(plan *planner.Plan, part int) bool {
	return part < len(plan.Kept()) && !slices.Contains(plan.Spans.Matched, part)
}

func unknownName(plan *planner.Plan, name string) error {
	known := slices.Clone(plan.Spec.Keys())
	if plan.HasSeveralSinks() && !slices.Contains(known, topicName) {
		known = append(known, topicName)
	}
	if len(known) == 0 {
		return fmt.Errorf("--for names %s, but the pipeline has no group_by. Leave out --for", name)
	}
	return fmt.Errorf("--for names %s%s, but can only name what the results are grouped by: %s",
		name, planner.DidYouMean(name, known), strings.Join(known, ", "))
}

func (c *condition) matches(group []stream.GroupValue) bool {
	value := group[c.part]
	if c.entry != "" && value != nil && value.Type() != stream.KeyObject {
		return false // An earlier version of the spec has written this result.
	}
	value = value.Entry(c.entry)
	var buffer [64]byte
	return string(value.AppendJSON(buffer[:0])) == c.text || !c.isJSON && string(value.AppendString(buffer[:0])) == c.text
}

// narrow keeps one condition from selecting two groups, such as the number 42 and the string "42". If a result has the
// value that the text means as JSON, only that value matches, and otherwise only the string. results are the selected ones.
func (s *selector) narrow(results []backfill.Computed) {
	if len(results) == 0 {
		return
	}
	for i := range s.conditions {
		c := &s.conditions[i]
		c.isJSON = true
		if !slices.ContainsFunc(results, func(r backfill.Computed) bool { return c.matches(r.Group) }) {
			c.text = string(stream.AppendJSONString(nil, []byte(c.text)))
		}
	}
}

// valuesIn returns the values in the group of a row that the conditions look at.
func (s *selector) valuesIn(group []stream.GroupValue) string {
	var values []byte
	for _, c := range s.conditions {
		values = stream.AppendElementText(values, group[c.part].Entry(c.entry))
	}
	return string(values)
}

func (s *selector) hasSink(sink string) bool { return s.sink == "" || s.sink == sink }

// hasGroup reports whether the group of a result is selected. For the kept values of a span, it checks those alone.
func (s *selector) hasGroup(group []stream.GroupValue) bool {
	return !slices.ContainsFunc(s.conditions, func(c condition) bool { return c.part < len(group) && !c.matches(group) })
}

// hasRow reports whether a row with this group can be in a selected result.
func (s *selector) hasRow(group []stream.GroupValue) bool {
	return !slices.ContainsFunc(s.conditions, func(c condition) bool { return !c.ofSpan && !c.matches(group) })
}
