package planner

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file has source.dismiss, which lists the bad records that the user has dealt with. Such a record is decoded like
// any other, and yields no row, so the list cannot change a number. It is only skipped without a warning.
//
// An entry can also be the first offset of a Kafka batch that cannot be read, which would otherwise pause its shard.
//
// The list does not apply to a record that can be read. That includes one which max_future or max_groups refuses, because
// another reading may accept it, and because a repair cannot tell which record has caused a stored future-records.

// compileDismiss fills in p.dismissed. It needs all sources.
func (p *Plan) compileDismiss() (errs spec.Errors) {
	dismissed := map[stream.Partition][]int64{}
	for index, source := range p.Spec.Sources {
		for i, position := range source.Dismiss {
			if reader, isRead := p.SourceOf(position.Topic); !isRead || reader != index {
				errs = append(errs, p.Spec.Errorf(fmt.Sprintf("%s.dismiss[%d]", source.Path, i),
					"this source does not read topic %s%s", position.Topic, DidYouMean(position.Topic, source.Topics)))
			}
			id := stream.Partition{Topic: position.Topic, ID: position.Partition}
			dismissed[id] = append(dismissed[id], position.Offset)
		}
	}
	for _, offsets := range dismissed {
		slices.Sort(offsets)
	}
	p.dismissed = dismissed
	return errs
}

// Dismisses reports whether the spec lists the record at an offset.
func (p *Plan) Dismisses(id stream.Partition, offset int64) bool {
	_, isListed := slices.BinarySearch(p.dismissed[id], offset)
	return isListed
}

// WarnsOf reports whether a record without rows gives its windows a warning. A dismissed Kafka batch still does, because
// nobody could see what it held.
func (p *Plan) WarnsOf(id stream.Partition, bad *stream.BadRecord) bool {
	return bad.Kind == stream.BadBatch || !bad.LeftOut && !p.Dismisses(id, bad.Offset)
}

// SeriesWarning returns the warning that a dismissed Kafka batch needs beside its own, or 0. Like a bad record, it may have
// had the last sample of any counter or gauge, which also affects later windows (windows/outdated.go).
func (p *Plan) SeriesWarning() stream.Warnings {
	if p.FollowsAcross {
		return stream.BadRecords
	}
	return 0
}

// RejectionOf is warned.RejectionOf for a record of the source with some index.
func (p *Plan) RejectionOf(source int, bad *stream.BadRecord, timeLimit, now int64) warned.Rejection {
	r := warned.RejectionOf(bad, p.Sources[source].Spec.Time != nil, timeLimit, now)
	r.Warning |= p.SeriesWarning()
	return r
}

// CheckReadable returns a Stop if b has a Kafka batch that cannot be read, and that the spec does not dismiss.
func (p *Plan) CheckReadable(b *stream.Batch) error {
	for i := range b.Bad {
		bad := &b.Bad[i]
		if bad.EndUnknown {
			return stream.Stopf("%s. It cannot be dismissed, because its end is unknown. Make a replica with an intact copy the "+
				"leader, or delete the partition's records up to a later batch and start once with --accept-offsets", bad.Reason)
		}
		if bad.Kind == stream.BadBatch && !p.Dismisses(b.Partition, bad.FirstOffset()) {
			return stream.Stopf("%s. To go on without its %s, add %s to source.dismiss",
				bad.Reason, words.Plural(bad.Preceding+1, "record"), PositionOf(b.Partition, bad.FirstOffset()))
		}
	}
	return nil
}

// DismissedRows returns the first row of each record in a batch that the spec lists.
func (p *Plan) DismissedRows(b *stream.Batch) (rows []int) {
	listed := p.dismissed[b.Partition]
	if len(listed) == 0 || len(b.Offsets) == 0 {
		return nil
	}
	from, _ := slices.BinarySearch(listed, b.Offsets[0])
	to, _ := slices.BinarySearch(listed, b.Next)
	for _, offset := range listed[from:to] {
		if row, hasRow := slices.BinarySearch(b.Offsets, offset); hasRow {
			rows = append(rows, row)
		}
	}
	return rows
}

// CheckDismissed returns a warning if a batch has rows of records that the spec lists.
func (p *Plan) CheckDismissed(b *stream.Batch) []finding.Finding {
	var readable []string
	for _, row := range p.DismissedRows(b) {
		readable = append(readable, PositionOf(b.Partition, b.Offsets[row]))
	}
	if len(readable) == 0 {
		return nil
	}
	source, _ := p.SourceOf(b.Partition.Topic)
	f := finding.Problem(finding.DismissedReadable, "The spec dismisses %s, which can be read. Such a record is treated like "+
		"any other, so it may count beside a corrected copy.", words.List(readable, 10))
	return []finding.Finding{f.At(p.Spec, p.Spec.Sources[source].Path+".dismiss").On(b.Partition.Topic).Keyed(readable[0])}
}

// PositionOf returns the position of a record as source.dismiss takes it.
func PositionOf(id stream.Partition, offset int64) string {
	return spec.RecordPosition{Topic: id.Topic, Partition: id.ID, Offset: offset}.String()
}
