package initspec

// This file finds records that were sent again, and decides whether source.unique is a setting or only a comment.
//
// A sample cannot show that some fields identify an event. In 500 records from 10,000 sensors, the id of the sensor
// hardly repeats, and neither does the time until the first burst. So the sample can only speak against an identity,
// and there are just two that may become a setting:
//
//   - The source and id of a CloudEvent, which its specification requires to be unique.
//   - The id of an event, together with the event time and all other fields. If the id turns out to name a sensor, or
//     each sender counts for itself, a row is still dropped only if it equals an earlier one in every field.

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// maxIdentity limits the names in unique, which somebody has to read.
const maxIdentity = 20

var (
	eventIDName = regexp.MustCompile(`^((event|message|msg) ?(id|uuid|guid)|idempotency ?key)$`)
	bareIDName  = regexp.MustCompile(`^(id|uuid|guid)$`)
	uuid        = regexp.MustCompile(`^[[:xdigit:]]{8}(-?[[:xdigit:]]{4}){3}-?[[:xdigit:]]{12}$`)

	shortLivedName = regexp.MustCompile(`(^| )(request|req|trace|span|correlation|idempotency) ?(id|uuid|guid|key)$`)
	// These may also name a kind of event, or something that lasts.
	maybeShortLivedName = regexp.MustCompile(`(^| )(event|message|msg|record|transaction|txn|tx|order|payment|receipt) ?(id|uuid|guid)$`)
)

// isShortLived reports whether a column names something that has only a few events, and so is no group or series. The
// values alone cannot tell, because a sample of a large fleet also has each device only once.
func (c *column) isShortLived() bool {
	return c.path.says(shortLivedName) || c.path.says(maybeShortLivedName) && c.isMostlyDistinct()
}

func (c *column) isMostlyDistinct() bool { return 3*c.distinct() > 2*len(c.cells) }

// claimsToBeEventID reports whether a column has the name of an event's id. A bare "id" also has to hold UUIDs.
func (c *column) claimsToBeEventID() bool {
	isOther := func(v cell) bool { return !uuid.MatchString(v.text) }
	return c.path.says(eventIDName) || c.path.says(bareIDName) && !slices.ContainsFunc(c.cells, isOther)
}

// repetition is the choice of source.unique.
type repetition struct {
	unique       []string
	eventID      *column // nil unless the identity is a safe one
	isGuaranteed bool    // by the format
	copies       map[*row]bool
}

func (p *proposal) chooseUnique() {
	if p.hasSeries() || p.envelope == debezium {
		return
	}
	if p.takeCloudEventIdentity() || !p.hasFlatRows() {
		return
	}
	if !slices.ContainsFunc(p.columns, p.takeWholeRowIdentity) {
		p.suggestIdentity()
	}
}

// deduplicates reports whether unique is a setting. It costs memory, so the sample has to show that it is needed.
func (p *proposal) deduplicates() bool {
	return p.eventID != nil && len(p.copies) > 0 && !p.has(noUnique)
}

// takeCloudEventIdentity takes the source and id of CloudEvents, unless their producer gives different data one id.
func (p *proposal) takeCloudEventIdentity() bool {
	id := p.byName["id"]
	identity, ok := p.identityOf(p.byName["source"], id)
	if !ok || p.byName["specversion"] == nil {
		return false
	}
	data := slices.DeleteFunc(slices.Clone(p.columns), func(c *column) bool { return !c.path.isBelow(p.readings) })
	copies, areEqual := p.copiesBy(identity, data)
	// A constant id with constant data looks like endless retries, but its time moves on.
	_, haveEqualTimes := p.copiesBy(identity, []*column{p.timeColumn})
	if !areEqual || !haveEqualTimes && !id.isMostlyDistinct() {
		return false
	}
	p.repetition = repetition{unique: identity.names(), eventID: id, isGuaranteed: true, copies: copies}
	return true
}

// takeWholeRowIdentity takes an id together with the time and all other fields, if unique can compare them all.
func (p *proposal) takeWholeRowIdentity(id *column) bool {
	if p.timeField == "" || len(id.cells) < len(p.rows) || !id.claimsToBeEventID() {
		return false
	}
	compared := []*column{id}
	for _, c := range p.columns {
		changesInRetries := c.role == moment && c.path.says(ofTransport)
		isOverhead := p.isOverhead(c.path[c.path.shared(p.within):])
		if c != id && c != p.timeColumn && len(c.cells) > 0 && !changesInRetries && !isOverhead {
			compared = append(compared, c)
		}
	}
	identity, ok := p.identityOf(compared...)
	if !ok || len(identity) > maxIdentity {
		return false
	}
	if keys := p.keys(); len(keys.cells) == len(p.rows) {
		identity = append(identity, newMarker("$key", keys))
	}
	// Each sender may count its own ids. But if one sender has two events with one id, the id names something else.
	senders := slices.DeleteFunc(slices.Clone(identity[1:]), func(m marker) bool { return !m.isSource })
	copies, areEqual := p.copiesBy(append(senders, identity[0]), append(compared, p.timeColumn))
	if !areEqual {
		return false
	}
	p.repetition = repetition{unique: slices.Insert(identity.names(), 1, spec.OwnTime), eventID: id, copies: copies}
	return true
}

// suggestIdentity finds the fields for a comment: the ids and sequence numbers, the source and the time.
func (p *proposal) suggestIdentity() {
	var identity split
	for i, m := range p.markers() {
		isOfSource := m.isSource && i == 0 || slices.Contains(p.series, m.name)
		if isOfSource || m.mayIdentify {
			identity = append(identity, m)
		}
	}
	hasID := slices.ContainsFunc(identity, func(m marker) bool { return m.mayIdentify })
	if p.timeField != "" && len(identity) > 0 {
		identity = append(identity, newMarker(spec.OwnTime, p.timeColumn))
	}
	values := slices.DeleteFunc(slices.Clone(p.columns), func(c *column) bool { return c.role == moment })
	copies, areEqual := p.copiesBy(identity, values)
	hasRetries := len(identity) > 0 && p.timeField != "" && len(copies) > 0
	if areEqual && (hasID || hasRetries) {
		p.repetition = repetition{unique: identity.names(), copies: copies}
	}
}

// identityOf returns some columns as unique names them. ok is false if unique cannot read one of them, or if many rows
// lack one, because those rows would never be found to be duplicates.
func (p *proposal) identityOf(columns ...*column) (identity split, ok bool) {
	for _, c := range columns {
		if c == nil {
			return nil, false
		}
		name, ok := p.reference(c)
		if !ok || p.coverage(c) < mostRows || !p.takes(c, stream.Key) || p.objects[c.path.name()] != nil {
			return nil, false
		}
		identity = append(identity, newMarker(name, c))
	}
	return identity, true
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
		s.Comment("The sample has %s. CloudEvents with the same source and id are counted once.", duplicates)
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
