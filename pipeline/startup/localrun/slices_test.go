package localrun_test

import (
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// sliced is a pipeline that groups by a name, and the pipelines that divide its groups by the hash of that name.
type sliced struct {
	whole  *planner.Plan
	slices []*planner.Plan
}

// newSliced compiles the pipelines. Every other slice uses the virtual machine, so the two evaluators have to agree.
func newSliced(t *testing.T, format spec.Format, name, settings, where string) sliced {
	text := fmt.Sprintf(`pipelines: {p: {source: {topics: t, format: %s, where: '%s', %s}, group_by: %s,
  window: 1s, aggregates: {n: count()}, sink: {topic: out, format: json}}}`, format, where, settings, name)
	if format == spec.FormatOTLP {
		text = strings.ReplaceAll(text, "~", "attributes.")
		name = strings.ReplaceAll(name, "~", "attributes.")
	}
	s := sliced{whole: testkit.Parsed(t, strings.ReplaceAll(text, "~", ""))}
	for k := range 4 {
		p := s.whole.Spec
		p.Sources = []spec.Source{p.Sources[0]}
		p.Sources[0].Where = fmt.Sprintf("hash(%s) %% 4 == %d && (%s)", strings.TrimPrefix(name, "~"), k, where)
		plan, err := planner.Compile(p, planner.Options{VM: k%2 == 1})
		must(t, err)
		s.slices = append(s.slices, plan)
	}
	return s
}

// check requires that each group of the whole pipeline is in one slice, with all its records. It returns the number of
// groups in the smallest slice and in all of them.
func (s sliced) check(t *testing.T, name string, schemas *registry.Client, input []*kgo.Record) (smallest, total int) {
	t.Helper()
	count := func(plan *planner.Plan) map[string]float64 {
		serde := records.New(plan, []*registry.Client{schemas}, nil, slog.New(slog.DiscardHandler))
		in := localrun.Input{Topics: []localrun.Topic{{Name: "t", Partitions: 1, Records: input}}, Serde: serde, Now: shapeTime}
		outcome, err := localrun.Run(t.Context(), plan, in)
		must(t, err)
		counts := map[string]float64{}
		for _, sink := range outcome.Sinks {
			for _, r := range sink.Results {
				counts[r.Key] += r.Values[0]
			}
		}
		return counts
	}
	want := count(s.whole)
	got := map[string]float64{}
	smallest = len(want)
	for _, plan := range s.slices {
		groups := count(plan)
		maps.Copy(got, groups)
		total += len(groups)
		smallest = min(smallest, len(groups))
	}
	if total != len(want) || !maps.Equal(got, want) {
		t.Errorf("%s, %s: the slices have %d groups, %v; want %v", name, s.slices[0].Spec.Sources[0].Where, total, got, want)
	}
	return smallest, total
}

func TestSlicesOfEveryShape(t *testing.T) {
	for _, by := range []struct{ name, settings string }{
		{"~x", ""}, {"$key", ""}, {"$key", "key: int64"}, {"$key.x", ""}, {"$header.x", ""}, {"$partition", ""},
		{"d", `derive: {d: "~x ?? 0"}`}, {"d", `derive: {d: "~x > 0"}`}, {"d", `derive: {d: "abs(~x)"}`},
	} {
		plans := map[spec.Format]sliced{}
		groups := map[spec.Format]int{}
		for _, shape := range testkit.Shapes() {
			if plans[shape.Format].whole == nil {
				plans[shape.Format] = newSliced(t, shape.Format, by.name, by.settings, "true")
			}
			if groups[shape.Format] > 0 && !testsize.Plays(fmt.Sprint(shape.Name, by), 8) {
				continue
			}
			w := write(t, shape)
			_, total := plans[shape.Format].check(t, shape.Name, w.registry.Client, w.records("t"))
			groups[shape.Format] += total
		}
		for format, n := range groups {
			if n == 0 {
				t.Errorf("%v: no record in %s had a group", by, format)
			}
		}
	}
}

// The field is called hash, like the function. Its other uses must not change what is hashed.
func TestSlicesKeepGroupsTogether(t *testing.T) {
	for _, where := range []string{"true", `(hash ?? "") != "test"`, "(hash ?? 0) >= 0"} {
		s := newSliced(t, spec.FormatJSON, "hash", "", where)
		for _, spellings := range [][]string{
			{"%d", "%d.0", "%de0", `"%d"`}, {"%d.5", "%d.50"}, {"16613825300150600%02d"}, {"184467440737095515%02d"},
		} {
			values := []string{`{}`, `{"hash":null}`, `{"hash":true}`, `{"hash":-0.0}`}
			for id := range 100 {
				for _, spelling := range spellings {
					values = append(values, fmt.Sprintf(`{"hash":`+spelling+`}`, id))
				}
			}
			var input []*kgo.Record
			for i, value := range values {
				input = append(input, &kgo.Record{Topic: "t", Offset: int64(i), Timestamp: shapeTime, Value: []byte(value)})
			}
			smallest, total := s.check(t, spellings[0], nil, input)
			if total < 100 || smallest < total/8 {
				t.Errorf("%s, %s: a slice has only %d of %d groups", spellings[0], where, smallest, total)
			}
		}
	}
}
