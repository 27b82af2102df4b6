package eval

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// runsOf returns the points of a cumulative sum, a second apart. Each run has its own start time, and the first began
// long before the pipeline.
func runsOf(runs ...[]int) string {
	var input strings.Builder
	start, at := -3600, 1
	for _, values := range runs {
		for _, value := range values {
			at++
			input.WriteString(otlpPoint(cumulativeSum, start, at, value))
		}
		at++
		start = at
	}
	return input.String()
}

func TestRightTotalsGetNoHarmfulAdvice(t *testing.T) {
	var day []int
	for value := range 100 {
		day = append(day, value)
	}
	flickering := slices.Insert(slices.Clone(day), 90, 88)
	earlierDays := slices.Repeat(flickering, 3)
	for name, input := range map[string]string{
		"a daily total that also flickers just after midnight": runsOf(slices.Concat(earlierDays, slices.Insert(day, 4, 2))),
		"an idle meter that often reads 0":                     runsOf(append([]int{4200, 4201, 4202}, slices.Repeat([]int{4203, 4203, 0, 4203}, 15)...)),
		"a collector that restarts after its second point":     runsOf([]int{500_000, 500_001}, []int{500_002, 500_003, 500_004}),
	} {
		_, notes := evaluateOTLP(t, otlpSource, otlpIncrease, input)
		if strings.Contains(notes, "warning") {
			t.Errorf("%s: %s", name, notes)
		}
	}
}

// An SDK that is flushed and then shut down reports its total twice.
func TestJobThatReportsTwiceIsWarnedOf(t *testing.T) {
	input := runsOf(slices.Repeat([][]int{{100, 100}}, 5)...)
	got, notes := evaluateOTLP(t, otlpSource, otlpIncrease, input)
	if !strings.Contains(notes, `increase(value, "any_drop")`) {
		t.Errorf("got %s for 400, with the warnings %q", got, notes)
	}
	wantIncreases(t, otlpSource, `aggregates: {n: 'increase(value, "any_drop")'}`, input, "400")
}

// A meter that has never changed is not known to be steady, so the return from its 0 counts in full.
func TestGlitchBeforeTheFirstRiseIsWarnedOf(t *testing.T) {
	values := []int{42_000, 42_000, 0, 42_000, 0}
	for i := range 200 {
		values = append(values, 42_000+i)
	}
	got, notes := evaluateOTLP(t, otlpSource, otlpIncrease, runsOf(values))
	if !strings.Contains(notes, "[counter-jump]") {
		t.Errorf("got %s, with the warnings %q", got, notes)
	}
}

func TestDroppedDeltaPointsAreReported(t *testing.T) {
	for _, c := range []struct {
		name         string
		start, value int
		total, code  string
	}{
		{"the start is the time, as from the count connector", 10, 6000, "30000", ""},
		{"a retry", 5, 6000, "6000", "[points-retried]"},
		{"no start time", noStartTime, 6000, "6000", "[points-dropped]"},
		{"nothing to lose", noStartTime, 0, "0", ""},
	} {
		input := strings.Repeat(otlpPoint(deltaSum, c.start, 10, c.value), 5)
		notes := wantIncreases(t, otlpSource, otlpIncrease, input, c.total)
		if got := regexp.MustCompile(`\[points-\w+\]`).FindString(notes); got != c.code {
			t.Errorf("%s: got %q, want %q", c.name, notes, c.code)
		}
	}
}
