package windows

import (
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/symptoms"
)

// This file distributes the rows of a pane to the states of their groups. Every group of a run has a
// place, and rows are sorted by counting.

// group is the values that records are grouped by.
type group struct {
	id            groupID
	cachedName    *groupName // made with the first result
	place         int32      // its place in the last run that had it
	skipNameCache bool       // its name is not kept
	watchVerdict  symptoms.Mark
}

// groupName is what the results of a group say about it.
type groupName struct {
	values []stream.GroupValue
	key    string
}

// is reports whether two groups are equal. They may have been made at different times.
func (g *group) is(o *group) bool { return g == o || g.id == o.id }

// name gives the group's values and the key of its results.
func (g *group) name() ([]stream.GroupValue, string) {
	if g.cachedName == nil {
		values := g.id.values()
		g.cachedName = &groupName{values, string(stream.GroupKey(values))}
	}
	return g.cachedName.values, g.cachedName.key
}

// nameBuffer is the memory for the names of groups that do not keep theirs. The next page uses it again.
type nameBuffer struct {
	values []stream.GroupValue
	ids    []byte
	key    []byte
}

// of is like g.name. The values are valid until reset is called.
func (n *nameBuffer) of(g *group) ([]stream.GroupValue, string) {
	if !g.skipNameCache {
		return g.name()
	}
	value, id := len(n.values), len(n.ids)
	n.ids = append(n.ids, g.id...)
	n.values = appendValues(n.values, n.ids[id:])
	values := slices.Clip(n.values[value:])
	n.key = stream.AppendGroupKey(n.key[:0], values)
	return values, string(n.key)
}

func (n *nameBuffer) reset() { n.values, n.ids = n.values[:0], n.ids[:0] }

// grouper distributes one run of rows after another.
type grouper struct {
	index      groupIndex
	runGroups  []*group // in this run, like groups
	ranges     []groupRows
	counts     []int   // how many rows each group has
	placeOfRow []int32 // the place in groups of each row's group, or noGroup
	sortedRows []int32 // of a batch, group after group
	keyBuf     []byte  // memory for the key of a row

	refused                      []Refusal
	maxKeyLength                 int    // the largest length of a key
	tooManyReason, tooLongReason string // why rows are refused
}

// noGroup stands for the group of rows that are refused, because of one group too many or group
// values that are too long.
const noGroup = -1

// maxGroupBytes bounds the values of a group, each with its length. They are in the key of each
// of its results, and a broker refuses messages that are too large.
const maxGroupBytes = 16 << 10

func newGrouper(plan planner.Opened) grouper {
	longest, single := maxGroupBytes, plan.Keys == 1
	if single {
		longest -= lengthBytes
	}
	counted := "groups"
	if plan.Keys > len(plan.Groups) && plan.Spec.Window.Session == 0 {
		counted = "series"
	}
	return grouper{
		index:         groupIndex{seed: maphash.MakeSeed(), singleValue: single},
		maxKeyLength:  longest,
		tooManyReason: fmt.Sprintf("its window has more %s than max_groups (%d)", counted, plan.Spec.MaxGroups),
		tooLongReason: fmt.Sprintf("its group values have more than %d bytes", maxGroupBytes),
	}
}

// begin starts a run of rows. held is how many group states open windows hold.
func (d *grouper) begin(rows, held int) {
	if d.index.shouldForget(held) {
		d.index.clear()
	}
	d.runGroups, d.refused = d.runGroups[:0], d.refused[:0]
	d.ranges, d.counts, d.placeOfRow = d.ranges[:0], d.counts[:0], resize(d.placeOfRow, rows)
}

// sort puts the rows of a run that are not refused in the order of their groups. While it
// does, the end of a group is where its next row goes.
func (d *grouper) sort(rows Selection) Selection {
	at := 0
	for i, n := range d.counts {
		d.ranges[i].end = at
		at += n
	}
	d.sortedRows = resize(d.sortedRows, at)
	for k, l := range d.placeOfRow {
		if l != noGroup {
			to := &d.ranges[l].end
			d.sortedRows[*to] = int32(rows.At(k))
			*to++
		}
	}
	return Selection{list: d.sortedRows}
}

// Refusal is a row whose group is refused.
type Refusal struct {
	Row    int
	Reason string
}

// Accumulate adds rows of one pane to the states of their groups. It returns the rows whose group is
// refused, valid until the next call. Which rows they are depends on the pane's records in the order of
// their offsets alone.
func (cs *Store) Accumulate(p *Panes, b *stream.Batch, start int64, rows Selection) []Refusal {
	r := cs.programs[p.Source]
	if len(r.groups) > 0 {
		return cs.accumulateGroups(p, r, b, start, rows)
	}
	pn := p.findOrAdd(cs, start, b.Offsets[rows.At(0)])
	c := pn.ungrouped()
	if c == nil {
		c = cs.newState(p, r, pn, nil)
	}
	cs.foldIntoState(c, r, b, rows)
	return nil
}

func (cs *Store) accumulateGroups(p *Panes, r *program, b *stream.Batch, start int64, rows Selection) []Refusal {
	d := &cs.grouper
	d.begin(rows.Length(), cs.Held)
	for k := range d.placeOfRow {
		i := rows.At(k)
		at, reason := cs.placeOf(p, r, start, b.Offsets[i], r.groupKey(&d.keyBuf, i))
		d.placeOfRow[k] = at
		if at != noGroup {
			d.counts[at]++
			continue
		}
		d.refused = append(d.refused, Refusal{i, reason})
	}
	if len(d.ranges) > 0 {
		cs.fold(d.ranges, r, b, d.sort(rows))
	}
	return d.refused
}

// placeOf finds the place of the key's group in groups. It gives noGroup and the reason if the
// record at offset cannot be in a group.
func (cs *Store) placeOf(p *Panes, r *program, start, offset int64, key []byte) (int32, string) {
	d := &cs.grouper
	if len(key) > d.maxKeyLength {
		return noGroup, d.tooLongReason
	}
	g := d.index.groupOf(key)
	if d.hasPlace(g) {
		return g.place, ""
	}
	c := cs.findOrAddState(p, r, start, offset, g)
	if c == nil {
		return noGroup, d.tooManyReason
	}
	d.givePlace(g)
	d.ranges, d.counts = append(d.ranges, groupRows{state: c}), append(d.counts, 0)
	return g.place, ""
}

// hasPlace reports whether a group has a place in this run.
func (d *grouper) hasPlace(g *group) bool {
	return int(g.place) < len(d.runGroups) && d.runGroups[g.place] == g
}

// givePlace gives a group the next place.
func (d *grouper) givePlace(g *group) {
	g.place, d.runGroups = int32(len(d.runGroups)), append(d.runGroups, g)
}

// findOrAddState gives the state of a group. It makes a new one if max_groups allows that, else it
// gives nil.
func (cs *Store) findOrAddState(p *Panes, r *program, start, offset int64, g *group) *groupState {
	pn := p.find(start)
	if pn != nil {
		if c := pn.stateOf(g); c != nil {
			return c
		}
	}
	switch {
	case pn != nil && len(pn.states) >= cs.plan.Spec.MaxGroups:
		return nil
	case pn == nil:
		pn = p.findOrAdd(cs, start, offset)
	}
	return cs.newState(p, r, pn, g)
}

// newState makes a state in a pane, for a group or for all records.
func (cs *Store) newState(p *Panes, r *program, pn *pane, g *group) *groupState {
	c := cs.getState(r.width)
	pn.add(c, g)
	p.Held++
	return c
}
