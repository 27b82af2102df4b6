package member

import (
	"runtime"
	"runtime/debug"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file decides which partitions are read, from where, and by which reader. All of it runs in the worker's
// goroutine. A reader is a goroutine that fetches and decodes ahead of the worker, and hands the records over in
// chunks. A chunk has one batch of records for each of its partitions.
//
// Since readers are ahead, records can still be on their way when their partition is lost. Each assignment of a
// partition therefore gets a new number, and each batch carries the number under which it was read:
//
//  1. Partition 0 is read under number 1, and a chunk with its offsets 500 to 599 waits for the worker.
//  2. The partition is lost, and the worker forgets its open windows.
//  3. The partition is assigned again, and is read from offset 200 under number 4, to rebuild those windows.
//  4. The worker takes the waiting chunk. Its batch has number 1 and not 4, so it is dropped. Otherwise offset 500
//     would be applied before offset 200.

// assignment is the reading of one partition, from when the worker first asks for its records until it is lost.
type assignment struct {
	reader *reader
	number int64 // is at least 1, and differs from that of every other assignment of the membership
}

// noAssignment is the assignment number of a batch that the worker has to drop in any case.
const noAssignment = -1

// startOffset says where the reading of an assigned partition begins.
type startOffset struct {
	offset int64
	// unread is how many offsets lay between offset and the partition's end when it was assigned. It is set to 0 once
	// the membership has caught up.
	unread int64
}

// resume has the partitions read that the worker asks for in a poll. One that is in m.assignments was only paused, and
// continues where it was. Any other gets a reader, and begins at the offset that followEvent has noted.
func (m *Membership) resume(ids []stream.Partition) {
	readerLimit := 1
	if len(ids) > 0 { // Each poll comes here, mostly with nothing to resume.
		unread := m.unreadRecords()
		cores := runtime.GOMAXPROCS(0)
		memoryLimit := debug.SetMemoryLimit(-1) // A negative argument only reads the limit.
		readerLimit = readersFor(m.Plan.Spec.Sources, unread, cores, m.memoryForReaders(memoryLimit))
	}
	changes := map[*reader][]change{}
	for _, id := range ids {
		if a, ok := m.assignments[id]; ok {
			changes[a.reader] = append(changes[a.reader], change{kind: resumeReading, id: id})
			continue
		}
		r := m.chooseReader(readerLimit)
		m.lastAssignmentNumber++
		m.assignments[id] = assignment{reader: r, number: m.lastAssignmentNumber}
		r.partitions++
		changes[r] = append(changes[r], change{
			kind:             beginReading,
			id:               id,
			assignmentNumber: m.lastAssignmentNumber,
			offset:           m.startOffsets[id].offset,
		})
	}
	for r, list := range changes {
		r.send(list...)
	}
}

// readAgain has partitions read from other offsets, which the worker asks for when another topic declares its windows.
// Each partition gets a new assignment number, so that the records which are already on their way are dropped.
func (m *Membership) readAgain(offsets []engine.Offset) {
	changes := map[*reader][]change{}
	for _, o := range offsets {
		a, ok := m.assignments[o.Partition]
		if !ok { // The partition has no reader: it was lost, or was never resumed.
			continue
		}
		m.lastAssignmentNumber++
		m.assignments[o.Partition] = assignment{reader: a.reader, number: m.lastAssignmentNumber}
		changes[a.reader] = append(changes[a.reader], change{
			kind:             readAgain,
			id:               o.Partition,
			assignmentNumber: m.lastAssignmentNumber,
			offset:           o.At,
		})
	}
	for r, list := range changes {
		r.send(list...)
	}
}

// chooseReader returns the reader that has the fewest partitions. If every reader has some, and there are fewer than
// readerLimit readers, it starts a new one instead.
//
// The limit is above 1 only for a backlog. A membership that keeps up needs no further reader: each client costs
// connections and memory, a process may run hundreds of pipelines that are mostly idle, and one reader is fast.
func (m *Membership) chooseReader(readerLimit int) *reader {
	var leastBusy *reader
	for _, r := range m.readers {
		if leastBusy == nil || r.partitions < leastBusy.partitions {
			leastBusy = r
		}
	}
	if leastBusy == nil {
		return m.newReader()
	}
	if leastBusy.partitions == 0 || len(m.readers) >= readerLimit {
		return leastBusy
	}
	return m.newReader()
}

// unreadRecords returns about how many records the assigned partitions had left to read when they were assigned.
func (m *Membership) unreadRecords() int64 {
	total := int64(0)
	for _, start := range m.startOffsets {
		total += start.unread
	}
	return total
}

// followEvent ends the reading of partitions that an event takes away, and notes where newly assigned ones begin. They
// are not read until the worker resumes them. Joining and Synced come at the start and at the end of a rebalance, and
// list all partitions that this member owns then. Assigned follows when the positions of the new ones are known.
func (m *Membership) followEvent(e engine.Event) {
	switch e := e.(type) {
	case engine.Joining:
		m.loseAllExcept(e.Owned)
	case engine.Synced:
		m.loseAllExcept(e.Owned)
	case engine.Lost:
		for _, id := range e.Partitions {
			m.lose(id)
		}
	case engine.Assigned:
		for _, pos := range e.Positions {
			m.lose(pos.Partition) // If the partition is still being read, it has to start over at the new position.
			// Reading starts before the committed offset if open windows have to be rebuilt from earlier records.
			// End.Stable is the partition's last stable offset.
			first := pos.First()
			m.startOffsets[pos.Partition] = startOffset{offset: first, unread: pos.End.Stable - first}
		}
	}
}

// loseAllExcept ends the reading of all assigned partitions that are not in owned.
func (m *Membership) loseAllExcept(owned []stream.Partition) {
	kept := make(map[stream.Partition]bool, len(owned))
	for _, id := range owned {
		kept[id] = true
	}
	for id := range m.startOffsets {
		if !kept[id] {
			m.lose(id)
		}
	}
}

// lose forgets a partition, and tells its reader, if it has one, to stop reading it.
func (m *Membership) lose(id stream.Partition) {
	delete(m.startOffsets, id)
	if a, ok := m.assignments[id]; ok {
		delete(m.assignments, id)
		a.reader.partitions--
		a.reader.send(change{kind: endReading, id: id})
	}
}

// isCurrent reports whether a partition still has the assignment with this number. A partition without an assignment
// has the number 0 in the map, which matches none.
func (m *Membership) isCurrent(id stream.Partition, assignmentNumber int64) bool {
	return m.assignments[id].number == assignmentNumber
}

// stillAssigned returns the batches of a chunk whose partitions still have the assignment under which they were read.
// Usually that is all of them, and nothing is copied.
func (m *Membership) stillAssigned(c *chunk) []stream.Batch {
	allCurrent := true
	for i := range c.Batches {
		if !m.isCurrent(c.Batches[i].Partition, c.assignmentNumbers[i]) {
			allCurrent = false
			break
		}
	}
	if allCurrent {
		return c.Batches
	}
	// The chunk's own slice must not be filtered in place, because its elements keep memory that the chunk uses again.
	var current []stream.Batch
	for i := range c.Batches {
		if m.isCurrent(c.Batches[i].Partition, c.assignmentNumbers[i]) {
			current = append(current, c.Batches[i])
		}
	}
	return current
}
