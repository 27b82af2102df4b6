package csvrecords

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file reads numbers and dates, which countries write in different ways.

// The values of Options.Decimal and Options.Dates.
var (
	Decimals   = []string{point, comma}
	DateOrders = []string{dayFirst, monthFirst}
)

const (
	point, comma         = "point", "comma"
	dayFirst, monthFirst = "dmy", "mdy"
	mixed                = "mixed"

	// These limit the search for a value that can be read in only one way.
	mostAhead      = 100_000  // rows
	mostBytesAhead = 64 << 20 // of memory
)

// evidence is the conventions that values have shown: each is "", one of them, or mixed.
type evidence struct{ decimal, dates string }

func (e *evidence) add(other evidence) {
	e.decimal = joined(e.decimal, other.decimal)
	e.dates = joined(e.dates, other.dates)
}

// joined returns the convention that two observations show together.
func joined(a, b string) string {
	if a != "" && b != "" && a != b {
		return mixed
	}
	return cmp.Or(a, b)
}

// learn notes the values of a row that can be read in only one way.
func (r *Reader) learn(row row) {
	for i := range r.columns {
		if c := &r.columns[i]; c.counts && c.use != Label {
			n, isNumber := numberIn(row.cells[i].text)
			d, _ := c.dateIn(row.cells[i].text)
			shown := evidence{n.shows(), d.order}
			c.own.add(shown)
			r.file.add(shown)
			if c.takesUnits() {
				c.learnUnit(row.cells[i].text, n, isNumber)
			}
		}
	}
}

// shown returns the convention that a column shows, or else the file. It reads ahead until the column does.
func (r *Reader) shown(c *column, of func(*evidence) *string) string {
	for *of(&c.own) == "" && len(r.ahead) < mostAhead && r.bytesAhead < mostBytesAhead && r.readAhead() {
		continue
	}
	*of(&c.own) = cmp.Or(*of(&c.own), *of(&r.file))
	return *of(&c.own)
}

// choice is the first value of a column that could be read in two ways.
type choice struct{ convention, text, as string }

// note returns as.
func (c *choice) note(convention, text, as string) string {
	if c.convention == "" {
		*c = choice{convention, text, as}
	}
	return as
}

// doubts returns a note if other values contradict a choice, which was made before they came.
func (c choice) doubts(own, file, option, flag string) []string {
	if option != "" || c.convention == "" || cmp.Or(own, file, c.convention) == c.convention {
		return nil
	}
	return []string{fmt.Sprintf("%.40q was read as %s, but other values use a different format. "+
		"If it was misread, set the format with %s", c.text, c.as, flag)}
}

// number is a cell as JSON with each of the decimal marks, or "" if it is no number with that mark.
type number struct{ text, withPoint, withComma string }

var (
	// A group of thousands has three digits. India's larger groups have two.
	withPoint = regexp.MustCompile(`^([-+]?)(\d*|[1-9]\d{0,2}(?:,\d{3})+|[1-9]\d?(?:,\d\d)+,\d{3}|[1-9]\d{0,2}(?:[ ']\d{3})+)(?:\.(\d*))?([eE][-+]?\d+)?$`)
	withComma = regexp.MustCompile(`^([-+]?)(\d*|[1-9]\d{0,2}(?:\.\d{3})+|[1-9]\d{0,2}(?:[ ']\d{3})+)(?:,(\d+))?([eE][-+]?\d+)?$`)
	ungrouped = strings.NewReplacer(",", "", ".", "", " ", "", "'", "")
)

func numberIn(text string) (n number, ok bool) {
	text = strings.TrimSpace(inASCII(text))
	if isPlain(text) {
		n = number{text: text, withPoint: text}
		if !strings.Contains(text, ".") {
			n.withComma = text
		}
		return n, true
	}
	if strings.Trim(text, "0123456789+-.,' eE") != "" {
		return n, false
	}
	n = number{text, asJSON(withPoint.FindStringSubmatch(text)), asJSON(withComma.FindStringSubmatch(text))}
	return n, n.withPoint != "" || n.withComma != ""
}

// isPlain matches most numbers, faster than the expressions do: those that JSON takes, and whose point cannot group thousands.
func isPlain(text string) bool {
	isOther := func(r rune) bool { return r < '0' || r > '9' }
	isDigits := func(text string) bool { return text != "" && !strings.ContainsFunc(text, isOther) }
	whole, fraction, hasPoint := strings.Cut(strings.TrimPrefix(text, "-"), ".")
	return isDigits(whole) && (whole[0] != '0' || whole == "0") && (!hasPoint || isDigits(fraction) && len(fraction) != 3)
}

// asJSON joins the sign, the whole part, the fraction and the exponent of a match.
func asJSON(m []string) string {
	if m == nil || m[2]+m[3] == "" {
		return ""
	}
	whole := cmp.Or(strings.TrimLeft(ungrouped.Replace(m[2]), "0"), "0")
	return strings.TrimPrefix(m[1], "+") + strings.TrimSuffix(whole+"."+m[3], ".") + m[4]
}

func (n number) shows() string {
	switch {
	case n.withPoint != "" && n.withComma == "":
		return point
	case n.withComma != "" && n.withPoint == "":
		return comma
	}
	return ""
}

func (r *Reader) number(c *column, n number) (string, error) {
	if n.shows() != "" || n.withPoint == n.withComma {
		return cmp.Or(n.withPoint, n.withComma), nil
	}
	switch r.decimalOf(c, n) {
	case point:
		return c.decimal.note(point, n.text, n.withPoint), nil
	case comma:
		return c.decimal.note(comma, n.text, n.withComma), nil
	}
	return "", fmt.Errorf("%s could mean %s or %s; use --decimal %s for the first, or --decimal %s for the second",
		n.text, n.withPoint, n.withComma, point, comma)
}

// decimalOf returns the decimal mark of a number such as 1,234. If the file shows none, its separator
// may: semicolons go with decimal commas, and other separators with points.
func (r *Reader) decimalOf(c *column, n number) string {
	hasPoint := strings.Contains(n.text, ".")
	switch {
	case r.options.Decimal != "":
		return r.options.Decimal
	case hasPoint && r.rows.separator == ',' && c.own.decimal == "" && c.unit == "": // the usual case does not wait for a pipe
		return point
	case c.assumed != "":
		return cmp.Or(c.own.decimal, c.assumed)
	case r.shown(c, func(e *evidence) *string { return &e.decimal }) != "":
	case hasPoint && r.rows.separator != ';':
		c.assumed = point
	case !hasPoint && r.rows.separator == ';':
		c.assumed = comma
	case r.rows.separator != ';' && groupsWithCommas(c.unit):
		c.assumed = point
	}
	return cmp.Or(c.own.decimal, c.assumed)
}

// assumedDecimal returns a note if the separator alone has decided the decimal mark.
func (r *Reader) assumedDecimal() []string {
	i := slices.IndexFunc(r.columns, func(c column) bool {
		return c.decimal.convention != "" && c.units.decimal == "" // The evidence of the file leaves out that of amounts.
	})
	if i < 0 || r.options.Decimal != "" || r.file.decimal != "" {
		return nil
	}
	chosen := r.columns[i].decimal
	n, _ := numberIn(chosen.text)
	return []string{fmt.Sprintf("column %s: %q was read as %s, but no value shows which decimal mark the file uses. "+
		"Use `--decimal point` if it means %s, or `--decimal comma` if it means %s",
		r.columns[i].name, chosen.text, chosen.as, n.withPoint, n.withComma)}
}

// date is a cell such as 31.01.2026 12:00 or 1/31/2026.
type date struct {
	text, first, second, year, clock string
	order                            string // if the cell shows it
	short                            bool   // its year has two digits
}

var yearLast = regexp.MustCompile(`^(\d\d?)([./-])(\d\d?)[./-](\d{4}|\d\d)(?:,? +(.+))?$`)

// dateIn takes a year of two digits only for the event time. Elsewhere 1.2.26 may be a version.
func (c *column) dateIn(text string) (d date, ok bool) {
	if len(text) < len("1/1/26") || !strings.ContainsAny(text[1:3], "./-") {
		return d, false
	}
	m := yearLast.FindStringSubmatch(inASCII(text))
	if m == nil || len(m[4]) == 2 && c.use != Time {
		return d, false
	}
	d = date{text: text, first: fmt.Sprintf("%02s", m[1]), second: fmt.Sprintf("%02s", m[3]), year: fullYear(m[4]), clock: m[5], short: len(m[4]) == 2}
	switch {
	case d.second > "12":
		d.order = monthFirst
	case d.first > "12" || m[2] == ".": // no country writes the month first with dots
		d.order = dayFirst
	}
	return d, true
}

// fullYear completes a year as POSIX does.
func fullYear(year string) string {
	switch {
	case len(year) > 2:
		return year
	case year >= "69":
		return "19" + year
	}
	return "20" + year
}

func (d date) inISO(order string) string {
	month, day := d.first, d.second
	if order == dayFirst {
		month, day = day, month
	}
	return strings.TrimSpace(d.year + "-" + month + "-" + day + " " + d.clock)
}

// date returns a date in ISO 8601. One that contradicts the option is left as it is, for its reader to refuse.
func (r *Reader) date(c *column, d date) (string, error) {
	order := cmp.Or(r.options.Dates, d.order)
	if order == "" && d.first == d.second {
		return d.inISO(dayFirst), nil
	}
	if order == "" {
		order = r.shown(c, func(e *evidence) *string { return &e.dates })
		c.dates.note(order, d.text, d.inISO(order))
	}
	if d.short && d.first > "12" && r.options.Dates == "" && c.warning == "" {
		c.warning = fmt.Sprintf("%.40q was read as %s. If the year comes first, write it with four digits",
			d.text, d.inISO(order))
	}
	switch {
	case d.order != "" && d.order != order:
		return d.text, nil
	case order == dayFirst || order == monthFirst:
		return d.inISO(order), nil
	}
	return "", fmt.Errorf("%.40q is an ambiguous date; use --dates %s if the day comes first, "+
		"or --dates %s if the month does", d.text, dayFirst, monthFirst)
}
