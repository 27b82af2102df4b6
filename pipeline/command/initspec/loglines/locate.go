package loglines

// This file finds a locator, which is an expression that cuts the text of a time out of a line.

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxParts is how many words or cells of a line are searched.
const maxParts = 40

// keyBefore matches the end of a text that announces the value of a key.
var keyBefore = regexp.MustCompile(`([\w.@-]+)="?$`)

// locate returns the first locator that finds all mentions of a candidate. A key or a cell stays in its place when
// other values gain a space, so they come before words. A regular expression is the last resort.
func (l Log) locate(c candidate) (locator string, ok bool) {
	m := c[0]
	first := Log{Field: l.Field, Lines: l.Lines[m.line : m.line+1]}
	for _, locator := range slices.Concat([]string{l.Field}, first.byKey(m), first.byCells(m), first.byWords(m)) {
		if l.found(locator, c) == len(c) && !l.findsOtherNumbers(locator, c) {
			return locator, true
		}
	}
	locator = fmt.Sprintf("extract(%s, %#q)", l.Field, c.pattern())
	return locator, isNearlyAll(l.found(locator, c), len(c))
}

// found returns how many mentions a locator gives in full.
func (l Log) found(locator string, c candidate) int {
	texts := l.Run(locator).texts
	return count(c, func(m mention) bool { return m.is(string(texts[m.line])) })
}

// findsOtherNumbers reports whether a locator gives a number for a line without a mention, such as "7 rows". A pipeline
// would take that number for a Unix time.
func (l Log) findsOtherNumbers(locator string, c candidate) bool {
	texts := l.Run(locator).texts
	for _, m := range c {
		texts[m.line] = nil
	}
	return slices.ContainsFunc(texts, func(text []byte) bool {
		_, err := strconv.ParseFloat(string(text), 64)
		return err == nil
	})
}

// is reports whether a text is the mention, apart from padding, and perhaps with a space after the date.
func (m mention) is(text string) bool {
	return squeeze(text) == squeeze(m.text) || squeeze(text) == squeeze(m.spaced())
}

func (m mention) spaced() string { return strings.Replace(m.text, m.date+m.separator, m.date+" ", 1) }

func squeeze(text string) string { return strings.Join(strings.Fields(text), " ") }

// textOf returns the value of an expression for the first line.
func (l Log) textOf(source string) string { return string(l.Run(source).texts[0]) }

func joined(parts ...string) string {
	if len(parts) == 1 {
		return parts[0]
	}
	return "concat(" + strings.Join(parts, `, " ", `) + ")"
}

func (l Log) byKey(m mention) []string {
	key := keyBefore.FindStringSubmatch(m.before)
	if key == nil {
		return nil
	}
	value := fmt.Sprintf("logfmt(%s, %q)", l.Field, key[1])
	return []string{value, joined(value, fmt.Sprintf(`logfmt(%s, "time")`, l.Field))}
}

func (l Log) byCells(m mention) (locators []string) {
	for _, separator := range []string{"\t", ",", ";", "|"} {
		if !strings.Contains(m.before+m.after, separator) {
			continue
		}
		cell := func(i int) string {
			if separator == "," {
				return fmt.Sprintf("csv(%s, %d)", l.Field, i)
			}
			return fmt.Sprintf("csv(%s, %d, %q)", l.Field, i, separator)
		}
		for i := range min(maxParts, strings.Count(m.before, separator)+1) {
			locators = append(locators, cell(i), joined(cell(i), cell(i+1)))
		}
	}
	return slices.DeleteFunc(locators, func(locator string) bool { return !m.is(l.textOf(locator)) })
}

// byWords returns the shortest runs of words that contain the mention, without what clings to their ends.
func (l Log) byWords(m mention) (locators []string) {
	var words []string
	for i := range maxParts {
		words = append(words, fmt.Sprintf("word(%s, %d)", l.Field, i))
	}
	for n := 1; n <= len(strings.Fields(m.text)) && len(locators) == 0; n++ {
		for i := range min(maxParts-n, len(m.before)/2+1) { // A word and its separator have at least two bytes.
			locator := joined(words[i : i+n]...)
			before, after, ok := strings.Cut(squeeze(l.textOf(locator)), squeeze(m.text))
			if ok {
				locators = append(locators, trimmed(locator, before, after))
			}
		}
	}
	return locators
}

func trimmed(locator, before, after string) string {
	if len(before) == 1 {
		locator = fmt.Sprintf("substring(%s, 1)", locator)
	} else if before != "" {
		mark := before[len(before)-1:]
		locator = fmt.Sprintf("split(%s, %q, %d)", locator, mark, strings.Count(before, mark))
	}
	if after != "" {
		locator = fmt.Sprintf("split(%s, %q, 0)", locator, after[:1])
	}
	return locator
}

// pattern returns a regular expression for the mentions, and for those of other days and seasons.
func (c candidate) pattern() string {
	start := c.anyOf(func(m mention) string {
		if m.isUnix() {
			whole, _, _ := strings.Cut(m.text, ".")
			return `\b` + shapeOf(whole)
		}
		return shapeOf(m.weekday+m.date) + spaces.ReplaceAllString(regexp.QuoteMeta(m.separator), `\s+`) + shapeOf(m.clock)
	})
	fraction := `(?:\.\d+)?`
	if i := slices.IndexFunc(c, func(m mention) bool { return strings.ContainsAny(m.fraction, ",:") }); i >= 0 {
		fraction = "(?:" + shapeOf(c[i].fraction) + ")?"
	}
	end := c.anyOf(func(m mention) string {
		return shapeOf(m.half) + shapeOfZone(m.zone) + shapeOf(m.year) + shapeOfZone(m.zoneAfterYear)
	})
	keys := distinct(c, func(m mention) string { return keyBefore.FindString(m.before) })
	switch {
	case len(keys) == 1 && keys[0] != "":
		return `\b` + regexp.QuoteMeta(keys[0]) + "(" + start + fraction + end + ")"
	case count(c, func(m mention) bool { return m.before == "" }) == len(c):
		return "^" + start + fraction + end
	case count(c, mention.leads) == len(c):
		return `^ *\S*?(` + start + fraction + end + ")"
	}
	return start + fraction + end
}

func (c candidate) anyOf(patternOf func(mention) string) string {
	patterns := distinct(c, patternOf)
	if len(patterns) == 1 {
		return patterns[0]
	}
	return "(?:" + strings.Join(patterns, "|") + ")"
}

var (
	spaces = regexp.MustCompile(`\s+`)
	offset = regexp.MustCompile(`Z$|[-+][\d:]+$`)
)

// shapeOf returns a pattern for a text with other digits, letters and padding.
func shapeOf(text string) string {
	shape := token.ReplaceAllStringFunc(regexp.QuoteMeta(text), func(part string) string {
		switch {
		case !isDigit(part[0]):
			return `[A-Za-z]+`
		case len(part) <= 2:
			return `\d\d?`
		}
		return fmt.Sprintf(`\d{%d}`, len(part))
	})
	return spaces.ReplaceAllString(shape, " +")
}

func shapeOfZone(zone string) string {
	if offset.MatchString(zone) {
		return offset.ReplaceAllLiteralString(zone, `(?:Z|[-+]\d+(?::\d\d)?)`)
	}
	return shapeOf(zone)
}
