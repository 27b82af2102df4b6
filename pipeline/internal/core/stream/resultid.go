package stream

import "math"

// ResultID says which result something is: one with the same id replaces it. Neither the end nor the
// middle of a window would do alone, since spans that overlap may share either. The fields are no more
// precise than the record of a result, so that a result and its record have the same id.
type ResultID struct {
	Sink, Key string
	Closes    int64 // ms since the epoch
	Length    int64 // of the window, µs
}

// NewResultID returns the id of a result whose window closes at a time, ns, and has a size, s.
func NewResultID(sink, key string, closes int64, size float64) ResultID {
	return ResultID{sink, key, closes / 1e6, int64(math.Round(size * 1e6))}
}

// IDOf returns the id of a result.
func IDOf(r *Result) ResultID {
	return NewResultID(r.Sink, r.Key, r.Closes(), float64(r.End-r.Start)/1e9)
}
