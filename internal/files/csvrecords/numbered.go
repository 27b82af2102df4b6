package csvrecords

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file reads tables whose time column is chosen by its position, as in column_1. No name marks the header of such
// a table, so the reader finds the first row of data, and then chooses among the lines above it. There may be none.

const numberedPrefix = "column_"

func numberedName(index int) string { return numberedPrefix + strconv.Itoa(index+1) }

// numberedIndex is the inverse of numberedName. It returns -1 for other names.
func numberedIndex(name string) int {
	n, err := strconv.Atoi(strings.TrimPrefix(name, numberedPrefix))
	if err != nil || n < 1 || name != numberedName(n-1) {
		return -1
	}
	return n - 1
}

// valuesIn splits a line of data whose separator is not known. The comma is tried last, since it may be a decimal mark.
func valuesIn(line string) (values []string, separator byte) {
	for _, s := range []byte("\t;|,") {
		if cells, _, stray := split(line, s); len(cells) > 1 && !stray {
			return textsOf(cells), s
		}
	}
	return nil, 0
}

var likeTime = regexp.MustCompile(`^\d|^(\pL{3},? ){1,2}\d`)

// beginAt starts the table at a line, and reports true, if the line has a time in the numbered time column.
func (r *Reader) beginAt(line string, above []string) bool {
	time := r.timeColumns(numberedIndex)
	if time == nil {
		return false
	}
	found := r.layoutOf(line, above)
	if slices.Max(time) >= len(found.values) || !likeTime.MatchString(found.values[time[0]]) {
		return false
	}
	r.header = found.names
	r.rows.separator = found.separator
	if found.names == nil {
		for i := range found.values {
			r.header = append(r.header, numberedName(i))
		}
	} else if hasText(above[:found.headerLine-1]) {
		r.skipped = found.headerLine - 1
	}
	if hasText(above[found.headerLine:]) {
		r.dataLine = len(above) + 1
	}
	r.rows.unread(line)
	return true
}

// layout is a row of data with the header that suits it.
type layout struct {
	names, values []string
	separator     byte
	headerLine    int // counted from 1, or 0 if there is no header
}

// layoutOf chooses the header for a line of data. It is the line above that names the most needed fields, and among
// equals the one with the most different names. That passes over the rows of units and models which loggers add.
func (r *Reader) layoutOf(line string, above []string) layout {
	var best layout
	best.values, best.separator = valuesIn(line)
	var bestScore []int
	for i, candidate := range above {
		names, separator := namesIn(candidate)
		if len(names) < 2 || !hasText(above[i:i+1]) {
			continue
		}
		cells, _, _ := split(line, separator)
		if len(cells) < len(withoutPadding(names)) || len(withoutPadding(textsOf(cells))) > len(names) {
			continue
		}
		needed := 0
		different := map[string]bool{}
		for _, name := range names {
			if name == "" || different[name] {
				continue
			}
			different[name] = true
			if r.fieldOf(name, nil) != "" {
				needed++
			}
		}
		if score := []int{needed, len(different)}; slices.Compare(score, bestScore) > 0 {
			bestScore = score
			best = layout{names: names, values: textsOf(cells), separator: separator, headerLine: i + 1}
		}
	}
	return best
}

// withoutPadding removes the empty cells at the end of a row.
func withoutPadding(texts []string) []string {
	for len(texts) > 0 && texts[len(texts)-1] == "" {
		texts = texts[:len(texts)-1]
	}
	return texts
}
