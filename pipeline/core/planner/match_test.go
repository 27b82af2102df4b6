package planner_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func TestMatches(t *testing.T) {
	other := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Name, p.Sources[0].Topics, p.Sink.Topic = "other", []string{"dome"}, "mount-out"
	})
	for name, c := range map[string]struct {
		Source    spec.Source
		Sink      string
		Yes, No   []string
		forWriter *planner.Plan
	}{
		"glob": {
			Source: spec.Source{Topics: []string{"mount-*"}, Exclude: []string{"mount-test*"}},
			Yes:    []string{"mount-az", "mount-"}, No: []string{"mount", "dome", "mount-test1", "mount-az-aggregated", "mount-out"},
		},
		"exact names may be what a pipeline writes": {
			Source: spec.Source{Topics: []string{"mount-out", "a-aggregated"}},
			Yes:    []string{"mount-out", "a-aggregated"}, No: []string{"mount-az"},
		},
		"regex matches whole names": {
			Source: spec.Source{Regex: "m[0-9]+|dome"},
			Yes:    []string{"m1", "m22", "dome"}, No: []string{"m", "xm1", "m1x", "domes", "m1-aggregated"},
		},
		"a regex quoted to its end": {
			Source: spec.Source{Regex: `m|\Qa.b`},
			Yes:    []string{"m", "a.b"}, No: []string{"axb", "a.b)$", "xa.b", "a.bx"},
		},
		"a star takes no internal topic": {
			Source: spec.Source{Topics: []string{"*"}},
			Yes:    []string{"dome"}, No: []string{"__consumer_offsets", "telemetry-dead-letter", "other-dead-letter", "dome-aggregated", "mount-out"},
		},
		"a sink of a topic that is gone is still a sink": {
			Source: spec.Source{Topics: []string{"a*"}}, Sink: "agg.{topic}.1s",
			Yes: []string{"agg.b.1s", "a"}, No: []string{"agg.a.1s", "agg.aa.1s"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := testkit.Compiled(t, func(p *spec.Pipeline) {
				p.Sources[0] = c.Source
				if c.Sink != "" {
					p.Sink.Topic = c.Sink
				}
			})
			all := []*planner.Plan{p, other}
			for _, topic := range c.Yes {
				if !p.Matches(topic, all) {
					t.Errorf("%s does not match", topic)
				}
			}
			for _, topic := range c.No {
				if p.Matches(topic, all) {
					t.Errorf("%s matches", topic)
				}
			}
		})
	}
}

func TestCompileErrors(t *testing.T) {
	for _, c := range []struct {
		Change func(*spec.Pipeline)
		Want   string
	}{
		{func(p *spec.Pipeline) { p.Operations = []string{"meen"} },
			"pipelines.telemetry.operations[0]: unknown operation \"meen\" (did you mean mean?); expected one of count, sum, mean, rms, stdev, stddev_samp, stddev_pop, var_samp, var_pop, min, max, range, median, q1, q3, p1 to p99 and p999, count_distinct, approx_count_distinct, mode, first, last, first_time, last_time, slope, increase, rate, delta, integral, time_weighted_mean"},
		{func(p *spec.Pipeline) { p.Sources[0].Topics = []string{"a[", "b"} },
			"pipelines.telemetry.source.topics[0]: invalid glob \"a[\"; the supported wildcards are *, ? and [a-z]"},
		{func(p *spec.Pipeline) { p.Sources[0].Topics, p.Sources[0].Regex = nil, "a(" },
			"pipelines.telemetry.source.regex: error parsing regexp: missing closing ): `a(`"},
		{func(p *spec.Pipeline) { p.Sink.Topic = "{tpic}-x" },
			"pipelines.telemetry.sink.topic: unknown placeholder in \"{tpic}-x\". Use {topic} for the source topic, or {1} for the first capture group of the source's regex"},
		{func(p *spec.Pipeline) {
			p.Sources[0].Topics, p.Sources[0].Regex, p.Sink.Topic = nil, "(a{1000})", strings.Repeat("{1}", 4000)+"-x"
		},
			"pipelines.telemetry.sink.topic: cannot build a regular expression that matches the sink topic names: expression too large. Use fewer or shorter capture groups"},
		{func(p *spec.Pipeline) { p.Sources[0].Topics, p.Sink.Topic = []string{"a", "out"}, "out" },
			"pipelines.telemetry.sink.topic: \"out\" would be both read and written by this pipeline, so its results would be aggregated in an endless loop. Give the sink a different name"},
		{func(p *spec.Pipeline) { p.Sources[0].Map = map[string]string{"a": "x", "b": "x"} },
			"pipelines.telemetry.source.map.b: a and b are both renamed to x, but output names must be unique"},
	} {
		_, err := planner.Compile(testkit.Sample(c.Change), planner.Options{})
		if err == nil || err.Error() != c.Want {
			t.Errorf("got  %v\nwant %s", err, c.Want)
		}
	}
}

func TestLayoutRefusesOneNameForTwoFields(t *testing.T) {
	l := testkit.Compiled(t, nil).NewLayout(0)
	if err := l.Add(stream.Field{Path: "a", Name: "x"}); err != nil {
		t.Fatal(err)
	}
	if err := l.Add(stream.Field{Path: "a", Name: "x"}); err != nil || len(l.Fields) != 1 {
		t.Fatalf("the same field again: %v, %d fields", err, len(l.Fields))
	}
	err := l.Add(stream.Field{Path: "x", Name: "x"})
	want := "fields a and x of the source are both named x. Rename one of them with map, or add it to exclude_fields"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
