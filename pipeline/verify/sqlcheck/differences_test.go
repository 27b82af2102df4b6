//go:build sqlite

package sqlcheck

import (
	"os"
	"strings"
	"testing"
)

// difference is a rule in which aggrun differs from SQLite on purpose.
type difference struct {
	listed string // what the documents say of it
	sql    string // what makes SQLite follow it
}

// These tell the types of m and w. SQLite has no booleans, but their strings show them.
const (
	bothStrings   = "typeof(m) = 'text' AND typeof(w) = 'text'"
	stringAndBool = "(typeof(m) = 'text' AND typeof(w) = 'integer' AND w_string IN ('true', 'false') OR " +
		"typeof(w) = 'text' AND typeof(m) = 'integer' AND m_string IN ('true', 'false'))"
)

// differences are all that the translation knows of aggrun's own rules.
var differences = map[string]difference{
	"division":   {"`1 / 0` is infinite", "COALESCE(CAST($1 AS REAL) / $2, $1 * pow($2, -1))"},
	"remainder":  {"`7.5 % 2` is 1.5", "mod($1, $2)"},
	"logarithm":  {"`log(0)` is -Inf", "CASE WHEN $1 = 0 THEN -9e999 ELSE ln($1) END"},
	"time":       {"Subtracting two time strings", "(unixepoch(ended) - unixepoch(began))"},
	"float":      {"rounded to a float", "to_float($1)"},
	"string":     {"`string(2.0)` is", "CASE WHEN $1 = 9e999 THEN '+Inf' WHEN $1 = CAST($1 AS INTEGER) THEN '' || CAST($1 AS INTEGER) ELSE '' || $1 END"},
	"bad record": {"causes a bad record", "($1 IS NOT NULL AND $1_number IS NULL)"},
	"number":     {"`number(s)` is missing", "CASE WHEN m_string NOT IN ('true', 'false') THEN m_number END"},
	"equality": {"Comparing a number with a string", "CASE WHEN m IS NULL OR w IS NULL THEN NULL WHEN " + bothStrings + " OR " + stringAndBool +
		" THEN m_string = w_string ELSE m_number IS w_number END"},
	"order": {"Ordering two strings", "CASE WHEN " + stringAndBool + " THEN m_string $1 w_string WHEN " + bothStrings +
		" AND m_number IS NULL AND w_number IS NULL THEN m $1 w ELSE m_number $1 w_number END"},
}

func TestDifferencesAreListed(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/expressions.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Differences from SQL\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for name, d := range differences {
		if !strings.Contains(section, d.listed) {
			t.Errorf("%s: the section \"Differences from SQL\" of docs/reference/expressions.md does not say %q", name, d.listed)
		}
	}
}
