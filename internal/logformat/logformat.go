// Package logformat defines how the well-known log formats are taken apart. `aggrun init` proposes these expressions,
// internal/tools/bench measures them, and a test keeps the examples and the guides in line with them.
package logformat

import (
	"fmt"
	"slices"
	"strings"
)

// Time is the name of the derived field that has the time of a line.
const Time = "at"

// Field is an entry of source.derive.
type Field struct {
	Name       string
	Expression string
}

// YAML returns the expression as a value in YAML. It has quotes only if it needs them, and then single ones, in which
// double quotes and backslashes stay readable.
func (f Field) YAML() string {
	if strings.Contains(f.Expression, ": ") || strings.Contains(f.Expression, " #") {
		return "'" + strings.ReplaceAll(f.Expression, "'", "''") + "'"
	}
	return f.Expression
}

// Format is a kind of line. Its expressions read the line as value.
type Format struct {
	Title      string      // completes the sentence "The lines are"
	Fields     []Field     // each may read those before it
	Condition  string      // is true for a line of this format, and may read the fields
	Expected   []string    // the fields that every line should have
	Group      string      // the field by which a first spec groups, or ""
	Aggregates [][2]string // the names and expressions that a first spec computes
}

// AccessLog is the common and the combined format of nginx and Apache.
//
// The client chooses the user name, which may have spaces and brackets, so counting words from the start of the line
// can give a wrong status. Both servers escape quotes, however, so the first `] "` is always the end of the time.
var AccessLog = Format{
	Title: "an access log, as nginx and Apache write it",
	Fields: []Field{
		{Time, "epoch(split(split(value, `] \"`, 0), \"[\", -1))"},
		{"rest", "substring(value, indexOf(value, `] \"`))"},
		{"status", `number(word(rest, 2))`},
		{"bytes", `status == nil ? nil : (number(word(rest, 3)) ?? 0)`},
		{"request", `word(rest, 1)`},
		{"path", `request matches "^[A-Z]+ /" ? split(split(request, " ", 1), "?", 0) : "other"`},
		{"route", fmt.Sprintf(`replace_regex(path, %#q, "/:id")`, `/(?:[0-9a-f-]{36}|\d+)\b`)},
	},
	// Proxies that begin their lines with the time have other words after the status.
	Condition:  "status != nil && split(value, `] \"`, 0) contains \" [\"",
	Expected:   []string{"status"},
	Group:      "status",
	Aggregates: [][2]string{{"bytes_sent", "sum(bytes)"}},
}

// Syslog covers RFC 3164, also with Cisco's year or rsyslog's ISO time, and RFC 5424. One topic often has all of them.
// Their times have one to four words, so the time needs a regular expression, and the other fields are found from it.
var Syslog = Format{
	Title: "syslog messages",
	Fields: []Field{
		{Time, fmt.Sprintf(`extract(value, %#q)`, `^(?:<\d+>(?:1 )?)?(\w{3} [ \d]+ \d\d:\d\d:[\d.]+|\d{4}-\S+)`)},
		{"rest", `split(value, at, 1)`},
		{"sender", `split(rest, " ", 1)`},
		{"host", `sender == "" || sender endsWith ":" ? nil : sender`},
		{"program", `split(split(split(rest, " ", host == nil ? 1 : 2), ":", 0), "[", 0)`},
		{"severity", `value startsWith "<" ? number(substring(split(value, ">", 0), 1)) % 8 : nil`},
	},
	// Many programs begin their lines with a time, so syslog also needs its priority, or a host and a tag.
	Condition: `severity != nil || word(rest, 1) endsWith ":" && !(host startsWith "[") && ` +
		`lower(host) not in ["trace", "debug", "info", "warn", "warning", "error"]`,
	Expected: []string{"host"},
	Group:    "host",
}

// All has the formats in the order in which `aggrun init` tries them.
var All = []Format{AccessLog, Syslog}

// Reading returns the format for lines that are in another field than value.
func (f Format) Reading(field string) Format {
	f.Fields = slices.Clone(f.Fields)
	for i := range f.Fields {
		f.Fields[i].Expression = strings.ReplaceAll(f.Fields[i].Expression, "value", field)
	}
	f.Condition = strings.ReplaceAll(f.Condition, "value", field)
	return f
}
