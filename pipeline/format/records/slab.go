package records

// slab hands out columns from one piece of memory, which is used again after a reset.
type slab[T any] struct {
	taken []T // Its capacity is the whole piece.
	total int // how many values were taken since the last reset, also from pieces that were too small
}

// reset takes back all columns. If they did not fit into one piece, the next ones will.
func (s *slab[T]) reset() {
	if s.total > cap(s.taken) {
		s.taken = make([]T, 0, s.total+s.total/8)
	}
	s.taken = s.taken[:0]
	s.total = 0
}

// take returns n values with any content. If they do not fit, it begins a new piece, and earlier columns keep the old one.
func (s *slab[T]) take(n int) []T {
	if len(s.taken)+n > cap(s.taken) {
		s.taken = make([]T, 0, max(n, s.total))
	}
	from := len(s.taken)
	s.taken = s.taken[:from+n]
	s.total += n
	return s.taken[from : from+n : from+n]
}

// moved returns a longer column that begins with the values of another.
func (s *slab[T]) moved(column []T, length int) []T {
	longer := s.take(length)
	copy(longer, column)
	return longer
}

// appendColumns adds columns of a length until there are count of them. Their first rows get the value none.
func (s *slab[T]) appendColumns(columns [][]T, count, length, rows int, none T) [][]T {
	// The values of one row would compete for the same lines of the cache if they were a large power of two apart.
	stride := length
	if length%64 == 0 {
		stride += 8
	}
	for all := s.take(max(count-len(columns), 0) * stride); len(all) > 0; all = all[stride:] {
		fill(all[:rows], none)
		columns = append(columns, all[:length:length])
	}
	return columns
}
