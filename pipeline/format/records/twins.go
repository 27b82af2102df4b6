package records

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file writes the results of twins, such as the fields 1e+06 and 1e-06. A worker that has met only one of
// them writes it under the name that both would have. What a worker has met must not change a result. So the
// longer name is used only in a result that has values of both.

// withTwins returns an encoder that follows this rule.
func (s *Serde) withTwins(e format.Encoder, sink string, out stream.Output) format.Encoder {
	if len(out.Twins) == 0 {
		return e
	}
	s.warnOfTwins(sink, out)
	twins := twinEncoder{e, out.Twins, s.empty}
	if flat, ok := e.(format.Flattener); ok {
		return struct {
			twinEncoder
			format.Flattener
		}{twins, flat}
	}
	return twins
}

// warnOfTwins reports the first pair of twins in a sink.
func (s *Serde) warnOfTwins(sink string, out stream.Output) {
	first := out.Twins[0]
	plus := out.Sources[first.Source][first.Plus]
	minus := out.Sources[first.Source][first.Minus]
	f := finding.Problem(finding.NamesAmbiguous, "The names of fields %s and %s differ only in a sign. In sink topic %s, "+
		"the second field is called %s in results that contain both, and has the name of the first in other results.",
		plus.Path, minus.Path, sink, minus.Name).
		Do("Rename it with the map setting of the source, so that it has the same name in all results.").
		With("sink", sink, "first", plus.Path, "second", minus.Path, "longer_name", minus.Name)
	s.Problems.Mention(s.atSource(first.Source, f).On(sink))
}

type twinEncoder struct {
	inner format.Encoder
	twins []stream.Twins
	empty []float64 // the operations of a field without values
}

// Append implements format.Encoder.
func (e twinEncoder) Append(dst []byte, r *stream.Result) []byte {
	for _, t := range e.twins {
		if t.Source < len(r.Fields) && e.has(r.Fields[t.Source], t.Minus) && !e.has(r.Fields[t.Source], t.Plus) {
			r = e.moved(*r, t)
		}
	}
	return e.inner.Append(dst, r)
}

func (e twinEncoder) has(values []float64, field int) bool {
	n, same := len(e.empty), func(a, b float64) bool { return a == b || math.IsNaN(a) && math.IsNaN(b) }
	return field*n < len(values) && !slices.EqualFunc(values[field*n:(field+1)*n], e.empty, same)
}

// moved returns a result with the values of the minus in the place of the plus.
func (e twinEncoder) moved(r stream.Result, t stream.Twins) *stream.Result {
	n, values := len(e.empty), slices.Clone(r.Fields[t.Source])
	for len(values) <= t.Plus*n {
		values = append(values, e.empty...)
	}
	copy(values[t.Plus*n:], values[t.Minus*n:(t.Minus+1)*n])
	copy(values[t.Minus*n:], e.empty)
	r.Fields = slices.Clone(r.Fields)
	r.Fields[t.Source] = values
	return &r
}
