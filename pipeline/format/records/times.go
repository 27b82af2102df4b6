package records

import (
	"fmt"
	"sort"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file compares event times with the timestamps of their records. If a field holds event time,
// the timestamp never makes a record bad. It only shows what a broker cannot find by time, and what
// deserves a warning.

const (
	day = int64(24 * time.Hour)
	// decades is how far an event time may lie before its timestamp without a warning, ns.
	decades = 20 * 365 * day
	// recent is the year 2010, ns. If a later event time is decades before its timestamp, the timestamp is wrong.
	recent = 14610 * day
)

// stampOf returns the timestamp of a record in ns, or None if it has no usable one.
func stampOf(r *kgo.Record) int64 {
	if ns := r.Timestamp.UnixNano(); ns >= 0 && ns%1e6 == 0 && ns <= furthest*1e6 {
		return ns
	}
	return stream.None
}

// IsDatedByWindow reports whether a record is a result of aggrun, whose timestamp is the middle of its window. Such a
// timestamp says nothing about time zones: the end of a day is always 12 hours ahead of it.
func IsDatedByWindow(r *kgo.Record) bool { return headerOf(r, HeaderWindowEnd) != nil }

// compareTimes lists the rows of the batch that lead their timestamps, and warns of doubtful times.
func (d *Decoder) compareTimes() {
	rs := &d.rows
	b := rs.batch
	if rs.time == nil {
		if len(b.Times) > 0 && b.Times[0] < stream.Seventies {
			d.warnOfTime(0, b.Times[0])
		}
		return
	}
	d.watchShift()
	// Finding out whether where leaves a row out means evaluating it a second time, so a busy topic is only sampled.
	looks := d.ancientLooks[rs.topic.name]
	mayWarn := rs.err == nil && rs.topic.health.ancient.isDue(rs.now) && looks.allows(rs.now)
	place := 0
	var passes []float64
	for row, offset := range b.Offsets {
		for rs.from[place].Offset < offset {
			place++
		}
		at, stamp := b.Times[row], stampOf(rs.from[place])
		if stream.Leads(at, stamp) {
			b.Leading = append(b.Leading, row)
		}
		isAncient := at < recent && (at < stream.Seventies || stamp > at+decades)
		if !isAncient || !mayWarn {
			continue
		}
		if passes == nil {
			passes = rs.passes()
			looks.spend(rs.now, time.Duration(len(passes))*rowCost, mostSavedRows*rowCost)
			d.ancientLooks[rs.topic.name] = looks
		}
		if passes == nil || passes[row] == 1 { // A row that where leaves out is in no window.
			d.warnOfTime(row, stamp)
			mayWarn = false
		}
	}
}

// watchShift reports event times that seem to be in another time zone. The first and
// the last row of each batch are enough to tell.
func (d *Decoder) watchShift() {
	rs, b := &d.rows, d.rows.batch
	if len(b.Offsets) == 0 || rs.ownTime {
		return
	}
	topic := b.Partition.Topic
	if d.shifts[topic] == nil {
		d.shifts[topic] = &stream.Shift{}
	}
	shift := d.shifts[topic]
	for _, row := range [...]int{0, len(b.Offsets) - 1} {
		place := sort.Search(len(rs.from), func(i int) bool { return rs.from[i].Offset >= b.Offsets[row] })
		if record := rs.from[place]; !IsDatedByWindow(record) {
			shift.Add(b.Times[row], stampOf(record))
		}
	}
	if shift.Lasts() && rs.topic.health.shifted.passes(rs.now, repeatEvery) {
		plan := d.serde.plan
		f := finding.Problem(finding.TimesShifted, "In topic %s, %s", topic, words.Stop(plan.DescribeShift(rs.deriver.source, shift)))
		d.serde.Problems.Observe(f.At(plan.Spec, rs.deriver.source.Spec.Path+".time").On(topic))
	}
}

// warnOfTime reports a row whose event time is decades in the past. stamp is the timestamp of its record.
func (d *Decoder) warnOfTime(row int, stamp int64) {
	rs := &d.rows
	if !rs.topic.health.ancient.passes(rs.now, repeatEvery) {
		return
	}
	b := rs.batch
	at := time.Unix(0, b.Times[row]).UTC().Format(time.RFC3339Nano)
	action, isMistake := d.timeAdvice(b.Times[row], stamp)
	f := finding.Problem(finding.TimesAncient, "The record at offset %d in partition %d of topic %s has the event time %s, "+
		"which is decades in the past. This time is used to choose its window.", b.Offsets[row], b.Partition.ID, rs.topic.name, at).
		Do("%s", action).On(rs.topic.name).
		With("topic", rs.topic.name, "partition", b.Partition.ID, "offset", b.Offsets[row], "event_time", at)
	f = d.serde.atSource(rs.topic.source, f)
	if isMistake {
		d.serde.Problems.Observe(f)
	} else {
		d.serde.Problems.Mention(f)
	}
}

// timeAdvice says what to do about an event time that is decades in the past. isMistake is false if the records may
// well be historical data, which must not keep an alert firing.
func (d *Decoder) timeAdvice(at, stamp int64) (action string, isMistake bool) {
	field := d.rows.time
	if field == nil {
		return "Check that the producer's clock is set, and that it does not write seconds where Kafka expects milliseconds. " +
			"If a field holds the time, name that field in source.time.", true
	}
	if guess, formula := stream.OtherEpoch(at, stamp, field.Field); guess != "" && field.Unit == spec.Seconds {
		p := &d.serde.plan.Spec
		convert := p.Advise(stream.TimeFrom(p.Sources[d.rows.topic.source].Path, formula)...)
		return fmt.Sprintf("Field %s. To convert it, write %s.", guess, convert), true
	}
	action = fmt.Sprintf("No action is needed if the records really are that old. A number in field %s is read as %s since 1970. "+
		"If it is an uptime or a placeholder, name another field in source.time, or remove that setting to use the "+
		"record's timestamp.", field.Field, field.Unit)
	source := d.rows.deriver.source.Spec
	// Spans have no $time. In line protocol and OTLP, it is in another unit, and missing if a row has no time of its own.
	hasTimeInSeconds := source.Path != "window.from" && !source.Format.HasOwn(spec.OwnTime)
	if !stream.IsUnset(at) || !hasTimeInSeconds {
		return action, stream.IsUnset(at)
	}
	condition, caveat := `$time >= epoch("1980-01-01")`, ""
	if source.Where != "" {
		condition = "(" + strings.TrimSpace(source.Where) + ") && " + condition
		caveat = " If your where now leaves out records that have no time, they would become bad records, so in that " +
			"case test the field instead of $time."
	}
	where := d.serde.plan.Spec.Advise(advice.Set(source.Path+".where", condition))
	return fmt.Sprintf("%s To leave out only the old records, write %s.%s", action, where, caveat), true
}
