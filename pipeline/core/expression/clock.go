package expression

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// This file has the functions that read a clock or a calendar. The zone is always a constant argument:
// where it is not written, Parser adds it. So it is part of the text and the digest of a tree.

const (
	nsPerMinute = int64(60e9)
	nsPerHour   = 60 * nsPerMinute
	nsPerDay    = 24 * nsPerHour
)

// ofClock returns a function of a time and a zone. show gets what the clock there shows, in ns since the epoch.
func ofClock(name, doc string, show func(local int64) int64) scalar {
	return scalar{name: name, doc: doc, args: []argument{{"t", Number}, {"zone", Text}}, optional: true, gives: Number, shows: show}
}

// cycle returns how much of a period has passed since its last multiple.
func cycle(t, period int64) int64 { return (t%period + period) % period }

func hourOf(local int64) int64 { return cycle(local, nsPerDay) / nsPerHour }

func minuteOf(local int64) int64 { return cycle(local, nsPerHour) / nsPerMinute }

// weekdayOf counts from Monday. The epoch was on a Thursday.
func weekdayOf(local int64) int64 { return cycle(local+3*nsPerDay, 7*nsPerDay)/nsPerDay + 1 }

func dayOf(local int64) int64 {
	_, day := timestring.Date(local)
	return day
}

func monthOf(local int64) int64 {
	month, _ := timestring.Date(local)
	return month
}

// withZone gives a call its zone.
func (b *builder) withZone(n *node) *node {
	if len(n.args) == 1 && b.Zone == "" {
		return n
	}
	if len(n.args) == 1 {
		n.args = append(n.args, b.add(opText, n.at))
		n.args[1].text = b.Zone
	}
	name := n.args[1]
	if name.op != opText {
		return b.fail(name.start, `%s takes a constant time zone, as in %[1]s($time, "Europe/Berlin")`, n.fn.name)
	}
	if b.ClockOf == nil {
		return b.fail(name.start, "time zones are not available, because Parser.ClockOf is not set")
	}
	clock, err := b.ClockOf(name.text)
	if err != nil {
		return b.fail(name.start, "%v", err)
	}
	n.zone = timestring.NewZone(clock)
	return n
}

// clock lowers a call. A number that is no time in seconds, such as one in milliseconds, gives no value.
func (l *lowering) clock(n *node) *term {
	return apply(of1(func(seconds float64) float64 {
		if !(math.Abs(seconds) <= timestring.Furthest/1e9) {
			return nan
		}
		return float64(n.fn.shows(n.zone.Local(int64(math.Floor(seconds)) * 1e9)))
	}), l.instant(n.args[0]))
}

// instant returns the seconds of a time. A name by itself has a Read of its own.
func (l *lowering) instant(n *node) *term {
	if !l.exact {
		return l.value(n)
	}
	l.times = append(l.times, l.find(n.id))
	if n.op != opRead || l.tree.names[n.name].call >= 0 {
		return l.lower(n, Seconds)
	}
	from := l.source(n, Seconds)
	from.clock = true
	return l.readOf(from)
}

// mayBeTime reports whether a name that is read as a number can hold a time in a string, since it does in another
// place: b > a ? b - a : 0. So can what is compared with the argument of hour or its like: a < b and hour(a) > 8.
func (l *lowering) mayBeTime(name int) bool {
	class := l.find(l.tree.nodes + name)
	return l.reads[source{name: name, typ: Seconds}] != nil || !l.classes[class].known && slices.Contains(l.times, class)
}
