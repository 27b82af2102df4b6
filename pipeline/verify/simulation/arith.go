package simulation

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file has the judge's own computation of windows, aggregates and commit metadata.
// It calls none of the code that is tested.

// pane returns the start of the last window that contains t.
func (s *script) pane(t int64) int64 {
	advance, offset := s.advance(), int64(s.spec.Window.Offset)
	q := (t - offset) / advance
	if q*advance > t-offset {
		q--
	}
	return q*advance + offset
}

// sink returns the topic that receives the results of a topic's records.
func (s *script) sink(topic string) string {
	switch s.spec.Sink.Topic {
	case oneSink:
		return oneSink + s.suffix
	case capturedSink:
		return topic[1:] + "-aggregated" + s.suffix
	}
	return topic + "-aggregated" + s.suffix
}

// sample is a record in a window.
type sample struct {
	e      *entry
	at     int64 // its event time
	from   int   // index of its partition in the shard
	source int   // index of its source in the spec
	offset int64
	group  string
}

// compare orders samples by group, then by time.
func (s sample) compare(o sample) int {
	return cmp.Or(strings.Compare(s.group, o.group), cmp.Compare(s.at, o.at), cmp.Compare(s.from, o.from), cmp.Compare(s.offset, o.offset))
}

// answer is the expected result of one group of a window.
type answer struct {
	fields     [][]float64 // by source
	aggregates []float64
	arrays     []stream.ArrayResult
}

// answerOf computes the operations of the fields, and the aggregates. All values are
// whole numbers, so this is exact. Samples have to be in the order of their times.
func (s *script) answerOf(samples []sample) (a answer) {
	for source := range s.spec.Sources {
		a.fields = append(a.fields, s.operations(source, samples))
	}
	a.arrays = s.arraysOf(samples)
	for _, n := range s.spec.Aggregates {
		if readsTable(n.Text) {
			a.aggregates = append(a.aggregates, s.tables().sumOf(n.Name, samples))
			continue
		}
		if _, isList := listOf(n.Text); isList { // compareLists checks its items.
			a.aggregates = append(a.aggregates, nan)
			continue
		}
		inputs := samples
		if n.Name == "sides" {
			lacksSide := func(one sample) bool { return !derives(&s.spec.Sources[one.source], "side") }
			inputs = slices.DeleteFunc(slices.Clone(samples), lacksSide)
		}
		a.aggregates = append(a.aggregates, outcomeNamed(n.Name).of(inputs))
	}
	return a
}

// fieldsOf returns the fields of a source that have operations: derived fields, a, b.
func (s *script) fieldsOf(source int) []func(e *entry) float64 {
	of := make([]func(e *entry) float64, 0, 8)
	for _, d := range s.operatedDerivations(source) {
		of = append(of, d.number)
	}
	return append(of, func(e *entry) float64 { return e.a }, func(e *entry) float64 { return e.b })
}

// operatedDerivations returns the derived fields of a source that have operations.
func (s *script) operatedDerivations(source int) (all []derivation) {
	for _, n := range s.spec.Sources[source].Derive {
		if d := named(derivations, func(d derivation) bool { return d.name == n.Name }); d.aggregated && !slices.Contains(s.spec.GroupBy, n.Name) {
			all = append(all, d)
		}
	}
	return all
}

// operations computes the operations of each field of a source.
func (s *script) operations(source int, samples []sample) (out []float64) {
	values := make([]float64, 0, len(samples))
	for _, field := range s.fieldsOf(source) {
		values = values[:0]
		for i := range samples {
			if samples[i].source != source {
				continue
			}
			if v := field(samples[i].e); v == v {
				values = append(values, v)
			}
		}
		for _, op := range s.spec.Operations {
			out = append(out, operation(&s.spec, op, values))
		}
	}
	return out
}

// operation computes one operation. Values have to be in the order of their times.
func operation(p *spec.Pipeline, op string, values []float64) float64 {
	n := len(values)
	switch {
	case op == "count":
		return float64(n)
	case n == 0, n < p.MinSample && p.SmallSample == spec.NullValue:
		return nan
	case n < p.MinSample && slices.Contains([]string{"min", "mean", "median", "max"}, op):
		return values[0]
	}
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	switch op {
	case "sum":
		return sum
	case "mean":
		return sum / float64(n)
	case "min":
		return slices.Min(values)
	case "max":
		return slices.Max(values)
	case "first":
		return values[0]
	case "last":
		return values[n-1]
	case "median":
		sorted := slices.Sorted(slices.Values(values))
		return (sorted[(n-1)/2] + sorted[n/2]) / 2
	}
	panic("no oracle for " + op)
}

// same reports whether a result has the wanted values, bit for bit. Trailing fields may
// be left out if no record has a value of them.
func (a answer) same(fields [][]float64, aggregates []float64, operations int) bool {
	if len(fields) != len(a.fields) || len(aggregates) != len(a.aggregates) || !equal(aggregates, a.aggregates) {
		return false
	}
	for s, want := range a.fields {
		have := fields[s]
		if len(have) > len(want) || len(have)%operations != 0 || !equal(have, want[:len(have)]) {
			return false
		}
		for i, w := range want[len(have):] { // the first operation is count, which is 0 here
			if w == w && (i%operations != 0 || w != 0) {
				return false
			}
		}
	}
	return true
}

// equal reports whether values are the same, bit for bit. All NaN are equal.
func equal(have, want []float64) bool {
	for i, w := range want {
		if math.Float64bits(have[i]) != math.Float64bits(w) && (have[i] == have[i] || w == w) {
			return false
		}
	}
	return true
}

// metadata is the part of a commit's metadata that the judge reads.
type metadata struct {
	print                            string // the fingerprint of the spec
	delay                            int64  // the usual delay of records, ns
	replay, largest, closed, skipped int64
}

var errMetadata = errors.New("not as written")

// readMetadata decodes the metadata: version, hashes and the delay, then numbers.
func readMetadata(text string, done int64) (m metadata, err error) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(b) < 2 || b[0] != 1 {
		return m, errMetadata
	}
	b = b[1:]
	unsigned := func() int64 {
		v, n := binary.Uvarint(b)
		b = b[max(n, 0):]
		return int64(v)
	}
	signed := func() int64 {
		v, n := binary.Varint(b)
		b = b[max(n, 0):]
		return v
	}
	words := int(unsigned())
	const last = 4 * len(checkpoint.Fingerprint{}) // then come the delay, and words that are not judged
	if 4*words <= last || len(b) < 4*words {
		return m, errMetadata
	}
	m.print, m.delay, b = string(b[:last]), int64(binary.BigEndian.Uint32(b[last:]))*sec, b[4*words:]
	m.replay = done - unsigned()
	m.largest, m.closed, m.skipped = signed(), signed(), signed()
	return m, nil
}

const none = int64(stream.None)
