package csvrecords

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// This file reads the numbers and dates of a lookup table. A cell such as 1,234 is 1.234 if its column also has 0,5, and
// 1234 if the column has 0.5. Other columns are weaker evidence, because their 1.2 may be a version and not a number.

// Notation is the lookup.Notation of a CSV file.
type Notation struct {
	separator byte
	file      evidence
	columns   []columnNotation
}

type columnNotation struct {
	own      evidence
	currency string // the symbol of its amounts, or mixed
	units    units  // the only field that learns from cells such as 1,50 zł, which must not change Choices

	// These say whether the column has cells like 1.234, 1,234 and 01/02/2026.
	doubtfulPoint, doubtfulComma, doubtfulDate bool
}

func newNotation(separator byte, columns int) *Notation {
	return &Notation{separator: separator, columns: make([]columnNotation, columns)}
}

func (n *Notation) learn(column int, text string) {
	c := &n.columns[column]
	if d, ok := anyDateIn(text); ok {
		c.doubtfulDate = c.doubtfulDate || d.isDoubtful()
		c.own.add(evidence{dates: d.order})
		if !d.short && !strings.Contains(text[:3], ".") { // a date with dots says nothing about those with slashes
			n.file.add(evidence{dates: d.order})
		}
		return
	}
	c.units.learn(text)
	amount, currency := withoutCurrency(text)
	c.currency = joined(c.currency, currency)
	if !strings.ContainsAny(amount, ".,") {
		return
	}
	x, _ := numberIn(amount)
	c.own.add(evidence{decimal: x.shows()})
	n.file.add(evidence{decimal: x.shows()})
	c.doubtfulPoint = c.doubtfulPoint || x.doubtfulMark() == point
	c.doubtfulComma = c.doubtfulComma || x.doubtfulMark() == comma
}

// symbols are the currencies whose amounts share a decimal mark with the other columns of a file.
var symbols = []string{"$", "€", "£", "¥", "₹"}

// withoutCurrency splits what a spreadsheet saves for a cell that is formatted as money, such as -$0.30 or 0,30 €.
// Accountants write a negative amount as ($0.30) or $(0.30), and zero as $-.
func withoutCurrency(text string) (amount, currency string) {
	if isASCII(text) && !strings.Contains(text, "$") { // Every cell comes here, and few have a symbol.
		return text, ""
	}
	if (strings.HasPrefix(text, "($") || strings.HasPrefix(text, "$(")) && strings.HasSuffix(text, ")") {
		text = "-$" + text[2:len(text)-1]
	}
	for _, symbol := range symbols {
		before, after, found := strings.Cut(text, symbol)
		if found && text != symbol && (before == "" || before == "-" || after == "") {
			amount = strings.TrimSpace(before) + strings.TrimSpace(after)
			if amount == "-" {
				amount = "0"
			}
			return amount, symbol
		}
	}
	return text, ""
}

// doubtfulMark returns the mark in a number that can be read in two ways, and otherwise "".
func (n number) doubtfulMark() string {
	switch {
	case n.shows() != "" || n.withPoint == n.withComma:
		return ""
	case strings.Contains(n.text, "."):
		return point
	}
	return comma
}

func (n *Notation) decimal(column int, mark string) string {
	c := &n.columns[column]
	return decimalMark(mark, c.own.decimal, n.file.decimal, c.currency, n.separator)
}

// decimalMark returns the decimal mark by which to read a doubtful number that is written with mark, in a lookup table or
// in records. own is what its column shows, and others is what the whole file shows. Any result other than point and
// comma means that the file does not settle it.
func decimalMark(mark, own, others, currency string, separator byte) string {
	usual := point
	if separator == ';' {
		usual = comma
	}
	switch {
	case own != "":
		return own
	case others == mark || others == usual:
		return others
	case mark == usual && (others == "" || others == mixed):
		return mark
	case others == "" && usual == point && slices.Contains([]string{"$", "£", "¥", "₹"}, currency):
		return point // $1,200 means thousands in the countries that use these symbols.
	}
	return ""
}

// Number implements lookup.Notation.
func (n *Notation) Number(column int, cell string) (string, error) {
	amount, currency := withoutCurrency(cell)
	x, ok := numberIn(amount)
	c := &n.columns[column]
	switch {
	case !ok && noNumbers[strings.ToLower(cell)]:
		return "", nil
	case !ok:
		return c.units.number(cell)
	case currency != "" && c.currency == mixed:
		return "", fmt.Errorf(severalCurrencies, cell)
	}
	return x.with(cmp.Or(c.own.decimal, c.units.decimal, n.decimal(column, x.doubtfulMark())))
}

const severalCurrencies = "%.40q is in a column with several currencies. Put the currency in a column of its own"

// with returns a number as JSON. It fails if the number can be read in two ways, and decimal is neither point nor comma.
func (n number) with(decimal string) (string, error) {
	switch {
	case n.doubtfulMark() == "":
		return cmp.Or(n.withPoint, n.withComma), nil
	case decimal == point:
		return n.withPoint, nil
	case decimal == comma:
		return n.withComma, nil
	}
	return "", fmt.Errorf("%s could mean %s or %s. Write it without a thousands separator, or as %[1]s0 if these are decimals",
		n.text, n.withPoint, n.withComma)
}

// HasUnit implements lookup.Notation. An amount such as $5 does not count, because Choices covers it.
func (*Notation) HasUnit(cell string) bool {
	if _, ok := amountIn(cell); !ok {
		return false
	}
	withoutSymbol, _ := withoutCurrency(cell)
	_, isCovered := numberIn(withoutSymbol)
	return !isCovered
}

// MayBeThousands implements lookup.Notation.
func (n *Notation) MayBeThousands(column int, cell string) bool {
	c := &n.columns[column]
	if !c.doubtfulPoint || c.currency == "" || c.units.decimal != "" || n.decimal(column, point) != point {
		return false
	}
	amount, currency := withoutCurrency(cell)
	x, ok := numberIn(amount)
	return ok && currency != "" && x.doubtfulMark() == point
}

// anyDateIn also takes a year of two digits.
func anyDateIn(text string) (date, bool) {
	if !beginsWithDigit(text) {
		return date{}, false
	}
	return (&column{use: Time}).dateIn(text)
}

func (d date) isDoubtful() bool { return d.order == "" && d.first != d.second }

func (n *Notation) dateOrder(column int) string {
	return cmp.Or(n.columns[column].own.dates, n.file.dates)
}

// Date implements lookup.Notation.
func (n *Notation) Date(column int, cell string) (string, error) {
	d, ok := anyDateIn(cell)
	order := n.dateOrder(column)
	switch {
	case dayNumber.MatchString(cell):
		return "", fmt.Errorf(countOfDays, cell)
	case !ok:
		return cell, nil
	case d.short && strings.Contains(cell[:3], "-"):
		return "", fmt.Errorf("%.40q could begin or end with the year. Write dates as in 2026-01-31", cell)
	case d.short && strings.HasPrefix(d.inISO(d.order), "1999-12-31"):
		return "", fmt.Errorf("%.40q could be in 1999, or stand for a period without an end. Write the year with four digits", cell)
	case !d.isDoubtful():
		return d.inISO(d.order), nil
	case order == dayFirst || order == monthFirst:
		return d.inISO(order), nil
	}
	return "", fmt.Errorf("%.40q could mean %s or %s. Write the dates in this form, with the year first",
		cell, d.inISO(dayFirst), d.inISO(monthFirst))
}

// Choices implements lookup.Notation.
func (n *Notation) Choices(column int) string {
	c := n.columns[column]
	choices := ""
	if c.doubtfulPoint && n.decimal(column, point) == comma {
		choices += "."
	}
	if c.doubtfulComma {
		choices += n.decimal(column, comma)
	}
	if c.doubtfulDate {
		choices += n.dateOrder(column)
	}
	return choices
}
