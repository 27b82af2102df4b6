package records

import (
	"log/slog"
	"math"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// The names in a result follow from that result, whichever fields the worker has met, and in whichever order.
func TestFieldsThatDifferInASign(t *testing.T) {
	const small, large = "1e-06", "1e+06"
	none := math.NaN()
	for _, c := range []struct {
		met    []string
		values []float64
		want   string
	}{
		{[]string{small}, []float64{1}, "mean_1e_06=1"},
		{[]string{large}, []float64{2}, "mean_1e_06=2"},
		{[]string{small, large}, []float64{1}, "mean_1e_06=1"},
		{[]string{small, large}, []float64{1, none}, "mean_1e_06=1"},
		{[]string{large, small}, []float64{none, 1}, "mean_1e_06=1"},
		{[]string{small, large}, []float64{none, 2}, "mean_1e_06=2"},
		{[]string{small, large}, []float64{1, 2}, "mean_1e_minus_06=1,mean_1e_06=2"},
		{[]string{large, small}, []float64{2, 1}, "mean_1e_06=2,mean_1e_minus_06=1"},
	} {
		plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: t, format: influx}, group_by: [], window: 1s, operations: mean, sink: {topic: out, format: influx}}}`)
		s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
		for _, name := range c.met {
			if _, err := s.Remember("t", []stream.Field{{Path: name, Name: name}}); err != nil {
				t.Fatal(err)
			}
		}
		var out Outgoing
		if err := s.Encode(t.Context(), []stream.Result{{Sink: "out", End: 1e9, Fields: [][]float64{c.values}}}, &out); err != nil {
			t.Fatal(err)
		}
		if got := string(out.All[0].Value); !strings.Contains(got, "count=0i,"+c.want+" ") {
			t.Errorf("%v of %v: got %s, want %s", c.values, c.met, got, c.want)
		}
	}
}
