package preflight_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// The meter a reports on 1 and 4 April, so it would keep the rate of that step on the 5th and the 6th. A counter that is
// added on the 2nd lacks the step.
func TestAddedRateIsUncertainWhileALostStepWouldHold(t *testing.T) {
	for function, want := range map[string]string{"increase": "2 3 4 5", "rate": "2 3 4 5 6 7"} {
		t.Run(function, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1})
			report := func(meter string, dayOfMonth int) {
				w.PutTexts("t1", 0, world.OnApril(dayOfMonth, 6), fmt.Sprintf(`{"id":%q,"x":%d}`, meter, dayOfMonth))
			}
			report("a", 1)
			report("b", 2)
			program.MustRun(w, fmt.Sprintf(world.WarnedDays, "", ", idle: off"), program.KeepOpen)
			for dayOfMonth := 3; dayOfMonth <= 9; dayOfMonth++ {
				report("b", dayOfMonth)
				if dayOfMonth == 4 {
					report("a", dayOfMonth)
				}
			}
			program.MustRun(w, strings.Replace(fmt.Sprintf(world.WarnedDays, "", ", idle: off, series: id, max_gap: 3d"), "sum", function, 1))

			var warned []string
			for _, r := range w.InOrder("out") {
				if len(records.WarningsOf(r)) > 0 {
					warned = append(warned, fmt.Sprint(r.Timestamp.UTC().Day()))
				}
			}
			if got := strings.Join(warned, " "); got != want {
				t.Errorf("the days with a warning are %s, want %s", got, want)
			}
		}))
	}
}
