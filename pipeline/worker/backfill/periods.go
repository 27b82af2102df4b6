package backfill

import (
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file has a set of event times for each shard of each sink. A shard is the set of partitions that are aggregated
// together. Results name their shard only under shard: partition, and one that does not may be of any shard.

// periods is such a set.
type periods map[resultOrigin]*timeRanges

// timeRanges collects ranges of event time, and merges them when they are searched. It avoids warned.Ranges.Add, which
// closes the gaps of a long list.
type timeRanges struct {
	ranges   warned.Ranges
	isMerged bool // the ranges are sorted, and do not overlap
}

// included is the warning of all timeRanges. Any would do, since it never reaches a result.
const included = stream.WindowsPartial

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
		// Results mostly come in the order of their windows, so this usually just extends the last range.
		t := p[origin]
		before := len(t.ranges)
		t.ranges = warned.Append(t.ranges, warned.Range{Warning: included, From: times.From, To: times.To})
		t.isMerged = t.isMerged && len(t.ranges) == before
	}
}

// overlap reports whether any of some times were added for a shard that may be that of a result.
func (p periods) overlap(r *stream.Result, times engine.Gap) bool {
	if r.Shard == "" {
		return p[resultOrigin{sink: r.Sink, shard: everyShard}].overlap(times)
	}
	return p[resultOrigin{sink: r.Sink, shard: r.Shard}].overlap(times) || p[resultOrigin{sink: r.Sink}].overlap(times)
}

// overlap reports whether a range shares some time with those that were added. t may be nil.
func (t *timeRanges) overlap(times engine.Gap) bool {
	if t == nil {
		return false
	}
	if !t.isMerged {
		t.ranges = warned.Union(t.ranges)
		t.isMerged = true
	}
	return t.ranges.Overlap(included, times.From, times.To)
}
