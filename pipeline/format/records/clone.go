package records

import (
	"bytes"
	"context"
	"strings"
	"unsafe"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file copies the records that are needed for longer than their fetch.

// Clone returns a copy of a record that shares no memory with it. The copy stays valid when the memory of the fetch
// is used again, and does not keep that memory alive.
func Clone(r *kgo.Record) *kgo.Record {
	c := *r
	c.Context = nil
	c.Key, c.Value, c.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), nil
	for _, h := range r.Headers {
		c.Headers = append(c.Headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return &c
}

// oversized stands in for each value that is too large, so that every reader of the copy still refuses it.
var oversized [format.MaxValue + 1]byte

// valueStart is what is kept of such a value. The context of the copy has it under the key startKey.
type valueStart struct {
	bytes  []byte
	length int // of the whole value
}

type startKey struct{}

// CloneStart is Clone, except for a value that no format would read. It keeps only as much of that as a dead letter does.
func CloneStart(r *kgo.Record) *kgo.Record {
	if len(r.Value) <= format.MaxValue {
		return Clone(r)
	}
	start := startOf(r)
	start.bytes = bytes.Clone(start.bytes[:keptOfLarger])
	rest := *r
	rest.Value = nil
	c := Clone(&rest)
	c.Value = oversized[:]
	c.Context = context.WithValue(context.Background(), startKey{}, start)
	return c
}

// startOf returns what is known of a record's value, which is all of it unless CloneStart has cut it.
func startOf(r *kgo.Record) valueStart {
	if len(r.Value) == len(oversized) && r.Context != nil {
		if start, ok := r.Context.Value(startKey{}).(valueStart); ok {
			return start
		}
	}
	return valueStart{r.Value, len(r.Value)}
}

// CheckSize returns an error if a record's value is too large for any format.
func CheckSize(r *kgo.Record) error {
	if len(r.Value) > format.MaxValue {
		return format.SizeError(startOf(r).length)
	}
	return nil
}

// Overhead is how many bytes of memory a record takes besides its key, value and headers.
const Overhead = int64(unsafe.Sizeof(kgo.Record{}))

// Size returns about how many bytes of memory a record takes.
func Size(r *kgo.Record) int64 {
	return Overhead + int64(len(r.Key)+len(startOf(r).bytes)+size(r.Headers))
}

// TotalSize returns the sum of Size over some records.
func TotalSize(all []*kgo.Record) (bytes int64) {
	for _, r := range all {
		bytes += Size(r)
	}
	return bytes
}
