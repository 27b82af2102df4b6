package words

import (
	"regexp"
	"strings"
)

// Wrap breaks the lines of a text between words, so that they have at most width bytes.
func Wrap(text string, width int) string {
	lines := strings.Split(text, "\n")
	for i, rest := range lines {
		lines[i] = ""
		for len(rest) > width {
			at := breakAt(rest, width)
			if at <= 0 {
				break
			}
			lines[i], rest = lines[i]+rest[:at]+"\n", rest[at+1:]
		}
		lines[i] += rest
	}
	return strings.Join(lines, "\n")
}

// unbreakable matches a word, in which text between backticks may contain spaces.
var unbreakable = regexp.MustCompile("(?:`[^`]*`|[^ ])+")

// breakAt returns the index of the space at which to break a line, or 0 if there is none. It never breaks a command or
// a setting in backticks, even one that exceeds the width, because the two halves would not work when pasted.
func breakAt(line string, width int) (at int) {
	for _, word := range unbreakable.FindAllStringIndex(line, -1) {
		end := word[1]
		if end == len(line) || end >= width && at > 0 {
			break
		}
		at = end
	}
	return at
}
