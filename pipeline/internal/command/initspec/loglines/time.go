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
func isNearlyAll(lines, of int) bool { return 20*lines >= 19*of }

// position returns where in their lines the mentions begin, on average.
func (c candidate) position() (bytes int) {
	for _, m := range c {
		bytes += len(m.before)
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

// candidates returns the candidates that a fair share of the lines have, from left to right.
func (l Log) candidates() []candidate {
	type part struct {
		notation *notation
		nth      int
	}
	var all []candidate
	indexes := map[part]int{}
	for i, line := range l.Lines {
		seen := map[*notation]int{}
		for _, m := range mentionsIn(line.Text) {
			m.line = i
			p := part{m.notation, seen[m.notation]}
			seen[m.notation]++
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
	entries := l.entries()
	all = slices.DeleteFunc(all, func(c candidate) bool { return 10*len(c) < entries })
	slices.SortStableFunc(all, func(a, b candidate) int { return a.position() - b.position() })
	return all[:min(len(all), maxCandidates)]
}

// entries returns the number of lines that are neither indented, as in a stack trace, nor comments.
func (l Log) entries() int {
	return count(l.Lines, func(line Line) bool { return line.Text != "" && !strings.ContainsAny(line.Text[:1], " \t#") })
}

// readable returns the candidates that an expression can read, and the readings of each.
func (l Log) readable() (candidates []candidate, readings [][]Reading) {
	for _, c := range l.candidates() {
		locator, ok := l.locate(c)
		if !ok {
			continue
		}
		if found := l.readings(c, locator); len(found) > 0 {
			candidates = append(candidates, c)
			readings = append(readings, found)
		}
	}
	return candidates, readings
}

// FindTime returns the leftmost time that is sure, or else the leftmost one with its doubt.
func (l Log) FindTime() Time {
	t := l.leftmost()
	if dated, ok := l.inAnotherYear(t); ok {
		return dated
	}
	return t
}

// inAnotherYear looks for proof that a time without a year has been given the wrong one, as happens to old files. The
// proof is a second time in the lines that is the same to the second, apart from its year and zone.
func (l Log) inAnotherYear(t Time) (dated Time, ok bool) {
	if !t.IsYearless {
		return Time{}, false
	}
	candidates, readings := l.readable()
	for i, c := range candidates {
		other := readings[i][0]
		same := 0
		for line, at := range t.Readings[0].Times {
			years := other.Times[line].UTC().Year() - at.UTC().Year()
			if years != 0 && areAlike(at.UTC().AddDate(years, 0, 0), other.Times[line], time.Second) {
				same++
			}
		}
		if len(readings[i]) == 1 && isNearlyAll(same, t.Readings[0].Timed()) && l.doubtOfValues(c, other) == "" {
			return c.time(readings[i]), true
		}
	}
	return Time{}, false
}

func (l Log) leftmost() Time {
	candidates, readings := l.readable()
	var leftmost Time
	for i, c := range candidates {
		// Two times in a message may agree with each other, so a later time needs the support of the first.
		confirms := func(other Reading) bool { return readings[i][0].Agrees(other.Times) }
		isConfirmed := slices.ContainsFunc(readings[0], confirms)
		if i == 0 {
			isConfirmed = c[0].isUnix() && slices.ContainsFunc(slices.Concat(readings[1:]...), confirms)
		}
		t := l.judge(c, readings[i], isConfirmed)
		if t.IsSure() {
			return t
		}
		if i == 0 {
			leftmost = t
		}
	}
	return leftmost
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
	if _, isWrong := l.inAnotherYear(t); isWrong {
		return Time{}
	}
	t.Doubt = l.doubtOfValues(c, r)
	return t
}

func (c candidate) time(readings []Reading) Time {
	return Time{Readings: readings, IsLocal: slices.ContainsFunc(c, mention.isLocal), IsYearless: slices.ContainsFunc(c, mention.isYearless)}
}

var (
	anyClock   = regexp.MustCompile(`(^|[^\w:]|\dT|\d{4}:)\d\d?:\d\d:\d\d($|[^\w:]|Z|:\d{3}|: )`)
	timeLabel  = regexp.MustCompile(`(?i)\b(t|ts|rt|at|(event_?)?time(stamp)?)"?[=:] ?"?$`)
	otherLabel = regexp.MustCompile(`(?i)\b(expir|due|next|until|since|last|deadline|born|birth|modified|scheduled|valid)[a-z_]*( [a-z]+){0,2}\W{1,3}$`)
)

// followsTime reports whether the line has something before the mention that may be its real time.
func (m mention) followsTime() bool {
	mayBeOwn := func(earlier mention) bool { return !earlier.isUnix() || earlier.leads() }
	return anyClock.MatchString(m.before) || slices.ContainsFunc(mentionsIn(m.before), mayBeOwn)
}

// judge looks for reasons not to use a candidate. isConfirmed says that the line has the same time in another place.
func (l Log) judge(c candidate, readings []Reading, isConfirmed bool) Time {
	r := readings[0]
	leads := mostly(c, mention.leads)
	isLabelled := mostly(c, func(m mention) bool { return timeLabel.MatchString(m.before) })

	// A message can have several lines, so a time that begins its line may be rarer than one inside it.
	isRare := 4*r.Timed() < l.entries() || !leads && 3*r.Timed() < 2*l.entries()
	hasFraction := mostly(c, func(m mention) bool { return strings.Contains(m.text, ".") })
	mayBeID := c[0].isUnix() && !hasFraction && !isLabelled && !isConfirmed && !l.isLive(r)
	// A second time can stand in for an unclear first one, but only if it has a zone of its own.
	standsIn := isConfirmed && !slices.ContainsFunc(c, mention.isLocal)
	followsTime := mostly(c, mention.followsTime)
	isOfOtherEvent := mostly(c, func(m mention) bool { return otherLabel.MatchString(m.before) })
	standsStill := !leads && !isLabelled && len(distinct(c, func(m mention) string { return m.text })) == 1

	t := c.time(readings)
	switch {
	case isRare:
		t.Doubt = "too many lines have no time"
	case mayBeID:
		t.Doubt = "the number that looks like a Unix time may be an id"
	case followsTime && !standsIn || isOfOtherEvent || standsStill:
		t.Doubt = "the time in the lines may be part of their message"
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
	switch {
	case c.hasUnclearZone():
		return "the lines seem to name a time zone that cannot be read safely"
	case isAhead && c[0].isYearless():
		return "the times in the lines are in the future if they are read as UTC, in the year nearest to their timestamps"
	case isAhead:
		return "the times in the lines are in the future, perhaps because they are local times"
	case 3*stepsBack > len(steps):
		return "the times in the lines are far out of order"
	}
	return ""
}
