package csvrecords

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// This file makes JSON values of the amounts in a table of records. Unlike a lookup table, it is read only once, so the
// first amount of a column decides its unit, and what contradicts an earlier row can only be reported afterwards.

func (c *column) takesUnits() bool { return c.use == Number || c.use == Unnamed }

// learnUnit notes a cell, of which n is the bare number if it has one.
func (c *column) learnUnit(text string, n number, isNumber bool) {
	if isNumber {
		c.units.learnBare(n)
	} else if a, ok := amountIn(text); ok {
		c.units.learnAmount(a)
		c.own.add(evidence{decimal: a.shows()})
	}
}

// amount returns the value of a cell with a unit. An amount in another unit than the first stays text. So does an
// ambiguous one in a column that the spec does not name, which is no reason to stop.
func (r *Reader) amount(c *column, a amount, text string, line int) (string, error) {
	c.unit = cmp.Or(c.unit, a.unit)
	if a.unit != c.unit {
		return c.word(text, line), nil
	}
	number, err := r.number(c, a.number)
	if err != nil && c.use == Unnamed {
		return c.word(text, line), nil
	}
	if err != nil {
		return "", err
	}
	c.numbers++
	return a.scaled(number), nil
}

// amountNotes returns the doubts about the amounts of a column.
func (r *Reader) amountNotes(c column) (notes []string) {
	if c.units.unit == mixed {
		notes = append(notes, fmt.Sprintf("it has several units, and only the amounts in %s were read as numbers. "+
			"Put the unit in a column of its own", c.unit))
	}
	if c.unit == percent && c.units.hasBare {
		notes = append(notes, "only some of its numbers have a percent sign, and only these were divided by 100. "+
			"Write all of them as percentages, or none")
	}
	// For other units, or if no column at all shows a decimal mark, assumedDecimal says the same.
	isUnproven := c.decimal.convention == point && c.units.decimal == "" && r.options.Decimal == "" && r.file.decimal != ""
	if slices.Contains(symbols, c.unit) && isUnproven && strings.Contains(c.decimal.text, ".") {
		notes = append(notes, fmt.Sprintf("%.40q was read as %s, but no amount shows whether the point separates decimals "+
			"or thousands. If it means thousands, remove the points", c.decimal.text, c.decimal.as))
	}
	return notes
}
