package main

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
)

// This file checks that a loaded recording contains the format that its test is about. Without these checks, a release
// could record a pipeline that no longer needs the format, and the test would pass without reading it.

// These are the numbers under which checkpoints store their sections.
const (
	sectionUnique = 9
	sectionSink   = 15
	sectionInput  = 16
	sectionValues = 17
	sectionEdited = 18
)

// wantCheckpoint checks that at least one of a group's checkpoints has something.
func (s *stage) wantCheckpoint(group, what string, has func(checkpoint.Checkpoint) bool) {
	s.t.Helper()
	for _, line := range s.storedOffsets([]string{group}) {
		c, err := checkpoint.DecodeCheckpoint(line.Offset.Metadata, line.Offset.At)
		if err != nil {
			s.t.Fatal(err)
		}
		if has(c) {
			return
		}
	}
	s.t.Errorf("no checkpoint of %s has %s", group, what)
}

func (s *stage) wantSection(group string, number int) {
	s.t.Helper()
	s.wantCheckpoint(group, "the section of this test", func(c checkpoint.Checkpoint) bool { return c.Sections[number] != "" })
}

// hasWarnedWindows reports whether the section of warnings, which every checkpoint has, lists any.
func hasWarnedWindows(c checkpoint.Checkpoint) bool {
	ranges, _ := c.Warned()
	return len(ranges) > 0
}

// hasUniqueVersion3 reports whether a checkpoint points to deduplication state of version 3. The label of that version is a
// masked form of the label with which the section of unique begins.
func hasUniqueVersion3(c checkpoint.Checkpoint) bool {
	const mask = 0x33333333
	label, _ := binary.Uvarint([]byte(c.Sections[sectionUnique]))
	return uint64(c.Snapshot().UniqueLabel) == label^mask
}

// isPacked reports whether the metadata of an offset is a checkpoint of version 2.
func isPacked(metadata string) bool {
	b, err := base64.StdEncoding.DecodeString(metadata)
	return err == nil && bytes.HasPrefix(b, []byte{2})
}

// wantInState checks that a record in the state topic of pipeline p contains some bytes.
func (s *stage) wantInState(what string, encoded []byte) {
	s.t.Helper()
	contains := func(r *kgo.Record) bool { return bytes.Contains(r.Value, encoded) }
	if !slices.ContainsFunc(s.records("aggrun-state.group.p"), contains) {
		s.t.Errorf("the state topic lacks %s, which is stored as %x", what, encoded)
	}
}
