package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
)

// This file decides which records are refused for a schema id that the registry learns later, in the schedules that
// note readings.
//
// The first reading that is committed decides, and every restart has to repeat that decision. Only a worker that has
// searched the log may decide again, because it reads records of which the checkpoint says nothing. Suppose that offset
// 5 was refused, and that the open windows begin at offset 8. A new spec that looks back to offset 3 may count offset 5
// if the registry knows its schema by then. If it refuses the record again, all later restarts have to do so too.

// decideSchemas sets entry.lettered for the records with such schemas, before a commit is judged.
func (s *session) decideSchemas(c *engine.Commit) {
	if !s.script.notesReadings {
		return
	}
	for _, l := range s.w.judge.ledgers {
		offsets := s.w.judge.shareOf(l, c).offsets
		if len(offsets) == 0 {
			continue
		}
		for _, b := range l.books {
			if pos, assigned := s.taken[b.id]; assigned {
				s.decideEarlier(b.source, &pos)
			}
		}
		for _, o := range offsets {
			for offset := s.taken[o.Partition].Offset; offset < o.At; offset++ {
				if e := &l.book(o.Partition).entries[offset]; e.schema >= firstUnknown {
					e.lettered = s.readings[o.Partition][offset].unknown
					e.decided = true
				}
			}
		}
	}
}

// decideEarlier decides on the records before the offset at which the worker has continued a partition.
func (s *session) decideEarlier(src *source, pos *checkpoint.Position) {
	searched := slices.ContainsFunc(pos.Sizes(), func(size *checkpoint.Position) bool {
		return !size.Committed || size.Takeover != nil || size.Added
	})
	oldReplay := pos.Offset
	if pos.Committed {
		m, _ := readMetadata(pos.Metadata, pos.Offset)
		oldReplay = m.replay
	}
	for offset := range pos.Offset {
		e := &src.entries[offset]
		mayDecide := !e.decided || searched && offset < oldReplay
		if e.schema < firstUnknown || !mayDecide {
			continue
		}
		r, wasRead := s.readings[src.id][offset]
		e.decided = wasRead
		if wasRead {
			e.lettered = r.unknown || listsRefusal(pos, e.schema, offset)
		}
	}
}

// listsRefusal reports whether the checkpoint of some window size still says that a record was refused.
func listsRefusal(pos *checkpoint.Position, schema int32, offset int64) bool {
	for _, size := range pos.Sizes() {
		for _, id := range size.Checkpoint.Unknown {
			if id.Schema == schema && offset <= id.Last {
				return true
			}
		}
	}
	return false
}

// mayLackSchema reports whether a record may have been refused for its schema id. With readings, the answer is certain.
func (s *script) mayLackSchema(e *entry) bool {
	if e.schema < firstUnknown {
		return false
	}
	return !s.notesReadings || e.lettered || s.learned[e.schema-firstUnknown] == never
}
