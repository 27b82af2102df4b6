package finding

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// This file puts together what `aggrun help CODE` prints, and what the page folds away below a problem.

// Help explains a code. Its texts are in Markdown, without links.
type Help struct {
	Title    string
	Meaning  string
	Remedies []string // the likeliest comes first
	OnResult []string // for each cause of this warning on a result, why the result may be wrong and what to do
}

// HelpFor returns the explanation of a code, which is empty for an unknown one.
func HelpFor(code Code) Help {
	kind, _ := Lookup(code)
	help := Help{Title: kind.Title, Meaning: kind.Meaning, Remedies: remedies(code)}
	for _, w := range slices.Concat(warningsFromRecords, warningsFromStarts) {
		if w.code == code {
			help.OnResult = append(help.OnResult, w.why+" "+w.action)
		}
	}
	return help
}

// remedies returns the lines of a code's action, which are at least one.
func remedies(code Code) []string {
	kind, _ := Lookup(code)
	return strings.Split(kind.Action, "\n")
}

// FirstStep returns the likeliest remedy for a code.
func FirstStep(code Code) string { return remedies(code)[0] }

// HasMoreRemedies reports whether the help for a code has remedies that its messages leave out.
func HasMoreRemedies(code Code) bool { return len(remedies(code)) > 1 }

// Pointer returns the line that sends the reader of a message to the rest of the explanation.
func Pointer(code Code) string {
	return "For other causes and remedies, run: " + advice.Help(string(code))
}

// Names returns all codes as strings.
func Names() (names []string) {
	for _, k := range table {
		names = append(names, string(k.Code))
	}
	return names
}
