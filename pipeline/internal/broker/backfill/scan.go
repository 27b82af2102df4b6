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

// scanned is where a partition has records of its shard's windows.
type scanned struct {
	*span
	checkpoint.Range                // from the first of them to after the last
	filter           string         // the checkpoint.SectionUnique with which its filter starts; "" if it has none
	watchFrom        *int64         // the scan looks for the first record from this event time on (counts.go); nil if it does not
	floors           []floor        // ascending in both fields
	replaced         map[int64]bool // offsets of results of an earlier stage that a backfill has written again
}

// floor is the earliest event time from the floor before it on. The records with it come before an offset.
type floor struct{ before, time int64 }

// note takes the next records.
func (l *scanned) note(b *stream.Batch) {
	earliest := int64(math.MaxInt64)
	for i, t := range b.Times {
		if !l.holds(t) {
			continue
		}
		if l.From == l.To {
			l.From = b.Offsets[i]
		}
		l.To, earliest = b.Offsets[i]+1, min(earliest, t)
	}
	if earliest == math.MaxInt64 {
		return
	}
	n := len(l.floors)
	for n > 0 && l.floors[n-1].time >= earliest {
		n--
	}
	l.floors = append(l.floors[:n], floor{l.To, earliest})
}

// floorAt returns a time before which no record of the windows lies from an offset on.
func (l *scanned) floorAt(offset int64) int64 {
	i, _ := slices.BinarySearchFunc(l.floors, offset+1, func(f floor, at int64) int { return cmp.Compare(f.before, at) })
	if i == len(l.floors) {
		return l.end
	}
	return l.floors[i].time
}

// scanner decodes records a few at a time.
type scanner struct {
	*Job
	decoder *records.Decoder
	buffer  records.Buffer
	waiting []*kgo.Record // of one partition
	results map[resultID]place
	staged  map[string]bool // topics that have results of an earlier stage
}

// scanAtOnce is how many records share a floor.
const scanAtOnce = 1024

func (j *Job) scan(ctx context.Context, unread cluster.Ranges) error {
	serde := j.Schemas.Trial(slog.New(slog.DiscardHandler)) // records outside of the windows must add no field to the sink
	serde.Count = j.Cluster.CountPartitions
	s := &scanner{Job: j, decoder: serde.NewDecoder(), results: map[resultID]place{}, staged: map[string]bool{}}
	s.buffer.Reserve(scanAtOnce)
	err := s.scanRanges(ctx, unread)
	if rest := s.restOfStages(); err == nil && len(rest) > 0 {
		err = s.scanRanges(ctx, rest)
	}
	for _, times := range j.revised {
		slices.Sort(times)
	}
	return err
}

func (s *scanner) scanRanges(ctx context.Context, unread cluster.Ranges) error {
	err := s.read(ctx, stepScan, unread, func(r *kgo.Record) (err error) {
		if n := len(s.waiting); n == scanAtOnce || n > 0 && partitionOf(r) != partitionOf(s.waiting[0]) {
			err = s.flush(ctx)
		}
		s.waiting = append(s.waiting, r)
		return err
	})
	if err == nil && len(s.waiting) > 0 {
		err = s.flush(ctx)
	}
	return err
}

func (s *scanner) flush(ctx context.Context) error {
	id := partitionOf(s.waiting[0])
	s.buffer.Reset()
	if err := s.decoder.Decode(ctx, id, s.waiting, &s.buffer); err != nil {
		return err
	}
	b := &s.buffer.Batches[0]
	s.logs[id].note(b)
	s.noteFirstWindow(s.logs[id], b)
	s.noteBeginnings(b)
	s.noteResults(s.logs[id], b)
	for _, r := range b.Bad {
		if !r.LeftOut {
			s.bad, s.badReason = s.bad+1, cmp.Or(s.badReason, r.Reason)
			i, found := slices.BinarySearchFunc(s.waiting, r.Offset, func(w *kgo.Record, at int64) int { return cmp.Compare(w.Offset, at) })
			s.badWithin = s.badWithin || found && s.logs[id].holds(s.waiting[i].Timestamp.UnixNano())
		}
	}
	s.usable = s.usable || len(b.Times) > 0
	s.waiting = s.waiting[:0]
	return nil
}

func partitionOf(r *kgo.Record) stream.Partition {
	return stream.Partition{Topic: r.Topic, ID: r.Partition}
}

// noLimit is the time that a read may take.
const noLimit = time.Duration(math.MaxInt64)

// read calls use for each committed record in the ranges, and reports its progress.
func (j *Job) read(ctx context.Context, step string, unread cluster.Ranges, use func(*kgo.Record) error) error {
	var done, total int64
	for _, r := range unread {
		total += r.To - r.From
	}
	j.progress(step, 0, total)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wrong error
	failed, err := j.Cluster.ReadWhole(ctx, noLimit, unread, func(r *kgo.Record) {
		if wrong != nil {
			return
		}
		if wrong = use(r); wrong != nil {
			cancel()
		}
		if done++; done%scanAtOnce == 0 {
			j.progress(step, done, total)
		}
	})
	for _, why := range failed {
		err = cmp.Or(err, why)
	}
	return cmp.Or(wrong, err)
}
