package loglines

// This file finds the places where a line mentions a time. A mention always has both a date and a time of day, and
// includes whatever changes their meaning, such as PM or an offset.

import (
	"regexp"
	"strings"
)

// notation is a way to write a date.
type notation struct {
	date   *regexp.Regexp // its groups are the weekday and the date
	clock  *regexp.Regexp // its groups are what follows the date, and the time of day
	orders []string       // what the parts of the date can stand for, as letters of strptime
}

const (
	monthName = `(?i:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)(?:uary|ruary|ch|il|e|y|ust|tember|ober|ember)?`
	fullYear  = `(?:19|20)\d\d`

	// usualClock follows any date. The others look like an address or an id, so they need more support from their date.
	usualClock   = `(,? +|[-T:_,;|/\t]| - | at | time=|"?,"|\] ?\[)(\d\d?:\d\d?:\d\d?|\d\d?:\d\d)`
	joinedClock  = usualClock + `|([-T_])(\d\d[-.]\d\d[-.]\d\d)`
	compactClock = usualClock + `|([-T_.: ]?)([0-2]\d[0-5]\d[0-5]\d)`
)

func newNotation(date, clock string, orders ...string) *notation {
	return &notation{
		date:   regexp.MustCompile(`^((?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? )?(` + date + `)`),
		clock:  regexp.MustCompile(`^(?:` + clock + `)`),
		orders: orders,
	}
}

var notations = []*notation{
	newNotation(fullYear+`[-/.]\d\d?[-/.]\d\d?`, joinedClock, "Ymd"),
	newNotation(fullYear+`[-/ ]`+monthName+`[-/ ] ?\d\d?`, usualClock, "Ybd"),
	newNotation(fullYear+`[01]\d[0-3]\d`, compactClock, "Ymd"),
	newNotation(`\d\d?[-/ ]?`+monthName+`[-/ ]?`+fullYear, usualClock, "dbY"),
	newNotation(monthName+`[-/ ] ?\d\d?,?[-/ ]`+fullYear, usualClock, "bdY"),
	newNotation(`\d\d?[-/.]\d\d?[-/.]`+fullYear, joinedClock, "dmY", "mdY"),
	newNotation(`\d\d?(?:-\d\d?-|/\d\d?/|\.\d\d?\.)\d\d`, usualClock, "ymd", "dmy", "mdy"),
	newNotation(`\d{6}`, compactClock, "ymd", "dmy", "mdy"),
	newNotation(`\d\d?[-/]`+monthName+`[-/]\d\d`, usualClock, "dby", "ybd"),
	newNotation(monthName+` +\d\d?`, usualClock, "bd"),
	newNotation(`\d\d? `+monthName, usualClock, "db"),
	newNotation(`\d\d[-/.]\d\d`, usualClock, "md", "dm"),
}

// klog is the notation of glog and Kubernetes, whose date directly follows the letter of the level.
var klog = newNotation(`[01]\d[0-3]\d`, usualClock, "md")

var (
	token = regexp.MustCompile(`\d+|[A-Za-z]+`)
	// unixTime matches the seconds, milliseconds, microseconds and nanoseconds of the years 2001 to 2039.
	unixTime = regexp.MustCompile(`^((?:1\d|2[01])\d{8}(?:\.\d+|(?:\d{3}){0,3}))\b`)

	// A comma can also end a cell of CSV, so it begins a fraction only in front of a word or a zone.
	fractionPart = regexp.MustCompile(`^(?:(\.\d+)|(,(?:\d{3}){1,3})[^,.\d]|(:\d{3})\b)`)
	halfPart     = regexp.MustCompile(`^((?i) ?[AP]M)\b`)
	zonePart     = regexp.MustCompile(`^( *(?:(?:UTC|GMT) ?)?[-+][01]\d(?::?[0134][05])?| ?(?:UTC|GMT)[-+]\d| ?Z| (?:` + knownZones() + `))(?:$|[^\w.])`)
	yearPart     = regexp.MustCompile(`^( ` + fullYear + `)\b`)
)

// mention is a time in a line.
type mention struct {
	line                int // an index of Log.Lines
	before, text, after string

	notation *notation // nil for a Unix time, which has no parts
	// These are the parts of text, in order. Each optional part includes its separator.
	weekday, date, separator, clock, fraction, half, zone, year, zoneAfterYear string
}

// maxHeader is how many bytes into a line its time may begin.
const maxHeader = 400

func mentionsIn(line string) (all []mention) {
	end := 0
	for _, span := range token.FindAllStringIndex(line[:min(len(line), maxHeader)], -1) {
		if span[0] < end {
			continue
		}
		m := mention{before: line[:span[0]], after: line[span[0]:]}
		if m.read() {
			end = len(line) - len(m.after)
			m.text = line[span[0]:end]
			all = append(all, m)
		}
	}
	return all
}

var (
	afterLevel = regexp.MustCompile(`(^|\W)[IWEF]$`)
	insideName = regexp.MustCompile(`(\w|\w[./]|\d-)$`)
)

// read takes a time off the start of m.after, and reports whether there is one.
func (m *mention) read() bool {
	previous := m.before[max(0, len(m.before)-2):]
	if afterLevel.MatchString(previous) {
		if m.readAs(klog) {
			return true
		}
	} else if insideName.MatchString(previous) {
		return false
	}
	for _, n := range notations {
		if m.readAs(n) {
			return true
		}
	}
	return m.take(unixTime) != ""
}

func (m *mention) readAs(n *notation) bool {
	date := n.date.FindStringSubmatch(m.after)
	if date == nil {
		return false
	}
	clock := n.clock.FindStringSubmatch(m.after[len(date[0]):])
	if clock == nil {
		return false
	}
	after := m.after[len(date[0])+len(clock[0]):]
	if after != "" && isDigit(after[0]) {
		return false
	}
	if clock[2] == "" { // The second alternative has matched.
		clock = clock[2:]
	}
	m.notation = n
	m.weekday = date[1]
	m.date = date[2]
	m.separator = clock[1]
	m.clock = clock[2]
	m.after = after
	m.fraction = m.take(fractionPart)
	m.half = m.take(halfPart)
	m.zone = m.take(zonePart)
	if n.orders[0] == "bd" { // C writes the year last.
		m.year = m.take(yearPart)
	}
	if m.zone == "" {
		m.zoneAfterYear = m.take(zonePart)
	}
	return true
}

// take removes the group of a pattern from the start of m.after, and returns it.
func (m *mention) take(part *regexp.Regexp) string {
	groups := part.FindStringSubmatch(m.after)
	if groups == nil {
		return ""
	}
	text := strings.Join(groups[1:], "")
	m.after = m.after[len(text):]
	return text
}

func (m mention) isUnix() bool { return m.notation == nil }

func (m mention) zoneText() string { return strings.TrimSpace(m.zone + m.zoneAfterYear) }

func (m mention) isLocal() bool { return !m.isUnix() && m.zoneText() == "" }

func (m mention) isYearless() bool {
	return !m.isUnix() && m.year == "" && !strings.ContainsAny(m.notation.orders[0], "Yy")
}

// leads reports whether the mention is in the first word or cell of its line.
func (m mention) leads() bool { return !strings.ContainsAny(strings.TrimLeft(m.before, " "), " \t,;|") }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
