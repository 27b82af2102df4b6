package unique

// This file remembers stragglers, which are the rows that are already more than Within behind when they arrive.
//
// With a Within of 1 hour, a row of 01:00 is a straggler in a partition that has reached 10:00. If it has offset 200 and
// Reach is 100,000, it is remembered until the partition has passed both 11:00 and offset 100,200. It is dropped earlier
// if 100,000 further stragglers come before that.

// straggler is a remembered row, of 48 bytes.
type straggler struct {
	entry
	offset   int64
	previous int64 // the number of the previous row in the same bucket, or 0
}

// stragglers is a queue of rows in offset order, with a hash index. Rows are numbered from 1 as they are added. A
// number up to dropped ends the chain of a bucket, so dropping a row needs no change to the index.
type stragglers struct {
	rows    []straggler
	dropped int64   // how many rows have left the queue
	buckets []int64 // the number of the last row in each bucket, or 0; the length is a power of two
}

// bucket returns the bucket for the rows of an identity in a period of the length Within. The period is part of the key
// so that an identity which comes all the time does not make one long chain.
func (s *stragglers) bucket(id ID, period uint64) *int64 {
	return &s.buckets[(id[1]+period)&uint64(len(s.buckets)-1)]
}

// has reports whether there is a row with an identity that is at most within away from a time.
func (s *stragglers) has(id ID, at, within int64) bool {
	if len(s.rows) == 0 {
		return false
	}
	own := period(at, within)
	for _, p := range [...]uint64{own, own - 1, own + 1} {
		for number := *s.bucket(id, p); number > s.dropped; {
			row := &s.rows[number-s.dropped-1]
			if row.id == id && distance(row.at, at) <= uint64(within) {
				return true
			}
			number = row.previous
		}
	}
	return false
}

// add appends a row. Equal rows that follow each other in a record take one place, because all rows of a record may
// share its identity.
func (s *stragglers) add(e entry, offset, within int64) {
	last := len(s.rows) - 1
	if last >= 0 && s.rows[last].entry == e && s.rows[last].offset == offset {
		return
	}
	if len(s.rows) == len(s.buckets) {
		s.buckets = make([]int64, max(2*len(s.buckets), leastSlots))
		for i := range s.rows {
			s.link(i, within)
		}
	}
	s.rows = append(s.rows, straggler{entry: e, offset: offset})
	s.link(len(s.rows)-1, within)
}

// link makes rows[i] the last row of its bucket.
func (s *stragglers) link(i int, within int64) {
	row := &s.rows[i]
	last := s.bucket(row.id, period(row.at, within))
	row.previous = *last
	*last = s.dropped + int64(i) + 1
}

// dropForgotten drops the rows before an offset that are remembered since a time before oldest.
func (s *stragglers) dropForgotten(offset, oldest int64) {
	for len(s.rows) > 0 && s.rows[0].offset < offset && s.rows[0].since < oldest {
		s.dropOldest()
	}
}

func (s *stragglers) dropOldest() {
	s.rows = s.rows[1:]
	s.dropped++
	if len(s.rows) == 0 {
		*s = stragglers{} // This frees the memory.
	}
}
