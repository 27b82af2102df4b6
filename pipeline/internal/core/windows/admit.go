package windows

// This file says beforehand which rows Accumulate would refuse, for records whose rows count together
// or not at all. Rows are those of the batch evaluated last.

// Groups is how many groups the pane that starts at start has.
func (p *Panes) Groups(start int64) int {
	if pn := p.find(start); pn != nil {
		return len(pn.states)
	}
	return 0
}

// TooLong returns the reason if the group values of a row are too long, else "".
func (cs *Store) TooLong(source, row int) (reason string) {
	if d, r := &cs.grouper, cs.programs[source]; r.keyBound(row) > d.maxKeyLength && len(r.groupKey(&d.keyBuf, row)) > d.maxKeyLength {
		return d.tooLongReason
	}
	return ""
}

// keyBound is at least the length of a row's key, and is found without building that.
func (r *program) keyBound(row int) (n int) {
	const number = 9 // a type and 8 bytes
	for i := range r.groups {
		g := &r.groups[i]
		if n += lengthBytes + number + len(g.constant); g.keys != nil {
			n += len(g.keys[row])
		}
	}
	return n
}

// Overflow returns the first of the rows of one pane whose group max_groups would refuse, and the
// reason. That is "" if there is room for all.
func (cs *Store) Overflow(p *Panes, start int64, rows []int32) (row int32, reason string) {
	pn := p.find(start)
	return cs.overflow(p, p.Groups(start), rows, func(g *group) bool { return pn != nil && pn.stateOf(g) != nil })
}

func (cs *Store) overflow(p *Panes, groups int, rows []int32, has func(*group) bool) (row int32, reason string) {
	d, r := &cs.grouper, cs.programs[p.Source]
	d.begin(0, cs.Held)
	for _, row := range rows {
		g := d.index.groupOf(r.groupKey(&d.keyBuf, int(row)))
		if d.hasPlace(g) || has(g) {
			continue
		}
		d.givePlace(g)
		if groups++; groups > cs.plan.Spec.MaxGroups {
			return row, d.tooManyReason
		}
	}
	return 0, ""
}
