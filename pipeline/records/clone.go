package records

import (
	"bytes"
	"context"
	"strings"
	"unsafe"

	"github.com/aggrun/aggrun/pipeline/internal/format"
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

// lengthKey is the key under which the context of a record that was cut short has the length of its whole value.
type lengthKey struct{}

// CloneStart is Clone, except for a value that no format would read. It keeps only as much of that as a dead letter does.
func CloneStart(r *kgo.Record) *kgo.Record {
	length := valueLength(r)
	if length <= format.MaxValue {
		return Clone(r)
	}
	start := *r
	start.Value = r.Value[:keptOfLarger]
	c := Clone(&start)
	c.Context = context.WithValue(context.Background(), lengthKey{}, length)
	return c
}

// valueLength returns the length of a record's value before CloneStart.
func valueLength(r *kgo.Record) int {
	if len(r.Value) == keptOfLarger && r.Context != nil {
		if length, ok := r.Context.Value(lengthKey{}).(int); ok {
			return length
		}
	}
	return len(r.Value)
}

// CheckSize returns an error if a record's value is too large for any format, or was so before CloneStart.
func CheckSize(r *kgo.Record) error {
	if length := valueLength(r); length > format.MaxValue {
		return format.SizeError(length)
	}
	return nil
}

// Overhead is how many bytes of memory a record takes besides its key, value and headers.
const Overhead = int64(unsafe.Sizeof(kgo.Record{}))

// Size returns about how many bytes of memory a record takes.
func Size(r *kgo.Record) int64 { return Overhead + int64(len(r.Key)+len(r.Value)+size(r.Headers)) }
