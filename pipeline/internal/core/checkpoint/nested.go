package checkpoint

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/binary"
	"io"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
)

// This file stores the checkpoints of several window sizes in one commit. The metadata is that of the first
// size, and its SectionRollups has the whole metadata of the others. So a release without rollups continues
// the first size.
//
//	section = plain, entries | deflated, DEFLATE(entries)
//	entry   = varint label, uvarint length, the bytes of the metadata

// Nested is the metadata that one window size would commit if it ran alone.
type Nested struct {
	Label    int64 // the nominal length of its windows, ns
	Metadata string
}

// The first byte of the section.
const (
	plain = iota
	deflated
)

// Nest returns the metadata of a commit at offset done for several sizes. Their checkpoints are much alike,
// so they are compressed if they would not fit.
func Nest(sizes []Nested, done int64) string {
	first, _ := DecodeCheckpoint(sizes[0].Metadata, done) // it was just encoded
	entries := []byte{plain}
	for _, size := range sizes[1:] {
		b, _ := base64.StdEncoding.DecodeString(size.Metadata)
		entries = append(binary.AppendUvarint(binary.AppendVarint(entries, size.Label), uint64(len(b))), b...)
	}
	first.Sections[SectionRollups] = string(entries)
	if metadata := first.Encode(done); len(metadata) <= MaxMetadata {
		return metadata
	}
	packed := bytes.NewBuffer([]byte{deflated})
	w, _ := flate.NewWriter(packed, flate.DefaultCompression) // neither the level nor a buffer can fail
	_, _ = w.Write(entries[1:])
	_ = w.Close()
	first.Sections[SectionRollups] = packed.String()
	return first.Encode(done)
}

// maxEntries bounds the bytes that a section is inflated to.
const maxEntries = 64 * MaxMetadata

// Rollups returns the metadata of the further sizes in a checkpoint. A section of an unknown form has none.
func (c *Checkpoint) Rollups() (all []Nested) {
	section := []byte(c.Sections[SectionRollups])
	if len(section) == 0 || section[0] > deflated {
		return nil
	}
	entries := section[1:]
	if section[0] == deflated {
		var err error
		if entries, err = io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(entries)), maxEntries)); err != nil {
			return nil
		}
	}
	r := state.NewReader(entries)
	for r.Left() > 0 {
		all = append(all, Nested{r.Int(), base64.StdEncoding.EncodeToString(r.Bytes(r.Count()))})
	}
	if r.Err() != nil {
		return nil
	}
	return all
}
