package checkpoint

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"

	"github.com/aggrun/aggrun/pipeline/core/state"
)

// This file converts a checkpoint to the metadata string of a committed offset, and back. The format is released, so
// it must not change. Each commit encodes a checkpoint for each of its partitions, so encoding must stay fast.
//
// The metadata is the base64 text of these bytes:
//
//	version    one byte
//	words      their number, and then 32-bit words: the hashes of the Fingerprint, Delay, Topic, HistoryAge,
//	           the number of Leads, the Leads, Start, the hashes of the Settings, and the Sections
//	varints    Replay, Largest, CommittedThrough, Skipped, Forgotten
//	Ticks      their number, and then From and Minute of each
//	Unknown    their number, and then Schema and Last of each
//	checksum   the CRC-32 of all that comes before
//
// A word has 4 bytes (wordSize), and each of the Leads takes 4 words (leadWords). checkpoint.go explains the fields.
// Replay, Tick.From and Unknown.Last are stored as their distance back from the committed offset. So both directions
// need that offset. packed.go has a compressed form, for brokers that allow little metadata.

// MaxMetadata limits the length of an encoded checkpoint, in bytes. The broker's own limit, offset.metadata.max.bytes,
// is 4,096 by default.
const MaxMetadata = 3500

// checkpointVersion stays 1, so that workers of successive releases can take shards over from each other. A new value
// goes into a new Section, which a release that does not know it skips.
const checkpointVersion = 1

// The indexes of the words that follow the fingerprint. Those of later words depend on the number of leads.
const (
	delayWord = len(Fingerprint{}) + iota
	topicWord
	historyAgeWord
	leadCountWord
	firstLeadWord
)

// strictBit is set in the number of Leads of a Strict checkpoint.
//
// A real commit of a Strict release is recognized by having no such number. But a new rollup begins with a copy of that
// commit, and the copy is encoded again in order to be located. Workers commit only checkpoints that they have built
// themselves, so no other release ever sees this bit.
const strictBit = 1 << 31

const (
	checksumSize = 4
	// leastBytes is the length of the version, the number of words and the checksum.
	leastBytes = 2 + checksumSize
)

// errForeign says that a metadata string was not written by aggrun.
var errForeign = errors.New("the metadata is not aggrun's")

// Encode returns the metadata string for a commit at an offset.
func (c Checkpoint) Encode(offset int64) string { return string(AppendTo(nil, &c, offset)) }

// AppendTo appends the metadata string for a commit at an offset to dst. To do without a second buffer, it appends the
// bytes and their base64 text to dst, and then moves the text over the bytes.
func AppendTo(dst []byte, c *Checkpoint, offset int64) []byte {
	start := len(dst)
	dst = c.appendBytes(dst, offset)
	dst = binary.BigEndian.AppendUint32(dst, crc32.ChecksumIEEE(dst[start:]))

	textStart := len(dst)
	dst = base64.StdEncoding.AppendEncode(dst, dst[start:])
	textLength := copy(dst[start:], dst[textStart:])
	return dst[:start+textLength]
}

// appendBytes appends the bytes of a checkpoint without the checksum. offset is the committed offset.
func (c *Checkpoint) appendBytes(b []byte, offset int64) []byte {
	b = append(b, checkpointVersion)

	const startWords = 1
	words := firstLeadWord + leadWords*len(c.Leads) + startWords + len(c.Settings) + c.sectionWords()
	b = binary.AppendUvarint(b, uint64(words))
	for _, hash := range c.Fingerprint {
		b = binary.BigEndian.AppendUint32(b, hash)
	}
	b = binary.BigEndian.AppendUint32(b, secondsWord(c.Delay))
	b = binary.BigEndian.AppendUint32(b, uint32(c.Topic))
	b = binary.BigEndian.AppendUint32(b, secondsWord(c.HistoryAge))
	leadCount := uint32(len(c.Leads))
	if c.Strict {
		leadCount |= strictBit
	}
	b = binary.BigEndian.AppendUint32(b, leadCount)
	b = c.Leads.appendWords(b)
	b = binary.BigEndian.AppendUint32(b, uint32(c.Start))
	for _, hash := range c.Settings {
		b = binary.BigEndian.AppendUint32(b, hash)
	}
	b = c.appendSections(b)

	b = binary.AppendUvarint(b, uint64(offset-c.Replay))
	b = binary.AppendVarint(b, c.Largest)
	b = binary.AppendVarint(b, c.CommittedThrough)
	b = binary.AppendVarint(b, c.Skipped)
	b = binary.AppendVarint(b, c.Forgotten)

	b = binary.AppendUvarint(b, uint64(len(c.Ticks)))
	for _, tick := range c.Ticks {
		b = binary.AppendVarint(b, offset-tick.From)
		b = binary.AppendVarint(b, tick.Minute)
	}
	b = binary.AppendUvarint(b, uint64(len(c.Unknown)))
	for _, unknown := range c.Unknown {
		b = binary.AppendVarint(b, int64(unknown.Schema))
		b = binary.AppendVarint(b, offset-unknown.Last)
	}
	return b
}

// secondsWord converts a duration from nanoseconds to whole seconds, at most as many as fit in a word.
func secondsWord(duration int64) uint32 { return uint32(min(duration/1e9, math.MaxUint32)) }

// DecodeCheckpoint decodes the metadata string of a commit at an offset. For any text that neither Encode nor a
// Shrinker has written, it returns the zero Checkpoint and errForeign.
func DecodeCheckpoint(metadata string, offset int64) (Checkpoint, error) {
	b, err := base64.StdEncoding.DecodeString(metadata)
	b = unpack(b)
	if err != nil || len(b) < leastBytes || len(metadata) > MaxMetadata {
		return Checkpoint{}, errForeign
	}
	body := b[:len(b)-checksumSize]
	checksum := binary.BigEndian.Uint32(b[len(body):])
	if crc32.ChecksumIEEE(body) != checksum || body[0] != checkpointVersion {
		return Checkpoint{}, errForeign
	}
	r := reader{state.NewReader(body[1:])}
	c := r.checkpoint(offset)
	if r.Err() != nil || r.Left() > 0 {
		return Checkpoint{}, errForeign
	}
	return c, nil
}

// reader decodes the parts of a checkpoint. A read that fails returns zero and sets Err, so callers check only once, at
// the end. Count reads a number of items, and fails if it exceeds the bytes left, which bounds the loops.
type reader struct{ *state.Reader }

// checkpoint reads all that follows the version. offset is the committed offset.
func (r reader) checkpoint(offset int64) Checkpoint {
	var c Checkpoint
	r.words(&c)

	replayed := r.Uint()
	if replayed > uint64(offset) { // Replay would be negative, which no offset is.
		r.Fail()
	}
	c.Replay = offset - int64(replayed)
	c.Largest = r.Int()
	c.CommittedThrough = r.Int()
	c.Skipped = r.Int()
	c.Forgotten = r.Int()

	for range r.Count() {
		var tick Tick
		tick.From = offset - r.Int()
		tick.Minute = r.Int()
		c.Ticks = append(c.Ticks, tick)
	}
	for range r.Count() {
		var unknown Unknown
		unknown.Schema = int32(r.Int())
		unknown.Last = offset - r.Int()
		c.Unknown = append(c.Unknown, unknown)
	}
	return c
}

// words reads the 32-bit words into c. An earlier release has written fewer of them, and the fields that it did not
// know stay zero. A later release may have written more, which are skipped.
func (r reader) words(c *Checkpoint) {
	c.Strict = true // It stays so if the words end before the number of leads.
	settingsRead := 0
	count := r.Count()
	for i := 0; i < count; i++ {
		word := r.word()
		wordsLeft := count - i - 1
		startWord := firstLeadWord + leadWords*len(c.Leads)
		switch {
		case i < len(c.Fingerprint):
			c.Fingerprint[i] = word
		case i == delayWord:
			c.Delay = int64(word) * 1e9
		case i == topicWord:
			c.Topic = TopicMark(word)
		case i == historyAgeWord:
			c.HistoryAge = int64(word) * 1e9
		case i == leadCountWord:
			// A wrong number must not make the leads reach beyond the words.
			leadCount := int(min(word&^strictBit, uint32(wordsLeft/leadWords)))
			c.Leads = r.leads(leadCount)
			c.Strict = word&strictBit != 0
			i += leadWords * leadCount
		case i == startWord:
			c.Start = StartMark(word)
		case settingsRead < len(c.Settings):
			c.Settings[settingsRead] = word
			settingsRead++
		default:
			// The word is the header of a section. The result is the number of words that its content took.
			i += r.section(c, word, wordsLeft)
		}
	}
}

// word reads one 32-bit word. It returns 0 if there are not enough bytes left.
func (r reader) word() uint32 {
	b := r.Bytes(wordSize)
	if b == nil {
		return 0
	}
	return binary.BigEndian.Uint32(b)
}
