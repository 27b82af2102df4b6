package display

import (
	"bytes"
	"math"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// The live table fits every terminal, whatever its size and the results are.
func TestScreenFits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	control := regexp.MustCompile(`\x1b\[[0-9]*[A-Za-z]`)
	for range 300 {
		var b bytes.Buffer
		width, height := 20+r.IntN(150), 2+r.IntN(40)
		v := &screen{w: &b, colour: r.IntN(2) == 0, size: func() (int, int) { return width, height }}
		for range 1 + r.IntN(60) {
			c := &curve{of: results.Series{Key: strings.Repeat("é", r.IntN(60))}, past: []float64{math.NaN()}, low: math.NaN(), count: 1e6}
			c.name, c.text = c.of.Key, strings.Repeat("é", max(0, r.IntN(100)-50))
			for range r.IntN(300) {
				c.past = append(c.past, r.NormFloat64()*math.Pow(10, float64(r.IntN(20)-10)))
			}
			v.lines = append(v.lines, c)
		}
		if err := v.Flush(); err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
		if len(lines) > max(height, 3) {
			t.Fatalf("%d lines for a terminal of %d", len(lines), height)
		}
		for _, line := range lines {
			if n := utf8.RuneCountInString(control.ReplaceAllString(line, "")); n > width {
				t.Fatalf("%d characters for a terminal of %d: %q", n, width, line)
			}
		}
	}
}

func TestNarrowScreenMarksItsCuts(t *testing.T) {
	v := &screen{lines: []*curve{{name: "wind", past: []float64{1}, count: 10}}}
	for _, line := range v.draw(30, 10) {
		if !strings.HasSuffix(line, "…") {
			t.Errorf("%q is cut without a mark", line)
		}
	}
}

func TestScreenNamesSizes(t *testing.T) {
	plan := planOf(t, "pipelines: {p: {source: a, window: 1s, rollups: [1mo], operations: [mean]}}")
	v := &screen{plans: []*planner.Plan{plan}}
	for sink, want := range map[string]string{"a-aggregated": "1s: a", "a-aggregated-1mo": "1mo: a"} {
		if got := v.curve(&results.Record{Topic: sink, Key: "a"}).name; got != want {
			t.Errorf("the line of %s is called %q, want %q", sink, got, want)
		}
	}
}

func TestSparks(t *testing.T) {
	for want, values := range map[string][]float64{
		"▁▄█": {0, 1, 2}, "▄▄": {3, 3}, "▁ █": {-1, math.NaN(), 5}, "": nil,
	} {
		if got := sparks(values); got != want {
			t.Errorf("%v is drawn as %q, want %q", values, got, want)
		}
	}
}
