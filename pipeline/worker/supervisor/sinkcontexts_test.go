package supervisor_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// twoContexts is a registry whose clients use the default context. Like Confluent's, it answers a request for the latest
// version from another context if the default one lacks the subject. The answer does not name that context.
type twoContexts struct{ own, other *countedRegistry }

func (c twoContexts) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	subject, isOfLatest := strings.CutSuffix(strings.TrimPrefix(r.URL.Path, "/subjects/"), "/versions/latest")
	var isLacking bool
	c.own.change(func() { isLacking = len(c.own.store.versions[subject]) == 0 })
	if r.Method == http.MethodGet && isOfLatest && isLacking {
		c.other.ServeHTTP(w, r)
		return
	}
	c.own.ServeHTTP(w, r)
}

// The same spec has run in a staging context, where its results have id 1. In the default context, that id belongs to
// an unrelated schema.
func TestResultsCarryAnIDOfTheDefaultContext(t *testing.T) {
	const text = `pipelines: {p: {source: {topics: tel, format: %s}, window: 1s, aggregates: {m: mean(v)}, sink: {topic: out, format: avro}}}`
	for _, kind := range []string{"avro", "json"} {
		t.Run(kind, world.Virtually(func(t *testing.T) {
			// Each deployment has a Kafka of its own.
			deploy := func(sinks http.Handler) *world.World {
				w := world.New(t, 1, map[string]int32{"tel": 1})
				w.Sink = world.ServerFor(t, sinks)
				w.PutV(kind, 0, 1.5)
				_, err := program.RunAll(w, fmt.Sprintf(text, kind), 1, true)
				must(w, err)
				return w
			}
			staging := newCountedRegistry()
			deploy(staging)
			production := newCountedRegistry()
			production.register("other-value", deviceSchema("unrelated"))
			results := deploy(twoContexts{own: production, other: staging}).InOrder("out")

			if len(results) != 1 {
				t.Fatalf("there are %d results, want 1", len(results))
			}
			id, _, err := format.Header(results[0].Value)
			if err != nil {
				t.Fatal(err)
			}
			var got, want string
			production.change(func() { got = production.store.texts[id-1] })
			staging.change(func() { want = staging.store.texts[0] })
			if got != want {
				t.Errorf("the result has id %d, which in the default context is\n%s\nwant\n%s", id, got, want)
			}
		}))
	}
}
