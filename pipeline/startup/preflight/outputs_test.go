package preflight_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// sumsOf runs a pipeline that writes to {topic}-<name>, and returns its log.
func sumsOf(w *world.World, name, source string) string {
	w.T.Helper()
	log, err := program.RunWithLog(w, fmt.Sprintf(`pipelines: {%s: {source: {%s}, window: 1s, operations: sum, sink: "{topic}-%[1]s", dead_letter_topic: sal.bad}}`, name, source))
	if err != nil {
		w.T.Fatal(err)
	}
	return log
}

// Another spec has left results, a sink without any, and dead letters.
func TestGlobLeavesOutputsOfOtherSpecs(t *testing.T) {
	for _, setup := range []string{"json", "avro", "avro with one registry"} {
		t.Run(setup, func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"sal.a": 1, "sal.empty": 1})
			if strings.HasSuffix(setup, "registry") {
				w.Sink = w.Source
			}
			w.PutTexts("sal.a", 0, world.Epoch, `{"value0":1}`) // in each format, one of the two is bad
			w.Put("sal.a", 0, "", world.Epoch, world.Fields{"value0": 1.0})
			source := `topics: "sal.*", format: ` + setup[:4]
			sumsOf(w, "old", source)
			log, err := program.RunWithLog(w, `pipelines: {new: {source: {`+source+`}, window: 1s, operations: sum, sink: "{topic}-new", on_error: skip}}`)
			if err != nil || !strings.Contains(log, `topics="[sal.a-old sal.bad]"`) {
				t.Error(log, err)
			}
			w.WantTopics("[sal.a sal.a-new sal.a-old sal.bad sal.empty sal.empty-new sal.empty-old]")
		})
	}
}

func TestOutputsThatAreMeant(t *testing.T) {
	w := world.NewBare(t, "a")
	w.PutTexts("a", 0, world.Epoch, `{"x":1}`)
	sumsOf(w, "old", `topics: a, format: json`)
	sumsOf(w, "glob", `topics: "*-old", format: json`)
	sumsOf(w, "exact", `topics: ["a*", a-old], format: json`)
	w.WantTopics("[a a-exact a-old a-old-exact a-old-glob]")
	if log := sumsOf(w, "exact", `topics: "a*", format: json`); !strings.Contains(log, "topics=[a-old-glob]") {
		t.Errorf("a topic that the group has read is left: %s", log)
	}
}

func TestSourceNamedLikeASink(t *testing.T) {
	w := world.NewBare(t, "a", "a-2")
	w.PutTexts("a", 0, world.Epoch, `{"x":1}`)
	sumsOf(w, "p", `topics: "a*", format: json`)
	w.PutTexts("a-2", 0, world.Epoch, `{"x":1}`)
	sumsOf(w, "p", `topics: "a*", format: json`)
	if got := w.Texts("a-2-p"); len(got) != 1 {
		t.Errorf("got the results %s", got)
	}
}

func TestPatternsBesideOutputs(t *testing.T) {
	play(t, "outputs", func(s *scene) {
		for _, name := range []string{"a-sums", "a-aggregated", "a-dead-letter", "a-aggregated-updates", "a-new", "b-sums", "c-sums", "c-sums-1h"} {
			s.topic(name)
		}
		s.topic("a-raw", xOne)
		for _, name := range []string{"a-sums", "b-sums", "c-sums", "c-sums-1h"} {
			s.produce(result(name, "q", "q", 1, `,"x":1`))
		}
		matching := func(pattern string) string { return reading("'"+pattern+"'") + ", sink: out" }
		memory := preflight.NewMemory()
		s.with(byBackfill, remembering(memory)).check("beside original records, outputs are skipped", matching("a-*"), finding.OutputsSkipped, finding.OutputsSkipped)
		s.with(byBackfill, remembering(memory)).check("which is said once", matching("a-*"))
		s.put("a-aggregated", 0, xOne)
		s.produce(result("a-dead-letter", "q", "q", 1, ""))
		s.with(byBackfill, remembering(memory)).check("the first records decide", matching("a-*"), finding.OutputsSkipped)
		s.with(byBackfill).check("a pattern of outputs is meant for them", matching("b-*"))
		s.with(byBackfill).check("but not for their own outputs", matching("c-*"), finding.OutputsSkipped)
		s.with(byBackfill, committed("g.p", cluster.Commits{{Topic: "c-sums-1h"}: {}})).check("a topic that was read stays", matching("c-*"))
		s.with(byBackfill, failing("Commits", errDown)).check("the commits are unknown", matching("c-*"), finding.Unavailable)
		s.with(byBackfill, failing("Tails b-sums", errDown)).check("the records are unknown", matching("b-*"), finding.Unavailable)
		onlySums := func(c *call) { c.Selects = func(_, topic string) bool { return topic == "a-sums" } }
		s.with(byBackfill, onlySums).check("topics that are not selected show what a pattern means", matching("a-*"), finding.OutputsSkipped, finding.NoTopic)

		s.topic("d-raw", xOne)
		s.topic("d-raw-eu", xOne)
		s.topic("d-retried")
		s.produce(withHeader(result("d-retried", "q", "", 1, `,"x":1`), "aggrun-topic", "d-retried"))
		s.with(byBackfill).check("originals are taken whatever their name, and so are retried dead letters", matching("d-*"))
		s.topic("hourly.b-sums")
		s.with(byBackfill).check("an output can be named by a prefix", matching("*b-sums"), finding.OutputsSkipped)

		c := s.with(failing("Commits", errDenied))
		topics, err := preflight.Sources(s.T.Context(), c.prepare(reading("['c-*', absent]")), c.brokers, c.schemas, c.Known)
		if err != nil || !slices.Equal(topics.Usable().Names(), []string{"c-sums"}) || len(topics) != 1 {
			s.T.Errorf("the sources are %v, with %v", topics.Names(), err)
		}
	})
}
