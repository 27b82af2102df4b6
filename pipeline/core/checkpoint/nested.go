package checkpoint

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/binary"
	"io"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file stores the checkpoints of several window sizes in one commit. The metadata of the commit is the checkpoint
// of the first size, and its SectionRollups has the entire metadata of the others, which are the rollups. So a release
// that does not know rollups skips the section, and continues the first size.
//
//	section = plain, entries | deflated, DEFLATE(entries)
//	entry   = varint label, uvarint length, the bytes of the metadata without their base64 encoding

// Nested is the metadata that one window size would commit if it ran alone.
type Nested struct {
	Label    int64 // the nominal length of its windows, in nanoseconds
	Metadata string
}

// The first byte of the section says whether the entries are compressed.
const (
	plain = iota
	deflated
)

// Nest returns the metadata of a commit for several sizes, of which the first holds the others. It needs the committed
// offset because a checkpoint stores its offsets as distances from that one. The checkpoints are much alike, so they
// are compressed if they would exceed MaxMetadata, which is 3,500 bytes and stays below the broker's default limit. The
// caller has to check that the result is short enough.
func Nest(sizes []Nested, committedOffset int64) string {
	// The caller has just encoded the metadata, so decoding it cannot fail.
	first, _ := DecodeCheckpoint(sizes[0].Metadata, committedOffset)
	section := plainSection(sizes[1:])
	first.Sections[SectionRollups] = string(section)
	if metadata := first.Encode(committedOffset); len(metadata) <= MaxMetadata {
		return metadata
	}
	compressor, _ := flate.NewWriter(nil, flate.DefaultCompression) // The level is valid.
	first.Sections[SectionRollups] = deflatedSection(section, compressor)
	if metadata := first.Encode(committedOffset); len(metadata) <= MaxMetadata {
		return metadata
	}
	if first.Sections[SectionUnchanged] != "" { // Its absence only makes an audit more cautious.
		return Nest(edited(sizes, committedOffset, Checkpoint.withoutUnchanged), committedOffset)
	}
	// No warning is worth stopping the pipeline. Without their beginnings, the ranges cover the earlier open windows too.
	if stored, ok := warned.DecodeSection(first.Sections[SectionWarnings]); ok {
		var widened warned.Ranges
		for _, r := range stored.Settled {
			widened.Add(warned.Before(r.Warning, r.To), 0)
		}
		stored.Settled = widened
		first.Sections[SectionWarnings] = stored.Encode()
	}
	return first.Encode(committedOffset)
}

// plainSection returns the section that holds some rollups without compression.
func plainSection(rollups []Nested) []byte {
	section := []byte{plain}
	for _, size := range rollups {
		b, _ := base64.StdEncoding.DecodeString(size.Metadata)
		section = binary.AppendVarint(section, size.Label)
		section = binary.AppendUvarint(section, uint64(len(b)))
		section = append(section, b...)
	}
	return section
}

// deflatedSection returns the compressed form of a plain section.
func deflatedSection(section []byte, compressor *flate.Writer) string {
	entries := section[1:]
	return string(deflate(deflated, entries, compressor))
}

// maxEntries limits the number of bytes to which the entries of a section are inflated.
const maxEntries = 64 * MaxMetadata

// Rollups returns the metadata of the further window sizes in a checkpoint. It returns nil if there are none, or if the
// section is damaged or of an unknown form.
func (c *Checkpoint) Rollups() []Nested {
	section := []byte(c.Sections[SectionRollups])
	if len(section) == 0 || section[0] > deflated {
		return nil
	}
	entries := section[1:]
	if section[0] == deflated {
		inflater := flate.NewReader(bytes.NewReader(entries))
		inflated, err := io.ReadAll(io.LimitReader(inflater, maxEntries))
		if err != nil {
			return nil
		}
		entries = inflated
	}

	var rollups []Nested
	r := state.NewReader(entries)
	// A reader that has failed has no bytes left, so damaged data ends the loop.
	for r.Left() > 0 {
		label := r.Int()
		length := r.Count() // It fails if that exceeds the bytes left.
		metadata := base64.StdEncoding.EncodeToString(r.Bytes(length))
		rollups = append(rollups, Nested{Label: label, Metadata: metadata})
	}
	if r.Err() != nil {
		return nil
	}
	return rollups
}
