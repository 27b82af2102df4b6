package avro

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/spec"
	"github.com/hamba/avro/v2"
)

// Other readers find strings and numbers in both formats. A schema with more types reads the results
// of one with fewer.
func TestAggregatesThatAreStrings(t *testing.T) {
	nan := math.NaN()
	out := stream.Output{Aggregates: []stream.Aggregate{{Name: "n"}, {Name: "s", Strings: true}, {Name: "b", Strings: true, Numbers: true}}}
	for want, r := range map[string]stream.Result{
		`1 "full" "0012"`: {Aggregates: []float64{1, nan, nan}, Strings: [][]byte{nil, []byte("full"), []byte("0012")}},
		`2 "" 12`:         {Aggregates: []float64{2, nan, 12}, Strings: [][]byte{nil, {}, nil}},
		`3 "\"é\n" <nil>`: {Aggregates: []float64{3, nan, nan}, Strings: [][]byte{nil, []byte("\"é\n"), nil}},
		`4 <nil> <nil>`:   {Aggregates: []float64{4}},
	} {
		for _, nulls := range []spec.Nulls{spec.NullsUnion, spec.NullsNaN} {
			var asAvro, asJSON map[string]any
			_, body, _ := format.Header(NewEncoder(1, out, nulls).Append(nil, &r))
			if err := avro.Unmarshal(avro.MustParse(mustSink(t, nulls, out).Text()), body, &asAvro); err != nil {
				t.Fatal(err)
			}
			if err := json.Unmarshal(plainjson.NewEncoder(out, nil).Append(nil, &r), &asJSON); err != nil {
				t.Fatal(err)
			}
			for _, read := range []map[string]any{asAvro, asJSON} {
				if got := fmt.Sprintf("%#v %#v %#v", read["n"], read["s"], read["b"]); got != want {
					t.Errorf("nulls: %s: got %s, want %s", nulls, got, want)
				}
			}
		}
	}
	for _, nulls := range []spec.Nulls{spec.NullsUnion, spec.NullsNaN} {
		for _, strings := range []bool{false, true} {
			before := stream.Output{Aggregates: []stream.Aggregate{{Name: "b", Strings: strings}}}
			if err := Compatible(mustSink(t, nulls, out), mustSink(t, nulls, before)); err != nil {
				t.Errorf("nulls: %s: %v", nulls, err)
			}
		}
	}
}
