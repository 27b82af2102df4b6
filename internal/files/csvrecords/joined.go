package csvrecords

import (
	"errors"
	"slices"
	"strings"
	"unicode"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file recognizes the further headers in a file that was made by joining several tables.

var errSecondHeader = errors.New("this line is a second header with different columns, so the rows after it would be " +
	"misread. Put each table in a file of its own, or give all of them the same columns in the same order")

// hasTime reports whether a row seems to have a time, which no header has.
func (r *Reader) hasTime(cells []cell) bool {
	if r.time == nil {
		return slices.ContainsFunc(cells, func(c cell) bool { return beginsWithDigit(c.text) })
	}
	if r.time[0] >= len(cells) {
		return false
	}
	text := cells[r.time[0]].text
	return beginsWithDigit(strings.TrimPrefix(text, "-")) || likeTime.MatchString(text) || beginsWithDate.MatchString(text)
}

// isFiller reports whether a row is empty or repeats the header.
func (r *Reader) isFiller(cells []cell) bool {
	if r.time != nil && r.hasTime(cells) {
		return false
	}
	texts := withoutPadding(textsOf(cells))
	return len(texts) == 0 || slices.EqualFunc(texts, withoutPadding(r.header), strings.EqualFold)
}

// watchHeaders returns an error for a row that names the time column or two other columns. Any other row of words may
// also be a remark or a broken row, so it only gets a note, and only if it stands between rows of data.
func (r *Reader) watchHeaders(row row) error {
	if r.hasTime(row.cells) {
		if r.first == nil && r.misfit(row) == "" {
			r.first = textsOf(row.cells)
		}
		r.doubtfulHeader = r.wordsLine
		return nil
	}
	var names, known int
	var namesTime, hasValues, moved bool
	for at, c := range row.cells {
		if noNumbers[strings.ToLower(c.text)] {
			continue
		}
		if !strings.ContainsFunc(c.text, unicode.IsLetter) {
			hasValues = true
			continue
		}
		names++
		if i, ok := r.indexes[words.Essence(c.text)]; ok {
			known++
			moved = moved || i != at
			namesTime = namesTime || len(r.time) > 0 && i == r.time[0]
		}
	}
	onlyNames := names > 0 && !hasValues && len(withoutPadding(textsOf(row.cells))) > 1
	// A row of units below the header repeats the names of columns such as RPM and pH, each in its own place.
	isUnits := r.first == nil && !namesTime && !moved
	if onlyNames && !isUnits && names > 1 && (namesTime || known > 1) {
		if r.first == nil {
			return errors.New("both this line and an earlier one look like the header. If the earlier line is a title, remove it")
		}
		return errSecondHeader
	}
	if (onlyNames || namesTime) && r.first != nil && r.wordsLine == 0 {
		r.wordsLine = row.line
	}
	return nil
}
