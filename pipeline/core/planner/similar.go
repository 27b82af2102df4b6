package planner

import (
	"slices"
	"strings"
	"unicode"

	"github.com/aggrun/aggrun/spec"
)

// This file decides whether a field that records have may be the one that a spec means by another name. The answer
// turns a missing field into a warning, so the rules are stricter than those of spec.Suggest, which only decorates an
// error. In particular, siblings such as value0 and value1, or rx_bytes and tx_bytes, are not similar.

// Likeness says how similar two names of fields are. A greater value is more similar.
type Likeness int

// The degrees of likeness.
const (
	Unlike  Likeness = iota
	Related          // words were added or removed, as in status and status_code, or the unit has changed
	Respelt          // only the spelling differs, as in user_id and userId, or speed and sped
)

// mostAddedWords is how many more words a related name can have.
const mostAddedWords = 2

// unitWords are the usual endings of names that give a unit.
var unitWords = strings.Fields("ns us ms s sec secs seconds millis micros nanos minutes hours bytes kb mb gb " +
	"w kw wh kwh mwh c f celsius fahrenheit m km cents pct percent")

// LikenessOf compares the path of a field that a spec names with a path that records have.
func LikenessOf(named, found string) Likeness {
	a := wordsOfPath(named)
	b := wordsOfPath(found)
	switch {
	case len(a) == 0 || len(b) == 0:
		return Unlike
	case withoutIndices(named) == withoutIndices(found):
		return Unlike // They are the same field, or elements of one array.
	case strings.Join(a, "") == strings.Join(b, ""):
		return Respelt
	case len(a) == len(b):
		return likenessOfWords(a, b)
	case len(a) < len(b) && addsWords(a, b):
		return Related
	case len(a) == len(b)+1 && slices.Equal(a[:len(b)], b) && !isNumeral(a[len(b)]):
		return Related
	case strings.HasSuffix(named, "."+found), strings.HasSuffix(found, "."+named):
		return Related
	}
	return Unlike
}

// IsCloseName reports whether two names are similar without a word having been put in front. Such a word often makes it
// another thing, as in disk_status or refund_amount.
func IsCloseName(named, found string) bool {
	likeness := LikenessOf(named, found)
	return likeness == Respelt || likeness == Related && wordsOfPath(named)[0] == wordsOfPath(found)[0]
}

// likenessOfWords compares two names with equally many words, which are not all the same.
func likenessOfWords(a, b []string) Likeness {
	i := 0
	for a[i] == b[i] {
		i++
	}
	isLast := i == len(a)-1
	switch {
	case !slices.Equal(a[i+1:], b[i+1:]) || isNumeral(a[i]) || isNumeral(b[i]):
		return Unlike
	case isSlip(a[i], b[i]):
		return Respelt
	case isLast && i > 0 && slices.Contains(unitWords, a[i]) && slices.Contains(unitWords, b[i]):
		return Related
	case abbreviates(a[i], b[i]) || abbreviates(b[i], a[i]):
		return Related
	}
	return Unlike
}

// addsWords reports whether long is short with a few words before or after it.
func addsWords(short, long []string) bool {
	added := len(long) - len(short)
	for from := 0; from <= added && added <= mostAddedWords; from++ {
		end := from + len(short)
		isNumbered := end < len(long) && isNumeral(long[end])
		if slices.Equal(long[from:end], short) && !isNumbered {
			return true
		}
	}
	return false
}

// isSlip reports whether two different words are a typing mistake apart. Words that differ in their first letter, such as
// lat and alt, or cost and host, are usually both meant, and so are very short ones such as min and mix.
func isSlip(a, b string) bool {
	if len(a) > len(b) {
		return isSlip(b, a)
	}
	i := 0
	for i < len(a) && a[i] == b[i] {
		i++
	}
	switch {
	case len(a) >= 8 && i >= 3: // A long word may have several mistakes.
		return spec.Suggest(a, []string{b}) != ""
	case len(a) < len(b):
		return len(b) >= 4 && a[i:] == b[i+1:]
	case a[i+1:] == b[i+1:]:
		return len(a) >= 4 && i > 0
	}
	isSwap := a[i] == b[i+1] && a[i+1] == b[i] && a[i+2:] == b[i+2:]
	return isSwap && (i > 0 || len(a) >= 4)
}

func abbreviates(short, long string) bool { return len(short) >= 4 && strings.HasPrefix(long, short) }

func isNumeral(word string) bool { return unicode.IsDigit(rune(word[0])) }

// wordsOfPath splits a path into lower-case words and numerals: legs[0].maxLoad2 has legs, max, load and 2.
func wordsOfPath(path string) []string {
	var spaced strings.Builder
	var last rune
	for _, c := range withoutIndices(path) {
		beginsWord := unicode.IsUpper(c) && unicode.IsLower(last) || unicode.IsDigit(c) != unicode.IsDigit(last)
		if beginsWord {
			spaced.WriteByte(' ')
		}
		spaced.WriteRune(unicode.ToLower(c))
		last = c
	}
	return strings.FieldsFunc(spaced.String(), func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) })
}

func withoutIndices(path string) string {
	before, rest, found := strings.Cut(path, "[")
	if !found {
		return path
	}
	_, after, _ := strings.Cut(rest, "]")
	return before + withoutIndices(after)
}
