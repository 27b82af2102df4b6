package detect

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file notices a partition whose new records are so far behind those of the others that the windows wait for it.
//
// For example, a device whose clock is an hour behind has partition 1 to itself. Each of its records moves the partition's
// event time on, so it never becomes idle, and all results come an hour late. The worker is not the cause, because it has
// read the partition to its end. All times in this file are in ns.

// behindFor is how long a partition has to keep getting old records. A producer that sends what it has held back during a
// pause is done sooner.
const behindFor = int64(30 * time.Second)

// Laggards follows the event times of the partitions that a worker owns.
type Laggards struct{ partitions map[partitionOfSize]laggard }

// partitionOfSize is a partition in the window size that writes a sink. A rollup may wait for a partition whose records are
// too late for shorter windows.
type partitionOfSize struct {
	stream.Partition
	sink string
}

type laggard struct {
	largest int64 // the largest event time at the last status
	// first and last are the clock times at which new records have left the partition far behind, although it was read to
	// its end. Both are 0 if it is not behind.
	first, last int64
}

// Check takes the next status of a worker that has joined its group, and returns a finding for each partition that is behind.
func (all *Laggards) Check(s *engine.Status) (found []finding.Finding) {
	before := all.partitions
	all.partitions = make(map[partitionOfSize]laggard, len(before))
	isReported := map[stream.Partition]bool{}
	for _, shard := range shardsOfAllSizes(s) {
		tolerated := 2 * max(shard.Grace, shard.Idle, int64(spec.DefaultIdle))
		newest := newestWatermark(shard, s.Now)
		for k := range shard.Partitions {
			p := &shard.Partitions[k]
			key := partitionOfSize{p.Partition, shard.Sink}
			l, isKnown := before[key]
			isWaitedFor := !p.Idle && !p.Paused && !p.Follows && p.Watermark != stream.None
			switch {
			case !isWaitedFor || p.Watermark >= stream.Minus(newest, tolerated):
				l = laggard{}
			case isKnown && p.Largest > l.largest && p.Applied >= p.End.High:
				l.last = s.Now
				if l.first == 0 {
					l.first = s.Now
				}
			case s.Now-l.last > tolerated: // It gets no records, or the worker has fallen behind.
				l = laggard{}
			}
			l.largest = p.Largest
			all.partitions[key] = l
			if l.last-l.first >= behindFor && !isReported[p.Partition] {
				isReported[p.Partition] = true
				found = append(found, partitionBehind(p.Partition, time.Duration(newest-p.Watermark)))
			}
		}
	}
	return found
}

func shardsOfAllSizes(s *engine.Status) (all []*engine.ShardStatus) {
	for i := range s.Shards {
		shard := &s.Shards[i]
		all = append(all, shard)
		for k := range shard.Rollups {
			all = append(all, &shard.Rollups[k])
		}
	}
	return all
}

// newestWatermark returns how far the event time of a shard's foremost partition has come.
func newestWatermark(shard *engine.ShardStatus, now int64) int64 {
	newest := int64(stream.None)
	for i := range shard.Partitions {
		if shard.Partitions[i].Paused { // It is so far ahead that it is not read, so its watermark shows too little.
			return now
		}
		newest = max(newest, shard.Partitions[i].Watermark)
	}
	return newest
}

func partitionBehind(id stream.Partition, by time.Duration) finding.Finding {
	return finding.Problem(finding.PartitionBehind, "Partition %d of topic %s is read to its end, but its new records are %s behind "+
		"those of other partitions. Results are delayed by as much, because the windows wait for it.",
		id.ID, id.Topic, words.Duration(by.Round(time.Minute))).
		On(id.Topic).In(fmt.Sprint("partition ", id.ID)).With("partition", id.ID).
		Do("Check the clock and time zone of its producers. If a mirror is catching up, no action is needed.")
}
