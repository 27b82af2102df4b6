package initspec

// This file finds records that were sent again, and the names that identify them.

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/aggrun/aggrun/spec"
)

var (
	eventIDName = regexp.MustCompile(`(^| )(request|req|trace|span|correlation|idempotency) ?(id|uuid|guid|key)$`)
	// These may also name a kind of event, or something that has many events.
	maybeEventIDName = regexp.MustCompile(`(^| )(event|message|msg|record|transaction|txn|tx|order|payment|receipt) ?(id|uuid|guid)$`)
)

// isEventID reports whether a column names single events. The values alone cannot tell, because a sample of a large
// fleet also has each device only once.
func (c *column) isEventID() bool {
	return c.path.says(eventIDName) || c.path.says(maybeEventIDName) && 3*c.distinct() > 2*len(c.cells)
}

// repetition is the choice of source.unique.
type repetition struct {
	unique  []string
	repeats int // rows
}

// chooseUnique takes the first identity that rows share only if they are the same in all else. A wrong
// one would drop records, so none is taken if a third of them repeat: a coarse clock looks like that.
func (p *proposal) chooseUnique() {
	if !p.hasFlatRows() || p.hasSeries() || p.envelope == debezium || p.has(noUnique) {
		return
	}
	contents := p.contents()
	for _, identity := range p.identities() {
		if n, exact := p.repeatsOf(identity, contents); exact && n > 0 && 3*n < len(p.rows) {
			p.repetition = repetition{identity.names(), n}
			return
		}
	}
}

// identities returns what may identify a record: its time or an id, with its source if it has one. The id of an
// event comes first, because two events of one source can have the same time.
func (p *proposal) identities() (all []split) {
	markers := p.markers()
	var instants, sources split
	for _, m := range markers {
		if m.isSource && len(sources) == 0 || slices.Contains(p.series, m.name) || slices.Contains(p.groupBy, m.name) {
			sources = append(sources, m)
		} else if 3*m.values > 2*len(m.of) || m.isSequence {
			instants = append(instants, m)
		}
	}
	for _, m := range instants {
		switch {
		case m.isEventID && m.isNumber: // Each source may count for itself.
			all = append(all, append(slices.Clone(sources), m))
		case m.isEventID:
			all = append(all, split{m})
		}
	}
	if p.timeField != "" {
		at := marker{name: spec.OwnTime, of: map[*row]string{}}
		for r, t := range p.times {
			at.of[r] = fmt.Sprint(t.UnixNano())
		}
		instants = slices.Insert(instants, 0, at)
	}
	for _, m := range instants {
		all = append(all, append(slices.Clone(sources), m))
	}
	return all
}

// contents returns the values of each row. Other times than the event's may differ when it is sent again,
// and so may its envelope.
func (p *proposal) contents() map[*row]string {
	all := map[*row]string{}
	for i, c := range p.columns {
		if c.role != moment && c.path.isBelow(p.readings) {
			for _, v := range c.cells {
				all[v.row] += fmt.Sprint(i, "=", v.text, "\x00")
			}
		}
	}
	for r, at := range p.times {
		all[r] += fmt.Sprint(at.UnixNano())
	}
	return all
}

// repeatsOf counts the rows that have the identity of an earlier one. exact is false if such a row differs from it.
func (p *proposal) repeatsOf(identity split, contents map[*row]string) (n int, exact bool) {
	first := map[string]string{}
	for i := range p.rows {
		r := &p.rows[i]
		if slices.ContainsFunc(identity, func(m marker) bool { return m.of[r] == "" }) {
			continue
		}
		switch content, known := first[identity.of(r)]; {
		case !known:
			first[identity.of(r)] = contents[r]
		case content != contents[r]:
			return 0, false
		default:
			n++
		}
	}
	return n, true
}
