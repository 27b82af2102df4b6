package initspec

import (
	"slices"
	"strings"
	"testing"
)

func TestProposalsForArrays(t *testing.T) {
	f := func(want string, values ...string) {
		t.Helper()
		text, _ := proposed(t, findNothing, values...)
		if !strings.Contains(strings.Join(strings.Fields(strings.ReplaceAll(text, "#", "")), " "), want) {
			t.Errorf("%s is missing from\n%s", want, text)
		}
	}
	array := func(n int) string { return "[" + strings.Repeat("0.5,", n-1) + "<x>]" }
	const short = `{"a":[<x>],"b":[<x>]}`
	among := func(value string) []string { return append(strings.Fields(strings.Repeat(short+" ", 29)), value) }
	f(`fields: ["a[:]", "b[:]"]`, among(`{"a":`+array(9000)+`}`)...)
	f(`fields: ["a[*]", "b[:]"]`, among(`{"a":`+array(20_000)+`}`)...)
	f(`fields: ["a[:]", "b[*]"]`, among(`{"a":`+array(9000)+`,"b":`+array(9000)+`}`)...)

	// A name would make the records bad that have a word.
	f(`fields: ["[t]orque[:]"]`, `{"torque":[<x>,2]}`, `{"torque":[<x>,"N/A"]}`)
	f(`are not supported: torque[:].`, `{"torque":[<x>,"2.5"]}`, `{"torque":[<x>,"N/A"]}`)
}

// The single values of a number that has become an array are left out, because their name would refuse the current records.
func TestNumberThatHasBecomeAnArray(t *testing.T) {
	for _, earlier := range []string{`<x>`, `"1.5"`} {
		s, err := sampleOf(t, `{"load":`+earlier+`}`, `{"load":[<x>,2]}`)
		if err != nil {
			t.Fatal(err)
		}
		columns := tabulate(s)
		columns.byName["load"].recent = false
		columns.byName["load[]"].recent = true
		if p := guess(s, columns, onlyRecent); !slices.Equal(p.fields, []string{"load[:]"}) {
			t.Errorf("after %s, the fields are %q, and %q are left out", earlier, p.fields, p.omitted)
		}
	}
}
