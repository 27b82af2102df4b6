package functions

import "math"

// This file adds up the series of a group in one window. steps.go has the rule of counters.

// Total computes a function of counters or gauges for one group in one window. Set Kind, Start, End and MaxGap, add
// each series of the group with [Total.Add] or [Total.Follow], and read the result with Function.OfTotal.
type Total struct {
	// Kind is the Kind of the function: Counter, Gauge or Held.
	Kind Kind
	// Start and End are the bounds of the window, in nanoseconds since the epoch. MaxGap is how long, in nanoseconds, a
	// sample remains valid. A series whose last sample is at least that long before Start is ignored.
	Start, End, MaxGap int64

	// DifferenceGap is how far apart, in nanoseconds, two samples of a Counter or Gauge may be for their difference to
	// count. If it is less than MaxGap, MaxGap applies.
	DifferenceGap int64
	// MaxRate is the most that a counter can grow per second, or 0 if that is not known, or AnyDrop.
	MaxRate float64
	// Modulus is the value at which a counter wraps around to 0, or 0 if that is not known.
	Modulus float64

	// Resets is an output: it counts how often a counter's value dropped. Drops are not counted if MaxRate is set, or
	// if a new start time announces the restart.
	Resets int64
	// LastStep is an output: it says how the step to the last sample of the last counter was counted.
	LastStep StepKind
	// LastFall is an output: it says by how much the last series has fallen if it is a counter that should only grow, and
	// is otherwise 0. For a counter without new samples, it describes the step whose rate the counter keeps.
	LastFall float64

	// known is set once a series has a sample in the window, or an earlier sample that lasts into it.
	known bool
	// sum is the total over all series. For counters and gauges, it adds up the differences between samples. Otherwise
	// it adds up each value multiplied by the nanoseconds for which the value held.
	sum     extended
	held    pair // for how many ns values have held, over all series
	rated   bool // at least one series has added a rate to rates
	rates   extended
	partial bool // FollowPart is running
}

// Series holds what [Total.Follow] needs to know about one time series in one window.
type Series struct {
	// Sequence has the samples, sorted by time.
	Sequence
	// Continues is set if the first point is the last sample before the window.
	Continues bool
	// State is the state of a counter at that sample. It is used only if Continues is set, and may be zero.
	State CounterState
	// Since is set if the series is known to have no samples before these. If it is nil, the first sample of a counter
	// is always just a baseline.
	Since *Since
}

// Since says from when on the caller has seen the samples of all series. A counter that begins after that time is
// really new, so its first sample can count as growth from 0, rather than only as a baseline. Both times are in
// nanoseconds since the epoch.
type Since struct {
	// Starts applies to counters that report their start time (Mark.Start). Such a counter counts from 0 if it started
	// at this time or later.
	Starts int64
	// Zero implements "baseline: zero". A counter counts from 0 if its first sample is at this time or later, unless it
	// would have had to exceed Total.MaxRate. math.MaxInt64 turns this rule off.
	Zero int64
}

// extended is a sum that is kept twice: exactly, as a pair, and as a plain float64. The latter is the fallback for
// infinities and overflows, which a pair cannot represent.
type extended struct {
	exact pair
	rough float64
}

func (e *extended) add(other extended) {
	e.exact, e.rough = e.exact.plus(other.exact), e.rough+other.rough
}

func (e *extended) addDifference(from, to float64) {
	if from != to {
		d, rest := twoDiff(to, from)
		e.add(extended{pair{d, rest}, d})
	}
}

func (e extended) perSecond(ns int64) extended {
	return extended{e.exact.times(pair{1e9, 0}).by(pairOf(ns)), e.rough / (float64(ns) / 1e9)}
}

func (e extended) value(known bool) (float64, bool) {
	switch {
	case !known:
		return none()
	case math.IsNaN(e.exact.hi) || math.IsInf(e.exact.hi, 0):
		return some(e.rough)
	}
	return e.exact.hi + 0, true // never -0
}

// Reset discards the series that were added and sets Resets to 0, so that t can be used for another group. The other
// exported fields are kept.
func (t *Total) Reset() {
	t.Resets, t.known, t.sum, t.held, t.rated, t.rates = 0, false, extended{}, pair{}, false, extended{}
}

// Add adds one series, whose points must be sorted by time. The first point may be the last sample before the window,
// and the others must be inside it. Add is a simpler form of [Total.Follow], without marks and without the state of a
// counter.
func (t *Total) Add(points []Point) {
	t.Follow(&Series{Sequence: Sequence{Points: points}, Continues: len(points) > 0 && points[0].Time < t.Start}, -1)
}

// Follow adds one series, whose points must be sorted by time. For a counter, it returns the state after the point with
// the index at, which the caller keeps together with that point for the next window. It returns the zero state for the
// other kinds, for a series that is ignored, and if at is -1.
func (t *Total) Follow(s *Series, at int) CounterState {
	t.LastFall = 0
	if len(s.Points) == 0 {
		return CounterState{}
	}
	last := s.Points[len(s.Points)-1].Time
	if last < t.Start && apart(last, t.Start) >= uint64(t.MaxGap) {
		return CounterState{}
	}
	switch t.known = true; t.Kind {
	case Counter:
		return t.addCounter(s, at)
	case Gauge:
		t.addGauge(s.Points)
	default:
		t.addHeld(s.Points)
	}
	return CounterState{}
}

// FollowPart is like [Total.Follow] for a series that has further samples in the window, which count for another group.
// The rate of a counter is then its growth divided by the length of the window, so that the rates of the groups add up.
func (t *Total) FollowPart(s *Series, at int) CounterState {
	t.partial = true
	state := t.Follow(s, at)
	t.partial = false
	return state
}

func (t *Total) limits() counterLimits { return counterLimits{t.MaxRate, t.Modulus} }

// isGap reports whether two sample times are so far apart that the change between the samples is not counted.
func (t *Total) isGap(from, to int64) bool {
	return apart(from, to) > uint64(max(t.MaxGap, t.DifferenceGap))
}

// addGauge adds the change of a gauge. Each run of samples without a gap is added as one difference, its last value
// minus its first, so the result is the same whichever samples in between a track has dropped.
func (t *Total) addGauge(points []Point) {
	from, before := points[0].Value, points[0]
	for _, p := range points[1:] {
		if t.isGap(before.Time, p.Time) {
			t.sum.addDifference(from, before.Value)
			from = p.Value
		}
		before = p
	}
	t.sum.addDifference(from, before.Value)
}

func (t *Total) addHeld(points []Point) {
	for i, p := range points {
		next, from := t.End, max(p.Time, t.Start)
		if i+1 < len(points) {
			next = points[i+1].Time
		}
		lasts, before := min(apart(p.Time, next), uint64(t.MaxGap)), apart(p.Time, from)
		if lasts > before {
			ns := pairOf(int64(lasts - before))
			t.sum.add(extended{ns.times(pair{p.Value, 0}), float64(p.Value * (ns.hi / 1e9))})
			t.held = t.held.plus(ns)
		}
	}
}

func (t *Total) change() (float64, bool) { return t.sum.value(t.known) }

// rate returns the sum of the series' rates. It has no result for a window of zero length, such as a session with a
// single record.
func (t *Total) rate() (float64, bool) { return t.rates.value(t.rated && t.End > t.Start) }

func (t *Total) integral() (float64, bool) {
	return extended{t.sum.exact.over(1e9), t.sum.rough}.value(t.known)
}

func (t *Total) weightedMean() (float64, bool) {
	return extended{t.sum.exact.by(t.held), t.sum.rough / (t.held.hi / 1e9)}.value(t.known)
}
