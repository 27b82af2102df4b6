package join

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// This file reads one cell as a number, a time or a boolean.

type cell struct {
	table       *lookup.Table
	row, column int
}

func (c cell) text() string { return c.table.Cell(c.row, c.column) }

// isBlank reports whether the cell is empty, or has a word such as N/A.
func (c cell) isBlank() bool {
	x, err := c.table.Number(c.row, c.column)
	return err == nil && math.IsNaN(x) || c.text() == "NaT" // pandas writes NaT for a missing time.
}

func (c cell) hasUnit() bool { return c.table.HasUnit(c.row, c.column) }

func (c cell) isTrueOrFalse() bool {
	return strings.EqualFold(c.text(), "true") || strings.EqualFold(c.text(), "false")
}

// standardNumber returns 1.5 for the cell 1,5. It leaves other text alone, and also numbers that need no conversion,
// such as 007. It fails if the number can be read in two ways.
func (c cell) standardNumber() (string, error) {
	standard, err := c.table.NumberText(c.row, c.column)
	if err != nil && c.hasUnit() { // As a text it is valid, and Doubts tells the user that it is no number.
		return c.text(), nil
	}
	if err != nil || standard == "" || standard == c.text() {
		return c.text(), err
	}
	meant, _ := strconv.ParseFloat(standard, 64)
	if written, err := strconv.ParseFloat(c.text(), 64); err == nil && written == meant {
		return c.text(), nil
	}
	return standard, nil
}

// exact is the number x + rest, where rest is what a float64 loses of a large integer or of a time.
type exact struct{ x, rest float64 }

// number reads a number. As in a record, true and false count as 1 and 0.
func (c cell) number() (exact, error) {
	x, err := c.table.Number(c.row, c.column)
	if err != nil && c.isTrueOrFalse() {
		return c.boolean()
	}
	n := exact{x: x}
	if math.Abs(x) >= 1<<53 {
		if signed, err := strconv.ParseInt(c.text(), 10, 64); err == nil {
			n.rest = functions.Rest(signed)
		} else if unsigned, err := strconv.ParseUint(c.text(), 10, 64); err == nil {
			n.rest = functions.Rest(unsigned)
		}
	}
	return n, err
}

func (c cell) boolean() (exact, error) {
	switch strings.ToLower(c.text()) {
	case "true", "t", "yes", "y", "1", "1.0", "wahr", "vrai", "verdadero":
		return exact{x: 1}, nil
	case "false", "f", "no", "n", "0", "0.0", "falsch", "faux", "falso":
		return exact{x: 0}, nil
	}
	return exact{}, fmt.Errorf("%.40q is not true or false, yes or no, or 1 or 0", c.text())
}

// time reads a date with an optional time of day, as ns since the epoch.
func (c cell) time(zone Zone) (int64, error) {
	text, err := c.table.TimeText(c.row, c.column)
	if err != nil {
		return 0, err
	}
	switch {
	case text == "infinity": // PostgreSQL and DuckDB have these for a period without an end or a beginning.
		return timestring.Furthest, nil
	case text == "-infinity":
		return -timestring.Furthest, nil
	case len(text) == len("2026-01") && text[4] == '-':
		text += "-01"
	}
	ns, local, err := timestring.ParseLocal([]byte(text))
	if errors.Is(err, timestring.ErrRange) {
		// Databases write dates such as 0001-01-01 and 9999-12-31 for a period without a beginning or an end.
		switch year, _ := strconv.Atoi(text[:4]); {
		case year > 1970:
			return timestring.Furthest, nil
		case year > 0 || text[:4] == "0000":
			return -timestring.Furthest, nil
		}
	}
	if err == nil && local {
		ns = zone.Clock.Instant(ns, math.MinInt64)
	}
	return ns, err
}

// seconds reads a time as seconds since the epoch.
func (c cell) seconds(zone Zone) (exact, error) {
	ns, err := c.time(zone)
	x, rest := timestring.Seconds(ns, 1e9)
	return exact{x, rest}, err
}

// sinceOrYear reads a cell of the since column. Only there is a number such as 2025 sure to be a year.
func (c cell) sinceOrYear(zone Zone) (int64, error) {
	year, err := strconv.Atoi(strings.TrimSuffix(c.text(), ".0"))
	if err != nil || year < 1900 || year > 2199 {
		return c.since(zone)
	}
	newYear, _ := timestring.Digits(int64(year)*1e10 + 101e6) // 2025 becomes 20250101000000.
	return zone.Clock.Instant(newYear, math.MinInt64), nil
}

// since reads the time from which a row applies. A row without one has always applied.
func (c cell) since(zone Zone) (int64, error) {
	if c.text() == "" {
		return math.MinInt64, nil
	}
	digits := strings.TrimSuffix(c.text(), ".0") // pandas writes floats if the column has an empty cell.
	if strings.Trim(digits, "0123456789") != "" {
		ns, err := c.time(zone)
		if err != nil && c.isBlank() {
			return math.MinInt64, nil
		}
		return ns, err
	}
	n, _ := strconv.ParseInt(digits, 10, 64)
	if local, ok := timestring.Digits(n); ok {
		return zone.Clock.Instant(local, math.MinInt64), nil
	}
	// From 1973 on, a number is a plausible time in at most one unit. Smaller ones may be a spreadsheet's days.
	for _, unit := range []int64{1e9, 1e6, 1e3, 1} {
		if n == 0 || n >= 1e17/unit && n <= timestring.Furthest/unit {
			return n * unit, nil
		}
	}
	return 0, fmt.Errorf("%.40q is not a time. Write a date such as 2026-01-31, or a time such as 2026-01-31 06:00", c.text())
}
