package cluster

import (
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file keeps a sample of records within its share of the read budget.
//
// Once the sample has its share, a partition is cut short if it would get more than an equal part of it. That partition
// is then read again from its end, by as many offsets as have fitted, because checks care most about the newest records.
// The first record of a partition is taken up to twice the share, so a sample has three shares at the very most.

// sample collects copies of the records in some ranges.
type sample struct {
	claim      *memory.Claim
	mostBytes  int64
	partitions map[stream.Partition]*partitionSample
	hasRecords map[string]bool // by topic
}

// partitionSample is what a sample has of one partition.
type partitionSample struct {
	records []*kgo.Record
	bytes   int64
}

// Sampled is the result of Sample.
type Sampled struct {
	Records map[string][]*kgo.Record // by topic
	Failed  map[string]error         // as in Read
	IsCut   bool                     // some records have not fitted
}

// Sample returns the committed records of some ranges, or as many of the last ones as fit. Those of a partition
// follow each other without a gap, and each topic gets at least one. If a range is cut short, it is narrowed to the
// records that are returned. mostBytes takes the place of the share if it is less.
func (c *Client) Sample(ctx context.Context, ranges Ranges, mostBytes int64) (found Sampled, err error) {
	s := sample{claim: memory.ReadBudget.Claim(), mostBytes: mostBytes, partitions: map[stream.Partition]*partitionSample{}, hasRecords: map[string]bool{}}
	defer s.claim.Release()
	for id := range ranges {
		s.partitions[id] = &partitionSample{}
	}

	unread := maps.Clone(ranges)
	ends := Ranges{}
	found.Failed, err = c.Read(ctx, tailLimit, unread, func(r *kgo.Record) {
		id := stream.Partition{Topic: r.Topic, ID: r.Partition}
		if _, isWanted := unread[id]; !isWanted || s.tryAdd(id, r) {
			return
		}
		delete(unread, id)
		found.IsCut = true
		if fitted := r.Offset - ranges[id].From; len(s.partitions[id].records) > 0 {
			const marker = 1 // The last offset may end a transaction.
			ends[id] = checkpoint.Range{From: max(ranges[id].To-fitted-marker, ranges[id].From), To: ranges[id].To}
		}
	})
	if err == nil {
		_, err = c.Read(ctx, tailLimit, maps.Clone(ends), s.replacer()) // A topic that fails only now keeps its earlier records.
	}
	for id := range ends {
		kept := s.partitions[id].records
		ranges[id] = checkpoint.Range{From: kept[0].Offset, To: kept[len(kept)-1].Offset + 1}
	}

	found.Records = map[string][]*kgo.Record{}
	for _, id := range slices.SortedFunc(maps.Keys(ranges), stream.Partition.Compare) {
		found.Records[id.Topic] = append(found.Records[id.Topic], s.partitions[id].records...)
	}
	return found, err
}

// tryAdd adds a record of a partition, and reports whether there was room for it.
func (s *sample) tryAdd(id stream.Partition, r *kgo.Record) bool {
	p := s.partitions[id]
	kept := records.CloneStart(r)
	size := records.Size(kept)
	share := min(s.claim.Share(), s.mostBytes)
	equalPart := share / int64(len(s.partitions))
	if len(p.records) == 0 {
		share *= 2 // The first record of a partition says more than a further one of another.
	}
	if s.claim.Bytes() >= share && p.bytes+size > equalPart && s.hasRecords[id.Topic] {
		return false
	}
	p.records = append(p.records, kept)
	p.bytes += size
	s.claim.Add(size)
	s.hasRecords[id.Topic] = true
	return true
}

// replacer returns a function that puts newer records in the place of those of their partition. It keeps the last of them
// that need no more memory, and at least one.
func (s *sample) replacer() func(*kgo.Record) {
	room := map[*partitionSample]int64{}
	return func(r *kgo.Record) {
		p := s.partitions[stream.Partition{Topic: r.Topic, ID: r.Partition}]
		if _, isEmptied := room[p]; !isEmptied {
			room[p] = p.bytes
			*p = partitionSample{}
		}
		kept := records.CloneStart(r)
		p.records = append(p.records, kept)
		p.bytes += records.Size(kept)
		for p.bytes > room[p] && len(p.records) > 1 {
			p.bytes -= records.Size(p.records[0])
			p.records[0] = nil
			p.records = p.records[1:]
		}
	}
}
