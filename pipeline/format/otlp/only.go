package otlp

import "google.golang.org/protobuf/encoding/protowire"

// This file removes data points from a record.

// only returns a value with only the data points that have one of these rows, in its own encoding. The rows
// of a histogram's point have the same time, so they are late together. The value was read before.
func only(value []byte, rows []int, histograms bool) []byte {
	r := reader{histograms: histograms}
	usual, err := r.read(value)
	if err != nil {
		return value
	}
	p := pruner{kept: make([]bool, r.points)}
	for _, i := range rows {
		p.kept[r.rows[i].point] = true
	}
	if usual = p.prune(usual, metricsData); isJSON(value) {
		return toJSON(usual)
	}
	return usual
}

// pruner says of each data point that is still to come whether it is kept.
type pruner struct{ kept []bool }

// prune returns a message without the data points that are not kept, or nil if none is left.
func (p *pruner) prune(message []byte, of kind) (out []byte) {
	if of >= numberPoint {
		if !p.kept[0] {
			message = nil
		}
		p.kept = p.kept[1:]
		return message
	}
	left := false
	for f := (fields{message: message}); f.next(); {
		if inner := f.kindIn(of); inner < resourceMetrics {
			out = append(out, message[f.start:f.end]...)
		} else if rest := p.prune(f.bytes(), inner); rest != nil {
			out, left = protowire.AppendBytes(protowire.AppendVarint(out, f.tag), rest), true
		}
	}
	if !left {
		return nil
	}
	return out
}
