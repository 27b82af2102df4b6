package initspec

// This file decides whether the time that loglines has found becomes the event time, and explains the consequences.

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/internal/logformat"
	"github.com/aggrun/aggrun/pipeline/command/initspec/loglines"
	"github.com/aggrun/aggrun/spec"
)

// chooseLineTime prefers the time in a line to that of its shipper, which may have read the line much later.
func (p *proposal) chooseLineTime() {
	if p.format == spec.FormatText {
		for _, r := range p.rows {
			p.stamps = append(p.stamps, stamp{r.of.Partition, r.of.Timestamp})
		}
	} else {
		p.chooseTime()
	}
	if !p.lineTime.IsSure() || p.has(kafkaTime) || p.shipperKnowsBetter() {
		return
	}
	p.usesLineTime = true
	p.takeReading(logformat.Time, p.lineTime.Readings[0])
}

// shipperKnowsBetter reports whether a shipper's time, which may be late, is still better than one that may be in
// another zone, or that would make dead letters. It is not if the shipper is catching up, because hours would then count
// as seconds.
func (p *proposal) shipperKnowsBetter() bool {
	own := p.lineTime.Readings[0]
	isCatchingUp := spanOf(own.Times) > 2*spanOf(slices.Collect(maps.Values(p.times)))+10*time.Minute
	return p.timeField != "" && !isCatchingUp && (p.lineTime.IsLocal || own.Timed() < len(p.rows))
}

// spanOf returns the distance between the first and the last of some times, among which zero is ignored.
func spanOf(times []time.Time) time.Duration {
	times = slices.DeleteFunc(slices.Clone(times), time.Time.IsZero)
	if len(times) == 0 {
		return 0
	}
	return slices.MaxFunc(times, time.Time.Compare).Sub(slices.MinFunc(times, time.Time.Compare))
}

// takeReading makes a derived field the event time.
func (p *proposal) takeReading(name string, r loglines.Reading) {
	p.eventTime = eventTime{timeField: name, times: map[*row]time.Time{}}
	for i, at := range r.Times {
		if !at.IsZero() && at.Sub(p.taken) < maxAhead {
			p.stamps = append(p.stamps, stamp{p.rows[i].of.Partition, at})
			p.times[&p.rows[i]] = at
		}
	}
}

// deriveTime looks for a time in JSON that only an expression can read, because of its layout or its name, as with
// MongoDB's t.$date.
func (p *proposal) deriveTime() {
	const name = "event_at"
	if p.timeField != "" || p.format != spec.FormatJSON || len(p.within) > 0 || p.has(kafkaTime) || p.byName[name] != nil {
		return
	}
	for _, c := range p.columns {
		wasConsidered := len(c.stamps) > 0 && c.path.nameable()
		if wasConsidered || c.words < len(p.rows) || c.path.needsWithin() || !c.path.says(onlyTime) {
			continue
		}
		found := p.logIn(c, c.path.expression(nil)).FindTime()
		if found.IsSure() && found.Readings[0].Timed() == len(p.rows) {
			p.derive = append(p.derive, [2]string{name, found.Readings[0].Expression})
			p.takeReading(name, found.Readings[0])
			p.timeColumn = c
			p.derivedTime = found
			return
		}
	}
}

// timeFields returns a derived field for each reading of the time, unless the format has that field already.
func (p *proposal) timeFields() (fields []logformat.Field) {
	for _, r := range p.lineTime.Readings {
		if r.Expression != logformat.Time {
			fields = append(fields, logformat.Field{Name: logformat.Time, Expression: r.Expression})
		}
	}
	return fields
}

func (p *proposal) writeLineTime(s *specwriter.Spec) {
	switch {
	case p.usesLineTime:
		explainDerivedTime(s, logformat.Time, p.lineTime)
		s.Set("time", logformat.Time)
		p.explainUntimedLines(s)
		return
	case p.timeField != "":
		s.Comment("The shipper's time is used. It can be later than that of the line if the shipper falls behind.")
		p.writeTime(s)
	case len(p.lineTime.Readings) == 0:
		s.Comment("Event time is the record's Kafka timestamp, because the lines show no usable time.")
	default:
		s.Comment("Event time is the record's Kafka timestamp.")
	}
	if len(p.lineTime.Readings) > 0 {
		s.Comment("The time in the lines is not used, because %s. To use it, keep exactly one definition of at above, "+
			"and make the line below the only time setting.", cmp.Or(p.lineTime.Doubt, "some lines lack a time or its zone"))
		explainDerivedTime(s, logformat.Time, p.lineTime)
		s.Offer("time", logformat.Time)
	}
}

// explainDerivedTime says what is assumed about the parts that the times in a derived field lack.
func explainDerivedTime(s *specwriter.Spec, field string, t loglines.Time) {
	switch {
	case !t.IsLocal:
	case strings.HasPrefix(t.Readings[0].Expression, "epoch("):
		s.Comment("A time without an offset is read as UTC. For another zone, subtract its offset in seconds.")
	default:
		explainLocalTime(s, field)
	}
	if t.IsYearless {
		s.Comment("A time without a year gets the year that is nearest to the Kafka timestamp, which is wrong for lines " +
			"that were more than six months old when they were sent.")
	}
}

func (p *proposal) explainUntimedLines(s *specwriter.Spec) {
	s.Comment("A line without a usable time is not counted. It goes to the dead-letter topic, and its window carries a warning.")
	untimed := len(p.rows) - p.lineTime.Readings[0].Timed()
	if untimed == 0 {
		return
	}
	s.Comment("This applies to %d of the %d sampled lines. To count them, remove the time setting. If they only "+
		"continue other lines, as in a stack trace, uncomment the filter below.", untimed, len(p.rows))
	condition := "at != nil"
	if p.log.With(p.layout.Fields).With(p.timeFields()).Count("epoch(at) != nil") > 0 { // The field is a string.
		condition = "epoch(at) != nil"
	}
	s.Offer("where", condition)
}
