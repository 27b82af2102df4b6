package checkpoint

import "encoding/binary"

// Section names a part of a checkpoint that only some pipelines have. The numbers are stored in commits.
type Section uint8

// The sections. A new one takes the next number.
const (
	SectionSnapshot Section = iota // where the snapshot of the partition's open windows is
	SectionCarry                   // where the last samples of the shard's series are
	SectionRollups                 // the checkpoints of further window sizes
	SectionSpans                   // which spans were known, and which records were applied early
	SectionSessions                // which records were late for sessions
	SectionCalendar                // where the first undecided window begins
	SectionIdentity                // which rows are in the state of the partition
	SectionTopics                  // how many topics share the sink
	_
	SectionUnique  // where the filter of duplicates starts
	SectionRevise  // which windows late records have marked
	SectionBasis   // with which settings windows are written, and since when
	SectionWritten // which windows were written before others were skipped
	sectionCount
)

// Sections hold the bytes of each section, or "". They are stored after the Settings, each as a word with
// its number and length, and then its bytes, filled up to whole words. Earlier releases skip these words,
// and leave them out of their own commits; this one does the same with sections that it does not know.
type Sections [sectionCount]string

const (
	wordSize   = 4
	lengthBits = 24
)

func wordsOf(bytes int) int { return (bytes + wordSize - 1) / wordSize }

// words is how many words appendWords appends.
func (s *Sections) words() (n int) {
	for _, content := range s {
		if content != "" {
			n += 1 + wordsOf(len(content))
		}
	}
	return n
}

func (s *Sections) appendWords(b []byte) []byte {
	for number, content := range s {
		if content != "" {
			b = binary.BigEndian.AppendUint32(b, uint32(number<<lengthBits|len(content)))
			b = append(append(b, content...), "\x00\x00\x00"[:wordSize*wordsOf(len(content))-len(content)]...)
		}
	}
	return b
}

// section reads the section that begins with the word head, and returns how many words it took of
// the most that are left.
func (r reader) section(into *Sections, head uint32, most int) (words int) {
	number, length := Section(head>>lengthBits), int(head&(1<<lengthBits-1))
	if words = wordsOf(length); words > most || wordSize*words > r.Left() {
		return 0 // a word of another kind
	}
	if content := r.Bytes(wordSize * words); number < sectionCount {
		into[number] = string(content[:length])
	}
	return words
}
