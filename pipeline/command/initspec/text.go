package initspec

// This file proposes a spec for lines of text, which are whole records or are wrapped in JSON by a log shipper. Lines
// have no fields to compare, so the expressions of each known format are tried on them.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/internal/logformat"
	"github.com/aggrun/aggrun/pipeline/command/initspec/loglines"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/spec"
)

// lines is what a sample shows about its lines of text.
type lines struct {
	log      loglines.Log // has a line for each row
	layout   logformat.Format
	lineTime loglines.Time
}

func (l lines) hasLines() bool { return l.log.Field != "" }

var bareNumbers = logformat.Format{
	Title:      `numbers. number() gives a missing value for any other text, such as "unavailable"`,
	Fields:     []logformat.Field{{Name: "reading", Expression: "number(value)"}},
	Condition:  `reading != nil && !(value contains ":")`, // number also reads a time.
	Expected:   []string{"reading"},
	Aggregates: [][2]string{{"mean", "mean(reading)"}, {"min", "min(reading)"}, {"max", "max(reading)"}},
}

// findLines returns the lines of a sample, if it consists of lines.
func findLines(s *Sample, t *table) lines {
	if s.format == spec.FormatText {
		return recognize(s.logOf(format.BareField, func(r *row) string {
			body, _ := formats.Of(spec.FormatText).Schemaless.Body(r.of.Value) // An unreadable record is an empty line.
			return string(body)
		}))
	}
	if s.format != spec.FormatJSON || slices.ContainsFunc(t.columns, func(c *column) bool { return c.role == measure }) {
		return lines{}
	}
	for _, name := range []string{"message", "log"} {
		c := t.byName[name]
		if c == nil || 2*c.words <= len(s.rows) {
			continue
		}
		// An application's own JSON often has a message too, but its other fields say more.
		found := recognize(s.logIn(c, name))
		isKnown := slices.ContainsFunc(logformat.All, func(f logformat.Format) bool { return f.Title == found.layout.Title })
		if t.isShipped() || isKnown {
			return found
		}
	}
	return lines{}
}

// isShipped reports whether the records have the marks of Filebeat or Docker.
func (t *table) isShipped() bool {
	return t.byName["log.offset"] != nil || t.byName["log"] != nil && t.byName["stream"] != nil
}

// ofShipper matches the fields in which a shipper says where a line comes from. Their numbers measure nothing.
var ofShipper = regexp.MustCompile(`^(log\.(offset|file|syslog)|kubernetes|container|docker|cloud|attrs)\b`)

func (s *Sample) logOf(field string, textOf func(*row) string) loglines.Log {
	log := loglines.Log{Field: field, Latest: s.taken.Add(maxAhead)}
	for i := range s.rows {
		log.Lines = append(log.Lines, loglines.Line{Text: textOf(&s.rows[i]), Timestamp: s.rows[i].of.Timestamp})
	}
	return log
}

// logIn returns the strings of a column as a log. field is how an expression names the column.
func (s *Sample) logIn(c *column, field string) loglines.Log {
	texts := map[*row]string{}
	for _, v := range c.cells {
		texts[v.row] = v.text
	}
	return s.logOf(field, func(r *row) string { return texts[r] })
}

// recognize finds the format of most lines, and their time.
func recognize(log loglines.Log) lines {
	fits := func(f logformat.Format) bool { return 2*log.With(f.Fields).Count(f.Condition) > len(log.Lines) }
	for _, known := range logformat.All {
		f := known.Reading(log.Field)
		if !fits(f) {
			continue
		}
		if at := log.With(f.Fields).CheckTime(logformat.Time); len(at.Readings) > 0 {
			return lines{log, f, at}
		}
	}
	if f := bareNumbers.Reading(log.Field); fits(f) {
		return lines{log: log, layout: f}
	}
	return lines{log, logfmtOf(log), log.FindTime()}
}

var (
	beginsWithKey = regexp.MustCompile(`^[\w.@-]+=`)
	logfmtKey     = regexp.MustCompile(`(?:^|\s)([A-Za-z][\w.-]*)=`)
	logfmtGroup   = regexp.MustCompile(`^(level|lvl|severity|status)$`)
)

// maxKeys limits the keys of logfmt that are tried, since each derived field reads the line again.
const maxKeys = 16

// logfmtOf returns a format with the level and the measurements that most lines have, or none if they are not logfmt.
func logfmtOf(log loglines.Log) (f logformat.Format) {
	keys := frequentKeys(log)
	if len(keys) == 0 {
		return f
	}
	f.Title = fmt.Sprintf(`in logfmt. You can read any key with logfmt(%s, "key")`, log.Field)
	taken := map[string]bool{log.Field: true, logformat.Time: true}
	for _, word := range keywords {
		taken[word] = true
	}
	for _, key := range keys[:min(len(keys), maxKeys)] {
		text := fmt.Sprintf("logfmt(%s, %q)", log.Field, key)
		present := log.Run(text).Present()
		withDigits := log.Count(text + ` matches "[0-9]"`) // Other values, such as "-", stand for a missing one.
		allAre := func(function string) bool { return log.Run(function+"("+text+")").Present() >= withDigits }
		name := specwriter.Unique(shortened(stream.AvroName(key)), "_", taken)
		place := path{{key: key}}
		isTime := 2*log.Count("number("+text+") > 1e9") > present && place.says(timeName) || log.Count(text+` matches "[0-9][-/:][0-9]"`) > 0
		switch {
		case 2*present <= len(log.Lines): // The key was seen inside quoted values.
		case f.Group == "" && logfmtGroup.MatchString(key):
			f.Fields = append(f.Fields, logformat.Field{Name: name, Expression: text})
			f.Group = name
			f.Expected = append(f.Expected, name)
		case 2*withDigits <= present || isTime || place.says(onlyTime) || place.says(idName) || place.says(versionName):
		case allAre("number"):
			addMeasure(&f, name, "number("+text+")")
		case allAre("duration"):
			addMeasure(&f, specwriter.Unique(shortened(name+"_seconds"), "_", taken), "duration("+text+")")
		}
	}
	return f
}

// frequentKeys returns the keys that most lines seem to have. It looks only at lines that begin with a key.
func frequentKeys(log loglines.Log) (keys []string) {
	seen := map[string]int{}
	for _, line := range log.Lines {
		if !beginsWithKey.MatchString(line.Text) {
			continue
		}
		for _, match := range logfmtKey.FindAllStringSubmatch(line.Text, -1) {
			seen[match[1]]++
			if seen[match[1]] == len(log.Lines)/2+1 {
				keys = append(keys, match[1])
			}
		}
	}
	return keys
}

func addMeasure(f *logformat.Format, name, source string) {
	f.Fields = append(f.Fields, logformat.Field{Name: name, Expression: source})
	f.Expected = append(f.Expected, name)
	for _, op := range operations {
		f.Aggregates = append(f.Aggregates, [2]string{op + "_" + name, op + "(" + name + ")"})
	}
}

// writeText writes all settings but the sink.
func (p *proposal) writeText(s *specwriter.Spec) {
	s.In("source", func() {
		s.Set("topics", specwriter.Scalar(p.topic))
		s.Comment("%s", p.describeLines())
		s.Set("format", string(p.format))
		p.writeParts(s)
		p.writeExpect(s)
		p.writeLineTime(s)
	})
	if p.layout.Group == "" {
		s.Comment("All records are aggregated together. For a result per record key, uncomment the line below.")
		s.Offer("group_by", "$key")
	} else {
		s.Comment("You can also group by the other derived fields.")
		s.Set("group_by", p.layout.Group)
	}
	p.writeWindow(s)
	s.SetMap("aggregates", append([][2]string{{rate, "count() / window_size()"}}, p.layout.Aggregates...))
}

func (p *proposal) describeLines() string {
	where := "Each record is one string, named value. "
	if p.format != spec.FormatText {
		where = "Each record has a line of text in the field " + p.log.Field + ". "
	}
	if p.layout.Title != "" {
		return where + "The lines are " + p.layout.Title + "."
	}
	return where + "The lines have no known layout, so they are only counted. Take their fields apart under derive, " +
		fmt.Sprintf(`with expressions such as word(%s, 2), csv(%[1]s, 1) or logfmt(%[1]s, "user").`, p.log.Field)
}

// writeParts writes the derived fields, and offers the readings of a time that is not used.
func (p *proposal) writeParts(s *specwriter.Spec) {
	fields := p.layout.Fields
	offered := p.timeFields()
	if p.usesLineTime {
		fields = slices.Concat(offered, fields)
		offered = nil
	}
	if len(fields) == 0 {
		for _, f := range offered {
			s.Offer("derive", fmt.Sprintf("{%s: '%s'}", f.Name, strings.ReplaceAll(f.Expression, "'", "''")))
		}
		return
	}
	s.In("derive", func() {
		for _, f := range offered {
			s.Offer(f.Name, f.YAML())
		}
		for _, f := range fields {
			s.Set(f.Name, f.YAML())
		}
	})
}
