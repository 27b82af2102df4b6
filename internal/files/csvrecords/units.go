package csvrecords

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file skips the rows of units that loggers write between the header and the data. Such a row has no time and no
// number, but a word above a number in one of the first rows of data:
//
//	ts,temp,state
//	UTC,degC,          units
//	,,FAULT            data without a time, which becomes a bad record
//	1700000000,21,OK
//
// A row of data with a bad value still has its time, and one with a bad time still has its numbers.

const (
	mostUnitRows  = 5
	mostRowsBelow = 20 // in which a number is sought, since the first rows of data may lack it
)

// damagedTime matches what is left of a date or a timestamp. It does not match UTC+01:00 or ISO8601.
var damagedTime = regexp.MustCompile(`\d[-./]\d|(^|[^-+\d])\d\d?:\d|\d{5}`)

// nextRow returns the next row that is neither empty, a repeated header nor a row of units.
func (r *Reader) nextRow() row {
	if !r.isPastUnits {
		r.isPastUnits = true
		r.leading = r.leadingRows()
	}
	if len(r.leading) == 0 {
		return r.nextFilled()
	}
	first := r.leading[0]
	r.leading = r.leading[1:]
	return first
}

func (r *Reader) nextFilled() row {
	row := r.rows.next()
	for row.err == nil && r.isFiller(row.cells) {
		row = r.rows.next()
	}
	return row
}

// leadingRows reads as many rows as it takes to recognize those with units, and returns the others.
func (r *Reader) leadingRows() (data []row) {
	var doubtful []row
	next := r.nextFilled()
	for len(doubtful) < mostUnitRows && r.mayHaveUnits(next) {
		doubtful = append(doubtful, next)
		next = r.nextFilled()
	}
	below := []row{next}
	for _, above := range doubtful {
		showsUnits := func(below row) bool { return r.hasWordAboveNumber(above, below) }
		for len(below) < mostRowsBelow && below[len(below)-1].err == nil && !slices.ContainsFunc(below, showsUnits) {
			below = append(below, r.nextFilled())
		}
		if slices.ContainsFunc(below, showsUnits) {
			r.unitLines = append(r.unitLines, strconv.Itoa(above.line))
		} else {
			data = append(data, above)
		}
	}
	return append(data, below...)
}

// mayHaveUnits reports whether a row has neither a time nor a number, and is no second header.
func (r *Reader) mayHaveUnits(row row) bool {
	if row.err != nil || r.time == nil || r.hasTime(row.cells) || r.watchHeaders(row) != nil {
		return false
	}
	for i, text := range withoutPadding(textsOf(row.cells)) {
		if i >= len(r.header) || isQuantity(text) || slices.Contains(r.time, i) && damagedTime.MatchString(text) {
			return false
		}
	}
	return true
}

// hasWordAboveNumber ignores the columns of the time, and those in which the spec expects words.
func (r *Reader) hasWordAboveNumber(above, below row) bool {
	for i := range min(len(above.cells), len(below.cells)) {
		holdsWords := i < r.least && (r.columns[i].use == Label || r.columns[i].use == Truth)
		isWord := !noNumbers[strings.ToLower(above.cells[i].text)]
		if isWord && !holdsWords && !slices.Contains(r.time, i) && isQuantity(below.cells[i].text) {
			return true
		}
	}
	return false
}

func isQuantity(text string) bool {
	_, isNumber := numberIn(text)
	_, isAmount := amountIn(text)
	return isNumber || isAmount
}
