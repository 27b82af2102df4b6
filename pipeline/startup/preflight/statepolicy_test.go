package preflight_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// planFinds returns the messages with a code that plan prints for a spec.
func planFinds(w *world.World, text string, code finding.Code) string {
	w.T.Helper()
	cfg := program.Config(w, "plan")
	cfg.Registries = nil
	report, err := plan.Preview(w.T.Context(), cfg, []*planner.Plan{testkit.Parsed(w.T, text)}, nil, plan.Options{})
	if err != nil {
		w.T.Fatal(err)
	}
	var messages []string
	for _, f := range report.Findings {
		if f.Code == code {
			messages = append(messages, f.Message)
		}
	}
	return strings.Join(messages, "\n")
}

func TestStateTopicUnderARetentionCap(t *testing.T) {
	for name, c := range map[string]struct {
		policy   world.RetentionPolicy
		settings string
		days     int64  // the retention that the state topic gets
		warning  string // "" if there must be none
	}{
		"30 days":                {world.RetentionPolicy{Days: 30}, world.Counter, 14, ""},
		"7 days":                 {world.RetentionPolicy{Days: 7}, world.Counter, 7, "without a worker for more than 6d"},
		"3 days":                 {world.RetentionPolicy{Days: 3}, world.Counter, 3, "without a worker for more than 2d"},
		"2 days and snapshots":   {world.RetentionPolicy{Days: 2}, world.Month, 2, "without a worker for more than 1d"},
		"a limit on the size":    {world.RetentionPolicy{Days: 30, LimitsSize: true}, world.Counter, 14, "does not allow retention.bytes=-1"},
		"no word on validations": {world.RetentionPolicy{Days: 3, HidesRefusal: true}, world.Counter, 3, "without a worker for more than 2d"},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("meters", map[string]string{cluster.RetentionMS: world.DaysMS(2)})
			w.Create("out", map[string]string{cluster.RetentionMS: "-1"}) // Under the cap, it would not keep these old results.
			w.Enforce(c.policy)
			w.Read(0, 2)
			text := fmt.Sprintf(world.StateSpec, c.settings)

			planned := planFinds(w, text, "state-retention") + planFinds(w, text, finding.StateTopic)
			if !c.policy.HidesRefusal && (!strings.Contains(planned, c.warning) || c.warning == "" && planned != "") {
				t.Errorf("plan says %q, want %q", planned, c.warning)
			}
			log := program.MustRun(w, text, program.KeepOpen)
			if got := ownRetention(w, world.ItsState); got != world.DaysMS(c.days) {
				t.Errorf("the state topic has retention.ms %s, want %d days", got, c.days)
			}
			warnings := strings.Count(log, "The cluster does not")
			if !strings.Contains(log, c.warning) || warnings != min(len(c.warning), 1) {
				t.Errorf("want one warning with %q in\n%s", c.warning, log)
			}
			w.Read(4)
			if log := program.MustRun(w, text, program.KeepOpen); strings.Contains(log, "The cluster does not") {
				t.Errorf("the next run warns again:\n%s", log)
			}
		}))
	}
}

// State is written again once a day, so it would be lost under a cap of one day.
func TestRetentionCapIsTooShortForState(t *testing.T) {
	for want, policy := range map[string]world.RetentionPolicy{
		"limits the retention of that topic to 1d": {Days: 1},
		"the plan does not allow this retention":   {Days: 1, ChecksAll: true},
	} {
		t.Run(want, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"meters": 1})
			w.Enforce(policy)
			w.Read(0, 2)
			text := fmt.Sprintf(world.StateSpec, world.Counter)
			if planned := planFinds(w, text, finding.StateTopic); !strings.Contains(planned, want) {
				t.Errorf("plan says %q", planned)
			}
			if _, err := program.RunLogged(w, text); !strings.Contains(fmt.Sprint(err), want) || len(w.Texts("out")) > 0 {
				t.Errorf("the run ends with %v", err)
			}
		}))
	}
}

func TestOtherTopicsUnderARetentionCap(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const text = `pipelines: {m: {source: {topics: meters, format: json}, window: 1d, operations: sum, updates: {revise: 2d},
  on_error: dead_letter, dead_letter_topic: dead, sink: {topic: out%s}}}`
		w := world.New(t, 1, map[string]int32{"meters": 1})
		w.Enforce(world.RetentionPolicy{Days: 3})
		w.PutTexts("meters", 0, world.Epoch, "no JSON")
		w.Read(0, 1, 2, 3, 50)

		forEver := fmt.Sprintf(text, ", config: {retention.ms: -1}")
		if planned := planFinds(w, forEver, finding.SinkInvalid); !strings.Contains(planned, "the plan does not allow this retention") {
			t.Errorf("plan says %q of a sink that the policy refuses", planned)
		}
		if planned := planFinds(w, fmt.Sprintf(text, ""), finding.SinkInvalid); planned != "" {
			t.Errorf("plan says %q", planned)
		}
		// The run creates its topics under the cap, and then finds that they would not keep these old results.
		if _, err := program.RunPlain(w, fmt.Sprintf(text, ""), true); !strings.Contains(fmt.Sprint(err), "the broker would delete") {
			t.Errorf("got %v, want a refusal", err)
		}
		w.KeepForEver("out", "out-updates")
		program.MustRun(w, fmt.Sprintf(text, ""))
		for _, topic := range []string{"out", "out-updates", "dead"} {
			if len(w.Texts(topic)) == 0 {
				t.Errorf("topic %s is empty", topic)
			}
		}
	})
}
