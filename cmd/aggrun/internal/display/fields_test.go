package display

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

const telemetrySpec = `pipelines: {p: {source: "telemetry.*", window: 1s, operations: [mean, min, max]}}`

func planOf(t *testing.T, text string) *planner.Plan {
	t.Helper()
	path := filepath.Join(t.TempDir(), "spec.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := spec.Load([]string{path}, spec.Options{})
	if err != nil {
		t.Fatal(err)
	}
	plan, err := planner.Compile(loaded.Pipelines[0], planner.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// showFields shows the windows from second 0 to second n-1 of two topics. A field's mean is the number of the second.
func showFields(t *testing.T, to Display, n int) {
	t.Helper()
	result := func(topic string, second float64, names ...string) results.Record {
		r := results.Record{Topic: topic + "-aggregated", Key: topic}
		r.Names = []string{results.Time, results.WindowSize, results.Count}
		r.Values = []any{second + 0.5, 1.0, 10.0}
		for _, name := range names {
			r.Names = append(r.Names, "mean_"+name, "min_"+name, "max_"+name)
			r.Values = append(r.Values, second, second-1, second+1)
		}
		r.Units = make([]string, len(r.Names))
		return r
	}
	var all []results.Record
	for i := range n {
		second := float64(i)
		all = append(all, result("telemetry.weather", second, "wind_speed", "temperature"), result("telemetry.dome", second, "azimuth"))
	}
	if err := writeAll(to, all); err != nil {
		t.Fatal(err)
	}
}

// fieldsScreen shows n windows on a terminal of 80 columns. It returns the display, and its text without the colours.
func fieldsScreen(t *testing.T, n int) (*fields, string) {
	t.Helper()
	var b bytes.Buffer
	v := &screen{w: &b, colour: true, size: func() (int, int) { return 80, 24 }}
	f := &fields{plan: planOf(t, telemetrySpec), screen: v}
	showFields(t, f, n)
	return f, regexp.MustCompile(`\x1b\[[0-9]*m`).ReplaceAllString(b.String(), "")
}

func TestFieldsOnAScreen(t *testing.T) {
	const want = `TOPIC              FIELD                            MEAN     MIN     MAX  COUNT
telemetry.dome     azimuth      ▁▄█                 2.00    1.00    3.00     10
telemetry.weather  wind_speed   ▁▄█                 2.00    1.00    3.00     10
telemetry.weather  temperature  ▁▄█                 2.00    1.00    3.00     10
`
	if _, got := fieldsScreen(t, 3); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestFieldsFitEveryTerminal(t *testing.T) {
	f, _ := fieldsScreen(t, pastKept+1)
	f.screen.colour = false
	for width := 20; width < 300; width++ {
		height := 1 + width%5
		lines := f.draw(width, height)
		if len(lines) > height+1 {
			t.Fatalf("%d lines, but there is room for a heading and %d more", len(lines), height)
		}
		for _, line := range lines {
			if n := utf8.RuneCountInString(line); n > width {
				t.Fatalf("%d characters for a terminal of %d: %q", n, width, line)
			}
		}
	}
}

// A pipe gets one heading, and of the results from before the start only the last ones.
func TestFieldsInAPipe(t *testing.T) {
	const want = `TOPIC              FIELD        TIME (UTC)    MEAN     MIN     MAX  COUNT
telemetry.weather  wind_speed   00:01:01.5   61.00   60.00   62.00     10
telemetry.weather  temperature  00:01:01.5   61.00   60.00   62.00     10
telemetry.dome     azimuth      00:01:01.5   61.00   60.00   62.00     10
`
	var b bytes.Buffer
	noEnvironment := func(string) (string, bool) { return "", false }
	showFields(t, LiveFields(&b, noEnvironment, planOf(t, telemetrySpec), time.Unix(63, 0)), 62)
	if b.String() != want {
		t.Errorf("got\n%swant\n%s", b.String(), want)
	}
}
