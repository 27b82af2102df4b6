package csvrecords

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/files/lookup"
)

// This file reads numbers that have a currency or a percent sign, such as 1,50 zł, CHF 1'200.50 and 19%. A percentage is
// a fraction, as in the spreadsheet that has saved it, so 19% is 0.19.
//
// Currencies are listed, because a rule such as "a few letters" would make numbers of A 12, 3 kg and 1st. The lists leave
// out those that are also usual in ids, as in PHP 8, RON 95, COP 26 and RM 12.

const percent = "%"

var (
	// These may stand on either side of the number.
	currencies = strings.Fields(`R$ US$ U$S A$ AU$ C$ CA$ NZ$ HK$ S$ MX$ NT$ CLP$ COP$ AR$ RD$ CN¥ JP¥ zł kr kr. Rp Rs. Fr.
		USD EUR GBP CHF JPY CNY CAD AUD NZD HKD SGD TWD KRW INR IDR THB VND MYR SEK NOK DKK ISK PLN CZK HUF BGN RUB UAH
		BRL MXN CLP ARS ZAR ILS AED`)
	// These only follow it.
	currencyWords = strings.Fields("Kč Ft lei Euro лв лв. руб руб. грн грн. 円 元 원")
)

// amount is a number with a unit, which is a currency or percent.
type amount struct {
	number
	unit string
}

// wholeAmounts spells out the dash that stands for no cents, as in 12,- Kč.
var wholeAmounts = strings.NewReplacer(",-", ",00", ".-", ".00", ",–", ",00", ".–", ".00")

func amountIn(text string) (a amount, ok bool) {
	const longest = 64
	isBare := beginsWithDigit(text) && beginsWithDigit(text[len(text)-1:]) // Most cells are, and every one comes here.
	if isBare || len(text) > longest || !strings.ContainsFunc(text, unicode.IsDigit) {
		return a, false
	}
	digits, unit := cutUnit(strings.TrimSpace(withPlainSigns(text)))
	if unit == "" && strings.HasSuffix(text, ")") { // Accountants write ($0.30).
		digits, unit = withoutCurrency(text)
	}
	if unit == "" {
		return a, false
	}
	digits = wholeAmounts.Replace(digits)
	unsigned := strings.TrimLeft(digits, "+-")
	isID := strings.ContainsAny(digits, "eE") || strings.HasPrefix(unsigned, "0") && beginsWithDigit(unsigned[1:])
	n, ok := numberIn(digits)
	return amount{n, unit}, ok && !isID
}

// cutUnit splits a text into what may be a number, with its sign, and a unit. The unit is "" if the text has no known one.
func cutUnit(text string) (digits, unit string) {
	isUnit := func(r rune) bool { return unicode.IsLetter(r) || unicode.Is(unicode.Sc, r) || r == '%' || r == '％' }
	at := strings.IndexFunc(text, isUnit)
	if at < 0 {
		return text, ""
	}
	before, rest := strings.TrimSpace(text[:at]), text[at:]
	if before != "" && before != "-" && before != "+" {
		switch {
		case rest == percent || rest == "％":
			return before, percent
		case isCurrency(rest) || slices.Contains(currencyWords, rest):
			return before, rest
		}
		return text, ""
	}
	end := strings.IndexAny(rest, " +-0123456789")
	if end < 0 || !isCurrency(rest[:end]) {
		return text, ""
	}
	if last, _ := utf8.DecodeLastRuneInString(rest[:end]); unicode.IsLetter(last) && rest[end] != ' ' { // EUR1 and USD-2 are ids.
		return text, ""
	}
	return before + strings.TrimSpace(rest[end:]), rest[:end]
}

// isCurrency also takes any of Unicode's currency symbols, except for the cent, which would leave the scale in doubt.
func isCurrency(text string) bool {
	r, size := utf8.DecodeRuneInString(text)
	return size == len(text) && unicode.Is(unicode.Sc, r) && r != '¢' && r != '￠' || slices.Contains(currencies, text)
}

// scaled returns the value of an amount whose number is written as JSON.
func (a amount) scaled(number string) string {
	if a.unit != percent {
		return number
	}
	x, _ := strconv.ParseFloat(number+"e-2", 64) // A division would round twice.
	return strconv.FormatFloat(x, 'f', -1, 64)
}

// units is what the cells of one column show about its amounts.
type units struct {
	unit    string // of the amounts, or mixed
	decimal string // the mark that the numbers prove, or mixed
	hasBare bool   // a number other than 0 has no unit
}

func (u *units) learn(text string) {
	if a, ok := amountIn(text); ok {
		u.learnAmount(a)
		return
	}
	if !isPlain(text) && !strings.Contains(text, ".") && !strings.Contains(text, ",") { // This spares dates and ids the slow expressions.
		return
	}
	if n, ok := numberIn(text); ok {
		u.learnBare(n)
	}
}

func (u *units) learnBare(n number) {
	u.decimal = joined(u.decimal, n.shows())
	u.hasBare = u.hasBare || strings.ContainsAny(n.text, "123456789")
}

func (u *units) learnAmount(a amount) {
	u.decimal = joined(u.decimal, a.shows())
	u.unit = joined(u.unit, a.unit)
}

// number is lookup.Notation.Number for a cell that is no bare number, once all cells of its column have been learned.
func (u *units) number(cell string) (string, error) {
	a, ok := amountIn(cell)
	switch {
	case !ok:
		return cell, nil
	case a.unit == percent && (u.hasBare || u.unit == mixed):
		return "", fmt.Errorf("%.40q is in a column whose other numbers have no percent sign, so their scale is not clear. "+
			"Write all of them as percentages, or none", cell)
	case u.unit == mixed:
		return "", fmt.Errorf(severalCurrencies, cell)
	}
	number, err := a.with(u.decimal)
	if err != nil {
		return "", err
	}
	return a.scaled(number), nil
}

// Amounts is the lookup.Notation of JSON and YAML. It is the standard one, but a string may hold an amount. The zero value
// is ready to learn.
type Amounts struct {
	lookup.Standard
	columns map[int]*units
}

// Learn notes a cell. It must be called for all cells before any is read.
func (n *Amounts) Learn(column int, cell string) {
	if cell == "" {
		return
	}
	if n.columns == nil {
		n.columns = map[int]*units{}
	}
	if n.columns[column] == nil {
		n.columns[column] = new(units)
	}
	n.columns[column].learn(cell)
}

// Number implements lookup.Notation.
func (n *Amounts) Number(column int, cell string) (string, error) {
	if u := n.columns[column]; u != nil && u.unit != "" {
		return u.number(cell)
	}
	return cell, nil
}

// HasUnit implements lookup.Notation.
func (*Amounts) HasUnit(cell string) bool {
	_, ok := amountIn(cell)
	return ok
}
