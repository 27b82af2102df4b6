package simulation

import (
	"encoding/binary"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file judges records that are in time: their group, whether max_groups admits it,
// and the windows that they belong to.

// passes reports whether a record fulfils where.
func (j *judge) passes(topic string, e *entry) bool {
	where := j.s.spec.Sources[j.s.of(topic)].Where
	if readsTable(where) {
		passes := tableConditions[where](j.s.tables().join(e, j.s.when(topic, e)))
		j.s.noteIf(tableFilter, !passes)
		return passes
	}
	return where == "" || named(conditions, func(c condition) bool { return c.text == where }).passes(e)
}

// aggregate adds a record to those of its windows that are not decided.
func (j *judge) aggregate(l *shardModel, b *partitionModel, e *entry, n *engine.Counts) {
	s, o := j.s, b.done
	pane := s.pane(s.when(b.id.Topic, e))
	group := j.group(b.id, e)
	n.Aggregated++
	if pane+s.advance() <= l.closed {
		j.w.partial++
		if pane+s.advance() > l.silent {
			j.w.tardy++
		}
		if j.missed(l, b, pane) {
			j.checkLate(b, o)
			j.revised(l, b, pane, false)
			n.LatePartial++
			j.w.reached[partialRecord]++
		}
	}
	if l.idled {
		l.idled = false
		j.w.reached[woken]++
	}
	j.fill(l, b, o, pane, group)
}

// fill adds a record of a pane to those of its windows that are not decided.
func (j *judge) fill(l *shardModel, b *partitionModel, o, pane int64, group string) {
	s, e := j.s, &b.entries[o]
	j.noteCounted(e, s.when(b.id.Topic, e))
	for start := pane; start > pane-j.size() && start+j.size() > l.closed; start -= s.advance() {
		w := l.window(start)
		if first, ok := w.first[b.index]; !ok || o < first {
			w.first[b.index] = o
		}
		w.samples = append(w.samples, sample{e: e, at: s.when(b.id.Topic, e), from: b.index, source: s.of(b.id.Topic), offset: o, group: group})
	}
}

// missed reports whether one of a pane's windows was already decided, other than by being
// skipped at the start.
func (j *judge) missed(l *shardModel, b *partitionModel, pane int64) bool {
	for end := pane + j.s.advance(); end <= min(l.closed, pane+j.size()); end += j.s.advance() {
		if !l.skips(b, end) {
			return true
		}
	}
	return false
}

// limited returns what max_groups counts of a record: its group and series, or its device if series can move.
func (j *judge) limited(id stream.Partition, e *entry) string {
	return j.limitedIn(j.group(id, e), id, e)
}

// limitedIn is like limited for a record that counts in a given group.
func (j *judge) limitedIn(group string, id stream.Partition, e *entry) string {
	if j.s.seriesMove() {
		group = j.s.fixedPart(group)
	}
	return group + j.series(id, e)
}

// admit applies max_groups to a pane of a partition, in the order of offsets.
func (j *judge) admit(b *partitionModel, pane int64, group string) bool {
	if group == "" {
		return true
	}
	admitted := b.groups[pane]
	if admitted == nil {
		admitted = map[string]bool{}
		b.groups[pane] = admitted
	}
	if !admitted[group] && len(admitted) >= j.s.spec.MaxGroups {
		width := max(j.s.advance(), int64(j.s.spec.Window.Session))
		j.w.noteRejection(b.id, stream.TooManyGroups, span{pane, pane + width})
		return false
	}
	admitted[group] = true
	return true
}

// overflow judges a record whose group is one too many.
func (j *judge) overflow(b *partitionModel, o int64, letters *letterBox, n *engine.Counts) {
	j.aside(b, o, letters, n, tooManyGroups, groupSkipped, groupRefused, "has a group too many")
}

// group returns a text that identifies a record's group: its values, each after its
// length. It is "" without group_by.
func (j *judge) group(id stream.Partition, e *entry) string {
	group := ""
	for _, part := range j.s.spec.GroupBy {
		v := j.value(part, id, e)
		group += string(binary.BigEndian.AppendUint32(nil, uint32(len(v)))) + v
	}
	return group
}

// value returns one value of a record's group. "" is null.
func (j *judge) value(part string, id stream.Partition, e *entry) string {
	switch {
	case part == "$topic":
		return "t" + id.Topic
	case part == "$partition":
		return idInteger(int64(id.ID))
	case part == "$key" && e.key == "":
		return ""
	case part == "$key":
		return "t" + e.key
	case part == "g":
		return keys[e.g].id
	case part == "h":
		return keys[e.h].id
	case readsTable(part):
		return j.s.tables().groupValue(part, e, j.s.when(id.Topic, e))
	case !derives(&j.s.spec.Sources[j.s.of(id.Topic)], part):
		return "" // Only the other source derives it, and no record has a field of that name.
	}
	return named(derivations, func(d derivation) bool { return d.name == part }).id(e)
}

// split returns the values of a group.
func split(group string) (values []string) {
	for len(group) > 0 {
		n := binary.BigEndian.Uint32([]byte(group[:4]))
		values, group = append(values, group[4:4+n]), group[4+n:]
	}
	return values
}

// inJSON returns the record key of a group.
func inJSON(group string) string {
	texts := []string{}
	for _, v := range split(group) {
		texts = append(texts, valueJSON(v))
	}
	return "[" + strings.Join(texts, ",") + "]"
}

func valueJSON(v string) string {
	for _, k := range keys {
		if k.id == v {
			return k.json
		}
	}
	switch v[0] {
	case 'i':
		return strconv.FormatInt(int64(binary.BigEndian.Uint64([]byte(v[1:]))), 10)
	case 't':
		return strconv.Quote(v[1:])
	}
	panic("a group value without JSON")
}
