package plan

import (
	"strings"
	"testing"
)

func TestAbout(t *testing.T) {
	for n, want := range map[int64]string{
		999_999:       "999999",
		1_000_000:     "1.0 million",
		12_340_000:    "12.3 million",
		999_999_999:   "1000.0 million",
		1_000_000_000: "1.0 billion",
		2_560_000_000: "2.6 billion",
	} {
		if got := about(n); got != want {
			t.Errorf("%d: got %q, want %q", n, got, want)
		}
	}
}

func TestShortened(t *testing.T) {
	most := strings.Repeat("é", 60)
	for value, want := range map[string]string{most: most, most + "x": most + "…"} {
		if got := shortened(value); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
