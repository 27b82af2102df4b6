package csvrecords

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file finds the header and the separator, and gives the columns their names.

const (
	separators = ",;\t|"
	mostTitles = 50 // lines before the header
)

// column is one of the table.
type column struct {
	name   string // of its field; "": it is left out
	quoted string // the same in JSON
	use    Use
	counts bool // its values may be in results
	own    evidence
	filled bool // a row has had a value in it

	// Unlike own, first and soFar do not depend on how far other columns have made the reader look ahead.
	first      evidence // the first conventions that values have shown
	soFar      evidence // what the values up to the current row show, or first once the column has waited for it
	assumed    string   // the decimal mark that was chosen because reading ahead has shown none
	isUnproven bool     // a lookup table would have refused a number that was read with the assumed mark

	decimal, dates choice
	units          units  // of the rows so far, with those that were read ahead
	unit           string // of the first amount
	intervals      intervals
	warning        string // of the first value that may not be what it seems

	numbers, strings int  // cells, in a column that no spec names
	nearly           bool // the example is a number with something around it
	example          string
	exampleLine      int
}

var (
	errNoTable = errors.New("no table")
	startsJSON = regexp.MustCompile(`^[\s\x1e\x{feff}]*(\{\s*("|\}|$)|\[\s*([\[{\]]|null|$))`)
	// A header has no value such as 12.5 or 2026-01-31. It may have a year, or an id such as 123456-01.
	likeValue = regexp.MustCompile(`^[-+]?(\d{1,4}-|\d+[.,/:])\d[\d\-.,/:+TZ ]*$`)
)

// findHeader reads up to the header: the first line with names that has the time. seen is what it has read.
func (r *Reader) findHeader() (seen string, _ error) {
	if first, _ := r.rows.in.Peek(1); !r.options.Certain && strings.ContainsAny(string(first), "[{") { // the line may be endless
		return "", errNoTable
	}
	var widest []string // of the lines that could be a header, but for the time
	var above []string
	for r.rows.line < mostTitles {
		line, err := r.rows.readLine()
		if seen += line; startsJSON.MatchString(line[:min(len(line), 4096)]) {
			return seen, errNoTable
		}
		if errors.Is(err, io.EOF) || errors.Is(err, errTooLong) {
			break
		} else if err != nil {
			return seen, err
		}
		begin := beginOfRow(above, line)
		line = strings.Join(above[begin:], "") + line
		clear(above[begin:]) // The entries stay, because their indexes are line numbers.
		names, separator := namesIn(line)
		if r.isHeader(names) {
			r.header, r.rows.separator = names, separator
			if hasText(above) {
				r.skipped = begin
			}
			return seen, nil
		}
		if r.beginAt(line, above) {
			return seen, nil
		}
		above = append(above, line)
		if len(names) > max(1, len(widest)) {
			widest = names
		}
	}
	return seen, r.noHeader(widest, above, seen)
}

// beginOfRow returns the index of the line above that opens a quoted cell which this line closes, as when a spreadsheet
// has wrapped the name of a column. If there is none, it returns len(above).
func beginOfRow(above []string, line string) int {
	if !strings.Contains(line, `"`) {
		return len(above)
	}
	for _, s := range []byte(separators) {
		if _, open, stray := split(`"`+line, s); open || stray {
			continue
		}
		for begin, first := range above {
			if _, opens, _ := split(first, s); !opens {
				continue
			}
			if cells, open, stray := split(strings.Join(above[begin:], "")+line, s); len(cells) > 1 && !open && !stray {
				return begin
			}
		}
	}
	return len(above)
}

// quotedLine matches what a spreadsheet saves after it has opened a file with the wrong separator.
var quotedLine = regexp.MustCompile(`^"[^"\n]*[,;\t|][^"\n]*"\r?\n`)

// sepLine tells Excel the separator.
var sepLine = regexp.MustCompile(`^"?sep=.?"?$`)

// hasText reports whether skipping some lines is worth a note.
func hasText(lines []string) bool {
	return slices.ContainsFunc(lines, func(line string) bool {
		line = strings.TrimFunc(line, isSpace)
		return line != "" && !sepLine.MatchString(line)
	})
}

// noHeader explains why none of the first lines is the header. It proposes a time by the last of them that has a date,
// because a title may have a date too.
func (r *Reader) noHeader(widest, lines []string, seen string) error {
	var proposed string
	var found layout
	for i, line := range slices.Backward(lines) {
		if values, _ := valuesIn(line); slices.ContainsFunc(values, beginsWithDate.MatchString) {
			found = r.layoutOf(line, lines[:i])
			proposed = r.proposeTime(found.names, found.values)
			break
		}
	}
	switch {
	case proposed == "" && widest != nil && r.timeColumns(numberedIndex) != nil:
		return fmt.Errorf("none of the first %d lines has a time in %s", mostTitles, r.options.Time)
	case proposed != "" && found.names != nil && r.options.Time != "":
		return fmt.Errorf("the header has no column %s for the event time; use `--time %s`, or choose one of %s",
			r.options.Time, proposed, words.Line(words.List(choices(found.names), 20)))
	case proposed != "" && found.names != nil:
		return fmt.Errorf("the column of the event time is not known; use `--time %s`", proposed)
	case proposed != "" && widest == nil && (r.options.Certain || !strings.Contains(seen, "{")):
		return fmt.Errorf("the table has no header. Add a line with the column names, "+
			"or use `--time %s` and call the columns column_1, column_2 and so on in the spec", proposed)
	case widest != nil && r.options.Time != "":
		return fmt.Errorf("the header has no column %s for the event time; use --time to choose one of %s",
			r.options.Time, words.Line(words.List(choices(widest), 20)))
	case r.options.Certain && quotedLine.MatchString(seen):
		return errors.New("the first line is quoted as a whole, so the table has only one column. " +
			"Split the text into columns in the spreadsheet, and save the file again")
	case r.options.Certain && strings.TrimFunc(seen, isSpace) != "":
		return errors.New("the table has no header; its first line must contain the column names, " +
			"separated by commas, semicolons or tabs")
	}
	return errNoTable
}

// choices returns the names by which the columns of a header can be chosen.
func choices(header []string) (names []string) {
	for i, name := range withNumbers(withoutPadding(header)) {
		names = append(names, cmp.Or(inOneLine(name), numberedName(i)))
	}
	return names
}

// namesIn returns the names in a line, by the separator that gives the most. There are none if it has a value.
func namesIn(line string) (names []string, separator byte) {
	for _, s := range []byte(separators) {
		if cells, _, stray := split(line, s); len(cells) > len(names) && !stray {
			names, separator = textsOf(cells), s
		}
	}
	if slices.ContainsFunc(names, likeValue.MatchString) {
		return nil, 0
	}
	return names, separator
}

func (r *Reader) isHeader(names []string) bool {
	if r.options.Time != "" {
		return r.timeIn(names) != nil
	}
	named := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.ContainsFunc(name, unicode.IsLetter) })
	return len(named) > 1 || len(named) == 1 && r.fieldOf(named[0], nil) != ""
}

// timeIn returns the indexes of the time's columns in a header, or nil.
func (r *Reader) timeIn(names []string) []int {
	return r.timeColumns(func(field string) int {
		if i := indexOf(names, field); i >= 0 {
			return i
		}
		return indexOf(withNumbers(names), field)
	})
}

// withNumbers renames two columns called rate to rate_1 and rate_2, as lookup tables do.
func withNumbers(header []string) []string {
	total := map[string]int{}
	for _, name := range header {
		total[inOneLine(name)]++
	}
	names := slices.Clone(header)
	seen := map[string]int{}
	for i, written := range header {
		name := inOneLine(written)
		if name != "" && total[name] > 1 {
			seen[name]++
			names[i] = fmt.Sprintf("%s_%d", name, seen[name])
		}
	}
	return names
}

// indexOf returns the index of the column that is named like a field, or -1. An exact name comes first.
func indexOf(names []string, field string) int {
	if i := slices.Index(names, field); i >= 0 {
		return i
	}
	wanted := words.Essence(field)
	return slices.IndexFunc(names, func(name string) bool { return words.Essence(name) == wanted })
}

// fieldOf returns the needed field that a column stands for, or "". A field with a column of its exact name takes no other.
func (r *Reader) fieldOf(name string, all []string) string {
	if _, ok := r.options.Named[name]; ok {
		return name
	}
	for _, field := range slices.Sorted(maps.Keys(r.options.Named)) {
		if words.Essence(field) == words.Essence(name) && words.Essence(name) != "" && !slices.Contains(all, field) {
			return field
		}
	}
	return ""
}

func (r *Reader) nameColumns() error {
	r.ofTail = len(r.header) > 2 && r.header[0] == "topic" && r.header[1] == "key"
	if r.options.Time != "" {
		r.time = r.timeIn(r.header)
	}
	if r.time == nil {
		r.time = r.timeColumns(numberedIndex)
	}
	if r.time != nil && slices.Max(r.time) >= len(r.header) {
		return fmt.Errorf("the event time is %s, but the header has only %d columns", r.options.Time, len(r.header))
	}
	r.indexes = map[string]int{}
	taken := map[string]bool{}
	numbered := withNumbers(r.header)
	if r.ofTail { // The record's own topic and key give way to fields with these names.
		numbered = slices.Concat(r.header[:2], withNumbers(r.header[2:]))
	}
	for i, written := range r.header {
		name := inOneLine(numbered[i])
		if field := r.fieldOf(written, r.header); field != "" && numbered[i] != written {
			return fmt.Errorf("the header has the column %s twice; write %[1]s_1 or %[1]s_2 in the spec, or rename one of them",
				words.Line(field))
		}
		c := r.newColumn(i, name)
		r.indexes[words.Essence(written)] = i
		if slices.Contains(r.time, i) {
			r.least = i + 1
			if c.use == Unnamed {
				c = column{}
			}
		}
		if taken[c.name] && c.counts {
			return fmt.Errorf("the header has the column %s twice; rename one of them", words.Line(c.name))
		}
		if c.name != "" {
			taken[c.name], r.least = true, i+1
		}
		r.columns = append(r.columns, c)
	}
	r.columns = r.columns[:r.least]
	if r.time != nil && !taken[r.options.Time] {
		r.columns = append(r.columns, column{name: r.options.Time, quoted: quoted(r.options.Time), use: Time, counts: true})
	}
	return nil
}

var lineBreak = regexp.MustCompile(`\s*\n\s*`)

// inOneLine returns the name of a column without its line breaks and the spaces around it.
func inOneLine(name string) string {
	return lineBreak.ReplaceAllString(strings.TrimFunc(name, isSpace), " ")
}

func (r *Reader) newColumn(i int, name string) column {
	numbered := numberedName(i)
	if _, needed := r.options.Named[numbered]; needed && r.fieldOf(name, r.header) == "" && indexOf(r.header, numbered) < 0 {
		name = numbered
	}
	ofRecord := r.ofTail && i < 2
	if name == "" || ofRecord && slices.Contains(r.header[2:], name) {
		return column{}
	}
	c := column{name: r.unescaped(name)}
	if field := r.fieldOf(c.name, r.header); field != "" {
		c.name, c.use = field, r.options.Named[field]
	} else if ofRecord {
		return column{}
	}
	c.quoted, c.counts = quoted(c.name), c.use != Unnamed || r.options.Others
	return c
}
