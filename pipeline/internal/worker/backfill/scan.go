package backfill

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file has the scan, which reads the source a first time to find the records of the windows. A late record can
// be anywhere up to the end of the log, and brokers cannot search for it.
//
// The scan also notes floors. The floor at an offset is a time that no record of the windows is earlier than, from that
// offset on. When the source is read again, the windows that end by the floor are known to be complete, and can close.
// Say that the windows cover the event times from 0 to 100, and that a batch has two records:
//
//	offsets  event times  floors after the batch, as {endOffset, eventTime}
//	0, 1     10, 30       {2, 10}
//	2, 3     40, 50       {2, 10} {4, 40}
//	4, 5     20, 60       {2, 10} {6, 20}          the late 20 shows that 40 was no floor
//	6, 7     70, 80       {2, 10} {6, 20} {8, 70}
//
// So the floor is 10 at offsets 0 and 1, 20 at offsets 2 to 5, 70 at offsets 6 and 7, and 100 from offset 8 on.
//
// Event times are nanoseconds since the epoch. A row is a decoded record, or one of its objects if it has several.

// scannedPartition is what the scan has found in one source partition.
type scannedPartition struct {
	// windows are the windows to be computed. All partitions that are aggregated together, as a shard, share them.
	windows *windowRange
	// offsets go from the first record of the windows to just after the last one. From equals To if there is none.
	offsets checkpoint.Range
	// firstNeededOffset is an offset before which the log has no record that the windows or their deduplication need.
	firstNeededOffset int64
	// largestLiveTime is the largest event time that the live pipeline has read. It is 0 without a checkpoint.
	largestLiveTime int64
	// warned has the warnings that the engine would not find, and undated places the records without a usable time for
	// them (warnings.go).
	warned  warned.Ranges
	undated warned.Undated
	// unplaced has the records that wait in undated. Only a dry run lists them (dryrejections.go). They are in beforeNextRow
	// until a row follows them. lastRow is the last row before them, whose time is None if there is none.
	unplaced, beforeNextRow Rejections
	lastRow                 neighbour
	// dedupSection is the checkpoint.SectionUnique that tells the engine at which offset deduplication starts. It is ""
	// if the partition is not deduplicated (unique.go).
	dedupSection string
	// watchFromTime is nil unless the scan is still looking for the first record from this event time on (counts.go).
	watchFromTime *int64
	// floors ascend in both their fields.
	floors []floor
	// replacedOffsets has the records that must not count, because they are results of another pipeline whose backfill
	// has written them again or withdrawn them (stages.go). It is nil until the scan has ended, and if there are none.
	replacedOffsets map[int64]bool
}

// floor applies from the endOffset of the floor before it up to its own endOffset, which is excluded. eventTime is the
// earliest time of any record of the windows from the first of these offsets on. That record is before endOffset.
type floor struct{ endOffset, eventTime int64 }

// noteBatch extends the partition's offsets and floors by the next rows of the scan.
func (p *scannedPartition) noteBatch(b *stream.Batch) {
	const noRow = math.MaxInt64
	earliestTime := int64(noRow)
	for row, eventTime := range b.Times {
		if !p.windows.holdsTime(eventTime) {
			continue
		}
		isFirstRecord := p.offsets.From == p.offsets.To
		if isFirstRecord {
			p.offsets.From = b.Offsets[row]
		}
		p.offsets.To = b.Offsets[row] + 1
		earliestTime = min(earliestTime, eventTime)
		p.windows.latestTime = max(p.windows.latestTime, eventTime)
	}
	if earliestTime == noRow {
		return
	}

	// A floor covers all later records. So the floors that are not below this batch's earliest time give way to it.
	kept := len(p.floors)
	for kept > 0 && p.floors[kept-1].eventTime >= earliestTime {
		kept--
	}
	p.floors = append(p.floors[:kept], floor{endOffset: p.offsets.To, eventTime: earliestTime})
}

// floorAt returns an event time that no record of the windows is earlier than, from an offset on. If no such record
// follows, it returns the end of the last window.
func (p *scannedPartition) floorAt(offset int64) int64 {
	// The floor that applies is the first one whose endOffset is above offset.
	i, _ := slices.BinarySearchFunc(p.floors, offset+1, func(f floor, wanted int64) int {
		return cmp.Compare(f.endOffset, wanted)
	})
	if i == len(p.floors) {
		return p.windows.endTime
	}
	return p.floors[i].eventTime
}

// scanner decodes the records of one scan in batches, and notes in its Job what they hold.
type scanner struct {
	*Job
	decoder *records.Decoder
	buffer  records.Buffer // the memory of the decoded batch, which is used again for the next one
	pending []*kgo.Record  // the records of the current batch, which are all of one partition, in offset order

	// These are for source records that are results of another pipeline, which is called an earlier stage.
	inputs       []input                      // those of them that matter for the windows
	inputWindows map[inputWindow]*inputWindow // their windows
	stageTopics  map[string]bool              // the topics in which such results were found
	liveWindows  map[shardWriter]liveWindows  // which windows the workers of their writers have written (renames.go)
}

// RecordsPerBatch is the most records that are decoded together. The records of a batch share a floor.
const RecordsPerBatch = 1024

// scanSource scans the given offsets of the source partitions.
func (j *Job) scanSource(ctx context.Context, toScan cluster.Ranges) error {
	// The scan has a decoder of its own, because records outside the windows must add no field to the sink's schema.
	// It logs nothing, and the records of the windows are decoded again when these are computed.
	serde := j.Schemas.Trial(slog.New(slog.DiscardHandler))
	// If a key is not in the partition that the spec's partitioner expects, the decoder asks whether the topic has
	// grown.
	serde.Count = j.Cluster.CountPartitions
	s := &scanner{
		Job:          j,
		decoder:      serde.NewDecoder(),
		inputWindows: map[inputWindow]*inputWindow{},
		stageTopics:  map[string]bool{},
		liveWindows:  map[shardWriter]liveWindows{},
	}
	s.buffer.SkipDerived = true
	s.buffer.Reserve(RecordsPerBatch)

	err := s.scanRanges(ctx, toScan)
	// Request.Lateness ends toScan where the timestamps are that long after the last window. It does not apply to the
	// sinks of earlier stages, which are other pipelines: their backfills append results that replace old ones. Only
	// their records show which topics these are: those that were scanned, or else the first ones after the limit. So
	// what was cut off from these topics is scanned now.
	if err == nil {
		err = s.findUnscannedStages(ctx)
	}
	restOfStages := s.takeUnscannedStages()
	if err == nil && len(restOfStages) > 0 {
		err = s.scanRanges(ctx, restOfStages)
	}
	j.earlier.topics = slices.Sorted(maps.Keys(s.stageTopics))
	s.resolveInputs()
	j.warnOfLastRejections()
	j.warnOfStageInputs()
	return err
}

// scanRanges scans the given offsets.
func (s *scanner) scanRanges(ctx context.Context, toScan cluster.Ranges) error {
	progress := func(done, total int64) { s.reportProgress(stepScan, done, total) }
	return ReadBatches(ctx, s.Cluster, toScan, progress, func(batch []*kgo.Record) error {
		s.pending = batch
		return s.flush(ctx)
	})
}

// ReadBatches is like cluster.ReadAll, but cuts the records into batches of one partition each. A batch is never empty, and is
// valid only during the call of use.
func ReadBatches(
	ctx context.Context, c *cluster.Client, ranges cluster.Ranges, progress func(done, total int64), use func([]*kgo.Record) error,
) error {
	var batch []*kgo.Record
	err := cluster.ReadAll(ctx, c, ranges, progress, func(r *kgo.Record) (err error) {
		isFull := len(batch) == RecordsPerBatch
		isOtherPartition := len(batch) > 0 && partitionOf(r) != partitionOf(batch[0])
		if isFull || isOtherPartition {
			err = use(batch)
			batch = batch[:0]
		}
		batch = append(batch, r)
		return err
	})
	if err == nil && len(batch) > 0 {
		err = use(batch)
	}
	return err
}

// flush decodes the pending records, of which there must be at least one, and notes all that the job needs of them.
func (s *scanner) flush(ctx context.Context) error {
	id := partitionOf(s.pending[0])
	s.buffer.Reset()
	if err := s.decoder.Decode(ctx, id, s.pending, &s.buffer); err != nil {
		return err
	}
	b := &s.buffer.Batches[0] // Its rows leave out the records that cannot be used, which are in b.Bad.
	p := s.partitions[id]

	p.noteBatch(b)
	s.noteFirstWindow(p, b) // for the protection against lower counts (counts.go)
	s.noteBeginnings(b)     // for the first samples of counters (lookback.go)
	s.noteInputs(p, b)      // for the results of an earlier stage (stages.go)
	s.noteBadRecords(p, b)
	s.warnOfRejections(p, b)
	s.noteResultRuns(p, b)
	s.noteDismissed(b)
	if len(b.Times) > 0 {
		s.hasUsableRecord = true
	}
	return nil
}

// noteBadRecords counts the records of a batch that cannot be used. b is the decoded form of s.pending.
func (s *scanner) noteBadRecords(p *scannedPartition, b *stream.Batch) {
	for _, bad := range b.Bad {
		if bad.LeftOut {
			continue // It is a deletion, or the where filter leaves it out, whatever else is wrong with it.
		}
		if planner.Open(s.Plan).Dismisses(b.Partition, bad.Offset) {
			s.hasDismissedRecord = true
			continue
		}
		s.badRecords++
		s.firstBadReason = cmp.Or(s.firstBadReason, bad.Reason)

		// A bad record has no event time, so its Kafka timestamp has to tell whether it is meant for the windows.
		i, found := slices.BinarySearchFunc(s.pending, bad.Offset, func(r *kgo.Record, offset int64) int {
			return cmp.Compare(r.Offset, offset)
		})
		if found && p.windows.holdsTime(s.pending[i].Timestamp.UnixNano()) {
			s.hasBadRecordInRange = true // A backfill then fails if the windows have no usable record.
		}
	}
}

func partitionOf(r *kgo.Record) stream.Partition {
	return stream.Partition{Topic: r.Topic, ID: r.Partition}
}
