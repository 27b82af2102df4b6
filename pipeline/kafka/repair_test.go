package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
)

// The log names the windows that lack the records of an idle partition, in a command that writes them again.
func TestRepairIsLogged(t *testing.T) {
	const text = "pipelines: {p: {source: {topics: mount, format: json}, window: 1m, operations: [mean]}}"
	w := world.New(t, 1, map[string]int32{"mount": 1})
	start := world.Epoch.Truncate(time.Minute).UTC()
	w.PutTexts("mount", 0, start, `{"x":1}`)
	cfg := programConfig(w, "w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Registries = true, true, nil
	if _, err := Run(t.Context(), cfg, []*planner.Plan{testkit.Parsed(t, text)}); err != nil {
		t.Fatal(err)
	}
	w.PutTexts("mount", 0, start.Add(30*time.Second), `{"x":2}`)
	log, err := programRunLogged(w, text)
	want := `repair="aggrun backfill -f ` + testkit.Parsed(t, text).Spec.Pos("").File + ` --only p --from ` + start.Format(time.RFC3339) + " --to " + start.Add(time.Minute).Format(time.RFC3339) + ` --overwrite"`
	if err != nil || !strings.Contains(log, want) || !strings.Contains(log, "code=late-after-idle") || strings.Contains(log, "grace") {
		t.Errorf("%v; want %s in\n%s", err, want, log)
	}
}

func TestOutagesAreRepairedApart(t *testing.T) {
	var o outage
	for _, c := range []struct {
		after             time.Duration
		add, want         engine.Gap
		topic, wantTopics string
	}{
		{0, engine.Gap{From: 20, To: 30}, engine.Gap{From: 20, To: 30}, "b", "b"},
		{time.Minute, engine.Gap{From: 10, To: 25}, engine.Gap{From: 10, To: 30}, "a", "a b"},
		{2 * time.Hour, engine.Gap{}, engine.Gap{From: 10, To: 30}, "c", "a b"},
		{3 * time.Hour, engine.Gap{From: 70, To: 80}, engine.Gap{From: 70, To: 80}, "b", "b"},
	} {
		o.add(c.add, []string{c.topic}, world.Epoch.Add(c.after))
		if o.Gap != c.want || strings.Join(o.topics, " ") != c.wantTopics {
			t.Errorf("after %v: %v in %v, want %v in %s", c.after, o.Gap, o.topics, c.want, c.wantTopics)
		}
	}
}
