package engine

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file handles history that is being imported: records that are written right now, but whose event times are more
// than longestDelay (a week) behind the clock.
//
// When all partitions of a shard are silent, or idle, its windows close by the clock. The windows of history ended long
// ago, so every pause of the import would close one, and the rest of its records would be late. Instead, event time
// goes on from the last record at the pace of the clock, as it does for delayed records. If a record of 10:20 last year
// comes now, the window up to 11:00 stays open for another 40 minutes, plus the wait that idle and grace ask for.
//
// History that was already there when the partition was assigned counts as complete, and does not get this wait.
//
// A shard is the set of partitions whose records are aggregated together. Times and durations are in ns. A partition's
// historyAge is 0 unless it imports history. Its caughtUpAt is the clock time at which it was last read to its end, or
// None.

// noteHistoryAge is called when a batch has raised the largest event time of a partition at the clock time now. If that
// event time is history which is being imported, it notes how far it is behind the clock.
func (p *partition) noteHistoryAge(b *stream.Batch, now int64) {
	isRecent := p.progress.largestTime >= now-longestDelay
	// endAtAssignment is the high watermark that the partition had when it was assigned.
	writtenSinceAssignment := b.Next > p.offsets.endAtAssignment
	switch {
	case isRecent:
		p.progress.historyAge = 0
	case writtenSinceAssignment:
		// The checkpoint stores whole seconds.
		p.progress.historyAge = (now/1e9 - p.progress.largestTime/1e9) * 1e9
	}
}

// silentWatermarkOf returns the event time that a silent partition has reached by the clock alone, or None if it has
// never been read to its end. A shard whose partitions are all idle closes its windows by the lowest of these times.
func (s *shard) silentWatermarkOf(p *partition) int64 {
	// Old event times are no history if other partitions get recent ones. They come from a clock that was never set.
	importsHistory := p.progress.caughtUpAt != stream.None && p.progress.historyAge != 0 && !s.hasUnsetClock(p)
	if importsHistory {
		return p.progress.caughtUpAt - p.progress.historyAge
	}
	return p.progress.maxWatermark() // This is caughtUpAt minus the delay with which records usually arrive.
}

// historyDue returns the clock time at which the last open window closes, if it is open only because an import of
// history has paused. Otherwise it returns 0.
func (s *shard) historyDue() int64 {
	age := int64(0)
	for _, p := range s.partitions {
		hasOpenWindow := s.kind.lastEnd(p) != stream.None
		if hasOpenWindow {
			age = max(age, p.progress.historyAge)
		}
	}
	importHasPaused := s.allIdle && age != 0
	// lastOpenEnd is the end of the last window that is not committed, and the windows up to closedThrough are closed.
	if !importHasPaused || s.lastOpenEnd() <= s.closedThrough {
		return 0
	}
	// In a silence, windows close up to the clock time minus the age and the wait.
	return stream.Plus(s.lastOpenEnd(), age, s.wait.behindClock, s.wait.grace)
}

// HistoryDue returns a sink whose last window of history stays open although all its partitions are idle, and the clock
// time in ns at which that window closes. If there are several, it returns the one that closes last. If there is none,
// due is 0. The worker's owner logs this to explain the wait.
func (w *Worker) HistoryDue() (sink string, due int64) {
	for _, s := range w.firstSize().shards {
		if closesAt := s.historyDue(); closesAt > due {
			sink = s.sink
			due = closesAt
		}
	}
	return sink, due
}
