package resultvalues

import (
	"strings"
	"testing"
)

func TestEqual(t *testing.T) {
	valueOf := func(text string) Value {
		if text == "null" {
			return Value{}
		}
		return Value{Text: []byte(strings.Trim(text, `"`)), IsString: strings.HasPrefix(text, `"`)}
	}
	// The values of a row are equal to each other, and differ from those of all other rows.
	rows := [][]string{
		{`null`}, {`"null"`}, {`""`}, {`"1"`}, {`"1.0"`}, {`"a"`}, {`"A"`}, {`"a "`}, {`true`}, {`"true"`}, {`false`},
		{`0`, `-0`, `0.00`}, {`5e-324`}, {`1e-300`}, {`-1`},
		{`1`, `1.0`, `1e0`, `0.9999999999999999`},

		// Fractions may differ by less than one part in 10^12.
		{`0.3`, `0.30000000000000004`},
		{`1.5`, `1.500000000001`}, {`1.500000000003`},
		{`-1.5e-20`, `-1.500000000001e-20`}, {`-1.500000000003e-20`},
		{`1e300`, `1.0000000000000002e300`},
		{`1.7976931348623157e308`}, {`-1.7976931348623157e308`},

		// Counts and ids have to agree in every digit.
		{`10000000000000`, `1e13`}, {`10000000000001`},
		{`9007199254740992`, `9.007199254740992e+15`}, {`9007199254740993`, `9007199254740993.00`},
		{`-9223372036854775808`}, {`-9223372036854775807`}, {`18446744073709551615`}, {`18446744073709551614`},

		{`[]`}, {`{}`}, {`[null]`}, {`[1]`}, {`["1"]`}, {`[[1]]`}, {`[0.3,1]`},
		{`[1,0.3]`, `[1.0, 0.30000000000000004]`},
		{`{"a":1,"b":"é"}`, `{"b": "\u00e9", "a": 1.0}`}, {`{"a":1}`}, {`{"a":null}`}, {`{"b":null}`},
		{`{"id":9007199254740992}`}, {`{"id":9007199254740993}`},

		// A database can also print these.
		{`NaN`}, {`Infinity`}, {`1e999`}, {`2e999`}, {`2025-12-01`}, {`2025-12-02`}, {`{1,2}`},
	}
	rowOf := map[string]int{}
	for i, row := range rows {
		for _, text := range row {
			rowOf[text] = i
		}
	}
	for a := range rowOf {
		for b := range rowOf {
			if got := Equal(valueOf(a), valueOf(b)); got != (rowOf[a] == rowOf[b]) {
				t.Errorf("Equal(%s, %s) is %v", a, b, got)
			}
		}
	}
}
