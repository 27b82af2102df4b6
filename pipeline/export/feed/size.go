package feed

import (
	"cmp"
	"errors"
	"time"
)

// This file decides when a batch is full.

// The limits of a batch. They bound the memory of a feed, and the number of rows that one transaction locks.
const (
	batchRows  = 5000
	batchBytes = 8 << 20
	valueBytes = 64 // what a value needs beside its text
)

// ErrTooMuch is part of the error of a write that might have succeeded with fewer rows, such as one that has timed out.
var ErrTooMuch = errors.New("the batch may have been too large")

// BatchSize adapts the number of rows in a batch to what the database accepts. Say that 5,000 rows fail after 2 s. The
// next batches have 1,250 rows, and the size doubles again whenever a full batch takes less than 0.5 s, which leaves a
// margin. It outlasts a Feed, since each failure ends one. The zero value is the largest size.
type BatchSize struct {
	rows        int           // 0 until a write has failed
	failedAfter time.Duration // how long the last write that was too much has taken
}

func (s *BatchSize) limit() int { return cmp.Or(s.rows, batchRows) }

// IsBelow reports whether batches have fewer rows than at another size.
func (s *BatchSize) IsBelow(other BatchSize) bool { return s.limit() < other.limit() }

func (s *BatchSize) isFull(b *Batch) bool { return len(b.changes) >= s.limit() || b.size >= batchBytes }

// learn takes the outcome of a write that has changed some rows, or has tried to.
func (s *BatchSize) learn(rows int, took time.Duration, err error) {
	switch {
	case rows > 0 && errors.Is(err, ErrTooMuch):
		s.rows = max(1, rows/4)
		s.failedAfter = took
	case err == nil && rows >= s.rows && took < s.failedAfter/4:
		s.rows = min(2*s.rows, batchRows)
	}
}
