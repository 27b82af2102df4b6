package backfill

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has a set of event times for each shard of each sink. A shard is the set of partitions that are aggregated
// together. Results name their shard only under shard: partition, and one that does not may be of any shard.

// periods is such a set.
type periods map[resultOrigin]*timeRanges

// timeRanges has half-open ranges of event time, in nanoseconds since the epoch.
type timeRanges struct {
	ranges   []engine.Gap
	isMerged bool // the ranges are sorted, and do not overlap
}

// everyShard is the name under which the times of all shards of a sink are kept together. No shard has this name.
const everyShard = "*"

// periodOf returns the times from the start of a result's window until it closes. For a session, they include the gap
// that follows it, so they are never empty.
func periodOf(r *stream.Result) engine.Gap { return engine.Gap{From: r.Start, To: r.Closes()} }

// add adds some times for the sink and the shard of a result.
func (p periods) add(r *stream.Result, times engine.Gap) {
	for _, shard := range []string{r.Shard, everyShard} {
		origin := resultOrigin{sink: r.Sink, shard: shard}
		if p[origin] == nil {
			p[origin] = &timeRanges{}
		}
		p[origin].add(times)
	}
}

// overlap reports whether any of some times were added for a shard that may be that of a result.
func (p periods) overlap(r *stream.Result, times engine.Gap) bool {
	if r.Shard == "" {
		return p[resultOrigin{sink: r.Sink, shard: everyShard}].overlap(times)
	}
	return p[resultOrigin{sink: r.Sink, shard: r.Shard}].overlap(times) || p[resultOrigin{sink: r.Sink}].overlap(times)
}

// add adds a range. Results mostly come in the order of their windows, so it usually just extends the last one.
func (t *timeRanges) add(times engine.Gap) {
	last := len(t.ranges) - 1
	if last >= 0 && t.ranges[last].From <= times.From && times.From <= t.ranges[last].To {
		t.ranges[last].To = max(t.ranges[last].To, times.To)
		return
	}
	t.ranges = append(t.ranges, times)
	t.isMerged = false
}

// overlap reports whether a range shares some time with those that were added. t may be nil.
func (t *timeRanges) overlap(times engine.Gap) bool {
	if t == nil {
		return false
	}
	t.merge()
	byEnd := func(g engine.Gap, at int64) int { return cmp.Compare(g.To, at) }
	next, _ := slices.BinarySearchFunc(t.ranges, times.From+1, byEnd) // the first range that ends after times begins
	return next < len(t.ranges) && t.ranges[next].From < times.To
}

func (t *timeRanges) merge() {
	if t.isMerged {
		return
	}
	sorted := slices.SortedFunc(slices.Values(t.ranges), func(a, b engine.Gap) int { return cmp.Compare(a.From, b.From) })
	t.ranges = t.ranges[:0]
	for _, times := range sorted {
		t.add(times)
	}
	t.isMerged = true
}
