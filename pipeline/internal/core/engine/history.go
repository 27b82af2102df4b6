package engine

import "github.com/aggrun/aggrun/pipeline/internal/core/stream"

// This file handles history that is being written: records that come now, and are too old to have a
// usual delay. If silence closed their windows by the clock, every pause of the import would close
// one. So event time goes on from the last record at the pace of the clock, as it does for delayed
// records. History that was there when the partition was assigned counts as complete.

// noteHistoryAge notes how old the largest event time was when it came. It has just risen.
func (p *partition) noteHistoryAge(b *stream.Batch, now int64) {
	switch {
	case p.progress.largestTime >= now-longestDelay:
		p.progress.historyAge = 0
	case b.Next > p.offsets.endAtAssignment:
		p.progress.historyAge = (now/1e9 - p.progress.largestTime/1e9) * 1e9
	}
}

// silentWatermarkOf is the watermark of a silent partition, by the clock alone.
func (s *shard) silentWatermarkOf(p *partition) int64 {
	if p.progress.caughtUpAt == stream.None || p.progress.historyAge == 0 || s.hasUnsetClock(p) {
		return p.progress.maxWatermark()
	}
	return p.progress.caughtUpAt - p.progress.historyAge
}

// historyDue is when the last open window closes, if only a pause of history keeps it open; else 0.
func (s *shard) historyDue() int64 {
	age := int64(0)
	for _, p := range s.partitions {
		if s.kind.lastEnd(p) != stream.None {
			age = max(age, p.progress.historyAge)
		}
	}
	if !s.allIdle || age == 0 || s.lastOpenEnd() <= s.closedThrough {
		return 0
	}
	return s.lastOpenEnd() + age + s.plan.Idle + s.plan.Grace
}

// HistoryDue returns a sink whose last window of history stays open although all its partitions are
// idle, and when that window closes, ns. due is 0 if there is none.
func (w *Worker) HistoryDue() (sink string, due int64) {
	for _, s := range w.firstSize().shards {
		if at := s.historyDue(); at > due {
			sink, due = s.sink, at
		}
	}
	return sink, due
}
