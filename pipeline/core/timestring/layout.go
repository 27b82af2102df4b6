package timestring

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// This file checks layouts of strptime, such as "%d.%m.%Y %H:%M", and strptime.go reads times with them. Libraries for
// this turn 31 February into a day in March, or take a zone name that they do not know for UTC. A wrong time is worse
// than a missing one, so we have our own.

// Layout says how a time is written. It is immutable.
type Layout struct {
	items []item
	has   [partCount]bool
}

// item is a directive of a layout, or one byte of the text between directives.
type item struct {
	directive
	literal byte // of partNone; a space stands for any run of spaces and tabs
	// isPacked says that a number touches another, as in %m%d. It then needs all its digits, since 111 could be in
	// January or in November.
	isPacked bool
}

// part is what a directive tells of a time.
type part uint8

const (
	partNone part = iota
	partYear
	partMonth
	partDay
	partDayOfYear
	partWeekday
	partHour
	partHalf
	partMinute
	partSecond
	partFraction
	partOffset
	partZoneName
	partUnix
	partCount
)

// directive is what a letter after % stands for: a number, one of some names, or a part with a syntax of its own.
type directive struct {
	part     part
	width    int // the digits of a padded number, or 0 if it is no number
	from, to int64
	names    []string // the first has the value 1
}

var directives = map[byte]directive{
	'Y': {part: partYear, width: 4, to: 9999},
	'y': {part: partYear, width: 2, to: 99},
	'm': {part: partMonth, width: 2, from: 1, to: 12},
	'b': {part: partMonth, names: months},
	'd': {part: partDay, width: 2, from: 1, to: 31},
	'j': {part: partDayOfYear, width: 3, from: 1, to: 366},
	'a': {part: partWeekday, names: days},
	'H': {part: partHour, width: 2, to: 23},
	'I': {part: partHour, width: 2, from: 1, to: 12},
	'p': {part: partHalf, names: []string{"AM", "PM"}},
	'M': {part: partMinute, width: 2, to: 59},
	'S': {part: partSecond, width: 2, to: 60},
	'f': {part: partFraction, width: 9},
	'z': {part: partOffset},
	'Z': {part: partZoneName},
	's': {part: partUnix, width: 10, to: Furthest / second},
}

// synonyms rewrites the directives that stand for others. It has %% so that the F of %%F stays a letter.
var synonyms = strings.NewReplacer(
	"%%", "%%", "%F", "%Y-%m-%d", "%T", "%H:%M:%S", "%D", "%m/%d/%y", "%R", "%H:%M",
	"%B", "%b", "%h", "%b", "%A", "%a", "%e", "%d", "%k", "%H", "%l", "%I", "%N", "%f", "%:z", "%z",
)

// NewLayout checks a layout. Its errors are for the author of a spec.
func NewLayout(text string) (*Layout, error) {
	if !strings.Contains(text, "%") {
		return nil, errors.New(`a layout uses the directives of strptime, as in "%Y-%m-%d %H:%M:%S". ` +
			"It cannot be a pattern of Go or Java, or a time zone")
	}
	l := &Layout{}
	hasTwelveHours := false
	text = synonyms.Replace(strings.Join(strings.FieldsFunc(text, isBlank), " "))
	for text != "" {
		next, rest, err := cutItem(text)
		if err != nil {
			return nil, err
		}
		if next.part != partNone && l.has[next.part] {
			return nil, fmt.Errorf("%.2s repeats a part of the time that the layout already has. "+
				"Note that %%m is the month, %%M the minute, %%d the day and %%D a whole date", text)
		}
		hasTwelveHours = hasTwelveHours || strings.HasPrefix(text, "%I")
		l.add(next)
		text = rest
	}
	if hasTwelveHours != l.has[partHalf] {
		return nil, errors.New("the hour needs either %H for 0 to 23, or both %I for 1 to 12 and %p for AM or PM")
	}
	if err := l.checkParts(); err != nil {
		return nil, err
	}
	return l, nil
}

// isBlank reports whether c is a tab or a space of any width. Since version 20, Java writes U+202F before AM and PM.
func isBlank(c rune) bool {
	return c == ' ' || c == '\t' || c > unicode.MaxASCII && unicode.Is(unicode.Zs, c)
}

// cutItem splits a layout after its first item.
func cutItem(text string) (first item, rest string, err error) {
	switch {
	case text[0] != '%':
		return item{literal: text[0]}, text[1:], nil
	case text == "%":
		return item{}, "", errors.New("the layout ends in the middle of a directive; write %% for a percent sign")
	case text[1] == '%':
		return item{literal: '%'}, text[2:], nil
	}
	d, ok := directives[text[1]]
	if !ok {
		return item{}, "", fmt.Errorf("%.2s is not supported in a layout. %s", text,
			"Use %Y %y %m %b %d %j %a for the date, %H %I %p %M %S %f for the time of day, %z %Z for the zone, "+
				"or %s for a Unix time, all without flags or widths")
	}
	return item{directive: d}, text[2:], nil
}

func (l *Layout) add(next item) {
	if last := len(l.items) - 1; last >= 0 && l.items[last].width > 0 && next.width > 0 {
		l.items[last].isPacked = true
		next.isPacked = true
	}
	l.items = append(l.items, next)
	l.has[next.part] = true
}

// checkParts refuses a layout whose parts do not make one time. That is usually a letter in the wrong case.
func (l *Layout) checkParts() error {
	has := l.has
	if has[partUnix] {
		for _, it := range l.items {
			if it.part != partNone && it.part != partUnix && it.part != partFraction {
				return errors.New("%s is a whole Unix time, which only goes with %f. The seconds of a minute are %S")
			}
		}
		return nil
	}
	byMonth := has[partMonth] && has[partDay] && !has[partDayOfYear]
	byYear := has[partYear] && has[partDayOfYear] && !has[partMonth] && !has[partDay]
	if !byMonth && !byYear {
		return errors.New("the layout needs a date: either a month (%m or %b) and a day (%d), or a year and %j. " +
			"If the date is in another string, join the two with concat")
	}
	if has[partMinute] && !has[partHour] || has[partSecond] && !has[partMinute] || has[partFraction] && !has[partSecond] {
		return errors.New("the layout skips a part of the time of day, which is written in full as %H:%M:%S.%f")
	}
	return nil
}

// HasYear reports whether the times of the layout say which year they are in.
func (l *Layout) HasYear() bool { return l.has[partYear] || l.has[partUnix] }
