package supervisor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// The log names the windows that lack the records of an idle partition, in a command that writes them again.
func TestRepairIsLogged(t *testing.T) {
	const text = "pipelines: {p: {source: {topics: mount, format: json}, window: 1m, operations: [mean]}}"
	w := world.New(t, 1, map[string]int32{"mount": 1})
	start := world.Epoch.Truncate(time.Minute).UTC()
	w.PutTexts("mount", 0, start, `{"x":1}`)
	cfg := program.Config(w, "w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Registries = true, true, nil
	if _, err := kafka.Run(t.Context(), cfg, []*planner.Plan{testkit.Parsed(t, text)}); err != nil {
		t.Fatal(err)
	}
	w.PutTexts("mount", 0, start.Add(30*time.Second), `{"x":2}`)
	log, err := program.RunLogged(w, text)
	want := `repair="aggrun backfill -f ` + testkit.Parsed(t, text).Spec.Pos("").File + ` --only p --from ` + start.Format(time.RFC3339) + " --to " + start.Add(time.Minute).Format(time.RFC3339) + ` --overwrite"`
	if err != nil || !strings.Contains(log, want) || !strings.Contains(log, "code=late-after-idle") || strings.Contains(log, "grace") {
		t.Errorf("%v; want %s in\n%s", err, want, log)
	}
}
