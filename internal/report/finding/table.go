package finding

import "slices"

// Code names a kind of finding, in lower case with hyphens.
type Code string

// Kind is a row of the table of codes.
type Kind struct {
	Code     Code
	Severity Severity // the usual one; severities_test.go has the others, for the reference
	Title    string   // a headline without a full stop, for alerts and the page
	Meaning  string   // one sentence, in Markdown
	// Action says what to do, in Markdown. Its first line is the likeliest step, which is all that an alert shows. Each
	// further line has another cause or remedy, which messages leave to `aggrun help CODE`.
	Action string
}

// Kinds returns the table of codes.
func Kinds() []Kind { return slices.Clone(table) }

var table = slices.Concat(startup, changes, series, running, decoding, membership, stalls, export, exportPlan)

// Lookup returns the row of a code.
func Lookup(code Code) (Kind, bool) {
	for _, k := range table {
		if k.Code == code {
			return k, true
		}
	}
	return Kind{}, false
}

// Severity returns the usual severity of the code. A code without a row is an error, so that it
// cannot pass unnoticed.
func (c Code) Severity() Severity {
	if k, ok := Lookup(c); ok {
		return k.Severity
	}
	return Error
}
