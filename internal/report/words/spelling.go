package words

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/stabletext"
)

// Capital returns a text with a capital first letter.
func Capital(text string) string {
	first, n := utf8.DecodeRuneInString(text)
	if first == utf8.RuneError {
		return text
	}
	return string(unicode.ToUpper(first)) + text[n:]
}

// Essence returns what is left of a name without case and punctuation, so that Power (W) equals power_w. Lookups
// find their columns by it, so it must not change when Go learns new letters.
func Essence(name string) string {
	return strings.Map(func(r rune) rune {
		if stabletext.Knows(r) && (unicode.IsLetter(r) || unicode.IsDigit(r)) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}
