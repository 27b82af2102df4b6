package backfill

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the source a first time, to find the records of the windows. A late one can be anywhere
// up to the end of the log, and brokers cannot search for it.

// scannedPartition is where a partition has records of its shard's windows.
type scannedPartition struct {
	windows         *windowRange
	offsets         checkpoint.Range // from the first of them to after the last
	dedupSection    string           // the checkpoint.SectionUnique with which its filter starts; "" if it has none
	watchFromTime   *int64           // the scan looks for the first record from this event time on (counts.go); nil if it does not
	floors          []floor          // ascending in both fields
	replacedOffsets map[int64]bool   // offsets of results of an earlier stage that a backfill has written again
}

// floor is the earliest event time from the floor before it on. The records with it come before an offset.
type floor struct{ endOffset, eventTime int64 }

// noteBatch takes the next records.
func (l *scannedPartition) noteBatch(b *stream.Batch) {
	earliest := int64(math.MaxInt64)
	for i, t := range b.Times {
		if !l.windows.holdsTime(t) {
			continue
		}
		if l.offsets.From == l.offsets.To {
			l.offsets.From = b.Offsets[i]
		}
		l.offsets.To, earliest = b.Offsets[i]+1, min(earliest, t)
	}
	if earliest == math.MaxInt64 {
		return
	}
	n := len(l.floors)
	for n > 0 && l.floors[n-1].eventTime >= earliest {
		n--
	}
	l.floors = append(l.floors[:n], floor{l.offsets.To, earliest})
}

// floorAt returns a time before which no record of the windows lies from an offset on.
func (l *scannedPartition) floorAt(offset int64) int64 {
	i, _ := slices.BinarySearchFunc(l.floors, offset+1, func(f floor, at int64) int { return cmp.Compare(f.endOffset, at) })
	if i == len(l.floors) {
		return l.windows.endTime
	}
	return l.floors[i].eventTime
}

// scanner decodes records a few at a time.
type scanner struct {
	*Job
	decoder     *records.Decoder
	buffer      records.Buffer
	pending     []*kgo.Record // of one partition
	lastResults map[resultID]resultPlace
	stageTopics map[string]bool // topics that have results of an earlier stage
}

// recordsPerBatch is how many records share a floor.
const recordsPerBatch = 1024

func (j *Job) scanSource(ctx context.Context, unread cluster.Ranges) error {
	serde := j.Schemas.Trial(slog.New(slog.DiscardHandler)) // records outside of the windows must add no field to the sink
	serde.Count = j.Cluster.CountPartitions
	s := &scanner{Job: j, decoder: serde.NewDecoder(), lastResults: map[resultID]resultPlace{}, stageTopics: map[string]bool{}}
	s.buffer.Reserve(recordsPerBatch)
	err := s.scanRanges(ctx, unread)
	if rest := s.takeUnscannedStages(); err == nil && len(rest) > 0 {
		err = s.scanRanges(ctx, rest)
	}
	for _, times := range j.replacedTimes {
		slices.Sort(times)
	}
	return err
}

func (s *scanner) scanRanges(ctx context.Context, unread cluster.Ranges) error {
	err := s.readRanges(ctx, stepScan, unread, func(r *kgo.Record) (err error) {
		if n := len(s.pending); n == recordsPerBatch || n > 0 && partitionOf(r) != partitionOf(s.pending[0]) {
			err = s.flush(ctx)
		}
		s.pending = append(s.pending, r)
		return err
	})
	if err == nil && len(s.pending) > 0 {
		err = s.flush(ctx)
	}
	return err
}

func (s *scanner) flush(ctx context.Context) error {
	id := partitionOf(s.pending[0])
	s.buffer.Reset()
	if err := s.decoder.Decode(ctx, id, s.pending, &s.buffer); err != nil {
		return err
	}
	b := &s.buffer.Batches[0]
	s.partitions[id].noteBatch(b)
	s.noteFirstWindow(s.partitions[id], b)
	s.noteBeginnings(b)
	s.noteReplacedResults(s.partitions[id], b)
	for _, r := range b.Bad {
		if !r.LeftOut {
			s.badRecords, s.firstBadReason = s.badRecords+1, cmp.Or(s.firstBadReason, r.Reason)
			i, found := slices.BinarySearchFunc(s.pending, r.Offset, func(w *kgo.Record, at int64) int { return cmp.Compare(w.Offset, at) })
			s.hasBadRecordInRange = s.hasBadRecordInRange || found && s.partitions[id].windows.holdsTime(s.pending[i].Timestamp.UnixNano())
		}
	}
	s.hasUsableRecord = s.hasUsableRecord || len(b.Times) > 0
	s.pending = s.pending[:0]
	return nil
}

func partitionOf(r *kgo.Record) stream.Partition {
	return stream.Partition{Topic: r.Topic, ID: r.Partition}
}

// noTimeLimit is the time that a read may take.
const noTimeLimit = time.Duration(math.MaxInt64)

// readRanges calls use for each committed record in the ranges, and reports its progress.
func (j *Job) readRanges(ctx context.Context, step string, unread cluster.Ranges, use func(*kgo.Record) error) error {
	var done, total int64
	for _, r := range unread {
		total += r.To - r.From
	}
	j.reportProgress(step, 0, total)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wrong error
	failed, err := j.Cluster.ReadWhole(ctx, noTimeLimit, unread, func(r *kgo.Record) {
		if wrong != nil {
			return
		}
		if wrong = use(r); wrong != nil {
			cancel()
		}
		if done++; done%recordsPerBatch == 0 {
			j.reportProgress(step, done, total)
		}
	})
	for _, why := range failed {
		err = cmp.Or(err, why)
	}
	return cmp.Or(wrong, err)
}
