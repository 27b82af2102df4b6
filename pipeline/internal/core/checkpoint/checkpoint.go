// Package checkpoint says what a commit remembers of a partition, and where reading starts after
// it: after a restart, under a changed spec, or where nothing is committed.
//
//	Checkpoint.Encode -> metadata of a commit -> DecodeCheckpoint -> Rules.Locate -> Position
//
// It knows a compiled pipeline by its Rules alone.
package checkpoint

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
)

// MaxMetadata bounds the text of a Checkpoint, bytes. The broker's own bound
// (offset.metadata.max.bytes) is 4,096 by default.
const MaxMetadata = 3500

// checkpointVersion stays 1, so that workers of different releases can take shards over from each
// other. What later releases add are 32-bit values after the fingerprint's hashes, such as the delay: the
// first release skips them.
const checkpointVersion = 1

// strictBit is set in the number of Leads of a Strict checkpoint. A commit of a Strict release shows that by
// having no such number. But a new rollup begins with a copy of it, which is encoded again to be located.
// Workers commit only checkpoints that they have built themselves, so no other release meets this bit.
const strictBit = 1 << 31

// maxUnknown bounds Checkpoint.Unknown, so that bad records cannot fill the metadata.
const maxUnknown = 32

// Checkpoint is what a commit remembers of a partition beside its offset: it
// travels in the commit's metadata string.
type Checkpoint struct {
	Fingerprint Fingerprint
	Replay      int64     // first offset that an unwritten window needs, or the committed offset
	Largest     int64     // largest event time read, ns; None before the first
	Delay       int64     // the usual delay of records, ns, in whole seconds
	Topic       TopicMark // of the topic whose offsets these are
	Closed      int64     // the committed-through time of the shard, ns; None if there is none
	Skipped     int64     // windows with end <= Skipped lack records from before the start, ns; None if there is none
	Ticks       []Tick    // the ticks in force over [Replay, committed), ascending
	Unknown     []Unknown // schema ids refused since Replay, the latest of them
	Forgotten   int64     // the last offset refused for an id that Unknown had no room for; None if there is none
	HistoryAge  int64     // how old the largest event time was when it came, if it is of history that is being written, ns, in whole seconds; else 0
	Leads       Leads     // where records lead their timestamps
	Strict      bool      // it is of a release that refused records more than max_future ahead of their timestamps, and kept no Leads
	Start       StartMark // of the spec that has made the commit
	Settings    Settings  // zero if it is of a release that stored none
	Sections    Sections  // what only some pipelines store
}

// TopicMark tells a topic from others that had its name before or have it later. 0: not known.
type TopicMark uint32

// MarkOf gives the mark of a topic's id.
func MarkOf(id [16]byte) (m TopicMark) {
	for i := 0; i < len(id); i += 4 {
		m ^= TopicMark(binary.BigEndian.Uint32(id[i:]))
	}
	return m
}

// Tick is the minute against which max_future compared the records from an
// offset on.
type Tick struct {
	From   int64 // offset
	Minute int64 // since the epoch
}

// Unknown is a schema id that the registry did not know.
type Unknown struct {
	Schema int32
	Last   int64 // the last offset refused for it
}

// errForeign says that a metadata string is not one of ours.
var errForeign = errors.New("the metadata is not aggrun's")

// Encode gives the metadata string of a commit at offset done.
func (c Checkpoint) Encode(done int64) string { return string(AppendTo(nil, &c, done)) }

// AppendTo appends what Encode gives. It first appends the bytes, and then replaces them with
// their text.
func AppendTo(dst []byte, c *Checkpoint, done int64) []byte {
	from := len(dst)
	dst = c.appendBytes(dst, done)
	dst = binary.BigEndian.AppendUint32(dst, crc32.ChecksumIEEE(dst[from:]))
	end := len(dst)
	dst = base64.StdEncoding.AppendEncode(dst, dst[from:])
	return dst[:from+copy(dst[from:], dst[end:])]
}

func (c *Checkpoint) appendBytes(b []byte, done int64) []byte {
	b = binary.AppendUvarint(append(b, checkpointVersion), uint64(len(c.Fingerprint)+5+leadWords*len(c.Leads)+len(c.Settings)+c.Sections.words()))
	for _, h := range c.Fingerprint {
		b = binary.BigEndian.AppendUint32(b, h)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(min(c.Delay/1e9, math.MaxUint32)))
	b = binary.BigEndian.AppendUint32(b, uint32(c.Topic))
	b = binary.BigEndian.AppendUint32(b, uint32(min(c.HistoryAge/1e9, math.MaxUint32)))
	leads := uint32(len(c.Leads))
	if c.Strict {
		leads |= strictBit
	}
	b = c.Leads.appendWords(binary.BigEndian.AppendUint32(b, leads))
	b = binary.BigEndian.AppendUint32(b, uint32(c.Start))
	for _, h := range c.Settings {
		b = binary.BigEndian.AppendUint32(b, h)
	}
	b = c.Sections.appendWords(b)
	b = binary.AppendUvarint(b, uint64(done-c.Replay))
	for _, t := range []int64{c.Largest, c.Closed, c.Skipped, c.Forgotten} {
		b = binary.AppendVarint(b, t)
	}
	b = binary.AppendUvarint(b, uint64(len(c.Ticks)))
	for _, t := range c.Ticks {
		b = binary.AppendVarint(b, done-t.From)
		b = binary.AppendVarint(b, t.Minute)
	}
	b = binary.AppendUvarint(b, uint64(len(c.Unknown)))
	for _, u := range c.Unknown {
		b = binary.AppendVarint(b, int64(u.Schema))
		b = binary.AppendVarint(b, done-u.Last)
	}
	return b
}

// DecodeCheckpoint reads the metadata string of a commit at offset done. The error is errForeign
// for any text that Encode did not write.
func DecodeCheckpoint(metadata string, done int64) (Checkpoint, error) {
	b, err := base64.StdEncoding.DecodeString(metadata)
	if err != nil || len(b) < 6 || len(metadata) > MaxMetadata {
		return Checkpoint{}, errForeign
	}
	body, sum := b[:len(b)-4], binary.BigEndian.Uint32(b[len(b)-4:])
	if crc32.ChecksumIEEE(body) != sum || body[0] != checkpointVersion {
		return Checkpoint{}, errForeign
	}
	r := reader{state.NewReader(body[1:])}
	c := r.checkpoint(done)
	if r.Err() != nil || r.Left() > 0 {
		return Checkpoint{}, errForeign
	}
	return c, nil
}

// reader decodes the parts of a checkpoint.
type reader struct{ *state.Reader }

func (r reader) checkpoint(done int64) (c Checkpoint) {
	c.Strict = true
	settings := c.Settings[:] // those that are still to be read
	for i, words := 0, r.Count(); i < words; i++ {
		switch w := r.word(); {
		case i < len(c.Fingerprint):
			c.Fingerprint[i] = w
		case i == len(c.Fingerprint):
			c.Delay = int64(w) * 1e9
		case i == len(c.Fingerprint)+1:
			c.Topic = TopicMark(w)
		case i == len(c.Fingerprint)+2:
			c.HistoryAge = int64(w) * 1e9
		case i == len(c.Fingerprint)+3:
			n := int(min(w&^strictBit, uint32((words-i-1)/leadWords)))
			c.Leads, c.Strict = r.leads(n), w&strictBit != 0
			i += leadWords * n
		case i == len(c.Fingerprint)+4+leadWords*len(c.Leads):
			c.Start = StartMark(w)
		case len(settings) > 0:
			settings[0], settings = w, settings[1:]
		default:
			i += r.section(&c.Sections, w, words-i-1)
		}
	}
	back := r.Uint()
	if back > uint64(done) { // done is at least 0, as offsets are
		r.Fail()
	}
	c.Replay = done - int64(back)
	c.Largest, c.Closed, c.Skipped, c.Forgotten = r.Int(), r.Int(), r.Int(), r.Int()
	for range r.Count() {
		c.Ticks = append(c.Ticks, Tick{From: done - r.Int(), Minute: r.Int()})
	}
	for range r.Count() {
		c.Unknown = append(c.Unknown, Unknown{Schema: int32(r.Int()), Last: done - r.Int()})
	}
	return c
}

// word reads a 32-bit value.
func (r reader) word() uint32 {
	if b := r.Bytes(wordSize); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

// Minute is how long a tick is in force, ns.
const Minute = int64(60e9)

// TicksFrom drops the ticks that no offset from r on needs.
func TicksFrom(ticks []Tick, r int64) []Tick {
	first := 0
	for first+1 < len(ticks) && ticks[first+1].From <= r {
		first++
	}
	return ticks[first:]
}
