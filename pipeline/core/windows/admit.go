package windows

// This file says beforehand which rows Accumulate would refuse, without adding them. The engine needs that for a record
// with several rows, which count together or not at all.
//
// A row is refused if its group values are too long, or if its pane (a stretch of event time in one partition) has
// max_groups other groups. Rows are those of the batch that was evaluated last. The key of a row is its encoded group
// values.

// Groups returns how many groups have records in the pane that begins at the event time paneStart. The engine compares
// that with max_groups.
func (p *Panes) Groups(paneStart int64) int {
	if pn := p.find(paneStart); pn != nil {
		return pn.groupCount()
	}
	return 0
}

// TooLong returns the reason for refusing a row of a source if its group values are too long, and otherwise "".
func (s *Store) TooLong(source, row int) (reason string) {
	gr := &s.grouper
	key := s.programs[source].groupKey(&gr.keyBuf, row)
	if len(key) > gr.maxKeyLength {
		return gr.tooLongReason
	}
	return ""
}

// MayBeTooLong is false if TooLong refuses none of the rows [from, to), which is the usual case. It is much faster,
// because it builds no key. For each part of the key, it adds up the most that all kinds of value could take.
func (s *Store) MayBeTooLong(source, from, to int) bool {
	prog := s.programs[source]
	const numberBytes = 9 // a type byte and 8 bytes
	bound := 0
	// There is a part for each name in group_by and series. It has a text for each row in keys, or one constant for all
	// rows (the topic or the partition), or else a number. lengthBytes is the size of the length before each value.
	for part := range prog.groups {
		c := &prog.groups[part]
		bound += lengthBytes + numberBytes + len(c.constant)
		if c.keys != nil {
			bound += longest(c.keys[from:to])
		}
	}
	return bound > s.grouper.maxKeyLength
}

func longest(texts [][]byte) (length int) {
	for _, text := range texts {
		length = max(length, len(text))
	}
	return length
}

// Overflow checks whether the pane that begins at the event time paneStart has room for the groups of some rows. If not,
// it returns the first row whose group max_groups would refuse, and the reason. Otherwise the reason is "".
func (s *Store) Overflow(p *Panes, paneStart int64, rows []int32) (row int32, reason string) {
	pn := p.find(paneStart) // nil if the pane has no records yet
	inPane := func(g groupNumber) bool { return pn != nil && pn.counts(g) }
	return s.overflow(p, p.Groups(paneStart), rows, inPane)
}

// overflow is Overflow for a pane that has groupCount groups so far. inPane reports whether a group is one of them.
func (s *Store) overflow(p *Panes, groupCount int, rows []int32, inPane func(groupNumber) bool) (row int32, reason string) {
	gr := &s.grouper
	prog := s.programs[p.Source]
	// The grouper serves as a set here: a new group gets a place in it, so that its next row is not counted again.
	// s.Held, the number of group states in open windows, only tells it when to forget unused groups.
	// The 0 is the number of rows for which it has to remember a place. Only groups are counted here, so none needs one.
	gr.begin(0, s.Held)
	for _, row := range rows {
		key := prog.groupKey(&gr.keyBuf, int(row))
		g := gr.index.groupOf(key)
		if gr.placeOf(g) != noGroup || inPane(g) {
			continue
		}
		gr.givePlace(g)
		groupCount++
		if groupCount > s.plan.Spec.MaxGroups {
			return row, gr.tooManyReason
		}
	}
	return 0, ""
}
