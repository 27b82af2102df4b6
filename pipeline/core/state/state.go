// Package state defines how a pipeline's state is stored in its state topic. There are two kinds of state: snapshots of
// open windows, and the series state, or carry, that counters take from one window to the next. This package treats
// both as opaque bytes and does no I/O. Package statetopic writes and reads the topic.
//
//	writing:  bytes -> Begin or Chain.Extend -> Link -> Link.Chunks -> records of the topic
//	reading:  the Pointer in a checkpoint, and records of the topic -> Assembler -> bytes
//
// State is stored as a Chain of links: a base, followed by deltas that each name their parent. The carry gains a delta
// whenever it changes, and gets a new base from time to time. A snapshot always has two links, the layout and the
// panes. A Link is identified by a hash of its content and its parent, which is verified when the link is read.
//
// State is written before the transaction and outside of it, and is never modified. It only takes effect once a
// committed checkpoint points to it. A zombie worker that has lost its shards can therefore still write to the topic,
// but nothing will ever refer to what it writes.
package state

import (
	"crypto/sha256"
	"encoding/binary"
)

// ID identifies a link by its content and its parent. It is never 0.
type ID uint64

// Link is a base or a delta.
type Link struct {
	Base   ID // of its chain
	Parent ID // 0 for a base
	ID     ID
	Data   []byte
}

func idOf(parent ID, data []byte) ID {
	h := sha256.New()
	h.Write(binary.BigEndian.AppendUint64(nil, uint64(parent)))
	h.Write(data)
	return max(ID(binary.BigEndian.Uint64(h.Sum(nil))), 1)
}

// Pointer is what a checkpoint remembers of a chain. The zero value points to nothing.
type Pointer struct {
	First      int64 // no record of the chain is before this offset of the state topic
	Base, Head ID    // the first and the last link
	Written    int64 // when the base was written, ns, in whole seconds
}

// IsZero reports whether p points to nothing.
func (p Pointer) IsZero() bool { return p.Head == 0 }

// PointerSize is the size of an encoded pointer, bytes.
const PointerSize = 28

// Append appends the encoding of p.
func (p Pointer) Append(b []byte) []byte {
	for _, v := range []uint64{uint64(p.First), uint64(p.Base), uint64(p.Head)} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return binary.BigEndian.AppendUint32(b, uint32(p.Written/1e9))
}

// PointerOf decodes the pointer at the start of b. It is zero if b is too short.
func PointerOf(b []byte) Pointer {
	if len(b) < PointerSize {
		return Pointer{}
	}
	long := binary.BigEndian.Uint64
	return Pointer{First: int64(long(b)), Base: ID(long(b[8:])), Head: ID(long(b[16:])), Written: int64(binary.BigEndian.Uint32(b[24:])) * 1e9}
}

// Extent is what was last known of the state topic. Whatever is written next is at End or after it.
type Extent struct {
	Start, End int64
	Lost       int64 // when the topic was found to be recreated or truncated, ns; 0: never
}

// Loader reads chains from the state topic.
type Loader interface {
	// Load returns the base and the deltas of each chain, in order. Chains that are gone or damaged are
	// left out. After an error, nothing is known about them.
	Load([]Pointer) (map[Pointer][][]byte, error)
}
