package plan

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// The rank is the last field, and a union under either setting of sink.nulls, so it must not be taken as a sign of one.
func TestNullsOfASinkWithARank(t *testing.T) {
	settings := []spec.Nulls{spec.NullsUnion, spec.NullsNaN}
	for _, written := range settings {
		plan := testkit.Parsed(t, "pipelines: {p: {source: a, window: 1m, group_by: $topic, aggregates: {x: sum(x)}, "+
			"top: {n: 1, by: x, rank: place}, sink: {nulls: "+string(written)+"}}}")
		out, err := plan.Output(nil)
		if err != nil {
			t.Fatal(err)
		}
		schema, err := formats.Of(spec.FormatAvro).SinkSchema("out", plan.Spec.Sink, out)
		if err != nil {
			t.Fatal(err)
		}
		if rank, _, _ := schema.Field("place"); rank.Type != "[null, long]" {
			t.Errorf("the rank has the type %s", rank.Type)
		}
		last := lastResult{schema: schema, names: []string{"topic", "x", "place"}}
		for _, next := range settings {
			if got := last.hasOtherNulls(spec.Sink{Nulls: next}); got != (next != written) {
				t.Errorf("from %s to %s: a change is reported: %v", written, next, got)
			}
		}
	}
}
