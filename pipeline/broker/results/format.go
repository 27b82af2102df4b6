package results

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Formatter writes records for people or programs.
type Formatter interface {
	Write(r *Record) error
}

// Formats are the names of the formatters.
var Formats = []string{"table", "json", "csv"}

// NewFormatter returns the formatter of that name. In a table, the columns in first come before the
// others, and lines fit into width characters; 0 is no terminal, and shows a few values; less than 0 shows all.
func NewFormatter(name string, w io.Writer, first []string, width int) Formatter {
	switch name {
	case "json":
		return &jsonLines{w}
	case "csv":
		return NewCSV(w, nil)
	}
	return Table{First: first, Width: width}.Formatter(w)
}

// jsonLines writes a JSON object for each record: where it came from, and then what it holds.
type jsonLines struct{ w io.Writer }

func (j *jsonLines) Write(r *Record) error {
	var line bytes.Buffer
	line.WriteByte('{')
	member := func(name string, v any) error {
		if line.Len() > 1 {
			line.WriteByte(',')
		}
		key, err := json.Marshal(name)
		if err != nil {
			return err
		}
		if x, ok := v.(float64); ok && (math.IsInf(x, 0) || math.IsNaN(x)) {
			v = strconv.FormatFloat(x, 'g', -1, 64) // JSON has no such numbers
		}
		value, err := json.Marshal(v)
		line.Write(key)
		line.WriteByte(':')
		line.Write(value)
		return err
	}
	err := member("$topic", r.Topic)
	if err == nil && r.Key != "" {
		err = member("$key", r.Key)
	}
	if err == nil && len(r.Warnings) > 0 {
		err = member(WarningsName, r.Warnings)
	}
	for i := 0; i < len(r.Names) && err == nil; i++ {
		err = member(r.Names[i], r.Values[i])
	}
	if err != nil {
		return err
	}
	line.WriteString("}\n")
	_, err = j.w.Write(line.Bytes())
	return err
}

// CSV writes comma-separated values. The time of a window is written as a date.
//
// If the first record has warnings, or ExpectWarnings was called before it, a last column called $warnings has the codes
// of each result, with commas between them. Otherwise there is no such column, and warnings are left out.
type CSV struct {
	w            io.Writer
	columns      []string
	places       map[string][]int // the indexes in columns, by name; it is set with the heading
	begun        bool             // the heading is written
	withWarnings bool
}

// NewCSV returns what writes these columns, after the topic and the key; nil takes those of the first
// record.
func NewCSV(w io.Writer, columns []string) *CSV { return &CSV{w: w, columns: columns} }

// ExpectWarnings adds the column for warnings. It has no effect once the heading is written.
func (c *CSV) ExpectWarnings() {
	if !c.begun {
		c.withWarnings = true
	}
}

// ShowsWarnings reports whether there is a column for warnings.
func (c *CSV) ShowsWarnings() bool { return c.withWarnings }

// ColumnError means that a record was not written, because the CSV lacks one of its columns. The caller can continue
// with the next record.
type ColumnError struct{ Topic, Column string }

func (e *ColumnError) Error() string {
	return fmt.Sprintf("topic %s has the column %s, which the first record did not have. "+
		"All rows of a CSV file need the same columns, so print these records separately, or as JSON", e.Topic, e.Column)
}

// Write writes a line, after the heading if it is the first one.
func (c *CSV) Write(r *Record) error {
	if slices.Equal(r.Names, []string{tombstone}) || r.IsWithdrawal() {
		return nil // it has none of the columns
	}
	if c.columns == nil {
		c.columns = slices.Clone(r.Names)
	}
	if len(r.Warnings) > 0 {
		c.ExpectWarnings()
	}
	if !c.begun {
		c.begun = true
		heading := []string{"topic", "key"}
		c.places = map[string][]int{}
		for i, name := range c.columns {
			c.places[name] = append(c.places[name], i)
			heading = append(heading, harmless(name))
		}
		if c.withWarnings {
			heading = append(heading, WarningsName)
		}
		if err := c.writeRow(heading); err != nil {
			return err
		}
	}
	fields := append([]string{harmless(r.Topic), harmless(r.Key)}, make([]string, len(c.columns))...)
	for i, name := range r.Names {
		if c.places[name] == nil {
			return &ColumnError{Topic: r.Topic, Column: name}
		}
		for _, place := range c.places[name] {
			fields[2+place] = field(r, i)
		}
	}
	if c.withWarnings {
		fields = append(fields, harmless(strings.Join(r.Warnings, ",")))
	}
	return c.writeRow(fields)
}

// writeRow also quotes the separators of other dialects, which encoding/csv cannot be told to do. A spreadsheet that
// splits at semicolons as well would otherwise find a formula in a;=1+1;b.
func (c *CSV) writeRow(cells []string) error {
	written := make([]string, len(cells))
	for i, text := range cells {
		if strings.ContainsAny(text, ",;|\t\n\"") || text != strings.TrimSpace(text) {
			text = `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
		}
		written[i] = text
	}
	_, err := io.WriteString(c.w, strings.Join(written, ",")+"\n")
	return err
}

// field writes a value for CSV. A missing one is empty.
func field(r *Record, i int) string {
	if r.Values[i] == nil {
		return ""
	}
	if r.Names[i] == Time && r.IsResult() {
		return r.ownTime().Format(time.RFC3339Nano)
	}
	switch v := r.Values[i].(type) {
	case float64:
		if size := math.Abs(v); size >= 1 && size < 1e21 { // JSON has no exponent up to there either
			return strconv.FormatFloat(v, 'f', -1, 64)
		}
		return strconv.FormatFloat(v, 'g', -1, 64)
	case json.Number:
		return v.String()
	case bool:
		return strconv.FormatBool(v)
	case json.RawMessage:
		return harmless(string(v))
	default:
		return harmless(fmt.Sprint(v))
	}
}

// plainDecimal matches a text such as -40.00, which a spreadsheet takes for a number. With a plus, it may be a telephone number.
var plainDecimal = regexp.MustCompile(`^-\d+([.,]\d+)?$`)

// harmless keeps a spreadsheet from taking a text for a formula, and a terminal from taking it for a command. Control
// characters are escaped as in JSON, so that different texts stay different. Tabs and line breaks are kept.
func harmless(text string) string {
	var b strings.Builder
	if text != "" && strings.ContainsRune("=+-@\t\r", rune(text[0])) && !plainDecimal.MatchString(text) {
		b.WriteByte('\'')
	}
	for i, r := range text {
		isLayout := r == '\t' || r == '\n' || strings.HasPrefix(text[i:], "\r\n")
		if !isLayout && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
