package join

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/files/lookup"
)

// This file finds the numbers of a table that deserve a warning. They cannot be refused, because they may be right.

// Doubts returns the first doubtful cell of each column that is read as a number.
func Doubts(t *lookup.Table, readings []Reading) (doubts []lookup.Doubt) {
	var seen []string
	for _, r := range readings {
		isNumber := slices.Contains([]Form{Number, NumberValue, LenientValue, StandardText}, r.Form)
		if !isNumber || slices.Contains(seen, r.Column) {
			continue
		}
		seen = append(seen, r.Column)
		doubts = append(doubts, lookup.Shared(t, "doubts "+r.Column, func() []lookup.Doubt { return firstDoubt(t, r.Column) })...)
	}
	return doubts
}

func firstDoubt(t *lookup.Table, name string) []lookup.Doubt {
	column := t.Column(name)
	for row := range t.Len() {
		if message := (cell{t, row, column}).doubt(); message != "" {
			return []lookup.Doubt{{Line: t.Line(row), Column: name, Msg: fmt.Sprintf("In column %s, %s", name, message)}}
		}
	}
	return nil
}

func (c cell) doubt() string {
	if c.table.MayBeThousands(c.row, c.column) {
		x, _ := c.table.Number(c.row, c.column)
		return fmt.Sprintf("%.40q is read as %v, but no cell shows whether the point separates decimals or thousands. "+
			"If it means thousands, remove the points. Otherwise add a 0 to the decimals of one cell", c.text(), x)
	}
	if !c.hasUnit() {
		return ""
	}
	if _, err := c.table.NumberText(c.row, c.column); err != nil {
		return fmt.Sprintf("a cell does not count as a number: %v", err)
	}
	return ""
}
