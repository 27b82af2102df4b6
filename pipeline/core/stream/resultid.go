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
	return ResultID{sink, key, closes / 1e6, wholeMicros(size)}
}

// ID returns the id of a result.
func (r *Result) ID() ResultID {
	return NewResultID(r.Sink, r.Key, r.Closes(), float64(r.End-r.Start)/1e9)
}

// RecordedWindow is what the record of a result says about its window.
type RecordedWindow struct {
	Time, Size float64 // the record's fields, in seconds
	ToMiddle   float64 // from Time to the middle, in seconds; it is kept apart so that each bound is rounded only once
	Closes     int64   // from its header, in ns since the epoch, but cut to whole milliseconds
}

// Bounds returns the start and the end of the window, in ns. The fields are precise only to a microsecond.
func (w RecordedWindow) Bounds() (start, end int64) {
	return wholeMicros(w.Time+(w.ToMiddle-w.Size/2)) * 1e3, wholeMicros(w.Time+(w.ToMiddle+w.Size/2)) * 1e3
}

// StoredBounds returns the bounds that exported rows and tombstones have, which must not change. They have the length
// of the ResultID, and unless the window is a session, also its end. So a span that ends at 1.0007s is moved to end at 1s.
func (w RecordedWindow) StoredBounds() (start, end int64) {
	end = w.Closes
	if w.IsSession() {
		_, end = w.Bounds()
	}
	return end - wholeMicros(w.Size)*1e3, end
}

// IsSession reports whether the window closes after it has ended, as only a session does.
func (w RecordedWindow) IsSession() bool {
	const rounding = 1e-4 // s, of the doubles
	return float64(w.Closes)/1e9 > w.Time+w.ToMiddle+w.Size/2+rounding
}

func wholeMicros(seconds float64) int64 { return int64(math.Round(seconds * 1e6)) }
