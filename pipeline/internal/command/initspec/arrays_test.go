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

	// A name would make the records bad that have a word, or the other type.
	f(`fields: ["[t]orque[:]"]`, `{"torque":[<x>,2]}`, `{"torque":[<x>,"N/A"]}`)
	f(`are not supported: torque[:].`, `{"torque":[<x>,"2.5"]}`, `{"torque":[<x>,"N/A"]}`)
	f(`fields: ["[t]emperature", "[t]emperature[:]"]`, `{"temperature":<x>}`, `{"temperature":[<x>,2]}`)
}

// A number that has become an array is not called missing, since the proposal has a field of its name.
func TestNumberThatHasBecomeAnArray(t *testing.T) {
	s, err := sampleOf(t, `{"temperature":<x>}`, `{"temperature":[<x>,2]}`)
	if err != nil {
		t.Fatal(err)
	}
	columns := tabulate(s)
	columns.byName["temperature"].recent = false
	columns.byName["temperature[]"].recent = true
	if p := guess(s, columns, onlyRecent); !slices.Equal(p.fields, []string{"[t]emperature", "[t]emperature[:]"}) {
		t.Errorf("the fields are %q, and %q are left out", p.fields, p.omitted)
	}
}
