package otlp

import (
	"errors"
	"fmt"
	"math"

	"github.com/aggrun/aggrun/pipeline/format"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
)

// This file finds the rows of a record. Fields may come in any order, so it first looks through a message
// for what its rows share, and then for its members.

// The limits of one record. Rows repeat their parts, so they can be far larger than their record. The attributes of
// each bucket are a copy, which takes memory. Those of a resource are shared by its rows, and only take time to compare.
// A batch of 1 MiB has about 50,000 rows of histograms, so their resources may have 10 KiB each.
const (
	maxRows          = 100_000
	maxRowBytes      = 64 << 20
	maxResourceBytes = 512 << 20
)

var (
	errRows          = fmt.Errorf("the record has more than %d data points", maxRows)
	errRowBytes      = fmt.Errorf("the names and attributes of the record's rows take more than %d MiB", maxRowBytes>>20)
	errResourceBytes = fmt.Errorf("the resource attributes take more than %d MiB when they are repeated for each row of the record. "+
		"Send smaller batches", maxResourceBytes>>20)
	// errUnusual is the error of all that exporters do not write: damage, another message, or a
	// message in several pieces, which Protobuf would merge.
	errUnusual = errors.New("the value is not OTLP metrics")
)

// reader finds the rows of one record after the other. The zero value is ready.
type reader struct {
	histograms bool
	partSize   int // what a decoder adds to a part, bytes

	parts   format.Memo[part]
	key     []byte
	layouts layouts

	// Of the last record.
	rows         []row
	points       int32
	size         int // of the metrics and attributes of all rows, bytes
	resourceSize int // of the resources of all rows, bytes
	err          error

	resource *part // that of the rows that are being added
	metrics  int   // how many of its metrics have been added
}

// row is a row of a record. One that is not read has no parts.
type row struct {
	parts       [layers]*part
	start, time uint64 // 0: none
	value       number
	point       int32 // which data point of the record it comes from
}

func (r *row) isRead() bool { return r.parts[ofMetric] != nil }

// read finds the rows of a value, and returns it in the usual Protobuf. After an error there are none.
func (r *reader) read(value []byte) (usual []byte, err error) {
	if err = errUnusual; !isJSON(value) {
		err = r.readUsual(value)
	}
	if errors.Is(err, errUnusual) {
		if value, err = toUsual(value); err == nil {
			err = r.readUsual(value)
		}
	}
	if err != nil {
		r.rows = r.rows[:0]
	}
	return value, err
}

func (r *reader) readUsual(value []byte) error {
	clear(r.rows)
	r.rows, r.points, r.size, r.err = r.rows[:0], 0, 0, nil
	r.resourceSize = 0
	f, found := fields{message: value}, false
	for r.err == nil && f.next() {
		if f.kindIn(metricsData) == resourceMetrics {
			found = true
			r.addResource(f.bytes())
		}
	}
	r.expect(found && f.complete())
	return r.err
}

// expect notes that the record is unusual, unless something holds. The first error stays.
func (r *reader) expect(holds bool) {
	if !holds && r.err == nil {
		r.err = errUnusual
	}
}

// single returns the field of some kind in a message that has at most one, or nil.
func (r *reader) single(message []byte, of, wanted kind) (found []byte) {
	f := fields{message: message}
	for f.next() {
		if f.kindIn(of) == wanted {
			r.expect(found == nil)
			found = f.bytes()
		}
	}
	r.expect(f.complete())
	return found
}

func (r *reader) addResource(message []byte) {
	r.resource = r.resourcePart(r.single(message, resourceMetrics, resource))
	r.metrics = 0
	for f := (fields{message: message}); r.err == nil && f.next(); {
		if f.kindIn(resourceMetrics) == scopeMetrics {
			r.addScope(f.bytes())
		}
	}
}

func (r *reader) addScope(message []byte) {
	name := r.scopeName(r.single(message, scopeMetrics, scope))
	for f := (fields{message: message}); r.err == nil && f.next(); {
		if f.kindIn(scopeMetrics) == metric {
			r.addMetric(name, f.bytes())
		}
	}
}

// addMetric adds the rows of a metric. It parses the message only if that has no known layout.
func (r *reader) addMetric(scope, message []byte) {
	l, fits := r.layouts.find(r.metrics, scope, message)
	r.metrics++
	if fits {
		r.addLike(l, message)
		return
	}
	first := len(r.rows)
	h := head{scope: scope}
	r.addPoints(&h, r.readMetric(&h, message))
	if r.err == nil && (h.kind == gauge || h.kind == sum) {
		r.layouts.learn(l, scope, message, r.rows[first:], r.partSize)
	}
}

func (r *reader) scopeName(message []byte) (name []byte) {
	r.expect(valid(message, scope, resourceDepth))
	for f := (fields{message: message}); f.next(); {
		if f.tag == 1<<3|delimited {
			name = f.bytes()
		}
	}
	return name
}

// head is what the data points of a metric share.
type head struct {
	scope, name, unit []byte
	kind              kind // gauge, sum, histogram, exponential or summary; opaque: the metric has no data
	temporality       metrics.AggregationTemporality
	monotonic         bool

	parts [len(suffixes)]*part // those that were looked up
}

// readMetric completes the head of a metric, and returns the message that has its data points.
func (r *reader) readMetric(h *head, message []byte) (data []byte) {
	f := fields{message: message}
	for f.next() {
		switch of := f.kindIn(metric); {
		case f.tag == 1<<3|delimited:
			h.name = f.bytes()
		case f.tag == 3<<3|delimited:
			h.unit = f.bytes()
		case of == keyValue:
			r.expect(valid(f.bytes(), of, metricDepth+1))
		case of != opaque:
			r.expect(data == nil)
			h.kind, data = of, f.bytes()
		}
	}
	r.expect(f.complete() && len(h.name) > 0)
	h.readCounting(data)
	return data
}

// readCounting finds how a metric counts. The counts and sums of histograms and summaries are counters.
func (h *head) readCounting(data []byte) {
	if h.monotonic = h.kind > sum; h.kind == summary {
		h.temporality = metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_CUMULATIVE
	}
	for f := (fields{message: data}); h.kind != gauge && h.kind != summary && f.next(); {
		if f.tag == 2<<3|varint {
			h.temporality = metrics.AggregationTemporality(f.bits)
		} else if f.tag == 3<<3|varint && h.kind == sum {
			h.monotonic = f.bits != 0
		}
	}
}

func (r *reader) addPoints(h *head, data []byte) {
	f := fields{message: data}
	for r.err == nil && f.next() {
		switch of := f.kindIn(h.kind); {
		case of == opaque:
			continue
		case of == numberPoint:
			r.addNumber(h, f.bytes())
		case r.histograms:
			r.addHistogram(h, of, f.bytes())
		default:
			r.expect(valid(f.bytes(), of, pointDepth))
			r.newRow()
		}
		r.points++
	}
	r.expect(f.complete())
}

// The fields of data points. All kinds have the two times, and the others are those of gauges and sums.
const (
	startTag    = 2<<3 | fixed64
	timeTag     = 3<<3 | fixed64
	doubleTag   = 4<<3 | fixed64
	integerTag  = 6<<3 | fixed64
	numberFlags = 8 // This is the number of the field, and not its tag.
)

// point is what data points of all kinds have.
type point struct {
	start, time uint64
	unrecorded  bool // it is flagged as having no value
	from, to    int  // where its attributes are. Other fields may lie between them
}

// take reads the current field of a data point, if all kinds have it, and else checks it. flags is the
// number of that field.
func (p *point) take(f *fields, of kind, flags uint64) (ok bool) {
	switch inner := f.kindIn(of); {
	case inner == keyValue && p.to == 0:
		p.from, p.to = f.start, f.end
	case inner == keyValue:
		p.to = f.end
	case inner != opaque:
		return valid(f.bytes(), inner, pointDepth+1)
	case f.tag == startTag:
		p.start = f.bits
	case f.tag == timeTag:
		p.time = f.bits
	case f.tag == flags<<3|varint:
		p.unrecorded = f.bits&uint64(metrics.DataPointFlags_DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK) != 0
	}
	return true
}

func (r *reader) addNumber(h *head, message []byte) {
	var p point
	var value number
	f := fields{message: message}
	for f.next() {
		switch f.tag {
		case doubleTag:
			value = double(math.Float64frombits(f.bits))
		case integerTag:
			value = number{isInteger, f.bits}
		default:
			r.expect(p.take(&f, numberPoint, numberFlags))
		}
	}
	r.expect(f.complete())
	r.addRow(&p, r.metricPart(h, plainName), r.attributesPart(message[p.from:p.to]), value)
}

// addRow adds a row of a data point.
func (r *reader) addRow(p *point, name, attributes *part, value number) {
	if p.unrecorded {
		value = number{}
	}
	r.size += len(name.json) + len(attributes.json)
	if r.size > maxRowBytes && r.err == nil {
		r.err = errRowBytes
	}
	r.resourceSize += len(r.resource.json)
	if r.resourceSize > maxResourceBytes && r.err == nil {
		r.err = errResourceBytes
	}
	to := r.newRow()
	to.parts[ofResource], to.parts[ofMetric], to.parts[ofAttributes] = r.resource, name, attributes
	to.start, to.time, to.value = p.start, p.time, value
}

// newRow adds a row of the current data point. It is filled in place: to copy one is slower.
func (r *reader) newRow() *row {
	if len(r.rows) == maxRows && r.err == nil {
		r.err = errRows
	}
	r.rows = append(r.rows, row{})
	to := &r.rows[len(r.rows)-1]
	to.point = r.points
	return to
}
