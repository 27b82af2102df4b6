package regex

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// compare checks all three kinds of search against the library, and reports whether there is a match.
func compare(t *testing.T, m *Matcher, p *Pattern, text string) bool {
	t.Helper()
	s := []byte(text)
	first := p.library.FindSubmatchIndex(s)
	if got := m.Find(p, s); !slices.Equal(got, first) {
		t.Fatalf("%#q in %q: the first match is %v, want %v", p.library, text, got, first)
	}
	if got := m.Matches(p, s); got != p.library.Match(s) {
		t.Fatalf("%#q in %q: Matches is %v", p.library, text, got)
	}
	var all [][]int
	m.Each(p, s, func(match []int) { all = append(all, slices.Clone(match)) })
	if want := p.library.FindAllSubmatchIndex(s, -1); !slices.EqualFunc(all, want, slices.Equal) {
		t.Fatalf("%#q in %q: the matches are %v, want %v", p.library, text, all, want)
	}
	return first != nil
}

func pick(r *rand.Rand, from ...string) string { return from[r.IntN(len(from))] }

func randomPattern(r *rand.Rand, depth int) string {
	if depth == 0 {
		return pick(r, "", "a", "a", "b", "ab", "k", "é", " ", `\n`, ".", `\d`, `\w`, `\S`, `[^a]`, `[a-k]`, `\pL`, `\x{FFFD}`,
			`\x{D800}`, `[^\s\S]`, "^", "$", `\A`, `\z`, `\b`, `\B`)
	}
	inner := func() string { return randomPattern(r, max(depth-1-r.IntN(2), 0)) }
	switch r.IntN(5) {
	case 0:
		return inner() + "|" + inner()
	case 1, 2:
		return inner() + inner()
	}
	opening := pick(r, "(", "(", "(", "(?:", "(?i:", "(?m:", "(?s:", "(?U:")
	return opening + inner() + ")" + pick(r, "", "*", "+", "?", "*?", "+?", "??", "{0}", "{2}", "{0,2}", "{2,}")
}

func randomText(r *rand.Rand) string {
	var text strings.Builder
	for range r.IntN(12) {
		// U+212A is the Kelvin sign, which equals k if case is ignored.
		text.WriteString(pick(r, "a", "a", "a", "b", "b", "A", "k", "\u212a", "1", " ", "\n", "é", "É", "\ufffd", "\xff", "\xc3", "\xa9"))
	}
	return text.String()
}

func TestRandomPatternsMatchAsInTheLibrary(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var m Matcher
	outcomes := map[bool]int{}
	patterns := testsize.Seeds(3000, 300_000)
	for range patterns {
		p := New(regexp.MustCompile(randomPattern(r, 1+r.IntN(7))))
		for range 10 {
			text := randomText(r)
			if found := compare(t, &m, p, text); p.takes([]byte(text)) {
				outcomes[found]++
			}
		}
	}
	if min(outcomes[true], outcomes[false]) < patterns {
		t.Errorf("too few of our own searches have one of the outcomes: %v", outcomes)
	}
}

// TestLimits tries both sides of each limit. Plain backtracking would never finish most of these searches.
func TestLimits(t *testing.T) {
	f := func(pattern string, length int, isTaken bool) {
		t.Helper()
		p := New(regexp.MustCompile(pattern))
		for _, last := range []string{"a", "b"} {
			text := strings.Repeat("a", length-1) + last
			compare(t, &Matcher{}, p, text)
			if p.takes([]byte(text)) != isTaken {
				t.Errorf("%#q on %d bytes: takes is not %v", pattern, length, isTaken)
			}
		}
	}
	f(`(a*)*b`, maxText, true)
	f(`(a|aa)+b`, maxText, true)
	f(`(a|aa)+b`, maxText+1, false)
	f(`(a?){64}b`, 100, true)
	f(`(a?){64}b`, 200, false)
	f(`(a?){65}b`, 100, false)
	f(`a{497}b`, 600, true)
	f(`a{498}b`, 600, false)
}

func TestSearchesDoNotAllocate(t *testing.T) {
	p := New(regexp.MustCompile(`/(\d+)\b`))
	text := []byte("/users/42/orders/7")
	var m Matcher
	allocations := testing.AllocsPerRun(10, func() {
		m.Find(p, text)
		m.Each(p, text, func([]int) {})
	})
	if allocations != 0 {
		t.Errorf("got %v allocations", allocations)
	}
}

func FuzzMatches(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 30 {
		f.Add(randomPattern(r, 4), randomText(r))
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		if library, err := regexp.Compile(pattern); err == nil {
			compare(t, &Matcher{}, New(library), text)
		}
	})
}
