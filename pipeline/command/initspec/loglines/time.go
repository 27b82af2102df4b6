package loglines

// This file decides which of the times in a line is its own. A wrong time is worse than none, so any doubt is reported
// instead of resolved by a guess.

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// Time is what a log shows about the time of its lines.
type Time struct {
	Readings   []Reading // exactly one unless there is a doubt, and none if the lines have no time
	Doubt      string    // why the time should not be used as it is, as a clause that follows "because"
	IsLocal    bool      // some times have no offset
	IsYearless bool
}

// IsSure reports whether the only reading can be the event time.
func (t Time) IsSure() bool { return len(t.Readings) == 1 && t.Doubt == "" }

// candidate is the mentions that play the same part in their lines, such as each line's second ISO time. It is not empty.
type candidate []mention

// isNearlyAll reports whether so few lines are left over that they may just be damaged.
func isNearlyAll(lines, of int) bool { return 10*lines >= 9*of }

// position returns where in their lines the mentions begin, on average. A message counts as behind any header.
func (c candidate) position() (bytes int) {
	for _, m := range c {
		bytes += len(m.before)
		if m.isInMessage() {
			bytes += maxHeader
		}
	}
	return bytes / len(c)
}

// withoutContinuations leaves out the times that are deep inside a line if the log begins its lines with the time. Such
// a line continues another one, as the message of an exception does.
func (c candidate) withoutContinuations() candidate {
	const padding = 16 // bytes, as for the level in "[INFO ]"
	if 4*count(c, mention.leads) < len(c) {
		return c
	}
	return slices.DeleteFunc(c, func(m mention) bool { return !m.leads() && len(m.before) > padding })
}

// maxCandidates limits the work for lines that are full of times.
const maxCandidates = 6

// candidates returns the candidates that a fair share of the lines have, from left to right. Those that may
// be part of the message come last.
func (l Log) candidates() []candidate {
	type part struct {
		notation   *notation
		isLabelled bool
		nth        int
	}
	var all []candidate
	indexes := map[part]int{}
	for i, line := range l.Lines {
		seen := map[part]int{}
		for _, m := range mentionsIn(line.Text) {
			m.line = i
			p := part{m.notation, m.isLabelled(), 0}
			seen[p]++
			p.nth = seen[p]
			if _, ok := indexes[p]; !ok {
				indexes[p] = len(all)
				all = append(all, nil)
			}
			all[indexes[p]] = append(all[indexes[p]], m)
		}
	}
	for i, c := range all {
		all[i] = c.withoutContinuations()
	}
	entries := count(l.Lines, Line.isEntry)
	all = slices.DeleteFunc(all, func(c candidate) bool { return 10*len(c) < entries })
	slices.SortStableFunc(all, func(a, b candidate) int { return a.position() - b.position() })
	return all[:min(len(all), maxCandidates)]
}

// isEntry reports whether a line is neither indented, as in a stack trace, nor a comment.
func (line Line) isEntry() bool {
	return line.Text != "" && !strings.ContainsAny(line.Text[:1], " \t#")
}

// FindTime returns the first time that is sure, or else the first one with its doubt.
func (l Log) FindTime() Time {
	var candidates []candidate
	var readings [][]Reading
	for _, c := range l.candidates() {
		if found := l.readings(c); len(found) > 0 {
			candidates = append(candidates, c)
			readings = append(readings, found)
		}
	}
	var best Time
	for i, c := range candidates {
		t := l.judge(c, readings[i], slices.Concat(readings[i+1:]...))
		if i == 0 || t.IsSure() && !best.IsSure() {
			best = t
		}
	}
	for i, c := range candidates {
		if r := readings[i]; len(r) == 1 && best.hasWrongYear(r[0]) && l.doubtOfValues(c, r[0]) == "" {
			return c.time(r)
		}
	}
	return best
}

// hasWrongYear reports whether a time without a year has been given the wrong one, as happens to old files. The proof
// is another time in the lines that is the same to the second, apart from its year and zone, as HAProxy writes it.
func (t Time) hasWrongYear(other Reading) bool {
	same := t.Readings[0].countTimes(func(line int, at time.Time) bool {
		years := other.Times[line].UTC().Year() - at.UTC().Year()
		return years != 0 && areAlike(at.UTC().AddDate(years, 0, 0), other.Times[line], time.Second)
	})
	return t.IsYearless && isNearlyAll(same, t.Readings[0].Timed())
}

// CheckTime judges the expression that a known format has for the time. It returns no reading if the expression
// misses a part of the time, such as a year that comes later in the line.
func (l Log) CheckTime(source string) Time {
	r := l.read(source)
	var c candidate
	for i, line := range l.Lines {
		mentions := mentionsIn(line.Text)
		same := slices.IndexFunc(mentions, func(m mention) bool { return line.parse([]byte(m.text)).Sub(r.Times[i]).Abs() < time.Second })
		if same >= 0 && !r.Times[i].IsZero() {
			c = append(c, mentions[same])
		}
	}
	if len(c) == 0 || !isNearlyAll(len(c), r.Timed()) {
		return Time{}
	}
	t := c.time([]Reading{r})
	if t.IsYearless && slices.ContainsFunc(l.FindTime().Readings, t.hasWrongYear) {
		return Time{}
	}
	t.Doubt = l.doubtOfValues(c, r)
	return t
}

func (c candidate) time(readings []Reading) Time {
	return Time{Readings: readings, IsLocal: slices.ContainsFunc(c, mention.isLocal), IsYearless: slices.ContainsFunc(c, mention.isYearless)}
}

var (
	anyClock  = regexp.MustCompile(`(^|[^\w:]|\dT|\d{4}:)\d\d?:\d\d:\d\d($|[^\w:]|Z|:\d{3}|: )`)
	anyPair   = regexp.MustCompile(`(=|": ?)("[^"]*"|[^\s,]*)`)
	timeLabel = regexp.MustCompile(`(?i)(^|[^\w.-])(t|ts|rt|(logged_?)?at|date|(event_?|date)?time(stamp)?)(=|:|": ?)["\[]?$`)
	// openMessage matches a text that ends inside a quoted value of several words.
	openMessage = regexp.MustCompile(`="[^" ]+ [^"]*$`)
	// proseOrKey matches two plain words in a row, or a text that ends with a key or with a word other than its first.
	proseOrKey = regexp.MustCompile(`(^| )\pL+:? \p{Ll}+ |(=|[a-z"]:| \pL+\p{Ll})[ "'(<]*$`)
)

// isLabelled reports whether the mention has a key that loggers use for the time of a line.
func (m mention) isLabelled() bool {
	return (timeLabel.MatchString(m.before) || m.separator == " time=") && !openMessage.MatchString(m.before)
}

// isInMessage reports whether the mention follows prose or another key, as in "backup created" or "started=".
func (m mention) isInMessage() bool { return !m.isLabelled() && proseOrKey.MatchString(m.before) }

// followsTime reports whether the line has something before the mention that may be its real time.
func (m mention) followsTime() bool {
	if m.isLabelled() { // The order of keys means nothing.
		m.before = anyPair.ReplaceAllString(m.before, "")
	}
	mayBeOwn := func(earlier mention) bool { return !earlier.isUnix() || earlier.leads() }
	return anyClock.MatchString(m.before) || slices.ContainsFunc(mentionsIn(m.before), mayBeOwn)
}

// judge looks for reasons not to use a candidate. later has the readings of the candidates after it.
func (l Log) judge(c candidate, readings, later []Reading) Time {
	r := readings[0]
	isLabelled := mostly(c, mention.isLabelled)
	isLive := l.isSentWithin(r, usualDelay)
	hasFraction := mostly(c, func(m mention) bool { return strings.Contains(m.text, ".") })
	standsStill := !mostly(c, mention.leads) && !isLabelled && len(distinct(c, func(m mention) string { return m.text })) == 1

	t := c.time(readings)
	switch {
	case c[0].isUnix() && !hasFraction && !isLabelled && !isLive && !slices.ContainsFunc(later, r.agrees):
		t.Doubt = "the number that looks like a Unix time may be an id"
	case mostly(c, mention.followsTime) || mostly(c, mention.isInMessage) && !isLive || standsStill:
		t.Doubt = "it may be part of their message"
	case len(readings) > 1:
		t.Doubt = "the sample does not show which part of the date is the day"
	default:
		t.Doubt = l.doubtOfValues(c, r)
	}
	return t
}

// doubtOfValues returns why a time that belongs to its line would still give wrong results, or "".
func (l Log) doubtOfValues(c candidate, r Reading) string {
	isAhead := 20*count(r.Times, l.Latest.Before) > r.Timed()
	steps := r.steps()
	stepsBack := count(steps, func(step time.Duration) bool { return step < -time.Hour })
	entries := 0
	for i, line := range l.Lines {
		if line.isEntry() || !r.Times[i].IsZero() {
			entries++
		}
	}
	switch {
	case !isNearlyAll(r.Timed(), entries):
		return "too many lines have no time"
	case c.hasUnclearZone():
		return "the lines seem to name a time zone that cannot be read safely"
	case isAhead:
		return "the times are in the future, perhaps because they lack their zone or year"
	case 3*stepsBack > len(steps):
		return "the times are far out of order"
	}
	return ""
}
