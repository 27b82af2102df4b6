package planner_test

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// A derived field that only chooses keeps all digits, so its constants may have them. A computed one
// does not.
func TestDigitsOfDerivedFields(t *testing.T) {
	for text, ok := range map[string]bool{"device ?? 9223372036854775807": true, "(device ?? 0) + 9223372036854775807": false} {
		_, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
			p.Sources[0].Derive = []spec.Named{{Name: "id", Text: text}}
			p.Sources[0].Where = "id == 9223372036854775807"
		}), planner.Options{})
		if (err == nil) != ok {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// FuzzCompile compiles specs of any texts, as a file may hold them. Compile accepts them or
// reports what is wrong, and a plan answers for any topic.
func FuzzCompile(f *testing.F) {
	f.Add("a", "", "x > 1 && $key matches '^a'", "x + y", "quantile(z, 0.9) / count()", "$key", "a.b", "c", "{topic}-out")
	f.Add("", "(.*)-([a-z]+)", "", "lower(name) + 'x'", "count_if(z == 'ax')", "z", "wave[3].x", "w", "{1}-{2}-x")
	f.Add("dome-[ab]*", "", "ok ?? false", "abs(x) ^ 2", "stdev(z) / mean(z)", "name", "x", "name", "all")
	f.Add("a", "", "", "1", "count()", "$key", "w**[0:4].**.x[a-c]", "grid[0:9][1:3]", "out")
	f.Fuzz(func(t *testing.T, topic, regex, where, derive, aggregate, group, field, name, sink string) {
		src := spec.Source{
			Path: "source", Regex: regex, Where: where, Map: map[string]string{field: name},
			Derive: []spec.Named{{Name: "z", Text: derive}}, Registry: "source",
			Fields: []string{field, "w*"}, ExcludeFields: []string{name},
		}
		if regex == "" {
			src.Topics = []string{topic}
		}
		if _, err := regexp.Compile(regex); err != nil {
			return // the spec reader refuses it
		}
		plan, err := planner.Compile(spec.Pipeline{
			Name: "p", Sources: []spec.Source{src}, Start: spec.Start{Kind: spec.StartEarliest}, GroupBy: []string{group},
			Window:     spec.Window{Size: time.Second, Advance: time.Second},
			Aggregates: []spec.Named{{Name: "a", Text: aggregate}}, Operations: []string{"mean"},
			MinSample: 1, SmallSample: spec.FirstValue, MaxReplay: 1, MaxGroups: 1,
			Sink: spec.Sink{Topic: sink, Partitions: 1, Replication: -1, Nulls: spec.NullsUnion},
		}, planner.Options{})
		if err != nil {
			if err.Error() == "" {
				t.Error("an error says nothing")
			}
			return
		}
		for _, of := range []string{topic, sink, group, "p-dead-letter", "x-aggregated"} {
			if plan.Matches(of, []*planner.Plan{plan}) && plan.Sink(of) == of && !slices.Contains(plan.Exact(), of) {
				t.Errorf("%q is read and written", of)
			}
			plan.Shard(stream.Partition{Topic: of})
			plan.Opens(0, of, true)
		}
	})
}
