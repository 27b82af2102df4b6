package eval

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// counterReading is a sample of the counter x, at a second of 1 January 2024.
type counterReading struct{ at, x int }

func minuteApart(values ...int) (all []counterReading) {
	for i, x := range values {
		all = append(all, counterReading{60 * i, x})
	}
	return all
}

// wantCounted checks what a call gives in each window, for readings that arrive in the given order.
func wantCounted(t *testing.T, window, call string, readings []counterReading, want string) {
	t.Helper()
	var input strings.Builder
	for _, r := range readings {
		fmt.Fprintf(&input, `{"at": %d, "x": %d, "wrapping": %[2]d}`+"\n", 1_704_067_200+r.at, r.x)
	}
	settings := fmt.Sprintf("window: %s, aggregates: {n: '%s'}", window, call)
	if got, _ := evaluateN(t, "format: json, time: {field: at, unit: s}", settings, input.String()); got != want {
		t.Errorf("%s in windows of %s: got %s, want %s", call, window, got, want)
	}
}

func TestWrappingRegister(t *testing.T) {
	readings := minuteApart(45000, 55000, 65000, 9464, 19464)
	for call, want := range map[string]string{
		"increase(x)":                                "39464",
		"increase(wrapping)":                         "39464",
		"increase(wrapping(x, 65536))":               "40000",
		"increase(wrapping(wrapping, 2^16))":         "40000",
		"increase(wrapping(x, 65536), 200)":          "40000",
		`increase(wrapping(x, 65536), "any_drop")`:   "40000",
		"increase(wrapping(x, 65536)) * 0.1":         "4000",
		"increase(wrapping(x > 0 ? x : nil, 65536))": "40000",
		"increase(wrapping(x, 65536)) - increase(x)": "536",
		"increase_if(wrapping(x, 65536), x > 60000)": "10000",
		"round(rate(wrapping(x, 65536)) * 60)":       "10000",
	} {
		wantCounted(t, "5m", call, readings, want)
	}
	wantCounted(t, "1m", "increase(wrapping(x, 65536))", readings, "0 10000 10000 10000 10000")
	wantCounted(t, "{session: 10m}", "increase(wrapping(x, 65536))", readings, "40000")
}

// A long window drops samples. If it kept only those at the wraps, the rise between them would pass for a dip.
func TestWrappingRegisterOverADay(t *testing.T) {
	values := make([]int, 24*60)
	for i := range values {
		values[i] = 7 * i % 256
	}
	wantCounted(t, "1d", "increase(wrapping(x, 256))", minuteApart(values...), "10073")
}

func TestMaxRateLosesNoGrowthAfterFalseReadings(t *testing.T) {
	readings := minuteApart(1000, 1001, 1002, 400, 401, 402, 1006, 1007)
	wantCounted(t, "1h", "increase(x, 1)", readings, "7")
	wantCounted(t, "1m", "increase(x, 1)", readings, "0 1 1 0 1 1 2 1")
}

func TestMaxRateAllowsForRoundedTimes(t *testing.T) {
	wantCounted(t, "1m", "increase(x, 125)", []counterReading{{0, 0}, {1, 149}, {3, 239}, {4, 383}, {6, 470}}, "470")
}

// The meter stands still from minute 10 to minute 19, and has caught up at minute 20. These last two arrive last.
func TestCatchUpThatArrivesLate(t *testing.T) {
	var values []int
	for minute := range 66 {
		if minute < 20 {
			values = append(values, 1000+min(minute, 10))
		} else {
			values = append(values, 1200+minute)
		}
	}
	readings := minuteApart(values...)
	wantCounted(t, "1d", "increase(x, 2)", slices.Concat(readings[:19], readings[21:], readings[19:21]), "265")
}

// For logs that are stamped in seconds, the collector's count connector sends equal points for equal batches.
func TestOTLPEqualDeltasWithoutADuration(t *testing.T) {
	var input strings.Builder
	for second := range 60 {
		input.WriteString(strings.Repeat(otlpPoint(deltaSum, second, second, 100), 5))
	}
	wantIncreases(t, otlpSource, otlpIncrease, input.String(), "30000")
}
