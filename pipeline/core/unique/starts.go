package unique

import "sort"

// This file finds where a deduplicator can be rebuilt from.

// Start is an offset, and the deduplicator's time before the record there.
type Start struct {
	Offset int64
	Time   int64 // ns; None if it is not known
}

// mark is the beginning of a block. All its fields ascend from one mark to the next.
type mark struct {
	Start
	latest        int64 // no row before it is remembered since a later time
	stragglersEnd int64 // the offset from which no straggler before it is within Reach
}

// starts has marks of some blocks. An earlier start than the best one only costs reading, so old marks are
// thinned out: a month needs hardly more of them than a minute.
type starts struct {
	exact   int64 // rows before the first mark may matter to verdicts before this offset
	marks   []mark
	thinned int // how many marks were left the last time
}

// slack limits the extra reading that thinning causes. A mark is dropped only if the distance between its neighbours is
// at most 1/slack of their age, both measured in offsets.
const slack = 16

// add appends a mark, and thins out the older ones whenever their number has about doubled. The first and the last mark
// are always kept.
func (s *starts) add(m mark) {
	s.marks = append(s.marks, m)
	if len(s.marks) < 2*s.thinned+slack {
		return
	}
	kept := s.marks[:1]
	for i := 1; i < len(s.marks)-1; i++ {
		next := s.marks[i+1].Offset
		distanceIfDropped := next - kept[len(kept)-1].Offset
		age := m.Offset - next
		if slack*distanceIfDropped > age {
			kept = append(kept, s.marks[i])
		}
	}
	s.marks = append(kept, m)
	s.thinned = len(s.marks)
}

// find returns where to start reading in order to get the right verdicts from offset on. That is the last mark whose
// earlier rows have all been forgotten by that offset. It returns false if the marks do not reach back far enough.
func (s *starts) find(offset int64, r Rules) (Start, bool) {
	n := sort.Search(len(s.marks), func(i int) bool { return s.marks[i].Offset > offset })
	if n == 0 || offset < s.exact {
		return Start{}, false
	}
	oldest := r.Before(s.marks[n-1].Time)
	forgotten := sort.Search(n, func(i int) bool { return s.marks[i].latest >= oldest || s.marks[i].stragglersEnd > offset })
	return s.marks[max(forgotten-1, 0)].Start, true
}
