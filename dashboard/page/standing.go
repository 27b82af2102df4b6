package page

import (
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// standing is what a snapshot of a pipeline comes to. It is never changed.
type standing struct {
	*status.Pipeline
	Spec
	dashboard.Trend
	dashboard.Verdict
	slow      *engine.ShardStatus // the shard whose windows wait longest; nil: there is none
	reading   time.Duration       // how far the newest event time is behind the clock; unknown: none was read
	watermark time.Duration       // the same of the watermark
	sum       engine.Counts
	tables    dashboard.Tables
	delayed   bool // results are late, as opposed to incomplete or wrong
}

// unknown is a time behind the clock that is not known.
const unknown = time.Duration(-1)

func (p *Pages) standingOf(of *status.Pipeline, spec Spec, now time.Time) standing {
	s := standing{Pipeline: of, Spec: spec, slow: dashboard.Slowest(of), reading: unknown, watermark: unknown}
	s.Trend = p.History.Of(of, now)
	s.Verdict = dashboard.Judge(of, s.Trend, now)
	s.tables = dashboard.TablesOf(of, now)
	progress := *of
	progress.Exports = nil
	progress.Problems = nil
	progress.Losses = nil
	progress.Unusable = status.Unusable{}
	s.delayed = s.Grade.Alarm() && dashboard.Judge(&progress, s.Trend, now).Grade <= dashboard.Waits
	for _, c := range of.Counts {
		s.sum.Add(c)
	}
	if s.slow == nil {
		return s
	}
	s.watermark = s.behind(s.slow.Watermark, now)
	newest := int64(stream.None)
	for i := range s.slow.Partitions {
		newest = max(newest, s.slow.Partitions[i].Largest)
	}
	s.reading = s.behind(newest, now)
	return s
}

// behind returns how far an event time is behind the clock. One that is ahead is not behind.
func (s *standing) behind(ns int64, now time.Time) time.Duration {
	if ns == stream.None {
		return unknown
	}
	return max(0, time.Duration(s.Clock(now)-ns))
}

// age writes how far something is behind, or that it is not known.
func age(d time.Duration) string {
	if d == unknown {
		return "none yet"
	}
	return dashboard.Span(d)
}
