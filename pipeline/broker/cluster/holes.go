package cluster

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file looks for holes, which are offsets whose records the cleaner has removed, in the part of a log that its
// timestamps say is protected by the compaction lag. Such holes exist if the lag was set or raised after the cleaner
// had run. For example, with a lag of 2 hours:
//
//	offset      0        1 to 59   60            61 to 180
//	timestamp   in 2099  removed   4 hours ago   the last 20 minutes
//
// A lookup of the first record within the lag gives offset 0, and no lookup can see past that record. So the log is
// read from there. It is complete from offset 60, and its first record within the lag is 61.
//
// The search does not read the whole log, so it can miss a hole. CheckGaps then finds it before a window is written
// from the records around it, and the next search begins there.

const (
	// enoughRecent is how many records within the lag end a search that has found no hole. This is the usual case.
	// Records that are ahead of the clock do not count, and a few wrong timestamps never add up to it.
	enoughRecent = 256
	// enoughInARow is how many offsets without a hole end any search. A record that is far ahead of the clock stops
	// the cleaner for good, and every start would otherwise read all that follows it.
	enoughInARow = 100_000
	// neighbors is how many records on each side of a hole are used to estimate the time of what it has lost.
	neighbors = 16
)

// hole is the last known hole of a log.
type hole struct {
	end     int64 // the offset of the first record after it
	through int64 // the estimated largest timestamp of the records that were removed, ns; None if there is no estimate
}

// holeSearch is the search in one log. Its times are ns.
type holeSearch struct {
	now, edge, inside int64 // the clock; the clock less the lag; the clock less the lag without its margin

	end    int64   // the offset of the first record after the last hole; 0 if there is none
	start  int64   // the first offset from end on whose timestamp is at or after inside, or else the next to be read
	begun  bool    // start is such a record
	recent int     // credible records at or after edge
	inARow int     // offsets since the last hole
	last   []int64 // the last credible timestamps
	before []int64 // the last ones before the last hole
	after  []int64 // the first ones after it
}

// credible reports whether a timestamp says when the records around it were produced. Transaction markers have the
// broker's time instead.
func (s step) credible(now int64) bool {
	return !s.marker && s.timestamp >= 0 && !checkpoint.Ahead(nanoseconds(s.timestamp), now)
}

// visit takes the next record, and reports whether the search goes on.
func (h *holeSearch) visit(s step) bool {
	at := nanoseconds(s.timestamp)
	if s.removed > 0 {
		h.end = s.offset
		h.begun = false
		h.inARow = 0
		h.before = append(h.before[:0], h.last...)
		h.after = h.after[:0]
	}
	h.inARow++
	switch {
	case h.begun:
	case at >= h.inside:
		h.start = s.offset
		h.begun = true
	default:
		h.start = s.offset + 1
	}
	if s.credible(h.now) {
		h.note(at)
	}
	looksRight := h.end == 0 && h.recent >= enoughRecent
	return !looksRight && h.inARow < enoughInARow
}

// note takes a credible timestamp.
func (h *holeSearch) note(at int64) {
	if at >= h.edge {
		h.recent++
	}
	if len(h.after) < neighbors {
		h.after = append(h.after, at)
	}
	if len(h.last) == neighbors {
		h.last = slices.Delete(h.last, 0, 1)
	}
	h.last = append(h.last, at)
}

// through estimates the largest timestamp of the removed records. Logs are roughly in the order of time, so that is the
// time of the first record after the last hole, unless this record is out of order with its neighbors. A few records
// before the hole say nothing, since they may be the very outliers that have led here.
func (h *holeSearch) through() int64 {
	floor := int64(stream.None)
	if len(h.before) == neighbors {
		floor = median(h.before)
	}
	inOrder := slices.DeleteFunc(slices.Clone(h.after), func(at int64) bool { return at < floor })
	return max(floor, firstInOrder(inOrder))
}

// firstInOrder returns the first of some times that is not later than most of them, or None if there are none.
func firstInOrder(times []int64) int64 {
	if len(times) == 0 {
		return stream.None
	}
	middle := median(times)
	return times[slices.IndexFunc(times, func(at int64) bool { return at <= middle })]
}

func median(times []int64) int64 { return slices.Sorted(slices.Values(times))[len(times)/2] }

// skipHoles moves the starts of compacted logs behind the last hole that a search finds. The bounds are those that
// follow from timestamps alone, and stored has the real starts of the logs.
func (l Logs) skipHoles(bounds map[stream.Partition]checkpoint.Bounds, stored map[stream.Partition]int64, now int64) error {
	searches, ranges := map[stream.Partition]*holeSearch{}, Ranges{}
	for id, logStart := range stored {
		b, lag := bounds[id], l.client.lagOf(id.Topic)
		if b.Oldest() >= b.End.High {
			continue
		}
		// A hole right before the first record within the lag matters too, since it may have had such records.
		from := max(b.Oldest()-1, logStart)
		if known := l.client.holeOf(id); known.end < b.End.High {
			from = max(from, known.end-1)
		}
		searches[id] = &holeSearch{now: now, edge: now - lag, inside: now - checkpoint.WithMargin(lag)}
		ranges[id] = checkpoint.Range{From: from, To: b.End.High}
	}
	err := l.client.walk(l.ctx, ranges, func(id stream.Partition, s step) bool { return searches[id].visit(s) })
	if err != nil {
		return err
	}
	for id, h := range searches {
		if h.end == 0 {
			l.client.forgetHole(id, ranges[id].From+1)
			continue
		}
		b, found := bounds[id], l.client.noteHole(id, hole{h.end, h.through()})
		b.Start = min(max(b.Start, h.start), b.End.High)
		b.Margin = max(0, b.Start-h.end)
		b.Since = max(h.inside, found.through+1, 1)
		b.Compaction.Cleaned = true
		bounds[id] = b
	}
	return nil
}

// holeOf returns the last known hole of a log. Its end is 0 if there is none.
func (c *Client) holeOf(id stream.Partition) hole {
	stored, _ := c.holes.Load(id)
	known, _ := stored.(hole)
	return known
}

// noteHole remembers a hole, and returns all that is known about it. A search that begins at a known hole does not see
// the records before it, so the earlier estimate of its time still counts.
func (c *Client) noteHole(id stream.Partition, found hole) hole {
	if known := c.holeOf(id); known.end == found.end {
		found.through = max(found.through, known.through)
	}
	c.holes.Store(id, found)
	return found
}

// forgetHole forgets a hole that a search has not found again, which happens if the topic was recreated.
func (c *Client) forgetHole(id stream.Partition, end int64) {
	if known := c.holeOf(id); known.end == end {
		c.holes.CompareAndDelete(id, known)
	}
}
