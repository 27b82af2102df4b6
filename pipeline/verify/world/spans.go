package world

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// This file has a world whose windows are declared in a topic.

// SpansSpec adds up the readings of a SpanWorld in each declared run. Its verb takes window.wait.
const SpansSpec = `
pipelines:
  runs:
    source: {topics: [bench], format: json}
    window: {from: reports, start: {field: from, unit: ms}, end: {field: to, unit: ms}, keep: run, wait: %s, grace: 10ms}
    min_sample_size: 1
    aggregates: {sum: sum(x)}
    sink: out
`

// SpanWorld has readings of 1, 2, 4 and so on, 10 ms apart.
type SpanWorld struct {
	*World
	First time.Time
}

// NewSpanWorld makes a world whose first reading was written some time ago.
func NewSpanWorld(t *testing.T, ago time.Duration) SpanWorld {
	w := SpanWorld{New(t, 1, map[string]int32{"bench": 1, "reports": 1}), time.Now().Add(-ago).Truncate(time.Second)}
	for i := range 12 {
		w.PutTexts("bench", 0, w.At(10*i), fmt.Sprintf(`{"x": %d}`, 1<<i))
	}
	return w
}

// At returns the time that is some ms after the first reading.
func (w SpanWorld) At(ms int) time.Time { return w.First.Add(time.Duration(ms) * time.Millisecond) }

// Declare writes the record of a span. All three times are ms after the first reading.
func (w SpanWorld) Declare(name string, from, to, written int) {
	w.PutTexts("reports", 0, w.At(written), fmt.Sprintf(`{"run": %q, "from": %d, "to": %d}`, name, w.At(from).UnixMilli(), w.At(to).UnixMilli()))
}

// Sums returns the key and the sum of each result.
func (w SpanWorld) Sums() (all []string) {
	for _, text := range w.Texts("out") {
		key, _, _ := strings.Cut(text, " ")
		_, sum, _ := strings.Cut(text, `"sum":`)
		all = append(all, key+" "+strings.TrimSuffix(sum, "}"))
	}
	return all
}

// Want compares the Sums with a list.
func (w SpanWorld) Want(sums ...string) {
	w.T.Helper()
	if got := w.Sums(); !slices.Equal(got, sums) {
		w.T.Errorf("results %q, want %q", got, sums)
	}
}

// KeepForEver turns the retention of the readings off, so that expiry cannot explain why some are gone.
func (w SpanWorld) KeepForEver() {
	w.T.Helper()
	w.World.KeepForEver("bench")
}
