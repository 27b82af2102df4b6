package functions

import (
	"strconv"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/answerfile"
)

// recorded is a window of testdata/statistics.json.gz, which tabulate.py there writes: values
// and the results of Python, in hexadecimal, nil for no result.
type recorded struct {
	Name   string
	Values []string
	Says   map[string]*string
}

// pythonNames gives the functions by the name of the Python function, and how many steps they
// may be from its answer.
var pythonNames = map[string]struct {
	functions []string
	steps     uint64
}{
	"min":       {[]string{"min"}, 0},
	"max":       {[]string{"max"}, 0},
	"fsum":      {[]string{"sum"}, 0},
	"mean":      {[]string{"mean"}, 0},
	"median":    {[]string{"median"}, 0},
	"q1":        {[]string{"q1"}, 0},
	"q3":        {[]string{"q3"}, 0},
	"stdev":     {[]string{"stdev", "stddev_samp"}, 1},
	"pstdev":    {[]string{"stddev_pop"}, 1},
	"variance":  {[]string{"var_samp"}, 1},
	"pvariance": {[]string{"var_pop"}, 1},
	"mode":      {[]string{"mode"}, 0},
	"distinct":  {[]string{"count_distinct", "approx_count_distinct"}, 0},
}

func TestFunctionsAgainstPython(t *testing.T) {
	table := answerfile.Read[[]recorded](t, "testdata/statistics.json.gz")
	if len(table) < 300 {
		t.Fatalf("%d windows recorded", len(table))
	}
	for _, c := range table {
		values := parseAll(t, c.Values)
		for asked, says := range c.Says {
			for _, name := range pythonNames[asked].functions {
				f, _ := Lookup(name)
				a := newAccumulator(f.Kind)
				a.Add(make([]int64, len(values)), values)
				got, ok := f.Value(a)
				if ok != (says != nil) {
					t.Errorf("%s of %s: %v, %v; Python says %v", name, c.Name, got, ok, says)
				} else if ok && stepsBetween(got, parse(t, *says)) > pythonNames[asked].steps {
					t.Errorf("%s of %s: %x; Python says %s", name, c.Name, got, *says)
				}
			}
		}
	}
}

func parseAll(t *testing.T, texts []string) []float64 {
	t.Helper()
	values := make([]float64, len(texts))
	for i, text := range texts {
		values[i] = parse(t, text)
	}
	return values
}

func parse(t *testing.T, text string) float64 {
	t.Helper()
	x, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// Python rounds the means and the differences from them, so its last digits differ.
func TestTrendsAgainstPython(t *testing.T) {
	table := answerfile.Read[[]struct {
		Times       []int64
		X, Y        []string
		Slope, Corr string
	}](t, "testdata/trends.json.gz")
	if len(table) < 100 {
		t.Fatalf("%d windows recorded", len(table))
	}
	for i, c := range table {
		overTime, pairs := newAccumulator(Comoments).(*comoments), newAccumulator(Comoments).(*comoments)
		overTime.Add(c.Times, parseAll(t, c.X))
		pairs.AddRows(&Rows{Times: c.Times, X: parseAll(t, c.X), Y: parseAll(t, c.Y)})
		slope, _ := overTime.slope()
		corr, _ := pairs.corr()
		if stepsBetween(slope, parse(t, c.Slope)) > 1000 || stepsBetween(corr, parse(t, c.Corr)) > 1000 {
			t.Errorf("window %d: slope %x, corr %x; Python says %s, %s", i, slope, corr, c.Slope, c.Corr)
		}
	}
}
