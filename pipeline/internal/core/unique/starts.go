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
	latest int64 // no row before it is remembered with a later time
}

// starts has marks of some blocks. An earlier start than the best one only costs reading, so old marks are
// thinned out: a month needs hardly more of them than a minute.
type starts struct {
	exact   int64 // rows before the first mark may matter to verdicts before this offset
	marks   []mark
	thinned int // how many marks were left the last time
}

// slack is how many times the age of a mark is larger than its distance from the next, at least.
const slack = 16

func (s *starts) add(m mark) {
	if s.marks = append(s.marks, m); len(s.marks) < 2*s.thinned+slack {
		return
	}
	kept := s.marks[:1]
	for i := 1; i < len(s.marks)-1; i++ {
		if next := s.marks[i+1].Offset; slack*(next-kept[len(kept)-1].Offset) > m.Offset-next {
			kept = append(kept, s.marks[i])
		}
	}
	s.marks = append(kept, m)
	s.thinned = len(s.marks)
}

// find returns the last mark before which all rows are forgotten at an offset.
func (s *starts) find(offset int64, r Rules) (Start, bool) {
	n := sort.Search(len(s.marks), func(i int) bool { return s.marks[i].Offset > offset })
	if n == 0 || offset < s.exact {
		return Start{}, false
	}
	oldest := r.Before(s.marks[n-1].Time)
	forgotten := sort.Search(n, func(i int) bool { return s.marks[i].latest >= oldest })
	return s.marks[max(forgotten-1, 0)].Start, true
}
