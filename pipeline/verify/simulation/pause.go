package simulation

import (
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file pauses and resumes the reading of partitions.

// heed does what a worker asks. As with kgo, a pause may let through what was polled
// before it, and it outlives the assignment. A partition that resumes may bring records
// again.
func (s *session) heed(req engine.Request) {
	for _, id := range req.Resume {
		c := s.cursor(id)
		if c == nil {
			continue
		}
		c.resumed = true
		if _, was := s.paused[id]; was {
			s.w.reached[resumedAhead]++
			delete(s.paused, id)
			if s.w.chance(30) {
				c.next = s.w.between(min(c.believed, c.next), c.next+1)
			}
		}
	}
	for _, id := range req.Pause {
		s.w.reached[pausedAhead]++
		s.paused[id] = s.w.IntN(2)
	}
}

// rests reports whether a partition is paused and brings nothing any more.
func (s *session) rests(c *cursor) bool {
	left, is := s.paused[c.id]
	return is && left == 0
}

// notePaused counts a batch that came in spite of a pause.
func (s *session) notePaused(c *cursor) {
	if left := s.paused[c.id]; left > 0 {
		s.w.reached[pausedBatch]++
		s.paused[c.id] = left - 1
	}
}

// notePausedLost counts paused partitions that are taken away.
func (s *session) notePausedLost(lost []stream.Partition) {
	for _, id := range lost {
		if _, is := s.paused[id]; is {
			s.w.reached[pausedLost]++
		}
	}
}
