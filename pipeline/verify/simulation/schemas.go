package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file decides which records are refused for a schema id that the registry learns later, in the schedules that
// note readings.
//
// The first reading that is committed decides, and every restart has to repeat that decision. Only a worker that has
// searched the log may decide again, because it reads records of which the checkpoint says nothing. Suppose that offset
// 5 was refused, and that the open windows begin at offset 8. A new spec that looks back to offset 3 may count offset 5
// if the registry knows its schema by then. If it refuses the record again, all later restarts have to do so too.

// decideSchemas sets entry.lettered for the records with such schemas that a commit passes, up to the offset end.
func (s *session) decideSchemas(src *source, end int64) {
	for offset := s.taken[src.id].Offset; offset < end; offset++ {
		if e := &src.entries[offset]; e.schema >= firstUnknown {
			e.lettered = s.readings[src.id][offset].unknown
			e.decided = true
		}
	}
}

// decideEarlierSchemas decides on the records before the offset at which the worker has continued a partition.
func (s *session) decideEarlierSchemas(src *source, pos *checkpoint.Position) {
	bindingFrom := firstBinding(pos)
	for offset := range pos.Offset {
		e := &src.entries[offset]
		mayDecide := !e.decided || offset < bindingFrom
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
	return slices.ContainsFunc(pos.Sizes(), func(size *checkpoint.Position) bool {
		return sizeListsRefusal(size, schema, offset)
	})
}

func sizeListsRefusal(size *checkpoint.Position, schema int32, offset int64) bool {
	return slices.ContainsFunc(size.Checkpoint.Unknown, func(id checkpoint.Unknown) bool {
		return id.Schema == schema && offset <= id.Last
	})
}

// mayLackSchema reports whether a record may have been refused for its schema id. With readings, the answer is certain.
func (s *script) mayLackSchema(e *entry) bool {
	if e.schema < firstUnknown {
		return false
	}
	return !s.notesReadings || e.lettered || s.learned[e.schema-firstUnknown] == never
}

// listedIDs is for how many unknown schema ids of a partition a replay is exact.
const listedIDs = 32

// refusedIDs returns for how many different schema ids some records were refused.
func refusedIDs(entries []entry) int {
	ids := map[int32]bool{}
	for i := range entries {
		if e := &entries[i]; e.decided && e.lettered {
			ids[e.schema] = true
		}
	}
	return len(ids)
}

// noteUnlisted is called when a worker has decoded a record. It ends the schedule if that record was refused before, and
// a checkpoint had no room to say so. The record may count from now on, in some window sizes or in all, and the judge
// cannot tell which.
func (s *session) noteUnlisted(id stream.Partition, offset int64) {
	src := s.w.source(id)
	pos := s.taken[id]
	if offset >= pos.Offset {
		return
	}
	e := &src.entries[offset]
	if !e.decided || !e.lettered || refusedIDs(src.entries) <= listedIDs {
		return
	}
	for _, size := range pos.Sizes() {
		if !sizeListsRefusal(size, e.schema, offset) {
			s.w.logf("%v offset %d was refused for one of too many schema ids, and may count now", id, offset)
			if !s.w.inexactReplay {
				s.w.allow(allowance.UnlistedSchema)
			}
			s.w.inexactReplay = true
			s.w.over = true
		}
	}
}
