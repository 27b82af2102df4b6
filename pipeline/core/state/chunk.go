package state

import "encoding/binary"

// This file defines the records of the state topic. The value is a part of a link's data. The key is the
// version, and five numbers of 64 bits: base, parent, id, the size of the data, and where the part begins.
// Keys repeat only where records do, so compaction would remove nothing that is needed.

const (
	chunkVersion = 1
	keySize      = 1 + 5*8
)

// Chunk is a record of the state topic.
type Chunk struct{ Key, Value []byte }

// Chunks cuts a link into records whose values have at most size bytes. They share its memory.
func (l Link) Chunks(size int) (all []Chunk) {
	for at := 0; at == 0 || at < len(l.Data); at += size {
		key := append(make([]byte, 0, keySize), chunkVersion)
		for _, v := range []uint64{uint64(l.Base), uint64(l.Parent), uint64(l.ID), uint64(len(l.Data)), uint64(at)} {
			key = binary.BigEndian.AppendUint64(key, v)
		}
		all = append(all, Chunk{key, l.Data[at:min(at+size, len(l.Data))]})
	}
	return all
}

// header is what the chunks of a link have in common.
type header struct {
	base, parent, id ID
	size             uint64
}

// parse decodes the key. ok is false for a record of another program, or of another version.
func (c Chunk) parse() (h header, at uint64, ok bool) {
	if len(c.Key) != keySize || c.Key[0] != chunkVersion {
		return h, 0, false
	}
	long := func(i int) uint64 { return binary.BigEndian.Uint64(c.Key[1+8*i:]) }
	return header{ID(long(0)), ID(long(1)), ID(long(2)), long(3)}, long(4), true
}
