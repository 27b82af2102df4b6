package finding

import (
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/mistake"
	"github.com/aggrun/aggrun/spec"
)

// This file keeps the values of records out of the reports that are posted to pull requests, whose readers may not be
// allowed to read the topics. A check marks the part of its message that shows a value, and says what can stand in its place.

// quote is a part of a message that shows something from a record.
type quote struct{ text, instead string }

// Quoting returns f with a mark on a part of its message that shows something from a record. instead takes its place in
// WithoutQuotes, and should give the field or the record's position.
func (f Finding) Quoting(text, instead string) Finding {
	f.quotes = append(slices.Clone(f.quotes), quote{text, instead})
	return f
}

// QuotingError is Quoting for a finding that has the message of an error, if that may show a value.
func (f Finding) QuotingError(e spec.Error) Finding {
	if m := e.Mistake(); m.Kind == mistake.QuotedValue {
		return f.Quoting(e.Msg, m.Subject)
	}
	return f
}

// faultyField matches the beginning of a reason such as `object 2 of the record: field amount: "n/a" is not a number`.
var faultyField = regexp.MustCompile(`^(?:object \d+ of the record: )?((?:derived )?field \S+): `)

// QuotingReason is Quoting for the reason why a record cannot be used, which may show any part of that record.
func (f Finding) QuotingReason(reason string) Finding {
	instead := "the record cannot be used"
	if m := faultyField.FindStringSubmatch(reason); m != nil {
		instead = "the fault is in " + m[1]
	}
	return f.Quoting(reason, instead+" (`--format text` shows why)")
}

// WithoutQuotes returns f with a message that shows nothing from a record. If a marked part has been reworded since, and
// cannot be found, only the headline is left.
func (f Finding) WithoutQuotes() Finding {
	for _, q := range f.quotes {
		if !strings.Contains(f.Message, q.text) {
			f.Message = f.Headline() + "."
			break
		}
		f.Message = strings.Replace(f.Message, q.text, q.instead, 1)
	}
	f.quotes = nil
	return f
}
