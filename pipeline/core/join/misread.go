package join

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/files/lookup"
)

// This file finds cells that an expression would misread. In level == meter.level, the cell has to stay text, because
// level may be a string. But if level is the number 1000, the German cell 1.000 would be taken for 1.

// Use is a way of using a column in which its cells cannot be converted beforehand.
type Use uint8

// The uses.
const (
	AsValue     Use = iota // the text is parsed like a string of a record, if it meets a number, a time or a boolean
	AsCondition            // the text is a condition in having
	AsSeconds              // the number is compared with the event time
)

// Misread returns the first cell of a column that a use would misread, if there is one. The spec calls the column name.
func Misread(t *lookup.Table, column int, use Use, name string) []Mistake {
	return lookup.Shared(t, fmt.Sprint("misread ", column, use, name), func() []Mistake {
		check := [...]func(cell, string) string{
			AsValue: cell.misreadAsValue, AsCondition: cell.misreadAsCondition, AsSeconds: cell.misreadAsSeconds,
		}[use]
		for row := range t.Len() {
			if message := check(cell{t, row, column}, name); message != "" {
				return []Mistake{{row, message}}
			}
		}
		return nil
	})
}

const (
	readAsText = "the spec reads %[1]s as text, so %.40[2]q would not count as "
	orKeepText = ". If you do mean the text, write trim(%[1]s)"
	notBoolean = readAsText + "a boolean. Write (%[1]s == true) instead, in a derived field if it is a group"
)

func (c cell) misreadAsValue(name string) string {
	text := c.text()
	if c.isTrueOrFalse() && text != strings.ToLower(text) {
		return fmt.Sprintf(notBoolean+orKeepText, name, text)
	}
	if c.hasUnit() { // No parser takes 19% for another number, and a record may have the same text.
		return ""
	}
	if number, ambiguous := c.standardNumber(); ambiguous != nil || number != text {
		return fmt.Sprintf(readAsText+"the number that the file means. Write number(%[1]s) instead, in a derived field "+
			"if it is a group"+orKeepText, name, text)
	}
	// Without a year of four digits, 1.2.26 is more likely a version than a date.
	if date, err := c.table.TimeText(c.row, c.column); err == nil && date != text && strings.Contains(text, date[:4]) {
		return fmt.Sprintf(readAsText+"a date. Write the cell as %[3]s"+orKeepText, name, text, date)
	}
	return ""
}

func (c cell) misreadAsCondition(name string) string {
	if _, err := strconv.ParseBool(c.text()); err != nil && !c.isBlank() {
		return fmt.Sprintf(notBoolean, name, c.text())
	}
	return ""
}

// misreadAsSeconds finds the numbers that programs write for a date: the milliseconds of pandas, the days of a
// spreadsheet, and 20260131.
func (c cell) misreadAsSeconds(name string) string {
	n, err := strconv.ParseInt(c.text(), 10, 64)
	if err != nil {
		return ""
	}
	_, countsDays := c.table.TimeText(c.row, c.column)
	ns, notTime := c.since(Zone{})
	const year10000 = 253402300800 // In seconds, the days before it stand for a period without an end.
	isOpenEnd := year10000-2*86400 <= n && n <= year10000
	if countsDays == nil && (notTime != nil || ns/1e9 == n || isOpenEnd) {
		return ""
	}
	return fmt.Sprintf("the spec compares %s with $time, which is in seconds since 1970, but %d seems to be in another "+
		"unit. Write dates as in 2026-01-31, or divide the column by 1000 in the spec if it has milliseconds", name, n)
}
