package csvrecords

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/width"
)

// This file makes a JSON value of a cell.

var (
	// nulls are what databases write without quotes.
	nulls = map[string]bool{"": true, "NULL": true, "null": true, `\N`: true}
	// noNumbers are what programs write for a missing number, in lower case. As a label, NA may be Namibia.
	noNumbers = map[string]bool{"": true, "null": true, "na": true, "n/a": true, "#n/a": true, "nan": true, "none": true, "-": true}
	truths    = map[string]string{"true": "true", "false": "false", "t": "true", "f": "false"} // PostgreSQL writes one letter
	infinite  = regexp.MustCompile(`^[-+]?inf(inity)?$`)
	rounded   = regexp.MustCompile(`^\d([.,]\d{1,5})?E\+\d\d$`)
	// nearlyNumber matches 12 kW, $12, (12) and 12%.
	nearlyNumber = regexp.MustCompile(`^[-+(]?\p{Sc}? ?-?\d[\d.,' ]*[^\d]{1,8}$`)
)

// valueOf returns a cell as JSON, or "" if it has no value.
func (r *Reader) valueOf(c *column, from cell, line int) (string, error) {
	text := r.unescaped(withoutFormula(strings.TrimFunc(from.text, isSpace)))
	c.noteRounding(text)
	if c.use == Time {
		c.noteTime(text)
		text = r.normalTime(text)
	}
	switch {
	case text == "" || !from.quoted && nulls[text]:
		return "", nil
	case (text[0] == '{' || text[0] == '[') && json.Valid([]byte(text)):
		return text, nil
	case c.use == Label || !c.counts:
		return label(text), nil
	}
	if d, ok := c.dateIn(text); ok && c.use != Unnamed {
		iso, err := r.date(c, d)
		return quoted(iso), err
	}
	if n, ok := numberIn(text); ok {
		c.numbers++
		return r.number(c, n)
	}
	if a, ok := amountIn(text); ok && c.takesUnits() {
		return r.amount(c, a, text, line)
	}
	return c.word(text, line), nil
}

// withoutFormula returns 007 for ="007", which exports write to keep a spreadsheet from changing an id.
func withoutFormula(text string) string {
	if strings.HasPrefix(text, `="`) && strings.HasSuffix(text, `"`) && strings.Count(text, `"`) == 2 {
		return text[2 : len(text)-1]
	}
	return text
}

// noteRounding warns of times and ids that a spreadsheet has saved as it shows them. Different ones are now the same.
func (c *column) noteRounding(text string) {
	if (c.use == Time || c.use == Label) && c.warning == "" && strings.Contains(text, "E+") && rounded.MatchString(text) {
		c.warning = text + " seems to have lost digits in a spreadsheet. " +
			"Format the column as a number or as text, and save the file again"
	}
}

// word returns the value of a cell that is no number, where one would count.
func (c *column) word(text string, line int) string {
	switch lower := strings.ToLower(text); {
	case noNumbers[lower]:
		return ""
	case truths[lower] != "" && (len(text) > 1 || c.use == Truth):
		return truths[lower]
	case c.use == Unnamed && !infinite.MatchString(lower): // in a field that the spec names, it makes the record bad
		if c.strings++; c.strings == 1 {
			c.example, c.exampleLine, c.nearly = text, line, nearlyNumber.MatchString(text)
		}
	}
	return quoted(text)
}

// label returns a number only if that is written in no other way: 7, but not 007 or 1.10.
func label(text string) string {
	_, notWhole := strconv.ParseInt(text, 10, 64)
	x, _ := strconv.ParseFloat(text, 64)
	if text == "true" || text == "false" || text != "-0" && json.Valid([]byte(text)) && (notWhole == nil || strconv.FormatFloat(x, 'f', -1, 64) == text) {
		return text
	}
	return quoted(text)
}

// unescaped removes the apostrophe with which aggrun tail keeps spreadsheets from taking a text for a formula.
func (r *Reader) unescaped(text string) string {
	if r.ofTail && len(text) > 1 && text[0] == '\'' && strings.ContainsRune("=+-@\t\r", rune(text[1])) {
		return text[1:]
	}
	return text
}

var typographic = strings.NewReplacer("\u2212", "-", "\u00a0", " ", "\u202f", " ", "\u2009", " ", "\u2019", "'")

// inASCII replaces the signs, spaces and digits of typesetting.
func inASCII(text string) string {
	if isASCII(text) {
		return text
	}
	return typographic.Replace(width.Narrow.String(text))
}

// withPlainSigns is like inASCII, but leaves the width of characters alone, because currencies have wide forms of their own.
func withPlainSigns(text string) string {
	if isASCII(text) {
		return text
	}
	return typographic.Replace(text)
}

func isASCII(text string) bool { return len(text) == utf8.RuneCountInString(text) }
