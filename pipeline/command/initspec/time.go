package initspec

// This file recognizes times, and chooses the event time.

import (
	"math"
	"regexp"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/command/initspec/loglines"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/spec"
)

// timing is what a column holds of times.
type timing struct {
	isTime bool
	unit   spec.TimeUnit // "": the values say it themselves
	stamps []stamp       // of the cells that are plausible times
}

// stamp is the time of a row.
type stamp struct {
	partition int32
	at        time.Time
}

// eventTime is the choice of the event time.
type eventTime struct {
	timeField  string  // "": the record's timestamp
	timeColumn *column // nil if no field is used
	timeUnit   spec.TimeUnit
	stamps     []stamp
	times      map[*row]time.Time // in timeField
	otherTimes []string

	derivedTime loglines.Time // how timeField is derived from timeColumn; zero if that is read directly
}

var (
	timeName    = regexp.MustCompile(`(^| )(t|ts|at|on|when|utc|tai|epoch|unix|millis|created|updated|modified|seen)( |$)|time|stamp|date`)
	onlyTime    = regexp.MustCompile(`^(time|timestamp|ts|date|datetime)$`)
	ofEvent     = regexp.MustCompile(`^(t|ts|time|timestamp|datetime)( (s|ms|us|ns|utc))?$|event|measur|observ|sampl|record|occur|read`)
	ofTransport = regexp.MustCompile(`receiv|rcv|ingest|insert|process|publish|creat|kafka|efd|sync|load`)
	ofSending   = regexp.MustCompile(`(^| )(sent|send)( |$)`)
	ofCreation  = regexp.MustCompile(`^(at|created( at)?)$`)
	ofFuture    = regexp.MustCompile(`expir|due|next|until|deadline|birth|boot|install`)
)

// units are in the order of their size. Plausible times are so close together that only one unit fits.
var units = []struct {
	name spec.TimeUnit
	ns   float64
}{{"s", 1e9}, {"ms", 1e6}, {"us", 1e3}, {"ns", 1}}

// The range of plausible times, in ns: from 1990 to 2100.
const earliest, latest = 631152000e9, 4102444800e9

// time reads a cell as a plausible time.
func (v cell) time() (at time.Time, unit spec.TimeUnit, ok bool) {
	if math.IsNaN(v.number) {
		ns, err := format.TimeOfText([]byte(v.text))
		return time.Unix(0, ns), "", err == nil
	}
	if ns, ok := timestring.Digits(int64(v.number)); ok && ns >= earliest && ns < latest {
		return time.Unix(0, ns), "", true
	}
	for _, u := range units {
		if ns := v.number * u.ns; ns >= earliest && ns < latest {
			return time.Unix(0, int64(ns)), u.name, true
		}
	}
	return at, "", false
}

// isLocalTime reports whether a cell is a time without an offset, such as "2026-10-24 22:00:04" or 20261024220004.
func (v cell) isLocalTime() bool {
	if !math.IsNaN(v.number) {
		_, unit, ok := v.time()
		return ok && unit == "" // A number with a unit is a Unix time.
	}
	_, isLocal, err := timestring.ParseLocal([]byte(v.text))
	return err == nil && isLocal
}

// readTimes reads a column as times. Large counters can look like them, so numbers also need the name
// or the type of a time, or have to be near the timestamps of their records.
func (c *column) readTimes(s *Sample) (t timing) {
	by, near := map[spec.TimeUnit][]stamp{}, 0
	for _, v := range c.cells {
		at, unit, ok := v.time()
		if !ok {
			continue
		}
		if by[unit] = append(by[unit], stamp{v.row.of.Partition, at}); len(by[unit]) > len(by[t.unit]) {
			t.unit = unit
		}
		if v.row.of.Timestamp.Sub(at).Abs() < 24*time.Hour {
			near++
		}
	}
	t.stamps = by[t.unit]
	typed := slices.ContainsFunc(s.schemas, func(schema *format.Schema) bool { return schema.AreTimes([]string{c.path.join("[0]")}) })
	if typed {
		t.unit = ""
	}
	mostly := func(n int) bool { return 2*n > len(c.cells) }
	t.isTime = typed || c.path.says(onlyTime) || mostly(len(t.stamps)) && (mostly(c.words) || mostly(near) || c.path.says(timeName))
	return t
}

// Limits of an event time.
const (
	mostRows    = 0.95            // have to have one, since the others are bad records
	maxAhead    = 5 * time.Minute // the default of max_future
	maxDisorder = time.Hour       // with more, it is no time of the event, such as a date of birth
)

func (p *proposal) chooseTime() {
	for _, r := range p.rows {
		p.stamps = append(p.stamps, stamp{r.of.Partition, r.of.Timestamp})
	}
	if p.hasSeries() {
		if c := p.byName[spec.OwnTime]; c != nil && len(c.stamps) > 0 {
			p.takeTime(spec.OwnTime, c)
		}
		return
	}
	var best *column
	for _, c := range p.columns {
		name, ok := p.reference(c)
		if !ok || c.role != moment {
			continue
		}
		p.otherTimes = append(p.otherTimes, name)
		if p.suitsAsTime(c) && (best == nil || p.timeScore(c) > p.timeScore(best)) {
			best = c
		}
	}
	if best == nil {
		return
	}
	name, _ := p.reference(best)
	p.takeTime(name, best)
	p.otherTimes = slices.DeleteFunc(p.otherTimes, func(name string) bool { return name == p.timeField })
}

func (p *proposal) takeTime(name string, c *column) {
	p.timeColumn = c
	p.timeField, p.timeUnit, p.stamps, p.times = name, c.unit, c.stamps, c.timesByRow()
}

func (c *column) timesByRow() map[*row]time.Time {
	times := map[*row]time.Time{}
	for _, v := range c.cells {
		if at, _, ok := v.time(); ok {
			times[v.row] = at
		}
	}
	return times
}

func (p *proposal) suitsAsTime(c *column) bool {
	differs := func(s stamp) bool { return !s.at.Equal(c.stamps[0].at) && s.at.Unix()%86400 != 0 }
	moves := len(c.stamps) < 10 || slices.ContainsFunc(c.stamps, differs)
	isPlausible := moves && p.usableShare(c) >= mostRows && disorder(c.stamps) <= maxDisorder && !c.path.says(ofFuture)
	return isPlausible && !p.has(kafkaTime) && p.takes(c, stream.Time)
}

// usableShare returns the share of the rows that would not be bad records with a column as their event time.
func (p *proposal) usableShare(c *column) float64 {
	usable := 0
	for _, s := range c.stamps {
		if s.at.Sub(p.taken) < maxAhead {
			usable++
		}
	}
	return p.coverage(c) * float64(usable) / float64(max(len(c.cells), 1))
}

// timeScore prefers the time of the measurement to those of its transport, and that of a row to that of
// its envelope.
func (p *proposal) timeScore(c *column) int {
	score := 4 * c.path.shared(p.readings)
	switch {
	case c.path.says(ofSending) && p.hasOwnTimeBeside(c): // A retry has a new one.
		return math.MinInt
	case c.path.says(ofTransport):
		score -= 2
	case c.path.says(ofEvent):
		score++
	}
	return score
}

// hasOwnTimeBeside reports whether events have a time besides that of their sending. It has to be named so or be close
// to it, unlike the start of the conversation to which a message belongs.
func (p *proposal) hasOwnTimeBeside(sent *column) bool {
	sentAt := sent.timesByRow()
	return slices.ContainsFunc(p.columns, func(c *column) bool {
		if c == sent || c.role != moment || !p.suitsAsTime(c) {
			return false
		}
		near := 0
		for r, at := range c.timesByRow() {
			if at.Sub(sentAt[r]).Abs() < 2*time.Minute {
				near++
			}
		}
		isOfSameObject := c.path.says(ofCreation) && len(c.path) <= len(sent.path)
		return c.path.says(ofEvent) || isOfSameObject || 2*near > len(sentAt)
	})
}

// disorder returns how far most rows are behind the newest one before them in their partition, at most.
func disorder(stamps []stamp) time.Duration {
	behind := lags(stamps)
	return behind[int(mostRows*float64(len(behind)))]
}

// lags returns 0, and how far each row is behind the newest one before it in its partition, in ascending order.
func lags(stamps []stamp) []time.Duration {
	newest := localrun.Newest{}
	behind := []time.Duration{0}
	for _, s := range stamps {
		behind = append(behind, newest.Lag(stream.Partition{ID: s.partition}, s.at))
	}
	slices.Sort(behind)
	return behind
}
