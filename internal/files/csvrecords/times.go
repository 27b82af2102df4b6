package csvrecords

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file finds the columns of the event time. The time Datum+Zeit joins a date such as 31.01.2026 and a time of day
// such as 10:00. Columns are never joined unless the user asks for it, because 10:00 may also be a duration.

const (
	datePattern     = `^(\d{4}[-./]\d\d?[-./]\d\d?|\d\d?[-./ ](\d\d?|\pL{3,9})[-./ ]\d\d(\d\d)?|\pL{3,9} \d\d?,? \d{4}|(19|20)\d{6})`
	midnightPattern = `[ T]0?0:00(:00(\.0+)?)?`
)

var (
	beginsWithDate = regexp.MustCompile(datePattern + `($|[ T,])`)
	onlyDate       = regexp.MustCompile(datePattern + `(` + midnightPattern + `)?$`)
	onlyClock      = regexp.MustCompile(`(?i)^\d\d?:(\d\d|\d\d?:\d\d?([.,]\d+)?)\pZ?([ap]m|z|[-+]\d\d:?\d\d)?$`)
	dayNumber      = regexp.MustCompile(`^[345]\d{4}([.,]\d+)?$`)
	midnight       = regexp.MustCompile(midnightPattern + `$`)
	unpadded       = regexp.MustCompile(`:(\d)\b`)
)

const countOfDays = "the date %s seems to be a spreadsheet's count of days. Format the column as a date, and save the file again"

// timeColumns returns the index of the time column, or those of the date and the time of day. find returns the index
// of a name, or -1. The result is nil if a column is missing.
func (r *Reader) timeColumns(find func(name string) int) []int {
	if i := find(r.options.Time); i >= 0 {
		return []int{i}
	}
	date, clock, joined := strings.Cut(r.options.Time, "+")
	if joined && find(date) >= 0 && find(clock) >= 0 {
		return []int{find(date), find(clock)}
	}
	return nil
}

// joinedTime returns the date and the time of day as one cell, which is empty unless the row has both.
func joinedTime(date, clock cell) cell {
	if !date.filled() || !clock.filled() {
		return cell{}
	}
	return cell{text: midnight.ReplaceAllString(date.text, "") + " " + clock.text}
}

// normalTime rewrites the forms that only the event time may have: minutes or seconds with one digit, as in 11:57:1.134,
// and under --dates ymd a date such as 23/06/14.
func (r *Reader) normalTime(text string) string {
	text = unpadded.ReplaceAllString(text, ":0$1")
	if r.options.Dates != yearFirst {
		return text
	}
	m := yearMonthDay.FindStringSubmatch(inASCII(text))
	if m == nil {
		return text
	}
	return strings.TrimSpace(fmt.Sprintf("%s-%02s-%02s %s", fullYear(m[1]), m[2], m[3], m[4]))
}

// ProposedTime returns a value for --time that suits the first rows, or "" if they have no date.
func (r *Reader) ProposedTime() string { return r.proposeTime(r.header, r.first) }

func (r *Reader) proposeTime(header, values []string) string {
	date := slices.IndexFunc(values, beginsWithDate.MatchString)
	if date < 0 {
		return ""
	}
	if clock := clockFor(values, date); clock >= 0 {
		return r.flagValue(header, date, clock)
	}
	return r.flagValue(header, date)
}

// clockFor returns the index of the time of day that a date lacks, or -1. It prefers the columns after the date.
func clockFor(values []string, date int) int {
	if !onlyDate.MatchString(values[date]) {
		return -1
	}
	if i := slices.IndexFunc(values[date:], onlyClock.MatchString); i >= 0 {
		return date + i
	}
	return slices.IndexFunc(values, onlyClock.MatchString)
}

// flagValue names columns in a way that needs no quotes in a shell or a spec.
func (r *Reader) flagValue(header []string, columns ...int) string {
	isPunctuation := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	var names []string
	for _, i := range columns {
		name := numberedName(i)
		if i < len(header) && words.Essence(header[i]) != "" {
			name = strings.Join(strings.FieldsFunc(header[i], isPunctuation), "_")
		}
		names = append(names, name)
	}
	return strings.Join(names, "+")
}

// watchTime looks for signs that the time column has only one half of the time. It returns an error if the date is
// missing or is a mere number, because then no row could be used.
func (r *Reader) watchTime(cells []cell) error {
	if len(r.time) == 2 && dayNumber.MatchString(cells[r.time[0]].text) {
		return fmt.Errorf(countOfDays, cells[r.time[0]].text)
	}
	if len(r.time) != 1 || r.hasClock {
		return nil
	}
	at := r.time[0]
	switch text := cells[at].text; {
	case onlyClock.MatchString(text):
		if date := slices.IndexFunc(textsOf(cells), onlyDate.MatchString); date >= 0 {
			return fmt.Errorf("the event time %q has no date. To read it together with the date column, use `--time %s`",
				text, r.flagValue(r.header, date, at))
		}
	case !onlyDate.MatchString(text):
		r.hasClock = beginsWithDigit(text)
	case r.fullTime == "":
		if clock := clockFor(textsOf(cells), at); clock >= 0 {
			r.fullTime = r.flagValue(r.header, at, clock)
		}
	}
	return nil
}

func beginsWithDigit(text string) bool { return text != "" && '0' <= text[0] && text[0] <= '9' }

var likeInterval = regexp.MustCompile(`[ T](\d\d?:\d\d)-(\d\d:\d\d)$`)

// intervals detects a time column of values such as 10:00-10:15, which ISO 8601 reads as a time and a UTC offset.
// Unlike offsets, the ends of intervals vary, and are always later than their starts.
type intervals struct {
	firstEnd string
	example  string // a value with another end than the first
	refuted  bool
}

func (v *intervals) add(text string) {
	if v.refuted || !beginsWithDigit(text) {
		return
	}
	m := likeInterval.FindStringSubmatch(text)
	switch {
	case m == nil || m[2] < fmt.Sprintf("%05s", m[1]) && m[2] != "00:00":
		*v = intervals{refuted: true}
	case v.firstEnd == "":
		v.firstEnd = m[2]
	case v.example == "" && m[2] != v.firstEnd:
		v.example = text
	}
}

// noteTime looks for values of the event time that are valid, but probably mean something else.
func (c *column) noteTime(text string) {
	c.intervals.add(text)
	if !c.filled && dayNumber.MatchString(text) {
		c.warning = fmt.Sprintf(countOfDays, text)
	}
}
