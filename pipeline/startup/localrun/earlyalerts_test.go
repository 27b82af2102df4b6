package localrun

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// compileAlert compiles a pipeline with updates.every and a condition.
func compileAlert(t *testing.T, having string) (*planner.Plan, error) {
	t.Helper()
	const common = "source: {topics: a, format: json}, window: 1d, updates: 1m, operations: [mean, max], " +
		"group_by: [k, limit, 'tags.*'], aggregates: {peak: max(x), low: (min(2 * x)), 'n': count(), hot: count_if(x > 2), " +
		"kinds: count_distinct(s), about: approx_count_distinct(s), total: sum(x), end: last(x), width: max(x) - min(x), " +
		"high: max(x) > 2, start: window_start(), stop: window_end()}, having: "
	return planner.Compile(loadWithTables(t, fmt.Sprintf("%s%q", common, having)), planner.Options{})
}

func TestConditionsWithUpdates(t *testing.T) {
	const accepted = ""
	for having, want := range map[string]string{
		`count >= 4`:                              accepted,
		`4 <= (count)`:                            accepted,
		`n > 3 and (hot > 0 or kinds >= 2)`:       accepted,
		`peak > -5 || -1e3 >= low`:                accepted,
		`peak > 60 * 60`:                          accepted,
		`k == "a"`:                                accepted,
		`not (k in ["a"]) && tags.host != nil`:    accepted,
		`count > limit`:                           accepted,
		`peak > (k == "a" ? 90 : 50)`:             accepted,
		`k == "a" ? count > 9 : low < 0`:          accepted,
		`not (count < 4 or low >= 0)`:             accepted,
		`hour(start) >= 8 and count > 3`:          accepted,
		`hour(stop) < 8 and count > 3`:            "a call of window_end",
		`count < 4`:                               "count can still rise past the limit",
		`4 > count`:                               "count can still rise past the limit",
		`low > 0`:                                 "low can still fall past the limit",
		`not (peak > 2)`:                          "peak can still rise past the limit",
		`not (k == "a" and count > 2)`:            "count can still rise past the limit",
		`1 <= count <= 5`:                         "count can still rise past the limit",
		`count > 3 or peak < 2`:                   "peak can still rise past the limit",
		`k == "a" ? count > 9 : count < 9`:        "count can still rise past the limit",
		`count == 4`:                              "Compare it by itself with a constant, as in count > LIMIT",
		`count in [4, 5]`:                         "Compare it by itself",
		`-count > -4`:                             "Compare it by itself",
		`peak == nil`:                             "Compare it by itself",
		`(low ?? 0) < 1`:                          "Compare it by itself with a constant, as in low < LIMIT",
		`hot > count`:                             "Compare it by itself",
		`count > 2 ? k == "a" : k == "b"`:         "Compare it by itself",
		`count / window_size > 5`:                 "only the time that has passed",
		`total > 100`:                             "such as a refund",
		`about > 100`:                             "Use count_distinct",
		`end > 1`:                                 "a call of last",
		`width > 1`:                               "width is a formula",
		`high`:                                    "high is a formula",
		`max_x > 1`:                               "min_sample_size",
		`mean_x > 1`:                              "mean_x can both rise and fall",
		`count > 3 and (k == "a" or total > 100)`: "such as a refund",
	} {
		_, err := compileAlert(t, having)
		switch {
		case want == accepted && err != nil:
			t.Errorf("%s is refused: %v", having, err)
		case want != accepted && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%s: got %v, want %q", having, err, want)
		}
	}
}

func TestWhichConditionImpliesAnother(t *testing.T) {
	for _, c := range []struct {
		old, next string
		want      bool
	}{
		{`count >= 4`, `4 <= count`, true},
		{`count >= 4`, `not (count < 4)`, true},
		{`count >= 4`, `count >= 3`, true},
		{`count >= 4`, `count >= 5`, false},
		{`peak > 4`, `peak >= 4`, true},
		{`peak >= 4`, `peak > 4`, false},
		{`not (peak < 4)`, `peak > 4`, false},
		{`low < -5`, `low < -4`, true},
		{`low < -5`, `low < -6`, false},
		{`count > 4`, `hot > 3`, false},
		{`count > 4`, `count > 4 or peak > 9`, true},
		{`count > 4`, `count > 4 and k == "a"`, false},
		{`count > 4 and k == "a"`, `k == "a" and count > 3`, true},
		{`count > 4 or peak > 9`, `count > 4`, false},
		{`k == "a"`, `not (k == "a")`, false},
		{`count > limit`, `count > limit + 1`, false},
	} {
		var conditions []*planner.Lasting
		for _, having := range []string{c.old, c.next} {
			plan, err := compileAlert(t, having)
			if err != nil {
				t.Fatalf("%s: %v", having, err)
			}
			conditions = append(conditions, plan.Lasting)
		}
		if got := conditions[0].Implies(conditions[1]); got != c.want {
			t.Errorf("%s implies %s: got %v, want %v", c.old, c.next, got, c.want)
		}
	}
}
