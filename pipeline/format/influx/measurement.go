package influx

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file writes the measurement of a result: sink.name with the values of groups in it, or else the sink topic.

// measurement is texts with the values of groups between them.
type measurement struct {
	texts  []string // one more than groups; names of records and of topics have nothing to escape
	groups []int    // indexes in Result.Group
}

func measurementOf(r format.Results) (m measurement) {
	rest := cmp.Or(r.Sink.Name, r.Topic)
	for _, name := range r.Sink.NamedBy() {
		before, after, _ := strings.Cut(rest, "{"+name+"}")
		m.texts, rest = append(m.texts, before), after
		m.groups = append(m.groups, slices.IndexFunc(r.Output.Group, func(g stream.GroupField) bool { return g.Name == name }))
	}
	m.texts = append(m.texts, rest)
	return m
}

func (m *measurement) append(dst []byte, values []stream.GroupValue) []byte {
	start := len(dst)
	for i, group := range m.groups {
		dst = appendInMeasurement(append(dst, m.texts[i]...), values[group])
	}
	if dst = append(dst, m.texts[len(m.groups)]...); len(m.groups) > 0 && dst[start] == '#' { // the line would be a comment
		return slices.Replace(dst, start, start+1, []byte(`\x23`)...)
	}
	return dst
}

// appendInMeasurement appends a value as a tag has it, except that = has no escape here.
func appendInMeasurement(dst []byte, v stream.GroupValue) []byte {
	if v == nil {
		return append(dst, "null"...)
	}
	start := len(dst)
	if dst = appendTagValue(dst, v); bytes.IndexByte(dst[start:], '=') < 0 {
		return dst
	}
	return append(dst[:start], bytes.ReplaceAll(dst[start:], []byte(`\=`), []byte("="))...)
}
