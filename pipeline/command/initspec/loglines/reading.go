package loglines

// This file lists the ways to read the text of a time, and keeps those that the sample supports.

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Reading is an expression for the time, and what it gives for the sample.
type Reading struct {
	Expression string
	Times      []time.Time // for each line; zero if it has none
}

// Timed returns how many lines have a time.
func (r Reading) Timed() int { return len(r.Times) - count(r.Times, time.Time.IsZero) }

// steps returns the differences between successive times.
func (r Reading) steps() (steps []time.Duration) {
	times := slices.DeleteFunc(slices.Clone(r.Times), time.Time.IsZero)
	for i := 1; i < len(times); i++ {
		steps = append(steps, times[i].Sub(times[i-1]))
	}
	return steps
}

// countTimes returns how many lines have a time that passes a test.
func (r Reading) countTimes(passes func(line int, at time.Time) bool) (n int) {
	for line, at := range r.Times {
		if !at.IsZero() && passes(line, at) {
			n++
		}
	}
	return n
}

// agrees reports whether two readings are mostly about the same moments.
func (r Reading) agrees(other Reading) bool {
	return 2*r.countTimes(func(i int, at time.Time) bool { return areAlike(at, other.Times[i], usualDelay) }) > r.Timed()
}

// areAlike reports whether two times can be the same moment on the clocks of two zones.
func areAlike(a, b time.Time, tolerance time.Duration) bool {
	apart := a.Sub(b).Abs()
	return apart < widestOffset && (apart-apart.Round(15*time.Minute)).Abs() <= tolerance
}

const (
	widestOffset = 15 * time.Hour  // more than any zone differs from UTC
	usualDelay   = 2 * time.Minute // between an event and its record, at most
)

// readings returns the readings of a candidate between which the sample cannot decide.
func (l Log) readings(c candidate) []Reading {
	locator, ok := l.locate(c)
	if !ok {
		return nil
	}
	if c[0].isUnix() {
		whole, _, _ := strings.Cut(c[0].text, ".")
		perSecond := map[int]string{13: " / 1e3", 16: " / 1e6", 19: " / 1e9"}
		return []Reading{l.read("number(" + locator + ")" + perSecond[len(whole)])}
	}
	isSpaced := squeeze(string(l.Run(locator).texts[c[0].line])) == squeeze(c[0].spaced())
	locator = c.withOffsets(locator)

	// A local time stays a string, so that time.timezone can apply to it.
	usual := l.read(locator)
	if !slices.ContainsFunc(c, mention.isLocal) {
		usual = l.read("epoch(" + locator + ")")
	}
	orders := c[0].notation.orders
	if len(orders) == 1 && isNearlyAll(usual.Timed(), len(c)) {
		return []Reading{usual}
	}

	var all []Reading
	for _, order := range orders {
		calls := distinct(c, func(m mention) string { return fmt.Sprintf("epoch(%s, %q)", locator, m.layout(order, isSpaced)) })
		if r := l.read(strings.Join(calls, " ?? ")); isNearlyAll(r.Timed(), len(c)) {
			all = append(all, r)
		}
	}
	return l.likeliest(all, c[0].isYearless())
}

// likeliest rules out readings. A wrong order of day, month and year gives dates that do not exist or are yet to come,
// is far from the timestamps of a live topic, or jumps by a month at midnight.
func (l Log) likeliest(all []Reading, isYearless bool) []Reading {
	all = best(all, Reading.Timed)
	if !isYearless { // Otherwise, the date may be one of last year.
		all = preferring(all, func(r Reading) bool { return !mostly(r.Times, l.Latest.Add(widestOffset).Before) })
	}
	all = preferring(all, func(r Reading) bool { return l.isSentWithin(r, widestOffset) })
	return best(all, func(r Reading) int {
		return count(r.steps(), func(step time.Duration) bool { return step.Abs() < time.Hour })
	})
}

// isSentWithin reports whether most lines were sent to Kafka near the times of a reading.
func (l Log) isSentWithin(r Reading, limit time.Duration) bool {
	return 2*r.countTimes(func(i int, at time.Time) bool { return at.Sub(l.Lines[i].Timestamp).Abs() < limit }) > r.Timed()
}

func best(all []Reading, score func(Reading) int) []Reading {
	highest := 0
	for _, r := range all {
		highest = max(highest, score(r))
	}
	return preferring(all, func(r Reading) bool { return score(r) == highest })
}

// preferring returns the readings that pass a test, or all of them if none does.
func preferring(all []Reading, passes func(Reading) bool) []Reading {
	if !slices.ContainsFunc(all, passes) {
		return all
	}
	return slices.DeleteFunc(all, func(r Reading) bool { return !passes(r) })
}

// layout returns the layout of the mention for one order of the date's parts. isSpaced says that the locator puts a
// space between the date and the time of day.
func (m mention) layout(order string, isSpaced bool) string {
	separator := m.separator
	if isSpaced {
		separator = " "
	}
	clock := "HMS"
	if m.half != "" {
		clock = "IMS"
	}
	return squeeze(directives(m.weekday, "a") + directives(m.date, order) + separator + directives(m.clock, clock) +
		directives(m.fraction, "f") + directives(m.half, "p") + layoutOfZone(m.zone) + directives(m.year, "Y") +
		layoutOfZone(m.zoneAfterYear))
}

// directives replaces the numbers and names in a text by the directives with some letters. A single number, such as
// 251224, stands for all of them.
func directives(text, letters string) string {
	if len(token.FindAllString(text, 2)) == 1 {
		return token.ReplaceAllLiteralString(text, "%"+strings.Join(strings.Split(letters, ""), "%"))
	}
	return token.ReplaceAllStringFunc(text, func(string) string {
		directive := "%" + letters[:1]
		letters = letters[1:]
		return directive
	})
}

func layoutOfZone(zone string) string {
	switch {
	case offset.MatchString(zone):
		return offset.ReplaceAllLiteralString(zone, "%z")
	case zone == "" || zone == " UTC" || zone == " GMT":
		return zone
	}
	return " %z" // withOffsets has replaced the name.
}
