// Package words formats the small parts of messages, so that commands, logs and the web page all write them in the same
// way: a count with its noun, a shortened list, or a duration. It also makes untrusted text, such as a value from a
// record, safe to print to a terminal or a log (printable.go).
//
// Every package may import this one, including the core. It therefore has to stay pure, and uses package time only for
// durations.
package words

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Count writes a number with its noun: 1 record, 2 records.
func Count[N int | int64](n N, noun string) string {
	return strconv.FormatInt(int64(n), 10) + " " + Noun(n, noun)
}

// Plural is like Count, but groups the digits as prose does: 12,345 records.
func Plural[N int | int64](n N, noun string) string { return Number(n) + " " + Noun(n, noun) }

// Number writes an integer with commas between its thousands.
func Number[N int | int64](n N) string {
	text := strconv.FormatInt(int64(n), 10)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Choose returns the form that agrees with the number n, as in Choose(n, "is", "are").
func Choose[N int | int64](n N, one, several string) string {
	if n == 1 {
		return one
	}
	return several
}

// Stop ends a text with a full stop, unless it already ends like a sentence. Use it when a message quotes an error.
func Stop(text string) string {
	text = strings.TrimSpace(text)
	if text == "" || strings.ContainsAny(text[len(text)-1:], ".?!") {
		return text
	}
	// Some errors of Kafka end with a sentence in brackets, and an error in a formula ends with a caret below its place.
	if strings.HasSuffix(text, ".]") || strings.HasSuffix(text, " ^") {
		return text
	}
	return text + "."
}

// Noun returns the form of a regular noun that follows the number n.
func Noun[N int | int64](n N, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}

// More stands for n items that a list leaves out.
func More(n int) string { return fmt.Sprintf("and %d more", n) }

// List joins the first most names, and counts the others: a, b and 3 more.
func List(names []string, most int) string {
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:most], ", ") + " " + More(len(names)-most)
}

// Few shortens a list for an attribute of the log. It does not change names.
func Few(names []string) []string {
	const most = 20
	if len(names) <= most {
		return names
	}
	return append(names[:most:most], More(len(names)-most))
}

// Duration writes d as a spec does: 1h, not 1h0m0s. It uses the largest of days, hours and minutes that
// divides d, and otherwise Go's form, such as 1m30s.
//
// The names of sink topics contain this text (see spec.Window.Length), so it must never change.
func Duration(d time.Duration) string {
	for _, unit := range []struct {
		name string
		size time.Duration
	}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"m", time.Minute}} {
		if d > 0 && d%unit.size == 0 {
			return strconv.FormatInt(int64(d/unit.size), 10) + unit.name
		}
	}
	return d.String()
}

// Nanoseconds is Duration for the core, which does not import package time.
func Nanoseconds(ns int64) string { return Duration(time.Duration(ns)) }
