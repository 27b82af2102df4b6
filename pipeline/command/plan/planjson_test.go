package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// The older half of the sample has the number 6.2, and the newer half has another value.
func TestPlanWarnsOfJSONFields(t *testing.T) {
	f := func(computes, newer string, code finding.Code, want bool) {
		t.Helper()
		w := world.New(t, 1, nil)
		w.Create("dome", nil)
		for i := range 20 {
			value := []string{"6.2", newer}[i/10]
			w.PutTexts("dome", 0, world.Epoch.Add(time.Duration(i)*time.Second), fmt.Sprintf(`{"h":%s}`, value))
		}
		got := program.Planned(w, "pipelines: {p: {source: {topics: dome, format: json}, window: 1s, "+computes+"}}", code)
		if strings.HasPrefix(got, "warning: ") != want {
			t.Errorf("%s: got %q, want a warning: %t", computes, got, want)
		}
	}
	f("operations: max", "0.1", finding.FieldTypeChanged, false)
	f("operations: max", `"0.1"`, finding.FieldTypeChanged, true)
	f("aggregates: {m: 'mean(h > limit ? 0 : h)'}", "0.1", finding.FieldNotSeen, true)
	f("aggregates: {m: 'mean(h + (offset ?? 0))'}", "0.1", finding.FieldNotSeen, false)
}
