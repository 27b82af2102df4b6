package functions

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestExamplesOfTheTable computes each row's Example, "CALL of VALUES is RESULT".
// A value may have its time: "3 at 7 s", or its y: "3 with 2".
func TestExamplesOfTheTable(t *testing.T) {
	form := regexp.MustCompile(`^(\w+)\((.*)\) of (.+) is (.+)$`)
	for _, f := range All() {
		m := form.FindStringSubmatch(f.Example)
		if m == nil || m[1] != f.Name {
			t.Errorf("%s: %q is no example", f.Name, f.Example)
			continue
		}
		if f.Takes == Nothing {
			var start, end int64
			if _, err := fmt.Sscanf(m[3], "the window from %d s to %d s", &start, &end); err != nil || f.OfWindow(start*1e9, end*1e9) != parse(t, m[4]) {
				t.Errorf("%s: %v, %v", f.Example, f.OfWindow(start*1e9, end*1e9), err)
			}
			continue
		}
		args := strings.Split(m[2], ", ")
		value := f.Value
		if len(f.Params) > 0 && !f.Kind.Carried() {
			var params []Literal
			for _, text := range args[1:] {
				params = append(params, Literal{Number: parse(t, text)})
			}
			value, _ = f.With(params)
		}
		a := newAccumulator(f.Kind)
		if f.Items != nil {
			a = newCollector(f.Kind, int(parse(t, args[1])))
		}
		if values, window, ok := strings.Cut(m[3], " in the window "); ok {
			m[3], value = values, inWindow(t, f, window)
		}
		for _, text := range strings.Split(m[3], ", ") {
			if x, y, two := strings.Cut(text, " with "); two {
				a.(RowAccumulator).AddRows(&Rows{Times: []int64{0}, X: []float64{parse(t, x)}, Y: []float64{parse(t, y)}})
				continue
			}
			text, at, _ := strings.Cut(strings.TrimSuffix(text, " s"), " at ")
			seconds, _ := strconv.ParseFloat(at, 64)
			if f.Takes == NumberAndCondition {
				x := parse(t, text)
				a.(RowAccumulator).AddRows(&Rows{Times: []int64{int64(seconds * 1e9)}, X: []float64{x}, Y: []float64{argument(t, args[1], x)}})
				continue
			}
			a.Add([]int64{int64(seconds * 1e9)}, []float64{argument(t, args[0], parse(t, text))})
		}
		if f.Items != nil {
			if got := showItems(f.Items(a)); got != m[4] {
				t.Errorf("%s: %s", f.Example, got)
			}
			continue
		}
		if got, ok := value(a); !ok || got != parse(t, m[4]) {
			t.Errorf("%s: %v, %v", f.Example, got, ok)
		}
	}
}

// inWindow reads a function of series in the window "from 0 s to 10 s".
func inWindow(t *testing.T, f Function, window string) func(Accumulator) (float64, bool) {
	t.Helper()
	var start, end int64
	if _, err := fmt.Sscanf(window, "from %d s to %d s", &start, &end); err != nil {
		t.Fatal(err)
	}
	return func(a Accumulator) (float64, bool) {
		total := Total{Kind: f.Kind, Start: start * 1e9, End: end * 1e9, MaxGap: 86400e9}
		var s Series
		s.AppendTrack(a)
		total.Follow(&s, -1)
		return f.OfTotal(&total)
	}
}

// argument computes "x" or "x > limit".
func argument(t *testing.T, text string, x float64) float64 {
	t.Helper()
	limit, found := strings.CutPrefix(text, "x > ")
	switch {
	case !found:
		return x
	case x > parse(t, limit):
		return 1
	}
	return 0
}
