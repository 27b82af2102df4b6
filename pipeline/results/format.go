package results

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/words"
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
	return &table{w: w, first: first, width: width, widths: map[column]int{}}
}

// table writes a line for each record, and a heading when the columns change. It shows as many
// columns as fit.
type table struct {
	w     io.Writer
	first []string
	width int
	last  string // heading

	widths map[column]int // they only grow
}

// column tells a field from one of the first columns that has the same heading.
type column struct {
	heading string
	least   int
}

const (
	tableColumns = 4  // how many values a line has if there is no terminal
	columnWide   = 16 // characters
	moreWide     = 10 // for how many columns are left out
)

// Fit widens the columns for a record, so that the lines before it have them as wide.
func (t *table) Fit(r *Record) { t.layOut(r) }

func (t *table) Write(r *Record) error {
	heading, line := t.layOut(r)
	if heading != t.last {
		t.last = heading
		fmt.Fprintln(t.w, heading)
	}
	_, err := fmt.Fprintln(t.w, line)
	return err
}

// layOut returns the line of a record, and the heading that goes with it.
func (t *table) layOut(r *Record) (heading, line string) {
	add := func(name, text string, least int) { // a negative width aligns to the left
		c := column{name, least}
		wide := max(t.widths[c], least, -least, utf8.RuneCountInString(name), utf8.RuneCountInString(text))
		if t.widths[c] = wide; least < 0 {
			wide = -wide
		}
		heading, line = heading+fmt.Sprintf("  %*s", wide, name), line+fmt.Sprintf("  %*s", wide, text)
	}
	if r.IsResult() {
		of, name := r.Key, "TOPIC"
		if r.Groups() > 0 || of == "" || of == r.Topic {
			of, name = r.Topic, "SINK"
		}
		add(name, words.Line(of), -16)
		add("TIME", stamp(r.Middle()), -24)
		add("COUNT", fmt.Sprintf("%.0f", r.Number(Count)), 5)
	} else {
		add("TOPIC", r.Topic, -16)
		add("TIMESTAMP", stamp(r.Timestamp), -24)
	}
	heading, line = heading[2:], line[2:]
	all, room := t.columns(r), tableColumns+r.Groups()
	if t.width > 0 {
		room = max(1, (t.width-len(heading)-moreWide)/columnWide)
	} else if t.width < 0 {
		room = len(all)
	}
	for n := 0; n < min(room, len(all)); n++ {
		text, most := t.cellOf(r, all[n])
		before := utf8.RuneCountInString(heading)
		add(cutTo(words.Line(strings.ToUpper(r.Names[all[n]])), 14, t.width), cutTo(text, most, t.width), 14)
		if t.width > 0 { // a wide column takes the room of several
			room = max(n+1, room-(utf8.RuneCountInString(heading)-before-1)/columnWide)
		}
	}
	if more := len(all) - room; more > 0 && t.width > 0 {
		heading += fmt.Sprintf("  +%d more", more)
	}
	return heading, line
}

// cellOf returns a value of a record, and its width at most in a terminal. A group value that is an
// object gets a third of it, since any of its entries may be what tells groups apart.
func (t *table) cellOf(r *Record, i int) (text string, most int) {
	if _, nested := r.Values[i].(json.RawMessage); nested && r.IsResult() && 3 <= i && i < 3+r.Groups() {
		return words.Line(label(GroupOf(r.Key)[i-3])), max(14, t.width/3)
	}
	return cell(r.Values[i]), 14
}

// cutTo shortens a text for a terminal.
func cutTo(text string, wide, terminal int) string {
	if runes := []rune(text); terminal > 0 && len(runes) > wide {
		return string(runes[:wide-1]) + "…"
	}
	return text
}

// columns returns the values that a line has: those of the group, those that come first, and others.
func (t *table) columns(r *Record) (shown []int) {
	from := 0
	if r.IsResult() {
		from = 3
		for range r.Groups() {
			shown = append(shown, from)
			from++
		}
	}
	for _, name := range t.first {
		if i := slices.Index(r.Names, name); i >= from {
			shown = append(shown, i)
		}
	}
	for i := from; i < len(r.Names); i++ {
		if !slices.Contains(shown, i) {
			shown = append(shown, i)
		}
	}
	pointFirst(r, shown)
	return shown
}

// stamp writes a time with milliseconds.
func stamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// cell writes a value for a table.
func cell(v any) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case float64:
		if size := math.Abs(v); size >= 999999.5 && size < 1e13 { // 1234567 is shorter than 1.23457e+06
			return strconv.FormatFloat(v, 'f', 0, 64)
		}
		return strconv.FormatFloat(v, 'g', 6, 64)
	case string:
		return words.Line(v)
	case json.RawMessage:
		return words.Line(string(v))
	}
	return words.Line(fmt.Sprint(v))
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
type CSV struct {
	w       *csv.Writer
	columns []string
	begun   bool
}

// NewCSV returns what writes these columns, after the topic and the key; nil takes those of the first
// record.
func NewCSV(w io.Writer, columns []string) *CSV { return &CSV{w: csv.NewWriter(w), columns: columns} }

// Write writes a line, after the heading if it is the first one.
func (c *CSV) Write(r *Record) error {
	if slices.Equal(r.Names, []string{tombstone}) {
		return nil // it has none of the columns
	}
	if c.columns == nil {
		c.columns = slices.Clone(r.Names)
	}
	if !c.begun {
		c.begun = true
		heading := []string{"topic", "key"}
		for _, name := range c.columns {
			heading = append(heading, harmless(name))
		}
		if err := c.w.Write(heading); err != nil {
			return err
		}
	}
	for _, name := range r.Names {
		if !slices.Contains(c.columns, name) {
			return fmt.Errorf("topic %s has the column %s, which the first record did not have: CSV has one set of columns; print these records alone, or as JSON", r.Topic, name)
		}
	}
	fields := []string{harmless(r.Topic), harmless(r.Key)}
	for _, name := range c.columns {
		fields = append(fields, field(r, name))
	}
	if err := c.w.Write(fields); err != nil {
		return err
	}
	c.w.Flush()
	return c.w.Error()
}

// field writes a value for CSV. A missing one is empty.
func field(r *Record, name string) string {
	i := slices.Index(r.Names, name)
	if i < 0 || r.Values[i] == nil {
		return ""
	}
	if name == Time && r.IsResult() {
		return r.Middle().Format(time.RFC3339Nano)
	}
	switch v := r.Values[i].(type) {
	case float64:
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

// harmless keeps a spreadsheet from taking a text for a formula.
func harmless(text string) string {
	if text != "" && strings.ContainsRune("=+-@\t\r", rune(text[0])) {
		return "'" + text
	}
	return text
}
