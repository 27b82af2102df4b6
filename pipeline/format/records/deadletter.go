package records

import (
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Headers that dead letters have beside those of the original.
const (
	headerTopic     = "aggrun-topic"
	headerPartition = "aggrun-partition"
	headerOffset    = "aggrun-offset"
	headerPosition  = "aggrun-position"  // the three above, as source.dismiss takes them
	headerTimestamp = "aggrun-timestamp" // of the original, ms since the epoch; or outOfRange
	headerError     = "aggrun-error"
	headerTruncated = "aggrun-truncated" // the original's length, bytes, if the value was cut
	headerObjects   = "aggrun-objects"   // if other objects of the original counted: those that the value holds
)

const (
	maxDeadLetter = 900 << 10 // by default a topic takes 1 MiB, everything included
	keptOfLarger  = 64 << 10  // what is kept of the value, and of the key, if a letter is larger; larger headers are dropped

	letterFrame = 8   // the lengths of a header, at most
	batchFrame  = 160 // what a batch of one record adds, with headerTruncated
)

// DeadLetter makes the dead letter of a record. It has the record's bytes and says
// where they came from. Its timestamp is now, since the original's may be what is wrong
// with it. If the topic would refuse the letter as too large, only the beginnings of
// value and key are kept, and a header says so. The coordinates lead to the original.
func (s *Serde) DeadLetter(d stream.DeadLetter) *kgo.Record {
	original, objects := originalOf(d)
	own := []kgo.RecordHeader{
		header(HeaderPipeline, s.plan.Spec.Identity()),
		header(headerTopic, d.Partition.Topic),
		header(headerPartition, strconv.Itoa(int(d.Partition.ID))),
		header(headerOffset, strconv.FormatInt(d.Offset, 10)),
		header(headerPosition, planner.PositionOf(d.Partition, d.Offset)),
		header(headerTimestamp, timestamp(original)),
		header(headerError, d.Reason),
	}
	if objects != "" {
		own = append(own, header(headerObjects, objects))
	}
	value := startOf(original)
	letter := &kgo.Record{Topic: s.plan.DeadLetter(), Key: original.Key, Value: value.bytes, Headers: slices.Clone(original.Headers)}
	most := maxDeadLetter
	if s.LetterLimit > 0 {
		most = min(most, max(s.LetterLimit-size(own)-letterFrame*(len(own)+len(original.Headers))-batchFrame, 0))
	}
	if headers := size(original.Headers); value.length+len(letter.Key)+headers > most {
		kept := min(keptOfLarger, most/3)
		own = append(own, header(headerTruncated, strconv.Itoa(value.length)))
		letter.Value = letter.Value[:min(len(letter.Value), kept)]
		letter.Key = letter.Key[:min(len(letter.Key), kept)]
		if headers > kept {
			letter.Headers = nil
		}
	}
	letter.Headers = append(letter.Headers, own...)
	return letter
}

// LetterSize returns how many bytes of memory a dead letter holds until it is written.
func LetterSize(d stream.DeadLetter) int64 {
	original, _ := originalOf(d)
	return Size(original)
}

// originalOf returns the record of a dead letter. If it holds only some objects, objects says which.
func originalOf(d stream.DeadLetter) (r *kgo.Record, objects string) {
	if p, ok := d.Record.(part); ok {
		return p.Record, p.objects
	}
	return d.Record.(*kgo.Record), ""
}

// Origin returns what a dead letter says of its original: why it is one, and where it came from. ok is
// false for any other record.
func Origin(r *kgo.Record) (reason string, from stream.Partition, offset int64, ok bool) {
	for _, h := range r.Headers {
		switch h.Key {
		case headerError:
			reason, ok = string(h.Value), true
		case headerTopic:
			from.Topic = string(h.Value)
		case headerPartition:
			id, _ := strconv.ParseInt(string(h.Value), 10, 32) // we wrote it
			from.ID = int32(id)
		case headerOffset:
			offset, _ = strconv.ParseInt(string(h.Value), 10, 64)
		}
	}
	return reason, from, offset, ok
}

// outOfRange stands for the timestamp of a record whose own is not known.
const outOfRange = "out of range"

func timestamp(r *kgo.Record) string {
	if !inMillis(r) {
		return outOfRange
	}
	return strconv.FormatInt(r.Timestamp.UnixMilli(), 10)
}

func size(headers []kgo.RecordHeader) int {
	n := 0
	for _, h := range headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}

func header(key, value string) kgo.RecordHeader {
	return kgo.RecordHeader{Key: key, Value: []byte(value)}
}
