package textparts

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// unmarked parses each line from its start.
var unmarked *Marks

// TestMarksChangeNoResult asks for the parts of one line in any order. Some lines are damaged, and some have more parts
// or more bytes than marks can describe.
func TestMarksChangeNoResult(t *testing.T) {
	key := func(i int) string { return "k" + strconv.Itoa(i) }
	parsers := map[string]struct {
		opening, separator, closing string
		write                       func(r *rand.Rand) string
		read                        func(m *Marks, line []byte, i int) []byte
	}{
		"word": {
			" ", " ", "",
			func(r *rand.Rand) string { return pick(r, "a", "bc ", `"d e"`, "[f [g]]", `""`) },
			(*Marks).Word,
		},
		"split": {
			"", "--", "", randomText,
			func(m *Marks, line []byte, i int) []byte { return m.Split(line, i, []byte("--")) },
		},
		"csv": {
			"\ufeff", ",", "\r\n",
			func(r *rand.Rand) string { return pick(r, "", "a", "bc", `"d,e"`, ` "f""g" `) },
			func(m *Marks, line []byte, i int) []byte { return m.CSV(line, i, []byte(",")) },
		},
		"logfmt": {
			"", " ", "",
			func(r *rand.Rand) string { return key(r.IntN(40)) + pick(r, "", "=", "=a", "=bc ", `="d k1=e"`) },
			func(m *Marks, line []byte, i int) []byte { return m.Logfmt(line, []byte(key(i))) },
		},
		"json": {
			"{", ", ", "}",
			func(r *rand.Rand) string { return `"` + key(r.IntN(20)) + `":` + randomJSON(r, 2) },
			func(m *Marks, line []byte, i int) []byte {
				return m.JSON(line, Path("."+key(i/2)+strings.Repeat(".a", i&1)))
			},
		},
	}
	for name, p := range parsers {
		r := rand.New(rand.NewPCG(5, 6))
		mostKnown := 0
		for seed := range testsize.Seeds(500, 20_000) {
			line := p.opening + strings.Join(several(r, 0, 45, func() string { return p.write(r) }), p.separator) + p.closing
			inserted := pick(r, "", pick(r, pieces...))
			if seed%50 == 0 {
				inserted = strings.Repeat(" ", 1<<16-r.IntN(100))
			}
			at := r.IntN(len(line) + 1)
			text := []byte(line[:at] + inserted + line[at:])
			var m Marks
			for range 20 {
				i := r.IntN(50) - 5
				if got, want := shown(p.read(&m, text, i)), shown(p.read(unmarked, text, i)); got != want {
					t.Fatalf("%s, seed %d: part %d of %.500q is %.100s, want %.100s", name, seed, i, text, got, want)
				}
			}
			mostKnown = max(mostKnown, int(m.known))
		}
		if mostKnown != len(Marks{}.left) {
			t.Errorf("%s has left at most %d marks", name, mostKnown)
		}
	}
}
