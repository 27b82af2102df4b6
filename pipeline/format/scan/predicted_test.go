package scan

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// outcome describes all that a scanner says about a record.
func outcome(s *Scanner, record []byte) string {
	values, err := s.Scan(record)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(values, s.News(), s.Base().Kind)
}

// A scanner that predicts the members of a record gives the same values and errors as a new one, which cannot.
func TestPredictionChangesNothing(t *testing.T) {
	a := &author{Rand: rand.New(rand.NewPCG(11, 12))}
	open := func(path string, _ bool) (number, inside bool) { return path == "value0", false }
	for round := range testsize.Rounds(3000, 300_000) {
		envelope := Envelope{Within: []string{"", "", "a"}[round%3]}
		wanted := [][]string{paths, {"a", "c", "temp °C"}}[round%2]
		sound := a.record()
		trained := envelope.New(wanted, open)
		for _, record := range [][]byte{sound, sound, a.damage(bytes.Clone(sound)), sound[:a.IntN(len(sound))]} {
			got := outcome(trained, record)
			want := outcome(envelope.New(wanted, open), record)
			if got != want {
				t.Fatalf("%q after %q:\ngot  %s\nwant %s", record, sound, got, want)
			}
		}
	}
}

// Every byte is tried at every place of texts of up to 40 bytes, behind quotes that must not be found again.
func TestNextSpecial(t *testing.T) {
	for length := range 41 {
		for start := range min(length, 9) {
			b := bytes.Repeat([]byte("! #]\xa2\xdc\x80"), length)[:length]
			copy(b[:start], `""""""""`)
			for at := start; at < length; at++ {
				for c := range 256 { // The last one, which stays, is not special.
					b[at] = byte(c)
					want := length
					if c < ' ' || c == '"' || c == '\\' {
						want = at
					}
					if got := nextSpecial(b, start); got != want {
						t.Fatalf("%q from %d: got %d, want %d", b, start, got, want)
					}
				}
			}
		}
	}
}
