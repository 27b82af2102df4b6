package spans

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// State is what a commit of a source partition remembers about spans.
type State struct {
	// Settled is a time after those of all records that were applied, or None. Digest is that of the open
	// spans that begin before it. If a later reader finds other spans there, records were passed that these need.
	Settled int64
	Digest  uint32
	Whole   int64 // spans that begin before it lack records from before the start, and are skipped; None
	Early   Early // records after the committed offset that are counted
	Front   int64 // under --until-end: the offset up to which records were looked at; else 0
}

// Early are records that were applied before some with lower offsets, which wait for their spans.
type Early []Run

// Run is the records before an offset whose times are all before a time.
type Run struct{ Offset, Time int64 }

// maxRuns bounds the size of a commit.
const maxRuns = 8

// Has reports whether a record, by its offset and its latest time, is among them.
func (e Early) Has(offset, at int64) bool {
	return slices.ContainsFunc(e, func(r Run) bool { return offset < r.Offset && at < r.Time })
}

// Fits reports whether With stays within the bound of a commit's size.
func (e Early) Fits(r Run) bool { return len(e) < maxRuns || slices.ContainsFunc(e, r.covers) }

func (r Run) covers(o Run) bool { return o.Offset <= r.Offset && o.Time <= r.Time }

// With adds a run.
func (e Early) With(r Run) Early {
	if e.Has(r.Offset-1, r.Time-1) {
		return e
	}
	return append(slices.DeleteFunc(e, r.covers), r)
}

// From drops the runs that have no record at or after an offset.
func (e Early) From(offset int64) Early {
	return slices.DeleteFunc(e, func(r Run) bool { return r.Offset <= offset })
}

// Encode returns the section of a checkpoint.
func (s State) Encode() string {
	var b []byte
	for _, n := range []int64{s.Settled, int64(s.Digest), s.Whole, s.Front, int64(len(s.Early))} {
		b = binary.AppendVarint(b, n)
	}
	for _, r := range s.Early {
		b = binary.AppendVarint(binary.AppendVarint(b, r.Offset), r.Time)
	}
	return string(b)
}

// StateOf reads a section. Without one, nothing was applied, and records are whole from skipped on.
func StateOf(section string, skipped int64) State {
	if section == "" {
		return State{Settled: stream.None, Whole: skipped}
	}
	b := []byte(section)
	next := func() int64 {
		v, n := binary.Varint(b)
		b = b[max(n, 0):]
		return v
	}
	s := State{Settled: next(), Digest: uint32(next()), Whole: next(), Front: next()}
	for n := min(next(), maxRuns); n > 0; n-- {
		s.Early = append(s.Early, Run{next(), next()})
	}
	return s
}
