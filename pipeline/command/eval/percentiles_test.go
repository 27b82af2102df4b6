package eval

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/answerfile"
)

// numpySays is what functions/testdata/percentiles.py has written.
type numpySays struct {
	Series [3][]float64
	Says   map[string][][3]*float64 // by operation, and by the number of values less one; nil is no value
}

// The window n has the first n values of each series, as the elements of w. The fields x0, x1 and so on take the series
// in turn. With one field, the accumulators compute all results. With twelve, functions.Few computes those of up to 128
// records, with vector instructions.
func TestStatisticsAgreeWithNumpy(t *testing.T) {
	numpy := answerfile.Read[numpySays](t, "../../../functions/testdata/percentiles.json.gz")
	t.Run("narrow", func(t *testing.T) { compareWithNumpy(t, numpy, 1, `"x*", "w[:]"`) })
	t.Run("wide", func(t *testing.T) { compareWithNumpy(t, numpy, 12, `"x*"`) })
}

func compareWithNumpy(t *testing.T, numpy numpySays, fields int, selection string) {
	var input strings.Builder
	for n := 1; n <= 300; n++ {
		for i := range n {
			fmt.Fprintf(&input, `{"t":%d,`, 1704067200+n)
			for field := range fields {
				fmt.Fprintf(&input, `"x%d":%v,`, field, numpy.Series[field%3][i])
			}
			fmt.Fprintf(&input, `"w":[%v,%v,%v]}`+"\n", numpy.Series[0][i], numpy.Series[1][i], numpy.Series[2][i])
		}
	}
	names := slices.Sorted(maps.Keys(numpy.Says))
	settings := "window: 1s, operations: [" + strings.Join(names, ", ") + "], aggregates: {tail: 'p95(w[1])', low: 'q1(w[1])'}"
	rows, _, err := evaluateWith(t.Context(), t, "t, fields: ["+selection+"]", settings, strings.NewReader(input.String()))
	results := strings.Split(strings.TrimSpace(rows), "\n")
	if err != nil || len(results) != 300 || len(names) != 14 {
		t.Fatalf("%d results of %v: %v", len(results), names, err)
	}
	// NumPy rounds positions and sums, and aggrun does not.
	isClose := func(a, b *float64) bool {
		if a == nil || b == nil {
			return a == b
		}
		return math.Abs(*a-*b) <= 1e-12*max(1, math.Abs(*b))
	}
	for i, result := range results {
		expect := func(column string, want ...*float64) {
			_, text, _ := strings.Cut(result, " "+column+"=")
			text, _, _ = strings.Cut(text, " ")
			var got []*float64
			err := json.Unmarshal([]byte("["+strings.ReplaceAll(strings.Trim(text, "[]"), "<nil>", "null")+"]"), &got)
			if err != nil || !slices.EqualFunc(got, want, isClose) {
				says, _ := json.Marshal(want)
				t.Errorf("%s of %d values is %s, but NumPy says %s", column, i+1, text, says)
			}
		}
		for _, name := range names {
			for field := range fields {
				expect(fmt.Sprintf("%s_x%d", name, field), numpy.Says[name][i][field%3])
			}
			if strings.Contains(selection, "w[:]") {
				expect(name+"_w_each", numpy.Says[name][i][:]...)
			}
		}
		expect("tail", numpy.Says["p95"][i][1])
		expect("low", numpy.Says["q1"][i][1])
	}
}

func TestPercentilesAsNamesAndOfSmallSamples(t *testing.T) {
	const input = `{"t":1704067200,"p95":30}
{"t":1704067201,"p95":10}`
	f := func(source, settings, want string) {
		t.Helper()
		rows, _, err := evaluateWith(t.Context(), t, source, "window: 1m, "+settings, strings.NewReader(input))
		if err != nil || rows != want+"\n" {
			t.Errorf("%s, %s: got %q and %v, want %q", source, settings, rows, err, want)
		}
	}
	f("t", "operations: [median, p9, p95]", "count=2 median_p95=20 p9_p95=11.8 p95_p95=29")
	f("t", "operations: [median, p95], min_sample_size: 3, small_sample: first_value, aggregates: {a: p95(p95)}", "count=2 median_p95=30 p95_p95=30 a=29")
	f("t", "operations: [median, p95], min_sample_size: 3, small_sample: 'null'", "count=2 median_p95=<nil> p95_p95=<nil>")
	f("t", "operations: [p9, p99], sink: {fields: '{field}_{operation}'}, having: p95_p99 > 29", "count=2 p95_p9=11.8 p95_p99=29.8")

	// These specs are older than the percentiles.
	f("t, derive: {p99: p95 * 2}, where: p95 > 0", "operations: max", "count=2 max_p99=60 max_p95=30")
	f("t", "aggregates: {p99: 'quantile(p95, 0.99)', p50: mean(p95)}, having: p99 > p50", "count=2 p99=30 p50=20")
}
