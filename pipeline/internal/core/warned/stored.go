package warned

import (
	"encoding/binary"
	"math/bits"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file converts ranges to a section of a checkpoint, and back. Some services allow only 1,024 bytes for the
// checkpoints of all window sizes together, so a range usually takes 6 bytes or less:
//
//	section   the number of ranges, and then the ranges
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

// mostStored is how many ranges of one warning a checkpoint stores. Further ones are joined with their neighbours.
const mostStored = 4

// noRanges is the section of an empty list.
const noRanges = "\x00"

// Encode returns the section that stores the ranges in a commit.
func (rs Ranges) Encode() string { return rs.limited(mostStored).EncodeAll() }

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

// Decode returns the ranges of a section, all of which are NotReplayed. ok is false if the section is missing or
// damaged. A warning of a later release becomes WindowsUncertain.
func Decode(section string) (rs Ranges, ok bool) {
	if section == noRanges {
		return nil, true
	}
	reader := state.NewReader([]byte(section))
	for range reader.Count() {
		tag := reader.Bytes(1)
		if tag == nil {
			return nil, false
		}
		unit := units[tag[0]&^noFromBit>>unitShift]
		r := Before(1<<(tag[0]&warningMask), reader.Int()*unit)
		if tag[0]&noFromBit == 0 {
			r.From = r.To - int64(reader.Uint())*unit
		}
		if !stream.KnownWarnings.Has(r.Warning) {
			r.Warning = stream.WindowsUncertain
		}
		rs.Add(r, 0)
	}
	if reader.Err() != nil {
		return nil, false
	}
	return rs, true
}
