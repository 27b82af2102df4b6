package member

import (
	"runtime"
	"runtime/debug"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file decides which partitions are read, from where, and by which reader.

// assignment is a partition that is read, from when the worker takes it up until it is
// lost. Its number tells it from earlier assignments of the same partition, whose
// records may still be on their way.
type assignment struct {
	reader *reader
	number int64
}

// startOffset is the offset at which the assignment of a partition begins.
type startOffset struct {
	offset int64
	unread int64 // the number of records to read when its end was found
}

// resume lets partitions be read: paused ones continue where they were, others begin at
// their start offset.
func (m *Membership) resume(ids []stream.Partition) {
	most, changes := 1, map[*reader][]change{}
	if len(ids) > 0 {
		most = readersFor(m.Plan.Spec.Sources, m.unreadRecords(), runtime.GOMAXPROCS(0), debug.SetMemoryLimit(-1))
	}
	for _, id := range ids {
		if l, ok := m.assignments[id]; ok {
			changes[l.reader] = append(changes[l.reader], change{kind: resumeReading, id: id})
			continue
		}
		r := m.chooseReader(most)
		m.lastAssignmentNumber++
		m.assignments[id] = assignment{r, m.lastAssignmentNumber}
		r.partitions++
		changes[r] = append(changes[r], change{beginReading, id, m.lastAssignmentNumber, m.startOffsets[id].offset})
	}
	for r, c := range changes {
		r.send(c...)
	}
}

// chooseReader returns the reader that has the fewest partitions. If each has some and there
// are fewer readers than most, it makes a new one. A further reader is for a backlog,
// not for a membership that keeps up: a client costs connections and memory, hundreds of
// pipelines are mostly idle, and one reader is fast.
func (m *Membership) chooseReader(most int) *reader {
	var least *reader
	for _, r := range m.readers {
		if least == nil || r.partitions < least.partitions {
			least = r
		}
	}
	if least != nil && (least.partitions == 0 || len(m.readers) >= most) {
		return least
	}
	return m.newReader()
}

// unreadRecords returns how many records there were to read in the assigned partitions.
func (m *Membership) unreadRecords() (all int64) {
	for _, at := range m.startOffsets {
		all += at.unread
	}
	return all
}

// followEvent ends the reading of partitions that are lost, and notes where those that are
// assigned begin.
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
			m.lose(pos.Partition)
			m.startOffsets[pos.Partition] = startOffset{pos.First(), pos.End.Stable - pos.First()}
		}
	}
}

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

func (m *Membership) lose(id stream.Partition) {
	delete(m.startOffsets, id)
	if l, ok := m.assignments[id]; ok {
		delete(m.assignments, id)
		l.reader.partitions--
		l.reader.send(change{kind: endReading, id: id})
	}
}

// stillAssigned returns the batches of a chunk whose partitions still have the assignment
// under which they were read. The other partitions were lost after they were polled,
// and the worker has forgotten what it applied of them.
func (m *Membership) stillAssigned(p *chunk) []stream.Batch {
	current := func(i int) bool { return m.assignments[p.Batches[i].Partition].number == p.assignmentNumbers[i] }
	for i := range p.Batches {
		if !current(i) {
			var rest []stream.Batch // a new slice: the chunk's own keeps the memory of its batches
			for i := range p.Batches {
				if current(i) {
					rest = append(rest, p.Batches[i])
				}
			}
			return rest
		}
	}
	return p.Batches
}
