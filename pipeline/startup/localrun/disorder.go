package localrun

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file measures how far recent records are out of order, which tells what grace period they need.

// Newest has the largest event time that each partition has had so far.
type Newest map[stream.Partition]time.Time

// Lag takes the next row of a partition, and returns how far it is behind the newest one before it.
func (n Newest) Lag(id stream.Partition, at time.Time) time.Duration {
	if at.After(n[id]) {
		n[id] = at
	}
	return n[id].Sub(at)
}

// stragglers is an engine.Witness that counts the records which a trial has used, although they lag by more than the
// pipeline allows. A live run would lose them whenever a window ends in between.
type stragglers struct {
	allowed time.Duration
	now     time.Time
	newest  Newest
	byTopic map[string]int64
}

func (*stragglers) Watches(*stream.Span) bool { return true }

func (s *stragglers) See(d *engine.Decided) error {
	b := d.Batch
	counted := int64(stream.None) // the offset of the last straggler, which may have several rows
	for row := d.First; row < len(b.Offsets); row++ {
		at := time.Unix(0, b.Times[row])
		if d.Decisions[row] == engine.RowUnused || at.After(s.now) { // Such a row closes no window.
			continue
		}
		lag := s.newest.Lag(b.Partition, at)
		if lag > s.allowed && d.Decisions[row] == engine.RowCounted && b.Offsets[row] != counted {
			s.byTopic[b.Partition.Topic]++
			counted = b.Offsets[row]
		}
	}
	return nil
}
