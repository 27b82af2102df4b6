package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file notes what the model of the client has handed to a worker. Some outcomes depend on the moment at which a
// record is read: whether the registry knows its schema, and how far it is ahead of the worker's clock. A dead letter
// can tell the judge about that moment, but records that are dropped, skipped or read again have none.

// reading is the moment at which a worker first got a record after its partition had been assigned.
type reading struct {
	clock   int64 // the time on the worker's clock, in ns
	unknown bool  // the registry did not know the record's schema id
}

// readings has the readings of one partition, by offset.
type readings map[int64]reading

// noteReadings notes the records of a poll, if the script asks for that.
func (s *session) noteReadings(batches []stream.Batch, clock int64) {
	if !s.script.notesReadings {
		return
	}
	for i := range batches {
		b := &batches[i]
		if s.strange(batches[i : i+1]) {
			continue // The worker has to ignore a batch of an earlier assignment.
		}
		if s.readings[b.Partition] == nil {
			s.readings[b.Partition] = readings{}
		}
		all := s.readings[b.Partition]
		for _, offset := range b.Offsets {
			all.add(offset, reading{clock: clock})
			s.noteUnlisted(b.Partition, offset)
		}
		for _, bad := range b.Bad {
			all.add(bad.Offset, reading{clock: clock, unknown: bad.Unknown})
		}
	}
}

// add keeps only the first reading. A record comes again after an aborted transaction, and the worker ignores it then.
func (all readings) add(offset int64, r reading) {
	if _, readBefore := all[offset]; !readBefore {
		all[offset] = r
	}
}

// noteAssignments notes when the worker is told of its new partitions, if the script asks for readings.
func (s *session) noteAssignments(events []engine.Event, clock int64) {
	if !s.script.notesReadings {
		return
	}
	for _, event := range events {
		assigned, _ := event.(engine.Assigned) // Any other event gives no positions.
		for _, pos := range assigned.Positions {
			s.assignedAt[pos.Partition] = clock
		}
	}
}

// decideByReadings decides which records are refused for their schema or their time, before a commit is judged.
func (s *session) decideByReadings(c *engine.Commit) {
	if !s.script.notesReadings {
		return
	}
	for _, l := range s.w.judge.ledgers {
		offsets := s.w.judge.shareOf(l, c).offsets
		if len(offsets) == 0 {
			continue
		}
		for _, b := range l.books {
			pos, assigned := s.taken[b.id]
			if !assigned {
				continue
			}
			s.decideEarlierSchemas(b.source, &pos)
			if s.script.nearFuture {
				s.decideEarlierFuture(b.source, &pos)
			}
		}
		for _, o := range offsets {
			src := l.book(o.Partition).source
			s.decideSchemas(src, o.At)
			if s.script.nearFuture {
				s.decideFuture(src, o.At)
			}
		}
	}
}

// firstBinding returns the offset from which on a worker has to repeat the decisions of earlier readings. That is 0
// unless the worker has searched the log.
func firstBinding(pos *checkpoint.Position) int64 {
	if !pos.Committed {
		return pos.Offset
	}
	searched := slices.ContainsFunc(pos.Sizes(), func(size *checkpoint.Position) bool {
		return !size.Committed || size.Takeover != nil || size.Added
	})
	if !searched {
		return 0
	}
	m, _ := readMetadata(pos.Metadata, pos.Offset)
	return m.replay
}
