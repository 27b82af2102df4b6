package expression

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// TestLongsAreComparedExactly compares both back ends with integer arithmetic, on random
// comparisons of whole numbers that are near each other and mostly beyond 2^53.
func TestLongsAreComparedExactly(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	agree := map[int]int{}
	for range testsize.Rounds(500, 10_000) {
		base := pickOne[int64](r, 1661382530015060001, 1<<53, -1<<53, 5, math.MaxInt64-3, math.MinInt64+3)
		near := func() int64 { return base + r.Int64N(7) - 3 }
		a, b, c, d := near(), near(), near(), near()
		operator := pickOne(r, "==", "!=", "<", "<=", ">", ">=")
		source, want := "", false
		switch r.IntN(5) {
		case 0:
			source, want = fmt.Sprintf("a %s %d", operator, c), ordering(operator, a, c)
		case 1:
			source, want = fmt.Sprintf("%d %s (gone ?? a)", c, operator), ordering(operator, c, a)
		case 2:
			source, want = fmt.Sprintf("a %s b", operator), ordering(operator, a, b)
		case 3:
			source, want = fmt.Sprintf("a not in [%d, %d]", c, d), a != c && a != d
		case 4:
			source, want = fmt.Sprintf("(a ?? %d) in [%d, %d]", b, c, d), a == c || a == d
		}
		source = strings.ReplaceAll(source, "-9223372036854775808", "(-9223372036854775807)")
		if strings.Contains(source, "775807)") {
			continue // the least long is no constant of the language
		}
		for _, vm := range []bool{false, true} {
			got := ofLongs(t, source, map[string]int64{"a": a, "b": b}, vm)
			if got != float64(bit(want)) {
				t.Fatalf("%s is %v, want %v (a %d, b %d, vm %t)", source, got, want, a, b, vm)
			}
		}
		agree[int(bit(want))]++
	}
	if min(agree[0], agree[1]) < 100 {
		t.Errorf("%v: the test says little", agree)
	}
}

func pickOne[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func ordering(operator string, a, b int64) bool {
	order := cmp.Compare(a, b)
	switch operator {
	case "==":
		return order == 0
	case "!=":
		return order != 0
	case "<":
		return order < 0
	case "<=":
		return order <= 0
	case ">":
		return order > 0
	}
	return order >= 0
}

// ofLongs evaluates a condition over fields that are longs. The field gone is missing.
func ofLongs(t *testing.T, source string, longs map[string]int64, vm bool) float64 {
	t.Helper()
	tree, err := new(Parser).Parse(source)
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	c, err := tree.Check(nil, Boolean)
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	in := &Input{Rows: 1}
	e := c.Compile(func(r Read) int {
		v, ok := longs[r.Name]
		number := float64(v)
		if r.Type == Rest {
			number = functions.Rest(v)
		} else if !ok {
			number = math.NaN()
		}
		in.Numbers = append(in.Numbers, []float64{number})
		return len(in.Numbers) - 1
	}, Options{VM: vm})
	return e.NewEvaluator().Numbers(in)[0]
}

// TestRestsOfExpressions checks which expressions keep rests, and that both back ends agree on
// them.
func TestRestsOfExpressions(t *testing.T) {
	const a = 1661382530015060001
	for source, want := range map[string]float64{
		"a": functions.Rest[int64](a), "abs(-a)": functions.Rest[int64](a), "-a": -functions.Rest[int64](a), "gone ?? +a": functions.Rest[int64](a), "(a ?? gone) ?? 1": functions.Rest[int64](a),
		"gone ?? 9007199254740993": 1, "gone ?? -9223372036854775807": 1,
		"a + 0": 0, "a > 0 ? a : nil": functions.Rest[int64](a), "floor(a)": 0, "$partition": 0, "5": 0, "a == 1": 0,
	} {
		tree, err := new(Parser).Parse(source)
		if err != nil {
			t.Fatal(err)
		}
		c := tree.checkRests(nil)
		if c == nil || want == 0 {
			if c != nil || want != 0 {
				t.Errorf("%s: got %v, want the rest %v", source, c, want)
			}
			continue
		}
		for _, vm := range []bool{false, true} {
			in := &Input{Rows: 1}
			e := c.Compile(func(r Read) int {
				value := map[Type]float64{Number: a, Rest: functions.Rest[int64](a)}[r.Type]
				if r.Name == "gone" {
					value = math.NaN()
				}
				in.Numbers = append(in.Numbers, []float64{value})
				return len(in.Numbers) - 1
			}, Options{VM: vm})
			if got := e.NewEvaluator().Numbers(in)[0]; got != want {
				t.Errorf("the rest of %s is %v, want %v (vm %t)", source, got, want, vm)
			}
		}
	}
}

// TestConstantsWithAnExponent checks that a constant that is too large for an int64 is exact too,
// and any other way to write a whole number.
func TestConstantsWithAnExponent(t *testing.T) {
	const u = 17293822569102704641
	for source, want := range map[string]float64{
		"u == 1.7293822569102704641e19": 1, "u == 1.7293822569102704642e19": 0, "u < 1.7293822569102704642e19": 1, "u in [17_293_822_569_102_704_641.0]": 1,
		"u == 17293822569102704641.5": 0,
	} {
		for _, vm := range []bool{false, true} {
			tree, err := new(Parser).Parse(source)
			if err != nil {
				t.Fatal(err)
			}
			c, err := tree.Check(nil, Boolean)
			if err != nil {
				t.Fatal(err)
			}
			e := c.Compile(func(r Read) int { return int(r.Type) / int(Rest) }, Options{VM: vm})
			in := &Input{Rows: 1, Numbers: [][]float64{{u}, {functions.Rest[uint64](u)}}}
			if got := e.NewEvaluator().Numbers(in)[0]; got != want {
				t.Errorf("%s is %v, want %v (vm %t)", source, got, want, vm)
			}
		}
	}
}

// TestRestsAreReadWhereNeeded checks which comparisons read more than a field's double.
func TestRestsAreReadWhereNeeded(t *testing.T) {
	for source, want := range map[string]string{
		"a == 5": "", "a in [1, 2]": "", "a < 1e300": "", "a + 1 == b": "", "a == 9007199254740991": "", "a ?? 1 == 5": "",
		"a == b": "a b", "a == 9007199254740992": "a", "-a in [1, 1661382530015060001]": "a", "a == b ?? 1": "a b",
		"a == \"x\" && b == c": "b c", "lower(a) == b": "", "a == 1 && a != 1661382530015060001": "a", "a == $partition": "",
	} {
		source = strings.ReplaceAll(strings.ReplaceAll(source, "a ?? 1", "(a ?? 1)"), "b ?? 1", "(b ?? 1)")
		tree, err := new(Parser).Parse(source)
		if err != nil {
			t.Fatal(err)
		}
		c, err := tree.Check(nil, Boolean)
		if err != nil {
			t.Fatal(err)
		}
		var rests []string
		for _, r := range c.Reads {
			if r.Type == Rest {
				rests = append(rests, r.Name)
			}
		}
		if got := strings.Join(rests, " "); got != want {
			t.Errorf("%s reads the rests of %q, want %q", source, got, want)
		}
	}
}

// TestConstantsThatNoDoubleHolds checks that such a constant is a mistake where it would be
// rounded.
func TestConstantsThatNoDoubleHolds(t *testing.T) {
	const id = "1661382530015060001"
	derived := func(name string) (Type, bool) { return Number, name == "derived" }
	for _, source := range []string{
		"a + " + id + ".0 > 0", "a + " + id + " > 0", "derived == " + id, "a % 10 == " + id, "floor(a) in [3, " + id + "]", "$partition != -" + id, "a > 0 ? " + id + " : a", id,
	} {
		tree, err := new(Parser).Parse(source)
		if err != nil {
			t.Fatal(err)
		}
		_, err = tree.Check(derived, Any)
		all, ok := err.(Errors)
		if !ok || len(all) != 1 || !strings.HasPrefix(source[all[0].Offset:], id) && !strings.HasPrefix(source[all[0].Offset:], "-"+id) ||
			!strings.Contains(all[0].Msg, " cannot be represented exactly as a double") || !strings.Contains(all[0].Msg, "1661382530015059968") {
			t.Errorf("%s: %v", source, err)
		}
	}
}

// TestConstantsWhoseRestsAreKept checks that a constant may have any digits beside a field, if the
// values keep their rests.
func TestConstantsWhoseRestsAreKept(t *testing.T) {
	for source, ok := range map[string]bool{
		"a ?? 9223372036854775807": true, "-(a ?? 9223372036854775807)": true, "(a ?? 9223372036854775807) + 1": false,
		"9223372036854775807": false, "(a ?? 9223372036854775807) > 0": true, "a > 0 ? a : 9223372036854775807": true,
	} {
		tree, err := new(Parser).Parse(source)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := tree.Check(nil, Whole); (err == nil) != ok {
			t.Errorf("%s: %v", source, err)
		}
	}
}

// TestConstantsKeepTheirDigits checks that calls that differ only beyond a double are two.
func TestConstantsKeepTheirDigits(t *testing.T) {
	_, calls, err := new(Parser).ParseAggregates("count_if(a == 1661382530015060001) - count_if(a == 1661382530015060002) + count_if(a in [-1661382530015060001])")
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	for _, c := range calls {
		keys = append(keys, c.Key)
	}
	want := []string{"count_if(a == 1661382530015060001)", "count_if(a == 1661382530015060002)", "count_if(a in [-1661382530015060001])"}
	if !slices.Equal(keys, want) {
		t.Errorf("got %q, want %q", keys, want)
	}
}

// checkRests returns the expression of what the tree's numbers lose of whole numbers.
// It returns nil if they lose it for good, because they are computed.
func (t *Tree) checkRests(scope Scope) *Checked {
	l := t.inferred(scope, Number, false)
	if len(l.errs) > 0 || !l.keepsRests(t.root) {
		return nil
	}
	return l.result(l.rest(t.root), Number)
}
