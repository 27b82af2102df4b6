package nexmark

import (
	"math/rand/v2"
	"strings"
	"time"
)

// timestamp formats a time like Flink's JSON format, which drops the trailing zeros of the fraction.
func timestamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.999") }

func (g *Generator) oneOf(choices ...string) string { return choices[g.random.IntN(len(choices))] }

// text returns between 3 and longest random letters, with a separator in place of one letter in 13.
func (g *Generator) text(longest int, separator byte) string {
	letters := make([]byte, 3+g.random.IntN(longest-2))
	for i := range letters {
		letters[i] = byte('a' + g.random.IntN(26))
		if g.chance(1.0 / 13) {
			letters[i] = separator
		}
	}
	return strings.TrimSpace(string(letters))
}

func (g *Generator) url() string {
	return "https://www.nexmark.com/" + g.text(4, '_') + "/" + g.text(4, '_') + "/" + g.text(4, '_') + "/item.htm?query=1"
}

// newPadding returns random characters from H to z, the range that the published generator pads with. The range
// includes the backslash, so most events contain an escape sequence, which makes them harder work for a JSON parser.
func newPadding(random *rand.Rand) string {
	padding := make([]byte, 1<<20)
	for i := range padding {
		padding[i] = byte('H' + random.IntN('z'-'H'+1))
	}
	return string(padding)
}

// extra returns padding whose length is within 20% of mean, escaped for JSON.
func (g *Generator) extra(mean int) string {
	spread := mean / 5
	length := mean - spread + g.random.IntN(2*spread+1)
	start := g.random.IntN(len(g.padding) - length)
	return strings.ReplaceAll(g.padding[start:start+length], `\`, `\\`)
}
