package stabletext

import (
	"hash/fnv"
	"io"
	"testing"
	"unicode"
)

// The hash is that of strconv.Quote in Go 1.26.
func TestEveryCharacterIsQuotedAsInUnicode15(t *testing.T) {
	h := fnv.New64a()
	for r := range rune(unicode.MaxRune + 1) {
		io.WriteString(h, Quote(string(r)))
	}
	if got, want := h.Sum64(), uint64(0x90a406dd3db6cfbc); got != want {
		t.Errorf("got %#x, want %#x", got, want)
	}
}

func TestOnlyQuotedArgumentsAreEscaped(t *testing.T) {
	const riyal = "\u20c1"
	got := Sprintf("%q %s %q %03d %q", riyal+"€", riyal, map[string][]string{riyal: {riyal}}, 7, Quote(riyal))
	want := `"\u20c1€" ` + riyal + ` map["\u20c1":["\u20c1"]] 007 "\"\\u20c1\""`
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
