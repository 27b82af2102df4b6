package initspec

// This file finds records that were sent again, and decides whether source.unique is a setting or only a comment.
//
// A sample cannot show that some fields identify an event. In 500 records from 10,000 sensors, the id of the sensor
// hardly repeats, and neither does the time until the first burst. So the sample can only speak against an identity,
// and there are just two that may become a setting:
//
//   - The source and id of a CloudEvent, which its specification requires to be unique.
//   - The id of an event, together with the event time and some guards. These are fields that keep events apart if the
//     id turns out to name a sensor or an order, or if each sender counts for itself.

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// maxGuards limits the names in unique, which somebody has to read.
const maxGuards = 20

// repetition is the choice of source.unique.
type repetition struct {
	unique       []string
	eventID      *column // nil unless the identity is a safe one
	isGuaranteed bool    // by the format
	copies       map[*row]bool
}

func (p *proposal) chooseUnique() {
	if p.hasSeries() || p.envelope == debezium || p.takeCloudEventIdentity() || !p.hasFlatRows() {
		return
	}
	// The contents come first, so that the id of a request is taken only if the event has none of its own.
	if !slices.ContainsFunc(slices.Concat(p.contents(), p.columns), p.takeEventID) {
		p.suggestIdentity()
	}
}

// deduplicates reports whether unique is a setting.
func (p *proposal) deduplicates() bool { return p.eventID != nil && !p.has(noUnique) }

// contents returns the columns that a retry repeats, apart from the event time.
func (p *proposal) contents() []*column {
	return slices.DeleteFunc(slices.Clone(p.columns), func(c *column) bool { return c == p.timeColumn || c.isOfDelivery() })
}

// takeCloudEventIdentity takes the source and id of CloudEvents, unless their producer gives different data one id.
func (p *proposal) takeCloudEventIdentity() bool {
	id := p.byName["id"]
	identity := p.identityOf(mostRows, p.byName["source"], id)
	if len(identity) < 2 || p.byName["specversion"] == nil {
		return false
	}
	data := slices.DeleteFunc(p.contents(), func(c *column) bool { return !c.path.isBelow(p.readings) })
	copies, areEqual := p.copiesBy(identity, data)
	// A constant id with constant data looks like endless retries, but its time moves on.
	_, haveEqualTimes := p.copiesBy(identity, []*column{p.timeColumn})
	isConstant := !haveEqualTimes && !p.timeColumn.path.says(ofSending) && 3*len(copies) >= len(p.rows)
	if !areEqual || isConstant {
		return false
	}
	p.repetition = repetition{unique: identity.names(), eventID: id, isGuaranteed: true, copies: copies}
	return true
}

// takeEventID takes an id with the time and its guards. That costs memory, so the sample has to have retries.
func (p *proposal) takeEventID(id *column) bool {
	identity := p.identityOf(1, id)
	if len(identity) == 0 || p.timeField == "" || !id.claimsToBeEventID() {
		return false
	}
	guards := p.identityOf(1, slices.DeleteFunc(p.contents(), func(c *column) bool { return c == id })...)
	slices.SortStableFunc(guards, func(a, b marker) int { return cmp.Compare(b.values, a.values) })
	guards = guards.sourcesFirst()[:min(len(guards), maxGuards)]
	if keys := p.keys(); len(keys.cells) == len(p.rows) {
		guards = append(guards, newMarker("$key", keys))
	}
	// Each sender may count its own ids. But if one sender has two events with one id, the id names something else.
	senders := slices.DeleteFunc(slices.Clone(guards), func(m marker) bool { return !m.isSource })
	copies, areEqual := p.copiesBy(slices.Concat(identity, senders), append(p.contents(), p.timeColumn))
	// So many copies with their own request ids are more likely the requests of one session.
	requestIDs := slices.DeleteFunc(slices.Clone(p.columns), func(c *column) bool { return !c.path.says(requestIDName) })
	_, haveEqualRequests := p.copiesBy(slices.Concat(identity, senders), requestIDs)
	if !areEqual || len(copies) == 0 || !haveEqualRequests && 3*len(copies) >= len(p.rows) {
		return false
	}
	p.repetition = repetition{unique: append([]string{identity[0].name, spec.OwnTime}, guards.names()...), eventID: id, copies: copies}
	return true
}

// suggestIdentity finds the fields for a comment: the ids and sequence numbers, the source and the time.
func (p *proposal) suggestIdentity() {
	var identity split
	markers := p.markers()
	hasOwnID := slices.ContainsFunc(markers, func(m marker) bool { return m.mayIdentify && !m.isOfDelivery })
	for i, m := range markers {
		isOfSource := m.isSource && i == 0 || slices.Contains(p.series, m.name)
		if isOfSource || m.mayIdentify && (!m.isOfDelivery || !hasOwnID) {
			identity = append(identity, m)
		}
	}
	hasID := slices.ContainsFunc(identity, func(m marker) bool { return m.mayIdentify })
	if p.timeField != "" && len(identity) > 0 {
		identity = append(identity, newMarker(spec.OwnTime, p.timeColumn))
	}
	copies, areEqual := p.copiesBy(identity, p.contents())
	hasRetries := len(identity) > 0 && p.timeField != "" && len(copies) > 0
	if areEqual && (hasID || hasRetries) {
		p.repetition = repetition{unique: identity.names(), copies: copies}
	}
}

// identityOf returns those of some columns that unique can read, and that at least a share of the rows have. A row that
// lacks one is never found to be a duplicate. An array is represented by its first element.
func (p *proposal) identityOf(share float64, columns ...*column) (identity split) {
	for _, c := range columns {
		if c == nil || !p.takes(c, stream.Key) || p.objects[c.path.name()] != nil {
			continue
		}
		name, ok := p.referenceToFirst(c)
		m := newMarker(name, c)
		if ok && float64(len(m.of)) >= share*float64(len(p.rows)) {
			identity = append(identity, m)
		}
	}
	return identity
}

// copiesBy returns the rows that have the identity of an earlier one. areEqual is false if such a row differs from the
// earlier one in one of the columns, among which nil is ignored.
func (p *proposal) copiesBy(identity split, columns []*column) (copies map[*row]bool, areEqual bool) {
	contents := map[*row][]byte{}
	for i, c := range columns {
		if c == nil {
			continue
		}
		for _, v := range c.cells {
			contents[v.row] = fmt.Appendf(contents[v.row], "%d=%s\x00", i, v.text)
		}
	}
	copies = map[*row]bool{}
	originals := map[string]*row{}
	for i := range p.rows {
		r := &p.rows[i]
		if slices.ContainsFunc(identity, func(m marker) bool { return m.of[r] == "" }) {
			continue
		}
		switch original := originals[identity.of(r)]; {
		case original == nil:
			originals[identity.of(r)] = r
		case slices.Equal(contents[original], contents[r]):
			copies[r] = true
		default:
			return nil, false
		}
	}
	return copies, true
}

func (p *proposal) writeUnique(s *specwriter.Spec) {
	if len(p.unique) == 0 {
		return
	}
	duplicates := words.Count(len(p.copies), "duplicate")
	switch {
	case p.deduplicates() && p.isGuaranteed:
		s.Comment("CloudEvents with the same source and id are counted once.")
		s.SetList("unique", p.unique)
	case p.deduplicates():
		s.Comment("The sample has %s. Rows that are equal in all of these fields are counted once. If no two events "+
			"share their %s, that field alone is enough.", duplicates, p.unique[0])
		s.SetList("unique", p.unique)
	default:
		if len(p.copies) > 0 {
			s.Comment("The sample seems to have %s.", duplicates)
		}
		s.Comment("A record that is sent twice is counted twice. Uncomment this line to prevent that, but only if two " +
			"different events never have the same values in these fields.")
		s.OfferList("unique", p.unique)
	}
}
