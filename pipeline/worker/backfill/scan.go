package backfill

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file has the scan, which reads the source a first time to find the records of the windows. A late record can
// be anywhere up to the end of the log, and brokers cannot search for it.
//
// The scan also notes floors (stream.Floors). When the source is read again, the windows that end by the floor are known
// to be complete, and can close.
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
	// watchFromTime is nil unless the scan is still looking for the first record from this event time on (firstwindow.go).
	watchFromTime *int64
	// floors are those of the records of the windows.
	floors stream.Floors
	// replacedOffsets has the records that must not count, because they are results of another pipeline whose backfill
	// has written them again or withdrawn them (stages.go). It is nil until the scan has ended, and if there are none.
	replacedOffsets map[int64]bool
}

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
	if earliestTime != noRow {
		p.floors.Add(p.offsets.To, earliestTime)
	}
}

// floorAt returns an event time that no record of the windows is earlier than, from an offset on. If no such record
// follows, it returns the end of the last window.
func (p *scannedPartition) floorAt(offset int64) int64 {
	return min(p.floors.At(offset), p.windows.endTime)
}

// findings is what a scan has found out beyond the single partitions. The zero value is that of an empty source.
type findings struct {
	inputs stageInputs // the source records that are results of another pipeline (stages.go)
	doubts sampleDoubts
	// longerLeadIns is empty unless the scan has to be repeated from further back for some shards (lookback.go).
	longerLeadIns map[string]int64
	bad           badRecords
	listed        listedRecords // It is empty except in a dry run (dryrejections.go).
	// undated has the times that the records without a usable time are taken to have, in all partitions.
	undated warned.Ranges
}

// badRecords describes the scanned records that cannot be used, whether they are meant for the windows or not.
type badRecords struct {
	count        int64
	firstReason  string // why the first of them cannot be used
	areInWindows bool   // the Kafka timestamp of one of them lies in the windows
	hasDismissed bool   // some record is bad and dismissed, and so is left out of the fields above
	hasUsable    bool   // some other record was neither bad nor left out
}

// scanner decodes the records of one scan in batches, and shows each batch to everything that needs it.
type scanner struct {
	task    *task
	plan    *planner.Plan
	layout  *layout
	decoder *records.Decoder
	buffer  records.Buffer // the memory of the decoded batch, which is used again for the next one

	inputs *inputReader
	series seriesWatch
	lister recordLister

	undated warned.Ranges // as in findings
	bad     badRecords
}

// RecordsPerBatch is the most records that are decoded together. The records of a batch share a floor.
const RecordsPerBatch = 1024

// bytesPerBatch ends a batch of large records early, because it would keep many fetches in memory.
const bytesPerBatch = 2 << 20

// silentSerde returns a serde for a reading before the one that computes the windows. It is not that of the membership, because
// records outside the windows must add no field to the sink's schema, and problems must be logged only once.
func (t *task) silentSerde() *records.Serde {
	serde := t.Schemas.Trial(slog.New(slog.DiscardHandler))
	// If a key is not in the partition that the spec's partitioner expects, the decoder asks whether the topic has
	// grown.
	serde.Count = t.Cluster.CountPartitions
	return serde
}

// scanSource scans the offsets in toScan, which it empties, and completes the partitions of a layout and their windows.
func scanSource(ctx context.Context, t *task, located *layout, toScan cluster.Ranges) (findings, error) {
	plan := t.Plan
	s := &scanner{
		task:    t,
		plan:    plan,
		layout:  located,
		decoder: t.silentSerde().NewDecoder(),
		inputs:  newInputReader(t.Source, located.partitionCounts),
		series:  seriesWatch{plan: plan, lookBacks: located.lookBacks, beginnings: windows.NewBeginnings(plan)},
		lister:  recordLister{isOn: t.traits.inspects, windows: located.windows},
	}
	s.buffer.SkipDerived = true
	s.buffer.Reserve(RecordsPerBatch)

	if err := s.scanRanges(ctx, toScan); err != nil {
		return findings{}, err
	}
	if err := s.scanRestOfStages(ctx); err != nil {
		return findings{}, err
	}
	inputs := s.inputs.resolve()
	s.warnOfLastRejections()
	located.stages.warnPartitions(located.partitions)
	doubts, longerLeadIns := s.series.collectDoubts()
	return findings{inputs: inputs, doubts: doubts, longerLeadIns: longerLeadIns, bad: s.bad, listed: s.lister.listed, undated: s.undated}, nil
}

// scanRanges scans the given offsets, and empties toScan on the way.
func (s *scanner) scanRanges(ctx context.Context, toScan cluster.Ranges) error {
	progress := func(done, total int64) { s.task.reportProgress(stepScan, done, total) }
	return ReadBatches(ctx, s.task.Cluster, toScan, progress, func(batch []*kgo.Record) error { return s.scanBatch(ctx, batch) })
}

// probedOffsets is how many offsets of a partition scanRestOfStages reads to find a result. One would not be enough,
// because it may hold the marker of a transaction or an aborted record.
const probedOffsets = 1024

// scanRestOfStages scans the offsets that Request.Lateness has excluded in the sinks of other pipelines, and removes them
// from layout.unscanned. A result that replaces another is at the end of the log, however old its window is.
//
// Only their records show which topics these are, and the scan alone can miss one. If a stage started at 15:00, and its
// morning was backfilled afterwards, then its sink begins with a timestamp of 15:00. A limit of 13:00 cuts off the entire
// log, including the morning's results. So the first records after the limit are looked at too.
func (s *scanner) scanRestOfStages(ctx context.Context) error {
	isStage := s.inputs.stageTopics
	toProbe := cluster.Ranges{}
	for id, offsets := range s.layout.unscanned {
		if !isStage[id.Topic] {
			offsets.To = min(offsets.To, offsets.From+probedOffsets)
			toProbe[id] = offsets
		}
	}
	err := cluster.ReadSources(ctx, s.task.Cluster, toProbe, func(_, _ int64) {}, func(r *kgo.Record) error {
		if cluster.IsResult(r) {
			isStage[r.Topic] = true
		}
		return nil
	})
	if err != nil {
		return err
	}

	rest := cluster.Ranges{}
	for id, offsets := range s.layout.unscanned {
		if isStage[id.Topic] {
			rest[id] = offsets
			delete(s.layout.unscanned, id)
		}
	}
	if len(rest) == 0 {
		return nil
	}
	return s.scanRanges(ctx, rest)
}

// ReadBatches is like cluster.ReadSources, but cuts the records into batches of one partition each. A batch is never empty, and is
// valid only during the call of use.
func ReadBatches(
	ctx context.Context, c *cluster.Client, ranges cluster.Ranges, progress func(done, total int64), use func([]*kgo.Record) error,
) error {
	var batch []*kgo.Record
	var bytes int64
	err := cluster.ReadSources(ctx, c, ranges, progress, func(r *kgo.Record) (err error) {
		isFull := len(batch) == RecordsPerBatch || bytes >= bytesPerBatch
		isOtherPartition := len(batch) > 0 && partitionOf(r) != partitionOf(batch[0])
		if isFull || isOtherPartition {
			err = use(batch)
			clear(batch)
			batch = batch[:0]
			bytes = 0
		}
		batch = append(batch, r)
		bytes += records.Size(r)
		return err
	})
	if err == nil && len(batch) > 0 {
		err = use(batch)
	}
	return err
}

// scanBatch decodes some records of one partition, and notes all that the run needs of them. There must be at least one,
// and they must be in the order of their offsets.
func (s *scanner) scanBatch(ctx context.Context, batch []*kgo.Record) error {
	id := partitionOf(batch[0])
	s.buffer.Reset()
	if err := s.decoder.Decode(ctx, id, batch, &s.buffer); err != nil {
		return err
	}
	b := &s.buffer.Batches[0] // Its rows leave out the records that cannot be used, which are in b.Bad.
	if err := s.plan.CheckReadable(b); err != nil {
		return err
	}
	p := s.layout.partitions[id]

	p.noteBatch(b)
	p.noteFirstWindow(b, s.task.startedAt) // for the protection against lower counts (firstwindow.go)
	s.series.noteBeginnings(b)             // for the first samples of counters (lookback.go)
	s.inputs.note(p, batch, b)             // for the results of an earlier stage (stages.go)
	s.noteBadRecords(p, batch, b)
	s.warnOfRejections(p, b)
	s.layout.stages.noteResultRuns(p, batch, b)
	s.lister.noteDismissed(p, b)
	if len(b.Times) > 0 {
		s.bad.hasUsable = true
	}
	return nil
}

// noteBadRecords counts the records of a batch that cannot be used. b is the decoded form of its records.
func (s *scanner) noteBadRecords(p *scannedPartition, batch []*kgo.Record, b *stream.Batch) {
	for _, bad := range b.Bad {
		if bad.LeftOut {
			continue // It is a deletion, or the where filter leaves it out, whatever else is wrong with it.
		}
		if s.plan.Dismisses(b.Partition, bad.FirstOffset()) {
			s.bad.hasDismissed = true
			continue
		}
		s.bad.count++
		s.bad.firstReason = cmp.Or(s.bad.firstReason, bad.Reason)

		// A bad record has no event time, so its Kafka timestamp has to tell whether it is meant for the windows.
		i, found := slices.BinarySearchFunc(batch, bad.Offset, func(r *kgo.Record, offset int64) int {
			return cmp.Compare(r.Offset, offset)
		})
		if found && p.windows.holdsTime(batch[i].Timestamp.UnixNano()) {
			s.bad.areInWindows = true // A backfill then fails if the windows have no usable record.
		}
	}
}

func partitionOf(r *kgo.Record) stream.Partition {
	return stream.Partition{Topic: r.Topic, ID: r.Partition}
}
