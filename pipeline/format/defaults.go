package format

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// This file finds what Avro's own readers would see in older records. A decoder never applies a default.

// Fallback returns an expression for the value that a reader with the schema s sees at a path in records
// of an older schema that lacks it: a default, or the path by a field's former name. ok is false if the
// older schema has the path, and if there is no default other than null.
func (s *Schema) Fallback(older *Schema, path string) (expression string, ok bool) {
	at, err := s.locate(path)
	for n := 1; err == nil && n <= len(at.steps); n++ {
		prefix := location{at.steps[:n], at.outer}
		if had, wrong := older.find(prefix); len(had) > 0 || wrong != nil {
			continue
		}
		added, _ := s.find(prefix)
		end, _ := s.find(at)
		if len(added) == 0 || len(end) == 0 {
			return "", false
		}
		for _, name := range append([]string{added[0].Name}, added[0].Aliases...) {
			former := location{slices.Clone(at.steps), at.outer}
			former.steps[n-1].Name = name
			if had, _ := older.find(former); len(had) > 0 {
				return strings.TrimSuffix(path, writePath(at.steps)) + writePath(former.steps), true
			}
		}
		return literal(partOf(added[0].Default, at.steps[n:]), end[0].Type)
	}
	return "", false
}

// HasDefault reports whether a field on a path has a default other than null.
func (s *Schema) HasDefault(path string) bool {
	at, _ := s.locate(path)
	for n := range at.steps {
		found, _ := s.find(location{at.steps[:n+1], at.outer})
		if slices.ContainsFunc(found, func(f Member) bool { return partOf(f.Default, nil) != nil }) {
			return true
		}
	}
	return false
}

// partOf returns what a default in JSON has at the end of steps, or nil.
func partOf(initial string, steps []Step) (v any) {
	d := json.NewDecoder(strings.NewReader(initial))
	d.UseNumber()
	_ = d.Decode(&v) // without a default it stays nil
	for _, s := range steps {
		members, _ := v.(map[string]any)
		elements, _ := v.([]any)
		if v = members[s.Name]; s.Name == "" && s.Index < len(elements) {
			v = elements[s.Index]
		}
	}
	return v
}

// literal writes a default as expressions read a value of its type: a time in seconds, a decimal as a
// number. A default need not fit its type, and then ok is false.
func literal(v any, typ *Type) (text string, ok bool) {
	members := typ.members()
	if len(members) == 0 {
		return "", false
	}
	s := NewScalar(members[0], "")
	switch v := v.(type) {
	case bool:
		return strconv.FormatBool(v), s.Class == ClassBoolean
	case json.Number:
		ticks, err := v.Int64()
		if s.per == 0 || err != nil {
			return v.String(), s.Class == ClassInteger || s.Class == ClassNumber
		}
		if s.Days {
			ticks *= 24 * 60 * 60
		}
		return strconv.FormatFloat(fraction(ticks, s.per), 'f', -1, 64), true
	case string:
		var unscaled []byte // a character for each byte
		for _, c := range v {
			unscaled = append(unscaled, byte(c))
		}
		if s.Class == ClassDecimal && len(unscaled) <= MaxDecimal {
			return ExactDecimal(unscaled, s.Scale), true
		}
		return strconv.Quote(v), s.Class == ClassText || s.Class == ClassSymbol
	}
	return "", false
}
