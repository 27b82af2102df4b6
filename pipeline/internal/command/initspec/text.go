package initspec

// This file proposes a spec for plain text. Its records have no fields to compare, so they are matched against the
// layouts that most logs have.

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/pipeline/internal/format"
	"github.com/aggrun/aggrun/spec"
)

// layout is a kind of line, and the settings that suit it.
type layout struct {
	title     string
	line      string // a regular expression that recognizes such a line
	stamp     string // a regular expression whose group is the time of the line, or ""
	derive    [][2]string
	group     string
	aggregate [][2]string

	expected    string // the derived field that the results depend on, or ""
	hasExpected string // a regular expression that recognizes a line with that field
}

// timeField is the name of the derived event time.
const timeField = "at"

// syslogTime matches the time of RFC 3164, to which Cisco adds a year, and the one that rsyslog writes in its place.
const syslogTime = `\w{3} [ \d]+ \d\d:\d\d:[\d.]+|\d{4}-\d\d-\d\dT\S+`

// syslogHeader matches what comes before the host. A line without a host goes on with a program and a colon.
const syslogHeader = `^(?:<\d+>(?:1 )?)?(?:\w{3} [ \d]+ \d\d:|\d{4}-)\S+ `

var perSecond = [2]string{rate, "count() / window_size()"}

// extract returns a call of that function. Its pattern is in backticks, where a backslash need not be doubled.
func extract(from, pattern string) string { return fmt.Sprintf("extract(%s, %#q)", from, pattern) }

// layouts are in the order in which they are tried. The last one matches every line.
var layouts = []layout{
	{
		title: "The lines are an access log, as nginx and Apache write it.",
		line:  `^\S+ \S+ .*?\[\d\d/\w{3}/\d{4}:[^]]+\] "`,
		stamp: `\[([^[\]]+)\] "`,
		derive: [][2]string{
			{"exchange", extract("value", `"((?:[^"\\]|\\.)*" \d+ \S+)`)},
			{"status", `number(split(exchange, " ", -2))`},
			{"bytes", `number(split(exchange, " ", -1)) ?? 0`},
			{"path", extract("exchange", `^[A-Z]+ (/[^ ?"]*)`) + ` ?? "other"`},
		},
		group:       "status",
		expected:    "status",
		hasExpected: `".*" \d+ \S`,
		aggregate:   [][2]string{perSecond, {"bytes_sent", "sum(bytes)"}},
	},
	{
		title: "The lines are syslog messages.",
		// Many programs begin their lines with a time, so syslog also needs its priority, or a host and a tag.
		line:  `^(?:<\d+>(?:1 \S+|` + syslogTime + `) \S+ |(?:` + syslogTime + `) \S+ [^ :]+:)`,
		stamp: `^(?:<\d+>(?:1 )?)?(\w{3} [ \d]+ \d\d:\d\d:[\d.]+|\d{4}-\S+)`,
		derive: [][2]string{
			{"host", extract("value", syslogHeader+`(\S*[^ :]) `)},
			{"program", extract("value", syslogHeader+`(?:\S*[^ :] )?([^ :[]+)`)},
		},
		group:       "host",
		expected:    "host",
		hasExpected: syslogHeader + `\S*[^ :] `,
		aggregate:   [][2]string{perSecond},
	},
	{
		title:       "The lines are numbers. number() gives a missing value for any other text, such as \"unavailable\".",
		line:        `^\s*[-+]?\.?\d[\d.eE+-]*\s*$`,
		derive:      [][2]string{{"reading", "number(value)"}},
		expected:    "reading",
		hasExpected: `^\s*[-+]?\d*\.?\d+([eE][-+]?\d+)?\s*$`,
		aggregate:   [][2]string{{"mean", "mean(reading)"}, {"min", "min(reading)"}, {"max", "max(reading)"}},
	},
	{
		title: "The lines have no known layout, so they are only counted. Take their fields apart under derive, with " +
			`expressions such as split(value, ",", 0) or extract(value, "user=([a-z]+)").`,
		aggregate: [][2]string{perSecond},
	},
}

// chooseLayout finds the layout of most lines, and takes the event time from them if nearly all have a usable one.
func (p *proposal) chooseLayout() {
	for _, r := range p.rows {
		p.stamps = append(p.stamps, stamp{r.of.Partition, r.of.Timestamp})
	}
	for _, l := range layouts {
		matches, stamps := p.match(l)
		if 2*matches <= len(p.rows) {
			continue
		}
		p.layout = l
		isUsable := float64(len(stamps)) >= mostRows*float64(len(p.rows)) && disorder(stamps) <= maxDisorder
		if isUsable && !p.has(kafkaTime) {
			p.timeField = timeField
			p.stamps = stamps
		}
		return
	}
}

// match returns how many lines have a layout, and those of their times that are not in the future.
func (p *proposal) match(l layout) (matches int, stamps []stamp) {
	line := regexp.MustCompile(l.line)
	timeIn := regexp.MustCompile(l.stamp)
	for _, r := range p.rows {
		text := bytes.TrimPrefix(r.of.Value, format.ByteOrderMark)
		if !line.Match(text) {
			continue
		}
		matches++
		found := timeIn.FindSubmatch(text)
		if len(found) < 2 {
			continue
		}
		at, ok := timeOfLine(found[1], r.of.Timestamp)
		if ok && at.Sub(p.taken) < maxAhead {
			stamps = append(stamps, stamp{r.of.Partition, at})
		}
	}
	return matches, stamps
}

func timeOfLine(text []byte, timestamp time.Time) (at time.Time, ok bool) {
	ns, isYearless, err := format.Clock{}.OfYearless(text, float64(timestamp.Unix()))
	if !isYearless {
		ns, err = format.TimeOfText(text)
	}
	return time.Unix(0, ns), err == nil
}

// writeText writes all settings but the sink.
func (p *proposal) writeText(s *specwriter.Spec) {
	s.In("source", func() {
		s.Set("topics", specwriter.Scalar(p.topic))
		s.Comment("Each record is one string, named value. %s", p.layout.title)
		s.Set("format", string(spec.FormatText))
		p.writeParts(s)
		p.writeExpect(s)
		if p.timeField == "" {
			s.Comment("Event time is the record's Kafka timestamp, because the lines show no usable time.")
			return
		}
		s.Comment("A time without an offset is read as UTC. For another zone, write `time: {field: at, timezone: Europe/Berlin}`.")
		s.Set("time", timeField)
	})
	if p.layout.group == "" {
		s.Comment("All records are aggregated together. For a result per record key, uncomment the line below.")
		s.Offer("group_by", "$key")
	} else {
		s.Comment("You can also group by the other derived fields.")
		s.Set("group_by", p.layout.group)
	}
	p.writeWindow(s)
	s.SetMap("aggregates", p.layout.aggregate)
}

// writeParts writes the derived fields as plain YAML, because quotes would double every backslash.
func (p *proposal) writeParts(s *specwriter.Spec) {
	parts := slices.Clone(p.layout.derive)
	if p.timeField != "" {
		parts = slices.Insert(parts, 0, [2]string{timeField, extract("value", p.layout.stamp)})
	}
	if len(parts) == 0 {
		return
	}
	s.In("derive", func() {
		for _, part := range parts {
			s.Set(part[0], part[1])
		}
	})
}
