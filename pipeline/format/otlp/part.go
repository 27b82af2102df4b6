package otlp

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"
	"unsafe"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
)

// This file looks up the parts of rows by their bytes, and makes those that are new.

// layer is one of the three parts of a row.
type layer int

// The layers, in their order in a row.
const (
	ofResource layer = iota
	ofMetric         // with its scope
	ofAttributes
	layers
)

// part is what many rows share.
type part struct {
	json    []byte       // an object with some members of the row
	cells   format.Cells // what the columns of its layer have of it
	decoded bool         // it has cells
}

// The first byte of a key says what the rest is. Attributes, which each row looks up, are their own key:
// they begin with a tag, which is none of these.
const (
	resourceKey = iota
	metricKey
	bucketKey
)

// remember makes the part of the current key. That of a record with an error may be incomplete.
func (r *reader) remember(json []byte) *part {
	json = escapeInvalid(json)
	p := &part{json: json}
	if r.err == nil {
		r.parts.Put(r.key, p, p.size(r.partSize))
	}
	return p
}

// size returns about how many bytes a part takes, to which its decoder adds some. Its cells repeat most of the JSON.
func (p *part) size(added int) int { return int(unsafe.Sizeof(*p)) + 2*cap(p.json) + added }

func (r *reader) resourcePart(message []byte) *part {
	r.key = append(append(r.key[:0], resourceKey), message...)
	if p := r.parts.Get(r.key); p != nil {
		return p
	}
	r.expect(valid(message, resource, resourceDepth))
	json := append(make([]byte, 0, len(message)+24), `{"resource":`...)
	return r.remember(append(r.appendObject(json, message, 1<<3|delimited, resourceDepth), '}'))
}

// attributesPart takes the fields of a data point from its first attribute to its last.
func (r *reader) attributesPart(some []byte) *part {
	if p := r.parts.Get(some); p != nil {
		return p
	}
	r.key = append(r.key[:0], some...)
	first := fields{message: some}
	first.next() // each kind of data point has another number for attributes
	json := append(make([]byte, 0, len(some)+24), `{"attributes":`...)
	return r.remember(append(r.appendObject(json, some, first.tag, pointDepth), '}'))
}

// bucketPart adds le to some attributes. It is a string, as in Prometheus, since one is +Inf.
func (r *reader) bucketPart(attributes *part, bound float64) *part {
	r.key = append(binary.LittleEndian.AppendUint64(append(r.key[:0], bucketKey), math.Float64bits(bound)), attributes.json...)
	if p := r.parts.Get(r.key); p != nil {
		return p
	}
	json := append(make([]byte, 0, len(attributes.json)+24), bytes.TrimSuffix(attributes.json, []byte("}}"))...)
	json = strconv.AppendFloat(append(separate(json), `"le":"`...), bound, 'f', -1, 64)
	return r.remember(append(json, `"}}`...))
}

// The names that the rows of a metric can have.
const (
	plainName = iota // of a gauge or a sum
	countName
	sumName
	bucketName
)

var suffixes = [...]string{plainName: "", countName: "_count", sumName: "_sum", bucketName: "_bucket"}

func (r *reader) metricPart(h *head, name int) *part {
	if h.parts[name] == nil {
		h.parts[name] = r.lookUpMetric(h, suffixes[name])
	}
	return h.parts[name]
}

func (r *reader) lookUpMetric(h *head, suffix string) *part {
	monotonic := byte(0)
	if h.monotonic {
		monotonic = 1
	}
	key := binary.LittleEndian.AppendUint32(append(r.key[:0], metricKey, byte(h.kind), monotonic), uint32(h.temporality))
	key = append(binary.AppendUvarint(key, uint64(len(h.scope))), h.scope...)
	key = append(binary.AppendUvarint(key, uint64(len(h.unit))), h.unit...)
	name := len(key)
	r.key = append(append(key, h.name...), suffix...)
	if p := r.parts.Get(r.key); p != nil {
		return p
	}
	return r.remember(h.json(r.key[name:]))
}

// typeNames are the values of type.
var typeNames = map[kind]string{gauge: "gauge", sum: "sum", histogram: "histogram", exponential: "exponential_histogram", summary: "summary"}

var temporalities = map[metrics.AggregationTemporality]string{
	metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_DELTA:      `,"temporality":"delta"`,
	metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_CUMULATIVE: `,"temporality":"cumulative"`,
}

func (h *head) json(name []byte) []byte {
	dst := appendString([]byte(`{"scope":`), h.scope)
	dst = appendString(append(dst, `,"name":`...), name)
	dst = appendString(append(dst, `,"unit":`...), h.unit)
	dst = append(dst, `,"type":"`+typeNames[h.kind]+`"`+temporalities[h.temporality]...)
	if h.kind != gauge {
		dst = strconv.AppendBool(append(dst, `,"`+spec.MonotonicField+`":`...), h.monotonic)
	}
	return append(dst, '}')
}
