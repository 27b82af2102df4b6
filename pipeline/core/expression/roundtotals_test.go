package expression

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// expectNumber evaluates a tree with both evaluators. Every name and every call in it has the value x.
func expectNumber(t *testing.T, tree *Tree, x, want float64) {
	t.Helper()
	checked, err := tree.Infer(nil, Number)
	if err != nil {
		t.Fatal(err)
	}
	for _, options := range []Options{{}, {VM: true}} {
		in := &Input{Rows: 1}
		compiled := checked.Compile(func(r Read) int {
			number, _ := r.Type.Convert(doubleCell(x).value)
			in.Numbers = append(in.Numbers, []float64{number})
			return len(in.Numbers) - 1
		}, options)
		if got := compiled.NewEvaluator().Numbers(in)[0]; fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s of %v is %v with %+v, want %v", tree, x, got, options, want)
		}
	}
}

func TestRoundOfAggregatedValues(t *testing.T) {
	// The %s of a source stands for a value that is x.
	f := func(source string, x, inRecord, aggregated float64) {
		t.Helper()
		ofField := fmt.Sprintf(source, "x")
		record, _ := new(Parser).Parse(ofField)
		expectNumber(t, record, x, inRecord)
		_, calls, _ := new(Parser).ParseAggregates("sum(" + ofField + ")")
		expectNumber(t, calls[0].Arg, x, inRecord)

		total, _, _ := new(Parser).ParseAggregates(fmt.Sprintf(source, "sum(x)"))
		expectNumber(t, total, x, aggregated)
		result, _ := Parser{}.ParseResults(ofField)
		expectNumber(t, result, x, aggregated)
	}
	f("round(%s * 0.015, 2)", 11, 0.16, 0.17)
	f("round(%s * 0.015, 2)", -11, -0.16, -0.17)
	f("round(%s, 2)", 0.16499999999999998, 0.16, 0.17)
	f("round(%s, 2)", 0.1649999995, 0.16, 0.17)
	f("round(%s, 2)", 0.1649999994, 0.16, 0.16)
	f("round(%s, 2)", 0.004999999999999999, 0, 0.01)
	f("round(%s, 2)", -1e-17, 0, 0)
	f("round(%s, 0)", 2.4999999999999996, 2, 3)
	f("round(%s)", 2.4999999999999996, 2, 2)
	f("ceil(%s)", 7.000000000000001, 8, 8)
	f("ceil(round(%s, 9))", 7.000000000000001, 7, 7)

	// Large values have fewer than nine places among their 15 digits.
	f("round(%s, 2)", 123456789.16499998, 123456789.16, 123456789.17)
	f("round(%s, 2)", 123456789.164999, 123456789.16, 123456789.16)
	f("round(%s, 3)", 1759276800.123496, 1759276800.123, 1759276800.124)
	f("ceil(round(%s * 0.07, 9))", 1e7, 700_000, 700_000)
	f("ceil(round(%s * 0.07, 9))", 1e8, 7_000_001, 7_000_001)
	f("ceil(round(%s * 0.07, 6))", 1e10, 700_000_000, 700_000_000)
	f("round(%s, 2)", 12345678901234.56, 12345678901234.56, 12345678901234.56)

	// A whole number has no rounding error to remove.
	f("round(%s, -9)", 1499999999, 1e9, 1e9)
	f("round(%s, -3)", 4503599627370499, 4503599627370000, 4503599627370000)
	f("round(%s, -2)", 149.99999999999997, 100, 200)

	f("round(1.5, %s)", 0.5, nan, nan)
	f("round(1.5, %s)", 1e300, 1.5, 1.5)
	f("round(1.5, %s)", -1e300, 0, 0)
	f("round(0 / %s, 2)", 0, nan, nan)
	f("1 / round(1 / %s, 2)", 0, 0, 0)
}

// TestRoundOfProductsEqualsIntegerArithmetic prices quantities in thousandths, so that at least a tenth of the bills are ties.
func TestRoundOfProductsEqualsIntegerArithmetic(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	tree, _, _ := new(Parser).ParseAggregates("round(sum(x), 2)")
	for range testsize.Rounds(1000, 50_000) {
		quantity := r.Int64N(1 << r.IntN(24))
		thousandths := r.Int64N(10_000)
		want, _ := strconv.ParseFloat(fmt.Sprint((quantity*thousandths+5)/10, "e-2"), 64)
		expectNumber(t, tree, float64(quantity)*(float64(thousandths)/1000), want)
	}
}
