package checkpoint

import "encoding/binary"

// This file stores the sections of a checkpoint, which are the parts that only some pipelines have. Here their contents
// are opaque bytes. Each section is encoded and decoded in the file that uses it.

// Section names a part of a checkpoint that only some pipelines have. The numbers are stored in commits.
type Section uint8

// These are the sections. A new one takes the next number.
const (
	SectionSnapshot Section = iota // where the snapshot of the partition's open windows is (snapshot.go)
	SectionCarry                   // where the last samples of the shard's series are (carry.go)
	SectionRollups                 // the checkpoints of further window sizes (nested.go)
	SectionSpans                   // which spans were known, and which records were applied early (spans.go)
	SectionSessions                // which records were late for sessions (sessions.go)
	SectionCalendar                // where the first open calendar window begins (calendar.go)
	SectionIdentity                // which rows are in the state of the partition (change.go)
	SectionTopics                  // how many topics share the sink (shardtopics.go)
	_
	SectionUnique    // where deduplication starts reading (unique.go)
	SectionRevise    // which windows have to be revised because of late records (revise.go)
	SectionBasis     // with which settings windows are written, and since when (basis.go)
	SectionWritten   // which windows were written before others were skipped (written.go)
	SectionTables    // which rows of lookup tables have applied so far (tables.go)
	SectionWarnings  // which open windows carry warnings; every checkpoint of this release has it (warnings.go)
	SectionSink      // which windows are missing from the sink (sinkhistory.go)
	SectionInput     // where the results that a second stage reads begin (stages.go)
	SectionValues    // which values the rows of lookup tables have had so far (tables.go)
	SectionEdited    // which windows were written before an edit of a dated table (backdated.go)
	SectionUnchanged // since when windows have been computed as they are now (unchanged.go)
	sectionCount
)

// Sections holds the bytes of each section, or "" if the checkpoint does not have it.
//
// The sections are stored after the Settings. Each has a header word with its number and its length in bytes, followed
// by its bytes, which are padded with zeros to whole words. Earlier releases skip these words, and leave them out of
// their own commits. This release does the same with sections that it does not know.
type Sections [sectionCount]string

const (
	// wordSize is the number of bytes in a word.
	wordSize = 4
	// lengthBits is how many low bits of a header word hold the length. The other bits hold the number of the section.
	lengthBits = 24
)

// wordsOf returns how many words are needed to hold some bytes.
func wordsOf(bytes int) int { return (bytes + wordSize - 1) / wordSize }

// sectionWords returns how many words appendSections appends.
func (c *Checkpoint) sectionWords() int {
	n := 0
	for _, content := range c.Sections {
		if content != "" {
			n += 1 + wordsOf(len(content))
		}
	}
	return n
}

// appendSections appends the header word and the padded bytes of each section that is not empty.
func (c *Checkpoint) appendSections(b []byte) []byte {
	for number, content := range c.Sections {
		if content != "" {
			b = binary.BigEndian.AppendUint32(b, uint32(number)<<lengthBits|uint32(len(content)))
			b = append(b, content...)
			padding := wordSize*wordsOf(len(content)) - len(content)
			b = append(b, "\x00\x00\x00"[:padding]...)
		}
	}
	return b
}

// section reads the content of a section whose header word has just been read. wordsLeft is how many words the
// checkpoint has after the header. The result is how many of them the section took.
func (r reader) section(into *Checkpoint, header uint32, wordsLeft int) int {
	number := Section(header >> lengthBits)
	length := int(header & (1<<lengthBits - 1))
	words := wordsOf(length)
	if words > wordsLeft || wordSize*words > r.Left() {
		return 0 // Such a section would not fit, so the word is of some other kind and is skipped.
	}
	content := r.Bytes(wordSize * words)
	if number < sectionCount {
		into.Sections[number] = string(content[:length])
	}
	return words
}
