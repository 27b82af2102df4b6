package initspec

// This file divides rows into series, and says how each number moves in them: a counter only grows, and
// a setting stays as it is. Neither has a mean that is of use.

import (
	"math"
	"regexp"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// How much of a sample has to show a behaviour.
const (
	leastSteps      = 20 // from a value to the next one of its series
	leastNamedRises = 8  // if the name is that of a counter
	risesPerDrop    = 15 // counters restart, and have glitches
)

// meterWords suggest a counter even if it does not move. The word "total" does not, since it can also mean a capacity.
const meterWords = `[km]? ?wh|energy|counter|cnt|cumulative|odometer|mileage|pulses|uptime`

var (
	meterName    = regexp.MustCompile(`(^| )(` + meterWords + `)( |$)`)
	counterName  = regexp.MustCompile(`(^| )(total|` + meterWords + `)( |$)`)
	sequenceName = regexp.MustCompile(`(^| )(seq|seqno|seqnum|sequence)( |$)`)
	gaugeName    = regexp.MustCompile(`temp|level|pressure|humid|volt|power|speed|price|amount|cost|percent|batt|(^| )(soc|x|y|z)( |$)`)
	placeName    = regexp.MustCompile(`itude|(^| )(lat|lon|lng|alt)( |$)`)
)

// movement is the choice of series, and what it shows.
type movement struct {
	series []string // names of the spec
	steps  map[*column]steps
}

// steps counts how a number goes from one row of a series to the next.
type steps struct {
	rises, drops, stays int
	least, most         float64
}

func (s steps) neverChanges() bool { return s.stays >= leastSteps && s.rises+s.drops == 0 }

// marker is a field or the key, whose values may tell series or records apart.
type marker struct {
	name     string
	of       map[*row]string
	values   int
	isSource bool // it has the name of a device or the like, and its values repeat

	isShortLived bool // it names something with few events, such as a request
	mayIdentify  bool // it may be the id or the sequence number of an event
	isOfDelivery bool // a retry may change it
}

func newMarker(name string, c *column) marker {
	m := marker{name: name, of: map[*row]string{}, values: c.distinct()}
	for _, v := range slices.Backward(c.cells) { // Of an array, the first element stays.
		m.of[v.row] = v.text
	}
	m.isShortLived = c.isShortLived()
	m.isOfDelivery = c.isOfDelivery()
	m.mayIdentify = m.isShortLived || c.path.says(sequenceName) || c.path.says(bareIDName) && c.isMostlyDistinct()
	m.isSource = !m.isShortLived && (c.path.says(sourceName) || name == "$key") && 2*m.values <= len(c.cells)
	return m
}

// markers returns the labels that all but a few rows have: sources first, and the key after the fields.
func (p *proposal) markers() (all split) {
	for _, c := range p.columns {
		if name, ok := p.reference(c); ok && c.role == label && p.coverage(c) >= mostRows && p.takes(c, stream.Key) && !c.path.says(versionName) {
			all = append(all, newMarker(name, c))
		}
	}
	if keys := p.keys(); len(keys.cells) == len(p.rows) && keys.distinct() > 1 {
		all = append(all, newMarker("$key", keys))
	}
	return all.sourcesFirst()
}

// split is some markers that tell rows apart together.
type split []marker

func (s split) of(r *row) (key string) {
	for _, m := range s {
		key += m.of[r] + "\x00"
	}
	return key
}

func (s split) sourcesFirst() split {
	sources := slices.DeleteFunc(slices.Clone(s), func(m marker) bool { return !m.isSource })
	others := slices.DeleteFunc(slices.Clone(s), func(m marker) bool { return m.isSource })
	return slices.Concat(sources, others)
}

func (s split) names() (names []string) {
	for _, m := range s {
		names = append(names, m.name)
	}
	return names
}

// splits returns the ways to divide rows into series, the most likely first.
func (p *proposal) splits() (all []split) {
	markers := slices.DeleteFunc(p.markers(), func(m marker) bool { return m.values == len(m.of) || m.isShortLived })
	markers = markers[:min(len(markers), maxCandidates)]
	sources := 0
	for _, m := range markers {
		if all = append(all, split{m}); m.isSource {
			sources++
		}
	}
	all = slices.Insert(all, sources, nil)
	for i, m := range markers {
		for _, other := range markers[i+1:] {
			all = append(all, split{m, other})
		}
	}
	return all
}

// hasFlatRows reports whether each row has at most one value of each field, and so is one sample.
func (p *proposal) hasFlatRows() bool { return p.within.name() == p.within.String() }

// chooseSeries takes the split in which most numbers only grow. Where the format or the envelope has
// groups, these are the series.
func (p *proposal) chooseSeries() {
	switch {
	case !p.hasFlatRows() || p.format == spec.FormatOTLP: // its one value is now a counter, now a gauge
	case p.hasSeries() || len(p.groupBy) > 0:
		p.steps = p.stepsIn(p.tags())
	default:
		most := -1
		for _, s := range p.splits() {
			if found := (movement{s.names(), p.stepsIn(s)}); found.counters() > most {
				p.movement, most = found, found.counters()
			}
		}
	}
}

// tags returns all strings of the rows, which is how line protocol and Telegraf name a series.
func (p *proposal) tags() (all split) {
	for _, c := range p.columns {
		if c.role == label && c.numbers == 0 {
			all = append(all, newMarker("", c))
		}
	}
	return all
}

func (p *proposal) stepsIn(s split) map[*column]steps {
	series, found := map[*row]string{}, map[*column]steps{}
	for i := range p.rows {
		series[&p.rows[i]] = s.of(&p.rows[i])
	}
	for _, c := range p.columns {
		if c.role == measure && c.length == 0 && c.path.isBelow(p.readings) && len(found) < maxFields {
			found[c] = stepsOf(p.inOrder(c), series)
		}
	}
	return found
}

// inOrder returns the numbers of a column by their event time.
func (p *proposal) inOrder(c *column) []cell {
	cells := slices.DeleteFunc(slices.Clone(c.cells), func(v cell) bool { return math.IsNaN(v.number) })
	slices.SortStableFunc(cells, func(a, b cell) int { return p.timeOf(a.row).Compare(p.timeOf(b.row)) })
	return cells
}

func (p *proposal) timeOf(r *row) time.Time {
	if at, ok := p.times[r]; ok {
		return at
	}
	return r.of.Timestamp
}

func stepsOf(cells []cell, series map[*row]string) steps {
	s, last := steps{least: math.Inf(1), most: math.Inf(-1)}, map[string]float64{}
	for _, v := range cells {
		switch before, ok := last[series[v.row]]; {
		case !ok:
		case v.number > before:
			s.rises++
		case v.number < before:
			s.drops++
		default:
			s.stays++
		}
		last[series[v.row]], s.least, s.most = v.number, min(s.least, v.number), max(s.most, v.number)
	}
	return s
}

func (m movement) counters() (n int) {
	for c := range m.steps {
		if m.isCounter(c) {
			n++
		}
	}
	return n
}

// isCounter takes the name into account, since a temperature can rise throughout a sample.
func (m movement) isCounter(c *column) bool {
	s := m.steps[c]
	switch {
	case s.least < 0 || s.drops*risesPerDrop > s.rises:
		return false
	case c.path.says(counterName):
		return s.rises >= leastNamedRises
	}
	return s.rises >= leastSteps && !c.path.says(gaugeName) && !c.path.says(placeName)
}

// isConstant spares what is 0, such as solar power at night, and counters and gauges that rest.
func (m movement) isConstant(c *column) bool {
	s := m.steps[c]
	return s.neverChanges() && (s.least != 0 || s.most != 0) && !c.path.says(counterName) && !c.path.says(gaugeName)
}

// onlyConstants reports whether nothing would be left to aggregate without them.
func (m movement) onlyConstants() bool {
	for c := range m.steps {
		if !m.isConstant(c) {
			return false
		}
	}
	return true
}

// mayBeCounter reports whether a number has the name of a counter, and the sample does not contradict it.
// Without series it cannot: of a large fleet, it has each device only once.
func (m movement) mayBeCounter(c *column) bool {
	s := m.steps[c]
	if s.neverChanges() {
		return c.path.says(meterName)
	}
	return c.path.says(counterName) && (len(m.series) == 0 || s.drops*risesPerDrop <= s.rises)
}
