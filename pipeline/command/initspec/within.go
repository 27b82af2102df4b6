package initspec

// This file finds where the fields are: in an envelope, or in the elements of an array.

import (
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// envelope is a known way to wrap fields.
type envelope struct {
	title      string
	marks      []string // the keys by which it is recognized
	inner      string   // where the fields are
	series     []string // what tells unrelated series apart, as group_by has it
	isOptional bool     // a valid event may lack inner
}

var envelopes = []envelope{
	{title: "Kafka Connect", marks: []string{"schema"}, inner: "payload"},
	{title: debezium, marks: []string{"op"}, inner: "after"},
	{title: "CloudEvents", marks: []string{"specversion"}, inner: "data", isOptional: true},
	{title: "The Things Stack", marks: []string{"end_device_ids"}, inner: "uplink_message.decoded_payload", isOptional: true},
	{title: "Telegraf", marks: []string{"name", "tags"}, inner: "fields", series: []string{"name", "tags.*"}},
}

// wrapperName matches the keys of objects that only hold the fields.
var wrapperName = regexp.MustCompile(`^(payload|data|body|message|event|record|object|fields|values?|metrics|measurements?|readings?|telemetry)$`)

// chooseWithin finds the readings. A record that has nothing at within is not counted, so within leads only as far as
// the format guarantees, or as is needed to reach into arrays and strings. Fields are named by the rest of their path.
func (p *proposal) chooseWithin() {
	guaranteed := 0 // steps
	for !p.hasSeries() {
		next, isGuaranteed := p.knownEnvelope()
		if isGuaranteed && !p.has(noWithin) {
			guaranteed = len(next)
		}
		if next == nil {
			next = p.wrapper()
		}
		if next == nil {
			break
		}
		p.within = next
	}
	p.readings = p.within
	for n := len(p.within); n > guaranteed && !p.within[n-1:].needsWithin(); n-- {
		p.within = p.within[:n-1]
	}
}

// below returns the name of a place in the object at within.
func (p *proposal) below(keys string) string {
	return strings.TrimPrefix(p.within.name()+"."+keys, ".")
}

// knownEnvelope returns where the fields are, if a known envelope is at within.
func (p *proposal) knownEnvelope() (fields path, isGuaranteed bool) {
	lacks := func(key string) bool { return p.byName[p.below(key)] == nil && p.objects[p.below(key)] == nil }
	for _, e := range envelopes {
		if inner := p.objects[p.below(e.inner)]; inner != nil && !slices.ContainsFunc(e.marks, lacks) {
			p.envelope = e.title
			for _, name := range e.series {
				p.groupBy = append(p.groupBy, stream.Outer+strings.TrimPrefix(p.within.String()+"."+name, "."))
			}
			return inner.path, !e.isOptional
		}
	}
	return nil, false
}

// wrapper returns the member of the object at within that holds the readings, or nil if that object does.
func (p *proposal) wrapper() path {
	type content struct {
		measures, hidden int // hidden: only within reaches them
		timed            bool
	}
	in, total, best := map[step]content{}, 0, step{}
	for _, c := range p.columns {
		if !c.path.isBelow(p.within) {
			continue
		}
		if c.role == measure {
			total++
		}
		around := c.path[len(p.within) : len(c.path)-1]
		if len(around) == 0 || around[0].arrays > 1 || !around[:1].nameable() || strings.Contains(around[0].key, ".") {
			continue
		}
		has := in[around[0]]
		has.timed = has.timed || c.role == moment && around.needsWithin()
		if c.role == measure {
			has.measures++
			if around.needsWithin() {
				has.hidden++
			}
		}
		if in[around[0]] = has; has.hidden > in[best].hidden || has.hidden == in[best].hidden && has.measures > in[best].measures {
			best = around[0]
		}
	}
	has, next := in[best], append(slices.Clip(p.within), best)
	switch {
	case has.hidden > 0 && (has.timed || 2*has.hidden >= total):
		return next
	case has.measures > 0 && has.measures == total && next.says(wrapperName) && p.count(next) == p.count(p.within):
		return next
	}
	return nil
}

// count returns the number of objects at a place.
func (p *proposal) count(at path) int {
	if o := p.objects[at.name()]; o != nil {
		return o.count
	}
	return 0
}

// reference returns the name of a single value in a spec. ok is false if a row has none or several.
func (p *proposal) reference(c *column) (name string, ok bool) {
	n := c.path.shared(p.within)
	rest := c.path[n:]
	if len(rest) == 0 || rest.needsWithin() || !rest.nameable() || p.has(plainNames) && !rest.plain() || p.isOverhead(rest) {
		return "", false
	}
	if n == len(p.within) {
		return rest.String(), true
	}
	return stream.Outer + c.path.String(), true
}

// referenceToFirst is like reference, but also names the first element of an array of single values.
func (p *proposal) referenceToFirst(c *column) (name string, ok bool) {
	last := len(c.path) - 1
	array := slices.Clone(c.path)
	array[last].arrays = 0
	name, ok = p.reference(&column{path: array})
	return name + strings.Repeat("[0]", c.path[last].arrays), ok
}

// isOverhead reports whether a path beside within leads to what an envelope repeats.
func (p *proposal) isOverhead(beside path) bool {
	return p.envelope != "" && len(beside) > 1 && slices.Contains([]string{"schema", "before", "transaction"}, beside[0].key)
}

// coverage returns the share of the rows that have a value in a column that reference names.
func (p *proposal) coverage(c *column) float64 {
	return float64(len(c.cells)) / float64(max(p.count(c.path[:c.path.shared(p.within)]), 1))
}
