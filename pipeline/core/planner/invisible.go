package planner

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/exprsyntax"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// InvisibleNotes returns a note for each string in an expression that has a character which its author cannot see, such as
// the no-break space of a name that was copied from a web page. An escape shows that the character is meant.
func (p *Plan) InvisibleNotes() (found []finding.Finding) {
	for _, e := range expressionsOf(&p.Spec) {
		for _, literal := range exprsyntax.Literals(*e.text) {
			at := strings.IndexFunc(literal.Written, isPastedByMistake)
			if at < 0 {
				continue
			}
			c, _ := utf8.DecodeRuneInString(literal.Written[at:])
			f := finding.New(finding.SettingIgnored, "This string contains the character %U, which is invisible or looks like "+
				"a space, so it differs from the text that you see. Type the string again. If you mean the character, write it "+
				"as %s, or as \\%[2]s if the whole expression is in double quotes. A string in backticks has no escapes.",
				c, strings.Trim(strconv.QuoteRuneToASCII(c), "'"))
			f = f.At(p.Spec, e.at).Keyed(e.at, literal.Written)
			f.Pos = p.Spec.ErrorAt(e.at, literal.Offset+at, "").Pos
			f.Severity = finding.Note
			found = append(found, f)
		}
	}
	if spans := p.Spans; spans != nil {
		found = append(found, spans.End.InvisibleNotes()...)
	}
	return found
}

// isPastedByMistake leaves out tabs and line breaks, and the joiners with which Persian and emoji are spelled.
func isPastedByMistake(c rune) bool {
	return words.LooksLikeNothing(c) && c > unicode.MaxASCII && !unicode.Is(unicode.Join_Control, c)
}
