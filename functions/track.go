package functions

import "slices"

// This file has the accumulator of the functions that follow a series through event time. It keeps samples rather than
// a running result, because a sample that belongs between two others may arrive later, or in another partition.

// Track is the accumulator of the kinds [Counter], [Gauge] and [Held]. It collects the samples of one series, and may
// drop those that cannot affect a result. To compute a result, copy the samples with [Sequence.AppendTrack], sort them,
// and pass them to a [Total].
type Track interface {
	Accumulator
	Keeper
	// SetMaxGap sets how far apart, in nanoseconds, two samples may be without being separated by a gap. Call it before
	// adding samples. The setting survives Reset.
	SetMaxGap(ns int64)
	// Points returns the samples that the track has kept. They are not necessarily sorted, but those with equal times
	// are in the order in which they were added. The slice is valid until the track changes.
	Points() []Point
	// Kept returns the size of the kept samples as a number of 8-byte values, two for each sample. It returns 0 for up
	// to 64 samples, which every track may keep without counting towards max_samples.
	Kept() int64
}

// SetMaxRate sets the max_rate of a track of the kind [Counter], which is the most that the counter can grow per
// second. Call it before adding samples, so that the track keeps those that exceed the rate. The setting survives
// Reset.
func SetMaxRate(t Track, perSecond float64) { t.(*track).maxRate = perSecond }

// FreeSamples is how many samples a track collects before it first tries to drop some. Up to that
// number, they do not count in Kept.
const FreeSamples = 64

// track keeps the samples of one series in one pane and partition. A track of the kind Held keeps all of them. The
// other kinds drop samples whenever their number reaches limit (see thin.go).
type track struct {
	kind   Kind
	maxGap int64
	limit  int
	counterLimits
	kept    Sequence
	thinned stretch
	needed  *[]bool // scratch memory for thin, shared by the tracks that were allocated together
}

func makeTracks(kind Kind) func(n int) []Accumulator {
	return func(n int) []Accumulator {
		all, needed := slab[track](n), new([]bool)
		for _, a := range all {
			a.(*track).kind, a.(*track).needed = kind, needed
		}
		return all
	}
}

func (t *track) Add(times []int64, values []float64) {
	for len(values) > 0 {
		n := len(values)
		if t.kind != Held {
			n = min(n, max(t.limit-len(t.kept.Points), 1))
		}
		added := t.extend(n)
		for i := range added {
			added[i] = Point{times[i], values[i]}
		}
		if len(t.kept.Marks) > 0 {
			t.kept.padMarks()
		}
		if times, values = times[n:], values[n:]; t.kind != Held && len(t.kept.Points) >= t.limit {
			t.thin()
		}
	}
}

// AddRows takes the samples of a counter with their marks. Y is the condition.
func (t *track) AddRows(rows *Rows) {
	for i, at := range rows.Times {
		if t.kept.Append(Point{at, rows.X[i]}, rows.Mark(i)); t.kind != Held && len(t.kept.Points) >= t.limit {
			t.thin()
		}
	}
}

// AddStarted adds samples of a counter together with their start times (see Mark.Start), if a is a track of the kind
// [Counter]. It reports whether that is the case. If it returns false, nothing was added, and the caller should use
// a.Add.
func AddStarted(a Accumulator, times []int64, values, starts []float64) bool {
	t, ok := a.(*track)
	if ok = ok && t.kind == Counter; ok {
		t.AddRows(&Rows{Times: times, X: values, Starts: starts})
	}
	return ok
}

// extend adds n points with any content, and returns them. A track that has more than a handful gets room
// for FreeSamples at once, which is all that most ever need.
func (t *track) extend(n int) []Point {
	at := len(t.kept.Points)
	if at+n > max(cap(t.kept.Points), FreeSamples/8) {
		t.kept.Points = slices.Grow(t.kept.Points, max(n, FreeSamples-at))
	}
	t.kept.Points = slices.Grow(t.kept.Points, n)[:at+n]
	return t.kept.Points[at:]
}

func (t *track) Merge(other Accumulator) { t.kept.AppendTrack(other) }

func (t *track) Reset() {
	t.kept.Reset()
	t.thinned = stretch{}
	t.limit = FreeSamples
}

// Room returns the capacity beyond the FreeSamples samples that every track may have, as a number of 8-byte values.
func (t *track) Room() int { return 2 * max(cap(t.kept.Points)-FreeSamples, 0) }

func (t *track) Free() {
	t.kept = Sequence{}
	t.Reset()
}

func (t *track) SetMaxGap(ns int64) { t.maxGap = ns }

func (t *track) Points() []Point { return t.kept.Points }

func (t *track) Kept() int64 {
	if len(t.kept.Points) <= FreeSamples {
		return 0
	}
	return 2 * int64(len(t.kept.Points))
}
