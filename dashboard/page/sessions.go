package page

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file has what the page says about sessions, which have neither a size nor a next window.

func (s *standing) nextSession(shard *engine.ShardStatus, now time.Time) *Next {
	n, waited, w := s.newNext(shard), waitedFor(shard), s.Plan.Spec.Window
	switch {
	case shard.Hold.Reason != "":
		n.Text = "Sessions will be written " + whenResumed(shard)
	case shard.Replaying:
		n.Text = "Open sessions are being restored by reading their records again."
	case shard.Due == stream.None:
		n.Text = "No session is open."
	case len(waited) == 0:
		n.Text = s.byClock(shard, "the next session", shard.Due)
	default:
		n.Text = fmt.Sprintf("A session is written once all partitions are %s past its last record.", dashboard.Span(w.Session+time.Duration(shard.Grace)))
	}
	n.list(s, waited, max(shard.Due, shard.ClosedThrough), now)
	return n
}

// stepOf is the time from one of some windows to the next: that of the spec or, if their records decide it, the mean.
func stepOf(w spec.Window, all []point) time.Duration {
	if w.Advance > 0 {
		return w.Advance
	}
	step := max(w.Session, time.Millisecond)
	if n := len(all); n > 1 {
		step = max(step, time.Duration((all[n-1].end-all[0].end)/int64(n-1)).Truncate(time.Millisecond))
	}
	return step
}
