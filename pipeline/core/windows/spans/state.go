package spans

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file defines what the checkpoint of a source partition (the metadata of its committed offset) stores about
// spans, the windows that another topic declares. Times are event times in ns.
//
// A source record is applied only when all spans that could hold it are known. Until then it waits, and the committed
// offset stays at it. A record after it may be old enough to be applied at once, and is then called early. For example,
// suppose that spans are known up to the time 30:
//
//	offset   7    8    9    10
//	time     28   31   29   32
//
// Offset 7 is applied, 8 and 10 wait, and 9 is early. The commit has the offset 8 and the Run{Offset: 10, Time: 30},
// so that whoever reads offset 9 again does not count it twice.

// State is what a commit of a source partition remembers about spans.
type State struct {
	// Settled is a time after those of all records that were applied, or None if none was. Digest identifies the open
	// spans that begin before Settled. If a later reader finds other spans there, one of them was declared after its
	// records had been read, and these have to be read again.
	Settled int64
	Digest  uint32
	// CompleteFrom is the time from which the pipeline has all records. A span that begins before it is incomplete, and is
	// skipped. It is None if no record is lacking.
	CompleteFrom int64
	// Early describes the records at or after the committed offset that are counted already.
	Early Early
	// Front is the offset up to which records were looked at, including those that wait. It is set only under
	// --until-end, and is 0 otherwise.
	Front int64
}

// Early describes the records that were applied ahead of records with lower offsets, which still wait for their spans.
// A record is early if one of the runs has it.
type Early []Run

// Run stands for the records that have an offset below Offset, and whose rows all have a time before Time.
type Run struct{ Offset, Time int64 }

// maxRuns limits the runs of one partition, and so the size of a commit.
const maxRuns = 8

// Has reports whether a record is early. latestTime is the latest event time among the rows of the record.
func (e Early) Has(offset, latestTime int64) bool {
	return slices.ContainsFunc(e, func(r Run) bool { return offset < r.Offset && latestTime < r.Time })
}

// Fits reports whether With(r) stays within maxRuns, because there is a free place or because r replaces a run. A
// record whose run does not fit cannot be applied early, and has to wait.
func (e Early) Fits(r Run) bool { return len(e) < maxRuns || slices.ContainsFunc(e, r.covers) }

// covers reports whether r has all records of another run.
func (r Run) covers(other Run) bool { return other.Offset <= r.Offset && other.Time <= r.Time }

// With returns the runs with r added, and without those that r makes redundant. It reuses the memory of e.
func (e Early) With(r Run) Early {
	// A run that has the last possible record of r has all of them.
	if e.Has(r.Offset-1, r.Time-1) {
		return e
	}
	e = slices.DeleteFunc(e, r.covers)
	return append(e, r)
}

// From returns the runs that can have a record at or after an offset. It reuses the memory of e.
func (e Early) From(offset int64) Early {
	return slices.DeleteFunc(e, func(r Run) bool { return r.Offset <= offset })
}

// Encode returns the state as a section of a checkpoint.
func (s State) Encode() string {
	var b []byte
	b = binary.AppendVarint(b, s.Settled)
	b = binary.AppendVarint(b, int64(s.Digest))
	b = binary.AppendVarint(b, s.CompleteFrom)
	b = binary.AppendVarint(b, s.Front)
	b = binary.AppendVarint(b, int64(len(s.Early)))
	for _, r := range s.Early {
		b = binary.AppendVarint(b, r.Offset)
		b = binary.AppendVarint(b, r.Time)
	}
	return string(b)
}

// StateOf decodes the section of a checkpoint. Without a section, no record has been applied yet, and the pipeline has
// all records from skippedThrough on, which is the time up to which the checkpoint skips windows.
func StateOf(section string, skippedThrough int64) State {
	if section == "" {
		return State{Settled: stream.None, CompleteFrom: skippedThrough}
	}
	rest := []byte(section)
	// next returns 0 for a number that is missing or damaged. Varint gives a length of 0 or less for these.
	next := func() int64 {
		v, length := binary.Varint(rest)
		rest = rest[max(length, 0):]
		return v
	}
	var s State
	s.Settled = next()
	s.Digest = uint32(next())
	s.CompleteFrom = next()
	s.Front = next()
	runs := min(next(), maxRuns)
	for range runs {
		var r Run
		r.Offset = next()
		r.Time = next()
		s.Early = append(s.Early, r)
	}
	return s
}
