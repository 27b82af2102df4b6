package preflight_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/verify/program"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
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
