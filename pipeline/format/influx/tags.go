package influx

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file writes the group of a result as tags. A database keeps one point for each set of tags and
// time, so two groups must not get the same tags.

// tagWriter writes a tag for each part of group_by that is not null, and for each entry of an object.
type tagWriter struct {
	groups  []stream.GroupField
	sorted  []int           // the groups that are tags, by name, as InfluxDB prefers them
	objects bool            // some groups have entries, so keys differ from result to result
	taken   map[string]bool // the keys that no entry gets
}

// newTagWriter takes the groups that the measurement has. These are no tags.
func newTagWriter(out stream.Output, inMeasurement []string) tagWriter {
	// InfluxDB refuses these tags, and version 3 also those with the name of a field.
	w := tagWriter{groups: out.Group, taken: map[string]bool{"": true, "time": true, "_measurement": true, "_field": true, "window_size": true, "count": true}}
	for _, a := range out.Aggregates {
		w.taken[a.Name] = true
	}
	for i, g := range out.Group {
		if slices.Contains(inMeasurement, g.Name) {
			continue
		}
		w.sorted, w.objects = append(w.sorted, i), w.objects || g.Entries
		w.taken[g.Name] = w.taken[g.Name] || !g.Entries
	}
	slices.SortFunc(w.sorted, func(a, b int) int { return strings.Compare(out.Group[a].Name, out.Group[b].Name) })
	return w
}

// tag has a key as it is written.
type tag struct {
	key   string
	value stream.GroupValue
}

func (w *tagWriter) append(dst []byte, values []stream.GroupValue) []byte {
	if w.objects {
		for _, t := range w.flatten(values) {
			dst = t.append(dst)
		}
		return dst
	}
	for _, i := range w.sorted {
		dst = tag{w.groups[i].Name, values[i]}.append(dst)
	}
	return dst
}

// flatten returns the tags of a result, sorted. An entry whose key is taken gets its object's name before it.
func (w *tagWriter) flatten(values []stream.GroupValue) (tags []tag) {
	used := map[string]bool{}
	add := func(object, key string, value stream.GroupValue) {
		for w.taken[key] || used[key] {
			key = object + "_" + key
		}
		tags, used[key] = append(tags, tag{key, value}), true
	}
	for i, g := range w.groups {
		switch {
		case !slices.Contains(w.sorted, i):
		case !g.Entries:
			tags = append(tags, tag{g.Name, values[i]})
		case values[i] == nil: // without a tag, its result would replace that of the empty object
			add(g.Name, g.Name, stream.AppendKeyText(nil, "null"))
		default:
			for name, value := range values[i].Entries() {
				add(g.Name, escapedKey(name), value)
			}
		}
	}
	slices.SortFunc(tags, func(a, b tag) int { return strings.Compare(a.key, b.key) })
	return tags
}

// append appends the tag, unless its value is null.
func (t tag) append(dst []byte) []byte {
	if t.value == nil {
		return dst
	}
	return appendTagValue(append(append(append(dst, ','), t.key...), '='), t.value)
}

// appendTagValue appends a value that is not null. A tag cannot be empty, so the empty string is "".
func appendTagValue(dst []byte, v stream.GroupValue) []byte {
	switch {
	case v.Type() != stream.KeyText:
		var text [32]byte
		return appendEscaped(dst, bytes.Trim(v.AppendJSON(text[:0]), `"`), valueEnds) // JSON has infinity in quotes
	case len(v.Text()) == 0:
		return append(dst, `""`...)
	}
	return appendEscaped(dst, v.Text(), valueEnds)
}

// The characters that end a key and a value, unless they are escaped.
const keyEnds, valueEnds = ", =", ", "

// escapedKey returns the key of a tag or field as it is written.
func escapedKey(name []byte) string { return string(appendEscaped(nil, name, keyEnds)) }

// appendEscaped appends the key or value of a tag. Line protocol has no way to write a control character
// there, or a backslash at the end. Nor one before any of ends: InfluxDB 3 takes it and the backslash of that
// character for one. They become escapes such as \n and \x5c, which readers keep as they are.
func appendEscaped(dst, text []byte, ends string) []byte {
	for i, c := range text {
		switch {
		case isDelimiter(c):
			dst = append(dst, '\\', c)
		case c < ' ' || c == 0x7f:
			dst = append(dst, strings.Trim(strconv.QuoteRuneToASCII(rune(c)), "'")...)
		case c == '\\' && (i == len(text)-1 || strings.IndexByte(ends, text[i+1]) >= 0):
			dst = fmt.Appendf(dst, `\x%x`, c)
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

func isDelimiter(c byte) bool { return c == ',' || c == '=' || c == ' ' }
