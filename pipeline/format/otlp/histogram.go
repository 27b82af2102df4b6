package otlp

import (
	"encoding/binary"
	"math"
)

// This file makes the rows of a histogram or a summary, by the rules of OpenTelemetry's "Prometheus and
// OpenMetrics Compatibility": NAME_count; NAME_sum, if there is a sum; and for explicit bounds NAME_bucket,
// which counts the values up to the bound in the attribute le. Its last row, +Inf, is the count.

// distribution is a data point of a histogram, an exponential one, or a summary.
type distribution struct {
	point
	count          uint64
	sum            float64
	hasSum         bool
	counts, bounds []byte // 8 bytes for each bucket
}

func (r *reader) readDistribution(of kind, message []byte) (d distribution) {
	flags := uint64(10)
	if of == summaryPoint {
		flags, d.hasSum = 8, true // Protobuf leaves out its sum if that is 0
	}
	f := fields{message: message}
	for f.next() {
		switch r.expect(d.take(&f, of, flags)); {
		case f.tag == 4<<3|fixed64:
			d.count = f.bits
		case f.tag == 5<<3|fixed64:
			d.sum, d.hasSum = math.Float64frombits(f.bits), true
		case of == histogramPoint && f.tag>>3 == 6:
			d.counts = r.packed(&f, d.counts)
		case of == histogramPoint && f.tag>>3 == 7:
			d.bounds = r.packed(&f, d.bounds)
		}
	}
	r.expect(f.complete())
	return d
}

// packed returns the numbers in a field. It is unusual for them to come in several.
func (r *reader) packed(f *fields, earlier []byte) []byte {
	if r.expect(f.tag&7 == delimited && earlier == nil); r.err != nil {
		return nil
	}
	return f.bytes()
}

func (r *reader) addHistogram(h *head, of kind, message []byte) {
	d := r.readDistribution(of, message)
	attributes := r.attributesPart(message[d.from:d.to])
	r.addRow(&d.point, r.metricPart(h, countName), attributes, unsigned(d.count))
	if d.hasSum {
		r.addRow(&d.point, r.metricPart(h, sumName), attributes, double(d.sum))
	}
	if of == histogramPoint {
		r.addBuckets(&d, r.metricPart(h, bucketName), attributes)
	}
}

func (r *reader) addBuckets(d *distribution, name, attributes *part) {
	var below uint64
	for i := 0; i+8 <= min(len(d.counts), len(d.bounds)) && r.err == nil; i += 8 {
		below += binary.LittleEndian.Uint64(d.counts[i:])
		if bound := math.Float64frombits(binary.LittleEndian.Uint64(d.bounds[i:])); !math.IsInf(bound, 1) {
			r.addRow(&d.point, name, r.bucketPart(attributes, bound), unsigned(below))
		}
	}
	r.addRow(&d.point, name, r.bucketPart(attributes, math.Inf(1)), unsigned(d.count))
}
