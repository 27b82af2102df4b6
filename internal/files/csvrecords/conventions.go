package csvrecords

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// This file reads numbers and dates, which countries write in different ways.

// The values of Options.Decimal and Options.Dates.
var (
	Decimals   = []string{point, comma}
	DateOrders = []string{dayFirst, monthFirst, yearFirst}
)

const (
	point, comma         = "point", "comma"
	dayFirst, monthFirst = "dmy", "mdy"
	yearFirst            = "ymd"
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
		r.learnDecimal(row.cells[i].text)
		if c := &r.columns[i]; c.counts && c.use != Label {
			n, isNumber := numberIn(row.cells[i].text)
			d, _ := c.dateIn(row.cells[i].text)
			c.own.add(evidence{n.shows(), d.order})
			r.file.add(evidence{dates: d.order})
			if c.takesUnits() {
				c.learnUnit(row.cells[i].text, n, isNumber)
			}
			c.first = evidence{cmp.Or(c.first.decimal, c.own.decimal), cmp.Or(c.first.dates, d.order)}
		}
	}
}

// learnDecimal notes the decimal mark of a cell in any column, so that a number means the same whichever columns a spec
// uses. Parsing is slow, so it skips the cells that can only confirm what is known.
func (r *Reader) learnDecimal(text string) {
	points, commas := strings.Count(text, "."), strings.Count(text, ",")
	confirms := points+commas == 1 && (points == 1 && r.file.decimal == point || commas == 1 && r.file.decimal == comma)
	if points+commas > 0 && !confirms && (points != 3 || !isAddress(text)) {
		amount, _ := withoutCurrency(strings.TrimSpace(text))
		n, _ := numberIn(amount)
		r.file.add(evidence{decimal: n.shows()})
	}
}

// isAddress reports whether a cell is an IP address, perhaps with all its groups padded to three digits. One such as
// 192.168.100.101 would also be a number with thousands.
func isAddress(text string) bool {
	text = strings.TrimSpace(text)
	if len(text) == len("192.168.001.010") {
		text = paddingOfAddress.ReplaceAllString(text, "$1")
	}
	_, err := netip.ParseAddr(text)
	return err == nil
}

var paddingOfAddress = regexp.MustCompile(`\b0+(\d)`)

// readAheadFor reads ahead until learn has filled in a convention.
func (r *Reader) readAheadFor(convention *string) {
	for *convention == "" && len(r.ahead) < mostAhead && r.bytesAhead < mostBytesAhead && r.readAhead() {
		continue
	}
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
	if n.doubtfulMark() == "" {
		c.soFar.decimal = joined(c.soFar.decimal, n.shows())
		return cmp.Or(n.withPoint, n.withComma), nil
	}
	switch r.decimalOf(c, n.doubtfulMark()) {
	case point:
		return c.decimal.note(point, n.text, n.withPoint), nil
	case comma:
		return c.decimal.note(comma, n.text, n.withComma), nil
	}
	return "", fmt.Errorf("%s could mean %s or %s; use --decimal %s for the first, or --decimal %s for the second",
		n.text, n.withPoint, n.withComma, point, comma)
}

// decimalOf returns the decimal mark of a number such as 1,234, after reading as far ahead as decimalMark needs.
func (r *Reader) decimalOf(c *column, mark string) string {
	isOpen := c.soFar.decimal == "" && c.assumed == ""
	switch {
	case r.options.Decimal != "":
		return r.options.Decimal
	case isOpen && mark == point && r.rows.separator == ',' && c.unit == "": // The usual case does not wait for a pipe.
		return point
	case isOpen:
		r.readAheadFor(&c.first.decimal)
	}
	c.soFar.decimal = cmp.Or(c.soFar.decimal, c.first.decimal)
	settled := decimalMark(mark, c.soFar.decimal, r.file.decimal, c.unit, r.rows.separator)
	if c.soFar.decimal != "" {
		return settled
	}
	needsOwnProof := c.unit != "" && !slices.Contains(symbols, c.unit)
	c.isUnproven = c.isUnproven || settled == "" || needsOwnProof
	c.assumed = cmp.Or(c.assumed, settled, r.likelyDecimal())
	return c.assumed
}

// likelyDecimal returns the mark with which to go on where the other columns contradict the separator or each other.
func (r *Reader) likelyDecimal() string {
	switch {
	case r.file.decimal == "":
		return ""
	case r.rows.separator == ';':
		return comma
	case r.rows.separator == ',' || r.file.decimal == mixed:
		return point
	}
	return r.file.decimal // Tabs and bars are used with either mark.
}

// assumedDecimal returns a note if the file shows no decimal mark, or too little of it.
func (r *Reader) assumedDecimal() []string {
	i := slices.IndexFunc(r.columns, func(c column) bool {
		// A column that is not used as a number is weak evidence, because it may hold versions such as 2.1.
		shows := func(used column) bool { return used.own.decimal == c.decimal.convention }
		isWeak := c.isUnproven || c.assumed != "" && !slices.ContainsFunc(r.columns, shows)
		followsOthers := isWeak && c.decimal.convention == r.file.decimal // Otherwise choice.doubts has a note.
		return c.decimal.convention != "" && c.own.decimal == "" && (r.file.decimal == "" || followsOthers)
	})
	if i < 0 || r.options.Decimal != "" {
		return nil
	}
	scope := "file"
	if r.file.decimal != "" {
		scope = "column"
	}
	chosen := r.columns[i].decimal
	n, _ := numberIn(chosen.text)
	return []string{fmt.Sprintf("column %s: %q was read as %s, but no value shows which decimal mark the %s uses. "+
		"Use `--decimal point` if it means %s, or `--decimal comma` if it means %s",
		r.columns[i].name, chosen.text, chosen.as, scope, n.withPoint, n.withComma)}
}

// date is a cell such as 31.01.2026 12:00 or 1/31/2026.
type date struct {
	text, first, second, year, clock string
	order                            string // if the cell shows it
	short                            bool   // its year has two digits
}

// clockAfterDate has the time of day in a group, which may be empty.
const clockAfterDate = `(?:(?:, *| +)(.+))?$`

var (
	yearLast     = regexp.MustCompile(`^(\d\d?)([./-])(\d\d?)[./-](\d{4}|\d\d)` + clockAfterDate)
	yearMonthDay = regexp.MustCompile(`^(\d{4}|\d\d)[./-](\d\d?)[./-](\d\d?)` + clockAfterDate)
)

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
	c.soFar.dates = joined(c.soFar.dates, d.order)
	order := cmp.Or(r.options.Dates, d.order)
	if order == "" && d.first == d.second {
		return d.inISO(dayFirst), nil
	}
	if order == "" {
		r.readAheadFor(&c.own.dates)
		c.own.dates = cmp.Or(c.own.dates, r.file.dates)
		c.soFar.dates = cmp.Or(c.soFar.dates, c.first.dates, c.own.dates)
		order = c.soFar.dates
		c.dates.note(order, d.text, d.inISO(order))
	}
	if d.short && d.first > "12" && r.options.Dates == "" && c.warning == "" {
		c.warning = fmt.Sprintf("%.40q was read as %s. If the year comes first, use --dates %s", d.text, d.inISO(order), yearFirst)
	}
	switch {
	case order == yearFirst || d.order != "" && d.order != order:
		return d.text, nil
	case order == dayFirst || order == monthFirst:
		return d.inISO(order), nil
	}
	return "", fmt.Errorf("%.40q is an ambiguous date; use --dates %s if the day comes first, "+
		"or --dates %s if the month does", d.text, dayFirst, monthFirst)
}
