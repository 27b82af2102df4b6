package planner

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles source.missing into the rules of columns, which package records applies after decoding. With
//
//	source: {missing: [-9999], expect: sensor > 0}, group_by: sensor, aggregates: {n: count(sensor)}
//
// the column of sensor is null where a record has -9999, so count passes over it. The group and expect read a copy of
// the column, which has the number as it was sent. So would where, because sensor is a group.

// missingEntry is one field or glob of source.missing, with its numbers.
type missingEntry struct {
	at      string // its place in the spec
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
		if i := slices.IndexFunc(d.Spec.Derive, func(n spec.Named) bool { return n.Name == name }); i >= 0 {
			errs = append(errs, d.refuseDerivedMissing(key, d.Spec.Derive[i], numbers))
		} else if wrong := d.whyNeverMissing(name); wrong != "" {
			errs = append(errs, d.plan.Spec.Errorf(at, "%s", wrong))
		}
		d.missing = append(d.missing, missingEntry{at, selector{text: name, glob: stream.IsGlob(name)}, numbers})
	}
	return errs
}

const onlyValue = ", but missing applies only to the fields in the value of a record"

// refuseDerivedMissing returns the error for a key that names a derived field, with a formula that has the effect.
func (d *sourceCompiler) refuseDerivedMissing(key string, field spec.Named, numbers []float64) spec.Error {
	at := d.Spec.Path + ".missing." + key
	var finite []string // The language has no literal for infinity.
	for _, number := range numbers {
		if !math.IsInf(number, 0) {
			finite = append(finite, fmt.Sprint(number))
		}
	}
	if finite == nil {
		return d.plan.Spec.Errorf(at, "%s is a derived field"+onlyValue, key)
	}
	formula := fmt.Sprintf("(%s) in [%s] ? nil : %[1]s", field.Text, strings.Join(finite, ", "))
	instead := d.plan.Spec.Advise(advice.Remove(at), advice.Set(d.Spec.Path+".derive."+field.Name, formula))
	return d.plan.Spec.Errorf(at, "%s is a derived field"+onlyValue+". Remove this entry, and write %s", key, instead)
}

// someElements matches an index or a range.
var someElements = regexp.MustCompile(`\[[0-9:]+\]`)

// whyNeverMissing returns why a key of source.missing names nothing that it could apply to, or "".
func (s *Source) whyNeverMissing(key string) string {
	_, isOwnName := s.Spec.Map[key]
	switch {
	case key == "" || !validGlob(key):
		return "expected the name of a field, or a glob with the wildcards *, ? and [a-z]"
	case someElements.MatchString(key):
		return "missing applies to all elements of an array alike, so write `" + someElements.ReplaceAllString(key, "") + "`"
	case isMeta(key) || s.Spec.Format.HasExtra(key):
		return key + " is metadata" + onlyValue
	case s.inTable(key):
		return key + " is a column of a lookup table" + onlyValue
	case s.outside[key] != "" && !isOwnName:
		return "map renames " + s.outside[key] + " to " + key + ", but missing uses the names in the records. Write " + s.outside[key]
	}
	return ""
}

// missingNumbers returns the numbers that stand for no value in a field.
func (s *Source) missingNumbers(path string) (numbers []float64) {
	for _, e := range s.missing {
		if e.covers(s, path) {
			numbers = append(numbers, e.numbers...)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// covers reports whether an entry applies to a field. As in exclude_fields, one for a record or an array covers all that
// is in it.
func (e missingEntry) covers(s *Source, path string) bool {
	path = wholeArray.ReplaceAllString(path, "")
	fromRecord := selector{text: s.inRecord(e.fields.text), glob: e.fields.glob}
	return anyWithin(path, e.fields.takes) || anyWithin(s.inRecord(path), fromRecord.takes)
}

// unmatchedMissing returns the keys of source.missing that match no field of some schemas, and none that the spec reads.
func (s *Source) unmatchedMissing(known []Schema) (all []fieldReference) {
	for _, e := range s.missing {
		name := e.fields.text
		covers := func(path string) bool { return e.covers(s, path) }
		isRead := slices.ContainsFunc(s.columns, func(c stream.Column) bool { return covers(c.Path) })
		if name == "*" || isRead || len(known) == 0 {
			continue
		}
		path := name
		if e.fields.glob { // A schema does not list the keys of a map, so m.t* may match whenever m is one.
			path = name[:strings.LastIndexByte(name, '.')+1] + stream.AnyKey
		}
		_, _, isFound := describe(known, path, stream.Key)
		if !isFound && !slices.ContainsFunc(known, func(schema Schema) bool { return slices.ContainsFunc(schema.Known(), covers) }) {
			all = append(all, fieldReference{path: name, form: stream.Key, name: name, at: e.at})
		}
	}
	return all
}

// NamedInMissing returns the keys of source.missing that are not globs.
func (p *Plan) NamedInMissing(source int) (paths []string) {
	for _, e := range p.Sources[source].missing {
		if !e.fields.glob {
			paths = append(paths, e.fields.text)
		}
	}
	return paths
}

// addMissingRule gives columns[i] its rule, if it needs one, and returns the columns with any that the rule has added.
// numbers and texts count the slots. keepsSent asks for a copy of the values as they were sent.
func (s *Source) addMissingRule(columns []stream.Column, i int, numbers, texts *int, keepsSent bool) []stream.Column {
	c := columns[i]
	holdsNumbers := c.Form == stream.Number || c.Form == stream.Seconds
	holdsValues := holdsNumbers || c.Form == stream.Presence || c.Form == stream.Key || c.Form == stream.Text
	if s.missing == nil || !holdsValues || c.Checked || isMeta(c.Path) || s.Spec.Format.HasExtra(c.Path) {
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
			return c.SentSlot()
		}
		return slot
	}
}

// identifiersAsSent is asSent for the fields that identify rows alone. where reads fields in this way, since missing: [0]
// must not make `sensor < 100` drop the group of sensor 0. derive does not, because its results go into statistics.
func (s *Source) identifiersAsSent(slotOf func(expression.Read) int) func(expression.Read) int {
	return func(r expression.Read) int {
		if s.identifiesRows(r.Name) {
			return s.asSent(slotOf)(r)
		}
		return slotOf(r)
	}
}

// identifiesRows reports whether a field is named directly as the time, a group, a series, an id or the key of a lookup.
// A group such as tags.* names each of its entries.
func (s *Source) identifiesRows(path string) bool {
	all := slices.Concat(s.Groups, s.Matches, s.Unique.by, s.lookupKeys())
	path = s.inRecord(path)
	isTime := s.Spec.Time != nil && s.inRecord(s.Spec.Time.Field) == path
	return isTime || slices.ContainsFunc(all, func(g GroupColumn) bool {
		entry, isInside := strings.CutPrefix(path, s.inRecord(g.path)+".")
		return s.inRecord(g.path) == path || g.entries && isInside && !slices.Contains(g.Without, entry)
	})
}
