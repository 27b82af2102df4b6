package kafka_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// Windows with more groups than a commit lists give the same records as if they were listed at once,
// as they are for a client that wraps the session. Dead letters follow the last page.
func TestWindowsInPages(t *testing.T) {
	const groups, records = 50, 400
	w := world.New(t, 1, map[string]int32{"wells": 1})
	texts := make([]string, records)
	for i := range texts {
		texts[i] = fmt.Sprintf(`{"well":%d,"n":%d}`, i*7%groups, i)
	}
	w.PutTexts("wells", 0, world.Epoch, append(texts, "{")...)
	written := func(name string, between func(engine.Client) engine.Client) []string {
		plan, err := planner.Compile(testkit.Parsed(t, "pipelines: {"+name+": {source: {topics: [wells], format: json}, window: 2s, group_by: well, "+
			"operations: [sum], min_sample_size: 1, on_error: dead_letter, sink: {topic: "+name+"}}}").Spec, planner.Options{Results: 8})
		if err != nil {
			t.Fatal(err)
		}
		cfg := program.Config(w, name)
		cfg.UntilEnd, cfg.CloseOpen, cfg.Registries, cfg.Between = true, true, nil, between
		ctx, cancel := context.WithTimeout(t.Context(), world.Patient)
		defer cancel()
		reports, err := kafka.Run(ctx, cfg, []*planner.Plan{plan})
		if err != nil {
			t.Fatal(err)
		}
		all := w.Texts(name)
		if letters := w.Texts(plan.DeadLetter()); reports[0].Results != int64(len(all)) || !slices.Contains(letters, " {") {
			t.Errorf("%s: %d results are reported and %d written; dead letters %q", name, reports[0].Results, len(all), letters)
		}
		return all
	}
	paged := written("paged", nil)
	whole := written("whole", func(c engine.Client) engine.Client { return struct{ engine.Client }{c} })
	if len(whole) < 2*groups || !slices.Equal(paged, whole) {
		t.Errorf("%d results in pages differ from %d at once", len(paged), len(whole))
	}
}
