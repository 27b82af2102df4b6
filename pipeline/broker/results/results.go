// Package results reads the results that pipelines have written to their sinks, for `aggrun tail`, the demo and the web
// page. It reads them as any other consumer could: it sees only committed records (read_committed), and decodes them
// with the schemas in a registry or, for formats without schemas, from the records alone.
//
// A Reader consumes topics and decodes each record into a Record, whose names and values are in the order of its
// schema. A Formatter prints such records as a table, as JSON or as CSV. Views keeps the latest results of a sink in
// memory for the web page, but only while somebody is looking at them.
//
// The package needs no spec, because a result describes itself. It can also read records that are not results, such as
// those of a source topic (rows.go). Their top-level fields become the values of the Record, and a nested object or
// array is shown as JSON text.
package results

import (
	"bytes"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Names that every result has.
const (
	Time       = "time"
	WindowSize = "window_size"
	Count      = "count"
)

// WarningsName is what Record.Warnings is called in JSON, in CSV and in the expected results of a test.
const WarningsName = "$warnings"

// The values of Record.Status.
const (
	Partial = "partial"
	Final   = "final"
	Revised = "revised"
)

// Record is a record as people read it.
type Record struct {
	Topic     string
	Partition int32
	Offset    int64
	Timestamp time.Time
	Key       string   // of a result: its source topic, or the values of its group as a JSON array
	Names     []string // in the order of the schema, or of the JSON text
	Units     []string // by Names; "" where nothing says the unit
	Values    []any    // nil, float64, string, bool, json.Number for a whole number beyond 2^53, or json.RawMessage for what is nested
	Replaced  bool     // its reader has found a later version of the result, or its tombstone; a table says so

	TimeIsStart bool // the time of the result is the start of its window, and not the middle
	TimeIsEnd   bool // the time of the result is the end of its window, and not the middle

	// Warnings has the codes that say why a result may not be exact, in alphabetical order. It is nil if there are none.
	// Each version of a result has its own, so a later version without warnings clears those of an earlier one.
	Warnings []string

	stored *kgo.Record // the record as Kafka has it, if it comes from Views
}

// Number returns the number of that name, or NaN. A boolean of a result counts as 1 or 0.
func (r *Record) Number(name string) float64 {
	if i := slices.Index(r.Names, name); i >= 0 {
		if v, ok := r.Values[i].(float64); ok {
			return v
		}
		if v, ok := r.Values[i].(json.Number); ok {
			rounded, _ := v.Float64() // it has 64 bits
			return rounded
		}
		if v, ok := r.Values[i].(bool); ok && r.IsResult() {
			if v {
				return 1
			}
			return 0
		}
	}
	return math.NaN()
}

// Text returns the string of that name, if the value is one.
func (r *Record) Text(name string) (text string, ok bool) {
	if i := slices.Index(r.Names, name); i >= 0 {
		text, ok = r.Values[i].(string)
	}
	return text, ok
}

// IsResult reports whether the record is the result of a window.
func (r *Record) IsResult() bool {
	return len(r.Names) >= 3 && r.Names[0] == Time && r.Names[1] == WindowSize && r.Names[2] == Count
}

// Status returns the window_status of a result in an updates topic, or "" for one in a sink.
func (r *Record) Status() string {
	status, _ := r.Text(stream.StatusField)
	return status
}

// Middle returns the middle of a result's window.
func (r *Record) Middle() time.Time {
	switch {
	case r.TimeIsStart:
		return r.ownTime().Add(r.Size() / 2)
	case r.TimeIsEnd:
		return r.ownTime().Add(-r.Size() / 2)
	}
	return r.ownTime()
}

// ownTime returns the field time of a result.
func (r *Record) ownTime() time.Time {
	return time.UnixMicro(int64(math.Round(r.Number(Time) * 1e6))).UTC()
}

// Size returns the size of a result's window.
func (r *Record) Size() time.Duration {
	return time.Duration(math.Round(r.Number(WindowSize) * 1e9))
}

// Groups returns how many of a result's values name its group. They follow the count.
func (r *Record) Groups() int { return min(len(GroupOf(r.Key)), len(r.Names)-3) }

// GroupOf returns the values in the key of a group's results, or nil if the key is none.
func GroupOf(key string) (values []any) {
	d := json.NewDecoder(bytes.NewReader([]byte(key)))
	d.UseNumber()
	if len(key) == 0 || key[0] != '[' || d.Decode(&values) != nil {
		return nil
	}
	return values
}

// Name names a series for people: by its source topic, by the values of its group, or else by its
// sink.
func (s Series) Name() string {
	group := GroupOf(s.Key)
	if group == nil {
		if s.Key == "" {
			return s.Sink
		}
		return s.Key
	}
	texts := make([]string, 0, len(group))
	for _, v := range group {
		texts = append(texts, label(v))
	}
	return strings.Join(texts, ", ")
}

// label writes a value of GroupOf for people. An object is written as in cpu=cpu0 host=a.
func label(v any) string {
	object, isObject := v.(map[string]any)
	switch text, isString := v.(string); {
	case isString:
		return text
	case !isObject || len(object) == 0:
		text, _ := json.Marshal(v) // it was decoded from JSON
		return string(text)
	}
	var entries []string
	for _, name := range slices.Sorted(maps.Keys(object)) {
		entries = append(entries, name+"="+label(object[name]))
	}
	return strings.Join(entries, " ")
}
