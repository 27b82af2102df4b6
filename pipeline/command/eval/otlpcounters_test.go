package eval

import (
	"strings"
	"testing"
)

// wantIncreases checks the results of one series, and returns the warnings. Of a histogram, it takes the count.
func wantIncreases(t *testing.T, source, settings, input, want string) (notes string) {
	t.Helper()
	got, notes := evaluateOTLP(t, source+`, where: name != "jobs_bucket"`, settings, input)
	if got != want {
		t.Errorf("%s, %s: got %s, want %s; the records begin with %.330s", source, settings, got, want, input)
	}
	return notes
}

// A server handles 10 requests a second. A collector reports its lifetime total, and restarts in the third minute.
func TestOTLPLifetimeTotalOfACollector(t *testing.T) {
	for _, kind := range []string{cumulativeSum, cumulativeHistogram} {
		collected := func(start int) string {
			var input strings.Builder
			for at := 5; at < 240; at += 10 {
				if at == 135 {
					start = 130
				}
				input.WriteString(otlpPoint(kind, start, at, 500_000+10*at))
			}
			return input.String()
		}
		const right = "500 600 600 600"
		wantIncreases(t, otlpSource, otlpIncrease, collected(-3600), right)
		wantIncreases(t, withoutStartTimes, otlpIncrease, collected(-3600), right)

		// If the collector first starts while the pipeline runs, its first point looks like that of a new job.
		notes := wantIncreases(t, otlpSource, otlpIncrease, collected(1), "500550 600 600 600")
		if !strings.Contains(notes, "start_times: false") {
			t.Errorf("want a warning that names the setting, got %q", notes)
		}
		notes = wantIncreases(t, withoutStartTimes, otlpIncrease, collected(1), right)
		if strings.Contains(notes, "start_times") {
			t.Errorf("the warning remains: %s", notes)
		}
		wantIncreases(t, otlpSource, `aggregates: {n: "increase(value, 100)"}`, collected(1), right)
	}
}

func TestOTLPJobThatReportsOnce(t *testing.T) {
	for _, kind := range []string{cumulativeSum, cumulativeHistogram} {
		var input strings.Builder
		for run := range 5 {
			input.WriteString(otlpPoint(kind, 20*run+1, 20*run+5, 100))
		}
		wantIncreases(t, otlpSource, otlpIncrease, input.String(), "300 200")
		wantIncreases(t, withoutStartTimes, otlpIncrease, input.String(), "0 0") // Only start times tell the runs apart.
	}
}

func TestOTLPDeltasCountWhateverTheirStart(t *testing.T) {
	for name, startOf := range map[string]func(at int) int{
		"adjacent":    func(at int) int { return at - 10 },
		"none":        func(int) int { return noStartTime },
		"its time":    func(at int) int { return at },
		"overlapping": func(at int) int { return at - 11 },
		"constant":    func(int) int { return 1 },
	} {
		t.Run(name, func(t *testing.T) {
			for _, kind := range []string{deltaSum, upDownDeltaSum, deltaHistogram} {
				var input strings.Builder
				for at := 5; at < 120; at += 10 {
					input.WriteString(otlpPoint(kind, startOf(at), at, 10))
				}
				wantIncreases(t, otlpSource, otlpIncrease, input.String(), "60 60")
				wantIncreases(t, withoutStartTimes, otlpIncrease, input.String(), "60 60")
			}
		})
	}
}

// The count connector writes a point for each batch, so several can have the same time.
func TestOTLPDeltasAtTheSameTime(t *testing.T) {
	input := otlpPoint(deltaSum, noStartTime, 5, 1) + otlpPoint(deltaSum, noStartTime, 5, 2) + otlpPoint(deltaSum, noStartTime, 6, 4)
	wantIncreases(t, otlpSource, otlpIncrease, input, "7")
}

func TestOTLPSumThatIsNotMonotonic(t *testing.T) {
	var levels, changes strings.Builder
	for minute, value := range []int{100, 90, 5, -20, 100} {
		levels.WriteString(otlpPoint(upDownSum, -3600, 60*minute+5, value))
		changes.WriteString(otlpPoint(upDownDeltaSum, 60*minute, 60*minute+5, value))
	}
	for _, source := range []string{otlpSource, withoutStartTimes} {
		wantIncreases(t, source, otlpIncrease, levels.String(), "0 -10 -85 -25 120")
		wantIncreases(t, source, otlpIncrease, changes.String(), "100 90 5 -20 100")
	}
}

func TestOTLPStartTimeStaysReadable(t *testing.T) {
	const seconds = `aggregates: {used: increase(value), n: "round(max(start_time) / 1e9) - 1704067200"}`
	for _, kind := range []string{cumulativeSum, deltaSum, upDownSum} {
		wantIncreases(t, withoutStartTimes, seconds, otlpPoint(kind, 3, 5, 1), "3")
	}
}

func TestOTLPDeltaThatIsSentAgain(t *testing.T) {
	retried := otlpPoint(deltaSum, 10, 20, 10)
	wantIncreases(t, otlpSource, otlpIncrease, otlpPoint(deltaSum, 0, 10, 10)+retried+retried, "20")
}

func TestOTLPRealRestartWithoutADrop(t *testing.T) {
	firstLife := otlpPoint(cumulativeSum, 1, 5, 2) + otlpPoint(cumulativeSum, 1, 15, 3)
	const anyDrop = `aggregates: {n: 'increase(value, "any_drop")'}`
	wantIncreases(t, otlpSource, anyDrop, firstLife+otlpPoint(cumulativeSum, 20, 25, 4), "7")
	wantIncreases(t, otlpSource, otlpIncrease, firstLife+otlpPoint(cumulativeSum, 20, 25, 40), "43")
}

// The rule takes this restart for that of a collector, so the result of 4 instead of 7 must come with a warning.
func TestOTLPIgnoredRestartIsWarnedOf(t *testing.T) {
	input := otlpPoint(cumulativeSum, 1, 5, 2) + otlpPoint(cumulativeSum, 1, 15, 3) + otlpPoint(cumulativeSum, 20, 25, 4)
	if values, notes := evaluateOTLP(t, otlpSource, otlpIncrease, input); !strings.Contains(notes, "any_drop") {
		t.Errorf("got %s with the warnings %q", values, notes)
	}
}

// Counting the drops between two senders as restarts would multiply their total.
func TestOTLPPooledSendersAreNotToldToCountEveryDrop(t *testing.T) {
	var input strings.Builder
	for i := range 60 {
		input.WriteString(otlpPoint(cumulativeSum, 1, 10*i+5, 2*i+2))
		input.WriteString(otlpPoint(cumulativeSum, 2, 10*i+8, i+1))
	}
	_, notes := evaluateOTLP(t, otlpSource, otlpIncrease, input.String())
	if strings.Contains(notes, "any_drop") || !strings.Contains(notes, "mix several counters") {
		t.Errorf("got the warnings %q", notes)
	}
}
