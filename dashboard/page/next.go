package page

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Next is the window that is written next, and the partitions that it waits for.
type Next struct {
	Window string // from when to when; "": it is not known yet
	Text   string
	Slow   []Slow
	Rest   string
	Silent string // how many are not waited for

	zone  string // that Window names; "": it is in UTC
	quiet bool   // the shard has neither lag nor recent records
}

func (s *standing) newNext(shard *engine.ShardStatus) *Next {
	return &Next{Silent: silentOf(shard), quiet: dashboard.Quiet(s.Pipeline, shard)}
}

// Slow is a partition, and how far it is behind the clock.
type Slow struct {
	Topic  string
	ID     int32
	Behind string
	Bar    string // its share of the longest one; "" for those that are in time
	Look   bool
}

// slowest is how many partitions are named.
const slowest = 5

func (s *standing) next(shard *engine.ShardStatus, now time.Time) *Next {
	window := s.Plan.Spec.Window
	if window.Session > 0 {
		return s.nextSession(shard, now)
	}
	n := s.newNext(shard)
	waited := waitedFor(shard)
	if window.Spans != nil {
		return s.nextSpan(shard, now)
	}
	if shard.ClosedThrough == stream.None {
		n.Text = "The first window is written once every partition has passed its end time."
		n.list(s, waited, math.MaxInt64, now)
		return n
	}
	start, end := s.Plan.SizeOf(shard.Sink).WindowAfter(shard.ClosedThrough)
	closes := min(end, math.MaxInt64-shard.Grace) + shard.Grace // The min prevents an overflow.
	local := inZoneOf(window, now)
	n.Window, n.zone = span(start, end, local), zoneName(local)
	n.Text = s.why(shard, waited, end, closes, now)
	n.list(s, waited, closes, now)
	return n
}

// waitedFor returns the partitions that are not silent.
func waitedFor(shard *engine.ShardStatus) (waited []*engine.PartitionStatus) {
	for i := range shard.Partitions {
		if q := &shard.Partitions[i]; !q.Idle {
			waited = append(waited, q)
		}
	}
	return waited
}

// why says why a window is not written yet.
func (s *standing) why(shard *engine.ShardStatus, waited []*engine.PartitionStatus, end, closes int64, now time.Time) string {
	short := 0
	for _, q := range waited {
		if q.Watermark < closes {
			short++
		}
	}
	clock := s.Clock(now)
	grace := ""
	if closes > end {
		grace = " plus a grace period of " + dashboard.Span(time.Duration(closes-end))
	}
	switch late := time.Duration(clock - closes); {
	case shard.Hold.Reason != "":
		return "The window will be written " + whenResumed(shard)
	case shard.Replaying:
		return "The window is being restored by reading its records again."
	case len(waited) == 0:
		return s.byClock(shard, "the window", closes)
	case late < dashboard.BehindAfter && s.Plan.Spec.Window.Advance < 5*time.Second:
		return "Each window is written once every partition has passed its end time" + grace + "."
	case late < 0 && clock >= end:
		return "The window has ended, and is written once every partition has passed its end time" + grace + "."
	case late < 0:
		return fmt.Sprintf("The window ends in %s, and is written once every partition has passed its end time%s.",
			dashboard.Seconds(max(time.Duration(end-clock), time.Second)), grace)
	case short == 0:
		return "All partitions have passed the end of the window, and it is being written."
	}
	return fmt.Sprintf("The window ended %s ago, and is waiting for %s of %s.", dashboard.Seconds(time.Duration(clock-end)), words.Number(int64(short)), many(len(waited), "partition"))
}

// byClock says when a window closes if all partitions of its shard are idle. closes is its end plus grace. It names no
// time for an import, because the verdict does that.
func (s *standing) byClock(shard *engine.ShardStatus, subject string, closes int64) string {
	text := "All partitions are idle, so " + subject + " will close by the wall clock"
	wait := time.Unix(0, closes).Sub(time.Unix(0, shard.ByClock))
	if shard.ByClock == stream.None || shard.HistoryDue != 0 || wait < time.Second {
		return text + "."
	}
	text += " in about " + dashboard.Seconds(wait) + "."
	if delay := time.Duration(s.Worker.Now - shard.ByClock - shard.BehindClock); delay > dashboard.BehindAfter {
		text += " Recent records have usually arrived " + dashboard.Seconds(delay) + " after their event time, so aggrun waits that long for more."
	}
	return text
}

// list names the partitions that are furthest behind. Those that are in time keep their places,
// whichever of them is slower by a moment.
func (n *Next) list(s *standing, waited []*engine.PartitionStatus, closes int64, now time.Time) {
	calm := s.Clock(now) - int64(dashboard.BehindAfter)
	slices.SortStableFunc(waited, func(a, b *engine.PartitionStatus) int {
		return cmp.Compare(min(a.Watermark, calm), min(b.Watermark, calm))
	})
	shown := waited[:min(slowest, len(waited))]
	longest := dashboard.BehindAfter
	for _, q := range shown {
		longest = max(longest, s.behind(q.Watermark, now))
	}
	for _, q := range shown {
		of := Slow{Topic: q.Topic, ID: q.ID, Behind: age(s.behind(q.Watermark, now))}
		if behind := s.behind(q.Watermark, now); behind > dashboard.BehindAfter {
			of.Bar = percent(math.Ceil(20*behind.Seconds()/longest.Seconds()) / 20) // it moves in steps
			of.Look = q.Watermark < closes && s.delayed && !n.quiet
		}
		n.Slow = append(n.Slow, of)
	}
	if rest := waited[len(shown):]; len(rest) > 0 {
		most := time.Duration(0)
		for _, q := range rest {
			most = max(most, s.behind(q.Watermark, now))
		}
		n.Rest = fmt.Sprintf("%s more, at most %s", words.Number(int64(len(rest))), dashboard.Span(most))
	}
}

// silent tells of the partitions that a shard's windows do not wait for.
func silentOf(shard *engine.ShardStatus) string {
	n := len(shard.Partitions) - len(waitedFor(shard))
	switch {
	case n == 0:
		return ""
	case n == 1:
		return "1 idle partition is not waited for"
	}
	return words.Number(int64(n)) + " idle partitions are not waited for"
}

// whenResumed ends a sentence about the results of a shard that is paused, or whose sink refuses them.
func whenResumed(shard *engine.ShardStatus) string {
	if shard.Hold.IsPaused() {
		return "when the source is read again."
	}
	return "when the sink topic accepts results again."
}
