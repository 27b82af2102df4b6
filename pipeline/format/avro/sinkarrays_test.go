package avro

import (
	"fmt"
	"math"
	"strings"
	"testing"

	hamba "github.com/hamba/avro/v2"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// A result of [:] is a bare array whatever sink.nulls says, and a schema that gains one can read the older results.
func TestResultsThatAreArrays(t *testing.T) {
	each := func(name string) stream.Field { return stream.OfElements(stream.Field{Name: name}, stream.EachElement) }
	out := stream.Output{Operations: lookup(t, "mean"), Sources: [][]stream.Field{{each("a"), {Name: "v"}, each("b")}, {each("c"), each("d")}}}
	result := &stream.Result{
		Fields: [][]float64{{math.NaN(), 7, math.NaN()}, {math.NaN()}},
		Arrays: []stream.ArrayResult{{Values: []float64{1, math.NaN(), math.Inf(-1)}}, {Index: 2, TooLarge: true}, {Source: 1, Values: []float64{2}}},
	}
	for _, nulls := range []spec.Nulls{spec.NullsUnion, spec.NullsNaN} {
		s := mustSink(t, nulls, out)
		wantAsParsed(t, s)
		if field := `{"name":"mean_a_each","type":{"type":"array","items":"double"},"default":[],`; !strings.Contains(s.Text(), field) {
			t.Errorf("the schema lacks %s in %s", field, s.Text())
		}
		older := mustSink(t, nulls, stream.Output{Operations: out.Operations, Sources: [][]stream.Field{{{Name: "v"}}}})
		if err := Compatible(s, older); err != nil {
			t.Error(err)
		}
		_, body, _ := format.Header(NewEncoder(1, out, nulls).Append(nil, result))
		var got map[string]any
		err := hamba.Unmarshal(parseHamba(s.Text()), body, &got)
		const want = "map[count:0 mean_a_each:[1 NaN -Inf] mean_b_each:[] mean_c_each:[2] mean_d_each:[] mean_v:7 time:0 window_size:0]"
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("decoded %v, %v, want %s", got, err, want)
		}
	}
}
