package serieschecks

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file puts the samples of one argument in one series in the order of time, and makes steps of them.

// Samples wait for their window to be written, as far as these limits allow.
const (
	mostWaiting  = 1 << 16 // in all tracks
	leastWaiting = 64      // in each
)

// track is one argument in one series.
type track struct {
	*argument
	series  *Series
	signs   []sign             // by argument.checks
	pending []*diagnosis       // by argument.checks: what was found, and is not reported yet
	waiting functions.Sequence // a value is NaN if the row has none
	source  int                // the index of the source of its first rows
	arrivals

	first, last functions.Point // the time is None before the first sample
	nullSince   int64           // the time of the first row without a value after last, or None
	start, end  int64           // of the window of last
	judged      bool            // nothing was shown since the checks were asked
	now         int64           // the series has had no other sample up to this time
	counting    counting
	steps       int  // so far
	interrupted int  // steps with rows between their samples
	hasLate     bool // it is of a rollup, and has had a sample that may have been late for the first window size
	ended       bool // the input has ended, or the series has been silent for long

	// These are for counters.
	firstStart    float64 // the start time of the first sample; see functions.Mark
	falls         int     // steps that drop
	spells        int     // runs of such steps that follow each other
	latest        step    // the last step
	pace          pace
	lapped        bool    // a step was counted across the modulus
	fit           wrapFit // the wrap that latest may be, although the spec does not state it
	rising        bool    // the last change was a plain rise
	finest        float64 // the smallest rise that has followed another one, or 0
	lastOvertaken bool    // the last sample has arrived far out of order
	missedGlitch  bool    // a sample that came too late to be shown was outside the range of a rising counter
}

const (
	fewSamples  = 3   // a change that lasts for this many more samples has stayed
	longSilence = 100 // in mean steps
	flickerSize = 1.5 // in units of track.finest
)

// meanStep is the mean time between samples, in nanoseconds.
func (t *track) meanStep() int64 { return (t.last.Time - t.first.Time) / int64(max(t.steps, 1)) }

// hasOutlasted reports whether the samples that could have undone a step have been seen.
func (t *track) hasOutlasted(s step) bool { return t.ended || t.steps >= s.number+fewSamples }

// hasSettled is hasOutlasted for a warning that should not wait. After a drop, one more sample will do if the
// counter goes on from there.
func (t *track) hasSettled(s step) bool {
	goesOn := s.drops() && !t.latest.drops() && !t.latest.undoes(s)
	return goesOn && t.steps == s.number+1 || t.hasOutlasted(s)
}

// flickers reports whether a step is a correction of the last digit. Until the counter has risen enough to show its
// resolution, that is assumed of a drop by less than a thousandth.
func (t *track) flickers(s step) bool {
	limit := cmp.Or(flickerSize*t.finest, max(s.from.Value, t.Modulus)/1000)
	return s.drops() && s.kind != functions.StepRestart && -s.change() <= limit
}

func newTrack(s *Series, a *argument, b Batch) *track {
	t := &track{argument: a, series: s, source: b.Source, nullSince: stream.None, end: stream.None, judged: true}
	t.first.Time, t.last.Time = stream.None, stream.None
	t.arrivals = arrivals{partition: b.Partition, overtaken: map[int64]bool{}}
	t.pending = make([]*diagnosis, len(a.checks))
	for _, c := range a.checks {
		t.signs = append(t.signs, c.sign())
	}
	return t
}

// added follows the rows that were appended to those that wait.
func (t *track) added() {
	if len(t.waiting.Points) > max(mostWaiting/t.series.shard.places, leastWaiting) {
		t.show(t.sorted() / 2)
	}
}

// sorted sorts the samples that wait, and returns their number.
func (t *track) sorted() int {
	t.waiting.Sort(0)
	return len(t.waiting.Points)
}

// close shows the samples before a time at which a window ends.
func (t *track) close(through int64) {
	t.show(sort.Search(t.sorted(), func(i int) bool { return t.waiting.Points[i].Time >= through }))
	t.now = max(t.now, min(through, t.series.shard.newest))
	silent := t.steps > 0 && len(t.waiting.Points) == 0 && through/longSilence-t.last.Time/longSilence > t.meanStep()
	if silent && !t.ended {
		t.ended = true
		t.judged = false
	}
	if !t.judged && t.end <= through || t.Kind == functions.Held && t.steps > 0 { // a value holds on without samples
		t.judge()
	}
}

// show shows the first n samples that wait. One that comes too late for that is left out: the others are still
// samples of the same counter.
func (t *track) show(n int) {
	w := &t.waiting
	for i, p := range w.Points[:n] {
		var mark functions.Mark
		if len(w.Marks) > 0 {
			mark = w.Marks[i]
		}
		switch {
		case math.IsInf(p.Value, 0):
		case p.Time < t.last.Time:
			if t.overtaken[p.Time] && followsRule(mark) && t.isOutlier(p) {
				t.missedGlitch = true
			}
		case !missing(p.Value):
			t.next(p, mark)
		case t.nullSince == stream.None:
			t.nullSince = p.Time
		}
		delete(t.overtaken, p.Time)
	}
	w.Points, w.Marks = slices.Delete(w.Points, 0, n), slices.Delete(w.Marks, 0, min(n, len(w.Marks)))
}

func (t *track) next(p functions.Point, mark functions.Mark) {
	s := step{from: t.last, to: p, number: t.steps + 1, opens: p.Time >= t.end || t.steps == 0, nullSince: t.nullSince}
	s.overtaken = t.lastOvertaken || t.overtaken[p.Time]
	t.lastOvertaken = t.overtaken[p.Time]
	if p.Time >= t.end {
		if !t.judged {
			t.judge()
		}
		t.start = t.plan.Pane(p.Time)
		t.end = t.plan.FirstEnd(t.start)
	}
	if t.Kind == functions.Counter {
		t.counting.count(t.argument, &s, mark)
	}
	if t.last.Time == stream.None {
		t.first = p
		t.firstStart = mark.Start
	} else {
		t.see(s, mark)
	}
	t.last, t.now, t.nullSince = p, p.Time, stream.None
}

// followsRule reports whether a sample can have restarts and glitches. OTLP's delta points and its sums that are not
// monotonic may have any value.
func followsRule(mark functions.Mark) bool {
	return !mark.IsDelta() && mark.Start != functions.NotMonotonic
}

func (t *track) see(s step, mark functions.Mark) {
	t.steps++
	t.judged = false
	t.ended = false
	if s.nullSince != stream.None {
		t.interrupted++
	}
	if s.drops() {
		t.falls++
	}
	if s.drops() && !t.latest.drops() {
		t.spells++
	}
	t.latest = s
	t.lapped = t.lapped || s.lap != 0
	isCounted := t.Kind == functions.Counter && followsRule(mark)
	if isCounted {
		t.fit = t.fitWrap(s)
	}
	if t.rising && s.rises() && (t.finest == 0 || s.counted < t.finest) {
		t.finest = s.counted
		t.finestOfAll = min(cmp.Or(t.finestOfAll, t.finest), t.finest)
	}
	if s.change() != 0 {
		t.rising = s.rises()
	}
	for i, sign := range t.signs {
		if t.checks[i].scope == anySamples || followsRule(mark) {
			sign.see(t, s)
		}
	}
	if isCounted {
		t.pace.see(s) // The signs compare a step with the pace before it.
	}
}
