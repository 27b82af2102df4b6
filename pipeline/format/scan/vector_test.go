package scan

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// compareVectors checks the vector code against the Go code, at each place of a text at which it may be called. The
// text is followed by digits in memory, which must not be taken for a part of it.
func compareVectors(t *testing.T, text []byte) {
	b := append(text[:len(text):len(text)], strings.Repeat("7", 2*vectorSize)...)[:len(text)]
	if !hasVectors || len(b) < vectorSize {
		return // The scanner does not call the vector code then.
	}
	for at := range len(b) + 1 {
		if got, want := nextSpecialVector(b, at), nextSpecial(b, at); got != want {
			t.Fatalf("%q from %d: the next special byte is at %d, want %d", b, at, got, want)
		}
	}
	for at := vectorSize; at < len(b); at++ {
		var got, want Value
		end, wantEnd := readPlainVector(&got, b, at), readPlain(&want, b, at)
		if got != want || math.Signbit(got.Number) != math.Signbit(want.Number) || end != wantEnd {
			t.Fatalf("%q from %d: got %+v up to %d, want %+v up to %d", b, at, got, end, want, wantEnd)
		}
		if end, wantEnd := readPlainVector(nil, b, at), readPlain(nil, b, at); end != wantEnd {
			t.Fatalf("%q from %d: a skipped number ends at %d, want %d", b, at, end, wantEnd)
		}
	}
}

func TestVectorsAreLikeGo(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range testsize.Rounds(3000, 300_000) {
		var text []byte
		for length := vectorSize + r.IntN(100); len(text) < length; {
			for range r.IntN(1 + []int{2, 12, 22, 40}[r.IntN(4)]) {
				text = append(text, "01234567890099"[r.IntN(14)])
			}
			others := []byte{'.', '.', '.', '-', ',', 'e', 'E', '"', '\\', '/', ':', 0x1f, ' ', byte(r.Uint32())}
			text = append(text, others[r.IntN(len(others))])
		}
		compareVectors(t, text[:len(text)-r.IntN(2)])
	}
}

// Each byte is tried at each place of a number that reaches to the end of the text.
func TestVectorsWithEveryByte(t *testing.T) {
	for c := range 256 {
		for at := range 22 {
			text := []byte(strings.Repeat("a", vectorSize) + "-9876543210.987654321,")
			text[vectorSize+at] = byte(c)
			compareVectors(t, text)
		}
	}
}

func FuzzVectors(f *testing.F) {
	f.Add([]byte(`{"a long key before the first number":-0.12345678901234567,"b":"é\"","c":1e5,"d":12}`))
	f.Fuzz(compareVectors)
}
