package planner

import (
	"math"
	"regexp"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/expression"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles source.missing into the rules of columns, which package records applies after decoding. With
//
//	source: {missing: [-9999], expect: sensor > 0}, group_by: sensor, aggregates: {n: count(sensor)}
//
// the column of sensor is null where a record has -9999, so count passes over it. The group and expect read a copy of
// the column, which has the number as it was sent.

// missingEntry is one field or glob of source.missing, with its numbers.
type missingEntry struct {
	fields  selector
	numbers []float64
}

// compileMissing reads source.missing. The lookups of the source must be known.
func (d *sourceCompiler) compileMissing() (errs spec.Errors) {
	for _, key := range sortedKeys(d.Spec.Missing) {
		at := d.Spec.Path + ".missing." + key
		var numbers []float64
		for _, text := range d.Spec.Missing[key] {
			number, err := strconv.ParseFloat(text, 64)
			if err != nil || math.IsNaN(number) {
				errs = append(errs, d.plan.Spec.Errorf(at, "found %s, but expected a number that a double can hold", text))
			}
			numbers = append(numbers, number)
		}
		name := wholeArray.ReplaceAllString(key, "")
		if wrong := d.whyNeverMissing(name); wrong != "" {
			errs = append(errs, d.plan.Spec.Errorf(at, "%s", wrong))
		}
		d.missing = append(d.missing, missingEntry{selector{text: name, glob: stream.IsGlob(name)}, numbers})
	}
	return errs
}

// someElements matches an index or a range.
var someElements = regexp.MustCompile(`\[[0-9:]+\]`)

// whyNeverMissing returns why a key of source.missing names nothing that it could apply to, or "".
func (s *Source) whyNeverMissing(key string) string {
	const onlyValue = ", but missing applies only to the fields in the value of a record"
	_, isOwnName := s.Spec.Map[key]
	switch {
	case key == "" || !validGlob(key):
		return "expected the name of a field, or a glob with the wildcards *, ? and [a-z]"
	case someElements.MatchString(key):
		return "missing applies to all elements of an array alike, so write `" + someElements.ReplaceAllString(key, "") + "`"
	case s.isMetadata(key):
		return key + " is metadata" + onlyValue
	case derives(s.Spec, key):
		return key + " is a derived field" + onlyValue + ". Name the fields that it reads"
	case s.inTable(key):
		return key + " is a column of a lookup table" + onlyValue
	case s.outside[key] != "" && !isOwnName:
		return "map renames " + s.outside[key] + " to " + key + ", but missing uses the names in the records. Write " + s.outside[key]
	}
	return ""
}

// isMetadata reports whether a path describes a record, as its key and headers do, and OTLP's start time.
func (s *Source) isMetadata(path string) bool {
	return isMeta(path) || stream.IsKeyField(path) || s.Spec.Format.HasExtra(path)
}

// missingNumbers returns the numbers that stand for no value in a field. As in exclude_fields, an entry for a record or an
// array covers all that is in it.
func (s *Source) missingNumbers(path string) (numbers []float64) {
	path = wholeArray.ReplaceAllString(path, "")
	for _, e := range s.missing {
		fromRecord := selector{text: s.inRecord(e.fields.text), glob: e.fields.glob}
		if anyWithin(path, e.fields.takes) || anyWithin(s.inRecord(path), fromRecord.takes) {
			numbers = append(numbers, e.numbers...)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// addMissingRule gives columns[i] its rule, if it needs one, and returns the columns with any that the rule has added.
// numbers and texts count the slots. keepsSent asks for a copy of the values as they were sent.
func (s *Source) addMissingRule(columns []stream.Column, i int, numbers, texts *int, keepsSent bool) []stream.Column {
	c := columns[i]
	holdsNumbers := c.Form == stream.Number || c.Form == stream.Seconds
	holdsValues := holdsNumbers || c.Form == stream.Presence || c.Form == stream.Key || c.Form == stream.Text
	if s.missing == nil || !holdsValues || c.Checked || s.isMetadata(c.Path) {
		return columns
	}
	rule := &stream.MissingRule{Numbers: s.missingNumbers(c.Path), Probe: c.Slot, Sent: stream.NoCopy}
	if rule.Numbers == nil {
		return columns
	}
	columns[i].Missing = rule

	next := numbers
	if c.Form.InTexts() || stream.HasEvery(c.Path) {
		next = texts
	}
	if keepsSent {
		rule.Sent = *next
		*next++
	}
	takesBooleans := holdsNumbers && (!c.Optional || c.Booleans)
	isLikeBoolean := slices.Contains(rule.Numbers, 0) || slices.Contains(rule.Numbers, 1)
	if c.Form == stream.Presence || takesBooleans && isLikeBoolean {
		rule.Probe = *next
		*next++
		c.Form = stream.Quantity
		c.Slot = rule.Probe
		columns = append(columns, c)
	}
	return columns
}

// addMissingRules gives rules to the columns of the fields that the spec names. All of these must be known.
func (s *Source) addMissingRules() {
	for i := range s.columns {
		s.columns = s.addMissingRule(s.columns, i, &s.Numbers, &s.Texts, true)
	}
}

// addMissingRule gives a rule to the last column. The search for vanished fields needs the sent values of a listed field.
func (l *Layout) addMissingRule() {
	last := len(l.Columns) - 1
	l.Columns = l.source.addMissingRule(l.Columns, last, &l.Numbers, &l.Texts, !l.Columns[last].Optional)
}

// probeOf returns the column that the rule of another one has added, if there is one.
func (s *Source) probeOf(of stream.Column) []stream.Column {
	if of.Missing == nil || of.Missing.Probe == of.Slot {
		return nil
	}
	i := slices.IndexFunc(s.columns, func(c stream.Column) bool {
		return c.Path == of.Path && c.Form == stream.Quantity && c.Slot == of.Missing.Probe
	})
	return s.columns[i : i+1]
}

// asSent turns a function that finds the column of a read into one that finds its values as they were sent.
func (s *Source) asSent(slotOf func(expression.Read) int) func(expression.Read) int {
	return func(r expression.Read) int {
		slot := slotOf(r)
		if c, ok := s.findColumn(r.Name, formOf(r.Type)); ok && c.Slot == slot {
			return stream.SentSlot(c)
		}
		return slot
	}
}

// identifiesRows reports whether a field is named directly as a group, a series, an id or the key of a lookup.
func (s *Source) identifiesRows(path string) bool {
	all := slices.Concat(s.Groups, s.Matches, s.Unique.by, s.lookupKeys())
	return slices.ContainsFunc(all, func(g GroupColumn) bool { return g.path == path })
}
