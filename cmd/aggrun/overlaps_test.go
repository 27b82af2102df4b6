package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// plansOf compiles n pipelines with the source and the sink that each returns.
func plansOf(t *testing.T, n int, each func(i int) (spec.Source, string)) (plans []*planner.Plan) {
	t.Helper()
	for i := range n {
		source, sink := each(i)
		p := spec.Pipeline{Name: fmt.Sprint("p", i), Sources: []spec.Source{source}, Window: spec.Window{Size: 1e9}, Operations: []string{"mean"}}
		p.Sink.Topic = sink
		plan, err := planner.Compile(p, planner.Options{})
		if err != nil {
			t.Fatal(err)
		}
		plans = append(plans, plan)
	}
	return plans
}

// TestOverlapsMissNoPair compares the index with asking every pair.
func TestOverlapsMissNoPair(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(of ...string) string { return of[random.IntN(len(of))] }
	topic := func() string {
		return pick("az", "el", "a?", "[ae]z", "*") + pick("-", "-mount-", "*") + pick("1", "22", "*", "?")
	}
	plans := plansOf(t, 200, func(int) (spec.Source, string) {
		sink := pick("{topic}-out", "out.{topic}", "az-1-out", "all", "{topic}-mean-"+pick("a", "b", "c"))
		if random.IntN(4) == 0 {
			return spec.Source{Regex: pick("az", "(az|el)", "(?i)AZ", ".*", `\w+`) + pick("-", "(-mount)?-") + pick("1", "[0-9]+")}, sink
		}
		return spec.Source{Topics: []string{topic(), topic()}[random.IntN(2):]}, sink
	})
	shared := 0
	for i, earlier := range overlaps(plans) {
		for j, q := range plans[:i] {
			if _, ok := plans[i].SharedSink(q, nil); ok {
				if shared++; !slices.Contains(earlier, j) {
					t.Errorf("missed %v to %s and %v to %s", namesOf(plans[i]), plans[i].Spec.Sink.Topic, namesOf(q), q.Spec.Sink.Topic)
				}
			}
		}
	}
	if shared < 100 {
		t.Errorf("only %d pairs share a sink", shared)
	}
}

func TestOverlapsAreFew(t *testing.T) {
	for _, shape := range [][2]string{{"site-#-*", "{topic}-out"}, {"*.site-#.*", "{topic}-out"}, {"mount-*", "{topic}-#-out"}, {"mount", "mean-#-out"}} {
		plans := plansOf(t, 100, func(i int) (spec.Source, string) {
			numbered := strings.NewReplacer("#", fmt.Sprint(i))
			return spec.Source{Topics: []string{numbered.Replace(shape[0])}}, numbered.Replace(shape[1])
		})
		if n := countAll(overlaps(plans)); n > 0 {
			t.Errorf("%v: %d pairs are compared", shape, n)
		}
	}
}

// BenchmarkVet checks many pipelines, in one file and in a file each. The time per pipeline must not
// grow with their number.
func BenchmarkVet(b *testing.B) {
	for _, language := range []struct{ extension, head, pipeline string }{
		{".yaml", "pipelines:\n", "  p#:\n    source: {topics: site-#-*, where: x > #}\n    window: 10s\n    operations: [mean, max]\n"},
		{".cue", "", "pipelines: p#: {\n\tsource: {topics: \"site-#-*\", where: \"x > #\"}\n\twindow: \"10s\"\n\toperations: [\"mean\", \"max\"]\n}\n"},
	} {
		for _, size := range [][2]int{{500, 1}, {5000, 1}, {500, 500}, {5000, 5000}} {
			b.Run(fmt.Sprintf("%s/pipelines=%d/files=%d", language.extension[1:], size[0], size[1]), func(b *testing.B) {
				dir, files := b.TempDir(), make([][]string, size[1])
				for i := range size[0] {
					files[i%size[1]] = append(files[i%size[1]], strings.ReplaceAll(language.pipeline, "#", fmt.Sprint(i)))
				}
				for i, pipelines := range files {
					if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i, language.extension)), []byte(language.head+strings.Join(pipelines, "")), 0o600); err != nil {
						b.Fatal(err)
					}
				}
				for b.Loop() {
					if o := released(unset, "vet", "-f", dir); o.code != 0 {
						b.Fatal(o.stderr)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*size[0]), "µs/pipeline")
			})
		}
	}
}
