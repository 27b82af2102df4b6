package expression

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// cellOf is the value of the field x in one record, and whether it is an Avro float.
type cellOf struct {
	value   []byte
	isFloat bool
}

func doubleCell(x float64) cellOf { return cellOf{value: stream.AppendKeyNumber(nil, x)} }
func longCell(x int64) cellOf     { return cellOf{value: stream.AppendKeyInteger(nil, x)} }
func textCell(x string) cellOf    { return cellOf{value: stream.AppendKeyText(nil, x)} }
func floatCell(x float32) cellOf  { return cellOf{stream.AppendKeyNumber(nil, float64(x)), true} }

// evaluateOn returns a float64 or a []byte: the value of an expression whose only field is x.
func evaluateOn(t *testing.T, source string, x cellOf) any {
	t.Helper()
	tree, err := new(Parser).Parse(source)
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	checked, err := tree.Infer(nil, Any)
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	in := &Input{Rows: 1}
	compiled := checked.Compile(func(r Read) int {
		number, text := r.Type.Convert(x.value)
		if r.Type == Float {
			number = truth(x.isFloat)
		}
		in.Numbers = append(in.Numbers, []float64{number})
		in.Texts = append(in.Texts, [][]byte{text})
		return len(in.Numbers) - 1
	}, Options{})
	if checked.Type == Text {
		return compiled.NewEvaluator().Texts(in)[0]
	}
	return compiled.NewEvaluator().Numbers(in)[0]
}

// TestRoundEqualsDecimalRounding compares round(x, n) with exact arithmetic on the printed number, bit for bit. Half of
// the numbers end in a 5 just after the last place that is kept.
func TestRoundEqualsDecimalRounding(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range testsize.Rounds(5000, 200_000) {
		digits := strconv.FormatUint(r.Uint64()>>r.IntN(64)/1000, 10) + pickOne(r, "5", "5", "5", "49", "95", "0")
		power := pickOne(r, -1-r.IntN(6), r.IntN(60)-30, r.IntN(660)-345)
		places := -power - pickOne(r, 1, 1, 1, 2, r.IntN(24)-2)
		x, _ := strconv.ParseFloat(fmt.Sprintf("%s%se%d", pickOne(r, "", "-"), digits, power), 64)
		want := roundedAsDecimal(strconv.FormatFloat(x, 'e', -1, 64), float64(places))
		if got := roundPrinted(x, float64(places)); math.Float64bits(got) != math.Float64bits(want) {
			t.Fatalf("round(%v, %d) is %v, want %v", x, places, got, want)
		}

		places = 1 - r.IntN(21)
		unit := int64(math.Pow10(min(max(-places, 0), 18)))
		long := (r.Int64()>>r.IntN(12)/2/unit*unit + unit/2 - r.Int64N(2)) * pickOne[int64](r, 1, -1)
		want = roundedAsDecimal(fmt.Sprint(long), float64(places))
		if got := roundWithRest(float64(long), functions.Rest(long), float64(places)); math.Float64bits(got) != math.Float64bits(want) {
			t.Fatalf("round(%d, %d) is %v, want %v", long, places, got, want)
		}
	}
}

func TestRoundOfFields(t *testing.T) {
	f := func(source string, x cellOf, want float64) {
		t.Helper()
		got := evaluateOn(t, source, x).(float64)
		if fmt.Sprint(got) != fmt.Sprint(want) { // This tells -0 from 0, and takes NaN for itself.
			t.Errorf("%s is %v, want %v", source, got, want)
		}
	}
	f("round(x, 2)", doubleCell(1.005), 1.01)
	f("round(x, 2)", floatCell(1.005), 1.01)
	f("round(-x, 2)", floatCell(1.005), -1.01)
	f("round(x, 2)", doubleCell(-0.001), 0)
	f("round(x)", doubleCell(-0.001), math.Copysign(0, -1))
	f("round(x * 3, 1)", doubleCell(1.15), 3.4)
	f("round(x, -2)", longCell(1250), 1300)
	f("round(x, -3)", longCell(1661382530015060499), 1661382530015060000)
	f("round(x, -18)", longCell(math.MinInt64), -9e18)
	f("round(x, 2)", cellOf{}, nan)
	f("round(1.5, x)", cellOf{}, nan)
	f("round(1.5, x)", doubleCell(0.5), nan)
	f("round(1.5, x)", doubleCell(1e300), 1.5)
	f("round(1.5, x)", doubleCell(-1e300), 0)
}

func TestTextsOfFields(t *testing.T) {
	const missing = "<missing>"
	f := func(source string, x cellOf, want string) {
		t.Helper()
		text := evaluateOn(t, source, x).([]byte)
		got := string(text)
		if text == nil {
			got = missing
		}
		if got != want {
			t.Errorf("%s is %.80q, want %q", source, got, want)
		}
	}
	f("string(x)", longCell(1661382530015060001), "1661382530015060001")
	f("string(-x)", longCell(1661382530015060001), "-1661382530015060001")
	f("string(x ?? 0)", textCell("0012"), "0012")
	f("string(x ?? 0)", cellOf{}, "0")
	f("string(x)", floatCell(20.1), "20.1")
	f("string(x)", textCell(""), "")
	f("string(x)", cellOf{value: stream.AppendKeyBoolean(nil, true)}, "true")
	f(`concat(x, "/", x > 3, "/", x / 2)`, doubleCell(7), "7/true/3.5")
	f(`concat("a", x)`, cellOf{}, missing)
	f(`concat("a", string(x) ?? "")`, cellOf{}, "a")
	f(`replace_regex(x, "/[0-9]+", "/:id")`, textCell("/users/123/orders/7"), "/users/:id/orders/:id")
	f(`replace_regex(x, "([a-z]+)", "$1_x$1x${1}0$$1")`, textCell("ab-"), "ab_xabxab0$1-")
	f(`replace_regex(x, "^", "a")`, cellOf{}, missing)
	f(`replace_regex(x, ".+", "$0$0")`, textCell(strings.Repeat("a", maxReplaced/2+1)), missing)
}
