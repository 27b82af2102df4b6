package warned

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file converts ranges to a section of a checkpoint, and back. Some services allow only 1,024 bytes for the
// checkpoints of all window sizes together, so a range usually takes 6 bytes or less:
//
//	section   the number of settled ranges, these ranges, and then a range for each warning that is unsettled
//	          and one for DeletedBefore, which has the number 31 in place of a warning's
//	range     a tag byte, To as a varint, and To - From as a uvarint unless From is None
//	tag       bits 0 to 4: the number of the warning's bit; bits 5 and 6: the index in units; bit 7: From is None
//
// The section is never empty, because a checkpoint without it stands for a release that kept no warnings.

const (
	warningMask = 1<<unitShift - 1
	unitShift   = 5
	noFromBit   = 1 << 7
)

// units are the durations in which the times of a range can be stored, in ns. The longest one that fits is used.
var units = [4]int64{1, 1e6, 1e9, 900e9}

// mostStored is how many ranges a commit stores for all window sizes of a partition together. Further ones are joined
// with their neighbours, so a restart can then give a warning to the windows between them. There is always room for one
// range of each warning.
const mostStored = 16

// noRanges is the section of an empty list.
const noRanges = "\x00"

// Section is the content of a section.
type Section struct {
	Settled Ranges
	// Unsettled is the result of Undated.Stored. It is kept apart so that the next worker can still narrow it.
	Unsettled Range
	// DeletedBefore is the event time before which a deleted topic may have had records of the shard, or 0. That topic may
	// have been recreated since. The time is no warning, but it is kept for good, because the remaining logs do not show
	// the loss to a backfill, or to a longer window that is added later.
	DeletedBefore int64
}

// deletedMark takes the place of a warning in the range that stores DeletedBefore.
const deletedMark stream.Warnings = 1 << 31

// All returns the settled ranges together with the unsettled one.
func (s Section) All() Ranges {
	all := slices.Clone(s.Settled)
	all.Add(s.Unsettled, 0)
	return all
}

// SharedBy returns the section with only as many ranges as one of so many window sizes may store.
func (s Section) SharedBy(sizes int) Section {
	s.Settled = s.Settled.Limited(mostStored / sizes)
	return s
}

// Encode returns the section as a commit stores it.
func (s Section) Encode() string {
	if s.Unsettled.Warning == 0 && s.DeletedBefore == 0 {
		return s.Settled.Encode()
	}
	b := []byte(s.Settled.Encode())
	for warning := range s.Unsettled.Warning.Each() {
		single := s.Unsettled
		single.Warning = warning
		b = single.appendTo(b)
	}
	if s.DeletedBefore != 0 {
		b = Before(deletedMark, s.DeletedBefore).appendTo(b)
	}
	return string(b)
}

// Encode returns the section that stores the ranges in a commit.
func (rs Ranges) Encode() string { return rs.Limited(mostStored).EncodeAll() }

// EncodeAll is like Encode, but joins no ranges. It is for a position, which need not fit into a commit.
func (rs Ranges) EncodeAll() string {
	if len(rs) == 0 {
		return noRanges
	}
	b := binary.AppendUvarint(nil, uint64(len(rs)))
	for _, r := range rs {
		b = r.appendTo(b)
	}
	return string(b)
}

func (r Range) appendTo(b []byte) []byte {
	hasFrom := r.From != stream.None
	unit := len(units) - 1
	for r.To%units[unit] != 0 || hasFrom && r.From%units[unit] != 0 {
		unit--
	}
	tag := byte(bits.TrailingZeros32(uint32(r.Warning)) | unit<<unitShift)
	if !hasFrom {
		tag |= noFromBit
	}
	b = append(b, tag)
	b = binary.AppendVarint(b, r.To/units[unit])
	if hasFrom {
		b = binary.AppendUvarint(b, uint64(r.To-r.From)/uint64(units[unit]))
	}
	return b
}

// Decode returns all ranges of a section, which are NotReplayed. ok is false if the section is missing or damaged.
func Decode(section string) (rs Ranges, ok bool) {
	s, ok := DecodeSection(section)
	return s.All(), ok
}

// DecodeSection is like Decode, but keeps the unsettled range apart.
func DecodeSection(section string) (s Section, ok bool) {
	if section == noRanges {
		return s, true
	}
	reader := state.NewReader([]byte(section))
	for range reader.Count() {
		s.Settled.Add(readRange(reader).ofThisRelease(), 0)
	}
	for reader.Left() > 0 { // A reader that has failed has no bytes left.
		r := readRange(reader)
		if r.Warning == deletedMark {
			s.DeletedBefore = r.To
			continue
		}
		r = r.ofThisRelease()
		warnings := r.Warning | s.Unsettled.Warning
		if s.Unsettled.Warning != 0 {
			r = r.joinedWith(s.Unsettled)
		}
		r.Warning = warnings
		s.Unsettled = r
	}
	if reader.Err() != nil {
		return Section{}, false
	}
	return s, true
}

// readRange reads one range, and makes the reader fail if Encode cannot have written it.
func readRange(reader *state.Reader) Range {
	tag := reader.Bytes(1)
	if tag == nil {
		return Range{}
	}
	unit := units[tag[0]&^noFromBit>>unitShift]
	to := reader.Int()
	r := Before(1<<(tag[0]&warningMask), to*unit)
	overflows := r.To/unit != to
	if tag[0]&noFromBit == 0 {
		length := reader.Uint()
		overflows = overflows || length > (uint64(r.To)+1<<63)/uint64(unit) // The dividend is the distance from None.
		r.From = r.To - int64(length)*unit
	}
	if overflows || r.From >= r.To {
		reader.Fail()
	}
	return r
}

// ofThisRelease turns a warning of a later release into WindowsUncertain.
func (r Range) ofThisRelease() Range {
	if !stream.KnownWarnings.Has(r.Warning) {
		r.Warning = stream.WindowsUncertain
	}
	return r
}
