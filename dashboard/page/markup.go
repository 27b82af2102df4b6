package page

import (
	"html/template"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file splits text into the pieces that templates mark up. It never returns HTML, so the templates escape
// everything that users, producers and brokers have written.

var markup = template.FuncMap{
	"odd":       func(i int) bool { return i%2 == 1 },
	"many":      many,
	"prose":     prose,
	"nameParts": nameParts,
	"specLines": specLines,
}

// piece is a part of a message.
type piece struct {
	Text string
	Code bool
}

var quotedOrCode = regexp.MustCompile(`"(?:\\.|[^"\\])*"|` + "`[^`]+`")

// prose splits a message at its pairs of backticks. Backticks within double quotes belong to a value from a record or
// a spec, and are left alone.
func prose(text string) (pieces []piece) {
	done := 0
	for _, at := range quotedOrCode.FindAllStringIndex(text, -1) {
		if text[at[0]] == '`' {
			pieces = append(pieces, piece{text[done:at[0]], false}, piece{text[at[0]+1 : at[1]-1], true})
			done = at[1]
		}
	}
	return append(pieces, piece{text[done:], false})
}

var namePart = regexp.MustCompile(`[^._]*[._]+|[^._]+`)

// nameParts splits a name after its dots and underscores, where a line may break.
func nameParts(name string) []string { return namePart.FindAllString(name, -1) }

// shortName is the length up to which a name fits everywhere on the page.
const shortName = 20

// commonPrefix returns the whole words with which all names begin, such as "lsst.sal.". It is empty if the names are
// short enough to be shown in full.
func commonPrefix(names []string) string {
	if len(names) == 0 {
		return ""
	}
	prefix := names[0]
	longest := 0
	for _, name := range names {
		longest = max(longest, len(name))
		for prefix != "" && (prefix == name || !strings.HasPrefix(name, prefix)) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	if longest <= shortName {
		return ""
	}
	return prefix[:strings.LastIndexAny(prefix, "._-/")+1]
}

// shortened replaces the common prefix of a name with an ellipsis.
func shortened(name, prefix string) string {
	if prefix == "" {
		return name
	}
	return "…" + strings.TrimPrefix(name, prefix)
}

// specLine is a line of a spec. If it wraps, the style sheet continues it to the right of its indentation.
type specLine struct {
	Text  string
	Depth int // in pairs of spaces, at most maxDepth
}

const maxDepth = 6

func specLines(spec string) (lines []specLine) {
	for line := range strings.Lines(spec) {
		spaces := len(line) - len(strings.TrimLeft(line, " "))
		lines = append(lines, specLine{line, min((spaces+1)/2, maxDepth)})
	}
	return lines
}

func capital(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if size == 0 {
		return text
	}
	return string(unicode.ToUpper(first)) + text[size:]
}
