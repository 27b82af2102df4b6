package page

import (
	"html/template"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file splits text into the pieces that templates mark up. It never returns HTML, so the templates escape
// everything that users, producers and brokers have written.

var markup = template.FuncMap{
	"odd":         func(i int) bool { return i%2 == 1 },
	"many":        many,
	"capital":     words.Capital,
	"prose":       prose,
	"nameParts":   nameParts,
	"textParts":   textParts,
	"shortened":   shortened,
	"shortenedIn": shortenedIn,
	"helpFor":     finding.HelpFor,

	// Templates cannot read unexported fields, and no other package needs these.
	"parameterOf":  func(s Search) string { return s.parameter },
	"finderOf":     func(v *Plots) *finder { return v.finder },
	"isMixed":      func(v *Plots) bool { return v.mixed },
	"operationsOf": func(v *Plots) []string { return v.operations },
	"heatOf":       func(p *Plot) *heatMap { return p.heat },
	"codeOf":       func(l Lost) finding.Code { return l.code },
	"fieldOf":      func(s Small) string { return s.field },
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

var (
	word      = regexp.MustCompile(`\S+`)
	nameJoint = regexp.MustCompile(`[._/]\pL`)
)

// textParts splits a text where a line may break within its long names. Numbers and short names stay whole.
func textParts(text string) (parts []string) {
	done := 0
	for _, at := range word.FindAllStringIndex(text, -1) {
		if at[1]-at[0] <= shortName {
			continue
		}
		for _, joint := range nameJoint.FindAllStringIndex(text[at[0]:at[1]], -1) {
			end := at[0] + joint[0] + 1
			parts = append(parts, text[done:end])
			done = end
		}
	}
	return append(parts, text[done:])
}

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

// shortenedIn shortens every name in a text that contains the prefix, as those of sinks often do.
func shortenedIn(text, prefix string) string {
	fields := strings.Split(text, " ")
	for i, field := range fields {
		before, rest, found := strings.Cut(field, prefix)
		if found && prefix != "" {
			fields[i] = nameEnd.ReplaceAllString(before, "") + "…" + rest
		}
	}
	return strings.Join(fields, " ")
}

var nameEnd = regexp.MustCompile(`[\w.-]+$`)

// fitsBeside reports whether a spec fits in the narrow column beside the plot without scrolling.
func fitsBeside(spec string) bool {
	const rows, columns = 12, 31
	lines := strings.Split(spec, "\n")
	return len(lines) <= rows && !slices.ContainsFunc(lines, func(line string) bool { return len(line) > columns })
}
