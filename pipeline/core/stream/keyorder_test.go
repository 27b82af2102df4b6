package stream

import (
	"cmp"
	"math"
	"testing"
)

func TestOrderOfGroupValues(t *testing.T) {
	object := func(name, text string) GroupValue {
		var o Object
		o.AddText([]byte(name), []byte(text))
		v, _ := o.AppendKey(nil)
		return v
	}
	number := func(v float64) GroupValue { return AppendKeyNumber(nil, v) }
	integer := func(v int64) GroupValue { return AppendKeyInteger(nil, v) }
	text := func(v string) GroupValue { return AppendKeyText(nil, v) }
	ascending := []GroupValue{
		AppendKeyBoolean(nil, false), AppendKeyBoolean(nil, true),
		number(math.Inf(-1)), number(-1e19), integer(math.MinInt64), integer(-2), number(-1.5), integer(0), number(0.5),
		integer(9), integer(10), integer(1 << 53), integer(1<<53 + 1), integer(math.MaxInt64), number(1 << 63), number(math.Inf(1)),
		text(""), text("10"), text("9"), text("Z"), text("a"), text("aa"), text("b"), text("é"),
		object("host", "aa"), object("host", "b"), object("rack", "a"),
		nil,
	}
	for i, a := range ascending {
		for k, b := range ascending {
			if got, want := a.Compare(b), cmp.Compare(i, k); got != want {
				t.Errorf("%s against %s gives %d, want %d", a.AppendJSON(nil), b.AppendJSON(nil), got, want)
			}
		}
	}
}
