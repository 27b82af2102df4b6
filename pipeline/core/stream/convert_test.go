package stream

import (
	"math"
	"strings"
	"testing"
)

var allTypes = []KeyType{KeyText, KeyInteger, KeyNumber, KeyBoolean}

// inAllTypes returns what a conversion gives as a string, a long, a double and a boolean, with "-" for no value.
func inAllTypes(t *testing.T, convert func(KeyType) GroupValue, fits func(KeyType) bool) string {
	t.Helper()
	var texts []string
	for _, typ := range allTypes {
		v := convert(typ)
		if fits(typ) != (v != nil) || v != nil && v.Type() != typ {
			t.Errorf("the conversion to %c gives %q, and fits is %t", typ, v, fits(typ))
		}
		if v == nil {
			texts = append(texts, "-")
		} else {
			texts = append(texts, string(v.AppendJSON(nil)))
		}
	}
	return strings.Join(texts, " ")
}

func TestConvertGroups(t *testing.T) {
	f := func(v GroupValue, want string) {
		t.Helper()
		got := inAllTypes(t, func(typ KeyType) GroupValue { return Convert(nil, v, typ) }, func(typ KeyType) bool { return v.Fits(typ) })
		if got != want {
			t.Errorf("%s gives %s, want %s", v.AppendJSON(nil), got, want)
		}
	}
	f(AppendKeyInteger(nil, 1), `"1" 1 1 true`)
	f(AppendKeyInteger(nil, -7), `"-7" -7 -7 -`)
	f(AppendKeyInteger(nil, 1<<53+1), `"9007199254740993" 9007199254740993 - -`)
	f(AppendKeyInteger(nil, math.MaxInt64), `"9223372036854775807" 9223372036854775807 - -`)
	f(AppendKeyNumber(nil, 2.5), `"2.5" - 2.5 -`)
	f(AppendKeyNumber(nil, math.Inf(1)), `"+Inf" - - -`)
	f(AppendKeyBoolean(nil, false), `"false" 0 0 false`)
	f(AppendKeyText(nil, "9007199254740993"), `"9007199254740993" 9007199254740993 - -`)
}

func TestConvertResults(t *testing.T) {
	f := func(number float64, text []byte, want string) {
		t.Helper()
		got := inAllTypes(t, func(typ KeyType) GroupValue { return ConvertResult(nil, number, text, typ) },
			func(typ KeyType) bool { return FitsResult(number, text, typ) })
		if got != want {
			t.Errorf("%v and %q give %s, want %s", number, text, got, want)
		}
	}
	f(0, nil, `"0" 0 0 false`)
	f(2, nil, `"2" 2 2 -`)
	f(0.1, nil, `"0.1" - 0.1 -`)
	f(1<<63, nil, `"9223372036854776000" - 9223372036854776000 -`)
	f(math.Inf(-1), nil, `"-Inf" - "-Inf" -`)
	for text, want := range map[string]string{
		"true": "1 1 true", "0": "0 0 false", "12.50": "- 12.5 -", "1e3": "1000 1000 -", "9007199254740993.0": "- 9007199254740992 -",
		"": "- - -", "007": "- - -", " 1": "- - -", "+1": "- - -", "0x10": "- - -", "NaN": "- - -", "1e999": "- - -", "null": "- - -",
		// The nearest double is whole, but the text is not.
		"4503599627370497.5": "- 4503599627370498 -", "1.00000000000000000001": "- 1 -", "1e-400": "- 0 -",
		// The text is whole, but too large for a long, and a double would round it.
		"18446744073709551615": "- - -", "-9223372036854775809": "- - -", "18446744073709551616": "- 18446744073709552000 -",
		"1.0": "1 1 true", "-0.0e-9": "0 0 false", "1200e-2": "12 12 -", "1.25E2": "125 125 -", "1250e-2": "- 12.5 -",
	} {
		f(math.NaN(), []byte(text), `"`+text+`" `+want)
	}
}

func TestMissingValuesFitEveryType(t *testing.T) {
	for _, typ := range allTypes {
		staysNull := Convert(nil, nil, typ) == nil && ConvertResult(nil, math.NaN(), nil, typ) == nil
		if !staysNull || !GroupValue(nil).Fits(typ) || !FitsResult(math.NaN(), nil, typ) {
			t.Errorf("a missing value does not stay missing without a warning as %c", typ)
		}
	}
}
