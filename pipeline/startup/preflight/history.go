package preflight

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
)

// This file finds how many offsets of a partition one window spans. The rate of the last records does not tell: if 6,000
// devices report in the first second of each minute, they suggest 6,000 records a second rather than 100. So a bisection
// looks for the records that are one window older than the last.
//
// If a partition holds less than a window, its rate has to be extrapolated, and the silence since its last record can count.
// 20,000 records in 20 s make 3.6 million in an hour if they have just arrived, but only 20,000 if they are a day old.

// history is what is known about the event times of a partition.
type history struct {
	start     int64            // the oldest offset
	end       localrun.Point   // the next offset, and the clock
	points    []localrun.Point // by falling offset; windows are measured back from the first
	densities []float64        // the values per offset of the last records, and of each probe in the last window
	width     int64            // the offsets that a probe reads; its point lies a quarter into them
	tail      localrun.Density // of the last records
	tailSize  float64          // the offsets of the last records
	dailyRate float64          // offsets per second in the last day, by Kafka's timestamps; 0 if they do not tell
}

func newHistory(id stream.Partition, tail *cluster.Tail, d localrun.Density, now int64) *history {
	const widest = 128
	bounds := tail.Bounds[id]
	first := slices.IndexFunc(tail.Records, func(r *kgo.Record) bool { return r.Partition == id.ID })
	offsets := bounds.End.Stable - tail.Records[first].Offset
	return &history{
		start: bounds.Start, end: localrun.Point{Offset: bounds.End.Stable, Time: now}, points: []localrun.Point{d.Late, d.Early},
		densities: []float64{float64(d.Values) / float64(offsets)}, width: min(offsets, widest),
		tail: d, tailSize: float64(offsets),
	}
}

// perOffset returns how many values an offset adds.
func (h *history) perOffset() (mean float64) {
	for _, density := range h.densities {
		mean += density / float64(len(h.densities))
	}
	return mean
}

// addProbe notes what a probe has found in a range. The last records alone may all be from one device, which where selects.
func (h *history) addProbe(d localrun.Density, read checkpoint.Range, length time.Duration) {
	if h.points[0].Time-d.Early.Time <= int64(length) {
		h.densities = append(h.densities, float64(d.Values)/float64(read.To-read.From))
	}
	h.points = append(h.points, d.Early)
	slices.SortStableFunc(h.points[1:], func(a, b localrun.Point) int { return cmp.Compare(b.Offset, a.Offset) })
}

// around returns the points on both sides of the start of the last window. If there is none before it, outside is the
// start of the partition. isFull is false then, and also if only a few records precede the window, as before a gap.
func (h *history) around(length time.Duration) (inside, outside localrun.Point, isFull bool) {
	last := h.points[0]
	for _, p := range h.points {
		if last.Time-p.Time > int64(length) {
			return inside, p, p.Offset-h.start > (last.Offset-p.Offset)/8
		}
		inside = p
	}
	return inside, localrun.Point{Offset: h.start}, false
}

// nextProbe returns the offsets to read next, unless the start of the window is known well enough. It takes the geometric
// mean of the distances, because a partition may hold millions of windows.
func (h *history) nextProbe(length time.Duration) (checkpoint.Range, bool) {
	inside, outside, _ := h.around(length)
	near := float64(h.end.Offset - inside.Offset)
	far := float64(h.end.Offset - outside.Offset)
	from := max(h.end.Offset-int64(math.Sqrt(near*far))-h.width/4, h.start)
	return checkpoint.Range{From: from, To: min(from+h.width, h.end.Offset)}, far-near > max(far/32, float64(h.width/4))
}

// valuesAtMost returns a bound on the values in a window, which is infinite unless the partition is known to hold one.
func (h *history) valuesAtMost(length time.Duration) float64 {
	if _, outside, isFull := h.around(length); isFull {
		return h.perOffset() * float64(h.end.Offset-outside.Offset)
	}
	return math.Inf(1)
}

// offsetsIn estimates how many offsets a window spans.
func (h *history) offsetsIn(length time.Duration, countsSilence bool) float64 {
	last := h.points[0]
	inside, outside, isFull := h.around(length)
	offsets := float64(last.Offset - inside.Offset)
	span := time.Duration(last.Time - inside.Time)
	if isFull {
		return offsets + float64(inside.Offset-outside.Offset)*float64(length-span)/float64(inside.Time-outside.Time)
	}
	held := float64(h.end.Offset - max(inside.Offset-h.width, outside.Offset))
	if span < min(time.Second, length/2) {
		return held // The partition is too young to have a rate.
	}
	rate := offsets / span.Seconds()
	if untilNow := time.Duration(h.end.Time - inside.Time); countsSilence && untilNow > 0 {
		rate = min(rate, float64(h.end.Offset-inside.Offset)/untilNow.Seconds())
	}
	return max(held, rate*length.Seconds())
}

// offsetsInBusiestPane estimates how many offsets the busiest pane of a window spans.
func (h *history) offsetsInBusiestPane(length, pane time.Duration) float64 {
	most := h.offsetsIn(min(pane, length), false)
	for i, from := range h.points {
		if h.points[0].Time-from.Time > int64(length) {
			break
		}
		for _, to := range h.points[:i] {
			panes := max(math.Ceil(float64(to.Time-from.Time)/float64(pane)), 1)
			most = max(most, float64(to.Offset-from.Offset)/panes)
		}
	}
	return most
}

// valuesIn estimates how many values of a window count towards max_samples. A series keeps some samples of each pane
// for free, so only the LongShare of the busiest pane counts. onlyCertain leaves out the doubtful parts.
//
// For quantiles, the silence since the last record counts. It does not for the other functions, since a worker warns of
// them at its start, when a replay of old records may have only just begun. But their series are known only from the last
// records. Busier times may have more series, each of which is too short to count, so the rate of the last records is the
// most. These may also be part of a burst from far more series, so unless their own series are long in the last pane, the
// rate of a day is the most.
func (h *history) valuesIn(length, pane time.Duration, onlyCertain bool) int64 {
	held := h.offsetsIn(length, false)
	if onlyCertain && h.tail.Span >= time.Second {
		held = min(held, h.tailSize*max(length.Seconds()/h.tail.Span.Seconds(), 1))
	}
	showsLongSeries := h.tail.LongShare(min(h.offsetsIn(pane, false)/h.tailSize, 1)) == 1
	if onlyCertain && !showsLongSeries && h.dailyRate > 0 {
		held = min(held, h.dailyRate*length.Seconds())
	}
	held *= h.tail.LongShare(h.offsetsInBusiestPane(length, pane) / h.tailSize)
	heldShare := float64(h.tail.Held) / float64(h.tail.Values)
	return int64(h.perOffset() * (heldShare*held + (1-heldShare)*h.offsetsIn(length, onlyCertain)))
}
