package preflight

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

func TestElementsInLinesAreValuesOfThePlan(t *testing.T) {
	c := &check{plan: testkit.Parsed(t, `pipelines: {p: {source: {topics: in, format: json, fields: ["*[:]"]}, window: 1m,
  operations: [mean], sink: {format: influx, fields: "{field}_{operation}"}}}`)}
	wave := stream.OfElements(stream.Field{Path: "wave", Name: "wave"}, stream.EachElement)
	for _, fields := range [][]stream.Field{nil, {wave}} {
		for name, want := range map[string]bool{"wave_each_mean_2": true, "wave_each_max_2": false, "wave_mean_2": false} {
			if got := sameValues(c, sinkResult{fields: map[string]any{name: 1.0}}, fields); got != want {
				t.Errorf("%s with %d known fields: got %v", name, len(fields), got)
			}
		}
	}
}
