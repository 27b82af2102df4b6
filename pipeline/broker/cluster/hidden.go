package cluster

import (
	"errors"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file works around a wrong answer of Kafka. It looks a time up in the first segment whose largest timestamp is
// late enough, and only there (UnifiedLog.searchOffsetInLocalLog). If that segment has lost the records in question,
// Kafka says that there is no record at or after the time, and so hides all later segments. There are two causes:
//
//   - DeleteRecords leaves whole segments before the start of the log until the next check of retention, which is up
//     to 5 minutes later.
//   - The cleaner can remove all records of a segment. The time at which its file was last written then stands in for
//     its largest timestamp (LogSegment.largestTimestamp), and that can be later than every record of the log.
//
// So the answer is doubted if the largest timestamp of the log is late enough. No lookup can reach the hidden records,
// and the log is read from its start until the right one comes.

// findHidden corrects the answers for partitions that were said to have no record at or after their times, ms. ends
// has where their logs end. It returns only the answers that were wrong. If none is, it takes a fixed number of
// requests, usually one.
func (l Logs) findHidden(ms map[stream.Partition]int64, ends map[stream.Partition]listed) (map[stream.Partition]listed, error) {
	newest, err := l.newestToDoubtBy(ends)
	if err != nil {
		return nil, err
	}
	doubted := map[stream.Partition]int64{}
	for id, last := range newest {
		if last >= ms[id] {
			doubted[id] = ms[id]
		}
	}
	// The record may simply have been appended since the lookup, so a second one comes before any reading.
	found := l.client.offsets(l.ctx, readUncommitted, doubted)
	if err := failed(found); err != nil {
		return nil, err
	}
	hidden := map[stream.Partition]listed{}
	for id, o := range found {
		if o.offset < 0 {
			hidden[id] = ends[id]
			delete(found, id)
		}
	}
	logs, err := l.upTo(hidden)
	if err != nil {
		return nil, err
	}
	err = l.client.walk(l.ctx, logs, func(id stream.Partition, s step) bool {
		if s.timestamp < ms[id] {
			return true
		}
		found[id] = listed{offset: s.offset, timestamp: s.timestamp}
		return false
	})
	return found, err
}

// newestToDoubtBy returns the largest timestamps of logs, ms, without a search. It leaves out the logs for which the
// broker does not know it and which give no reason for doubt.
func (l Logs) newestToDoubtBy(ends map[stream.Partition]listed) (map[stream.Partition]int64, error) {
	written := slices.DeleteFunc(slices.Collect(maps.Keys(ends)), func(id stream.Partition) bool { return ends[id].offset == 0 })
	found, err := l.list(written, readUncommitted, atNewest)
	if err != nil && !errors.Is(err, kerr.UnsupportedVersion) {
		return nil, err
	}
	// Brokers before 3.0 never know it. Later ones do not if its record was removed, or is not replicated yet.
	newest, unknown := map[stream.Partition]int64{}, map[stream.Partition]listed{}
	for id, o := range found {
		if o.err == nil && o.timestamp >= 0 {
			newest[id] = o.timestamp
		} else {
			unknown[id] = ends[id]
		}
	}
	read, err := l.newestOfTails(unknown)
	maps.Copy(newest, read)
	return newest, err
}

// newestOfTails returns the largest timestamps among the last records of logs, ms. It reads only those in which
// records may be hidden: compacted sources, and logs in which a lookup finds no record at all.
func (l Logs) newestOfTails(ends map[stream.Partition]listed) (map[stream.Partition]int64, error) {
	logs, err := l.upTo(ends)
	if err != nil {
		return nil, err
	}
	first, err := l.list(slices.Collect(maps.Keys(logs)), readUncommitted, 0)
	if err != nil {
		return nil, err
	}
	tails := Ranges{}
	for id, r := range logs {
		if first[id].offset < 0 || l.client.lagOf(id.Topic) > 0 {
			tails[id] = checkpoint.Range{From: max(r.From, r.To-TailLeast), To: r.To}
		}
	}
	newest := map[stream.Partition]int64{}
	err = l.client.walk(l.ctx, tails, func(id stream.Partition, s step) bool {
		if s.timestamp >= 0 {
			newest[id] = max(newest[id], s.timestamp)
		}
		return true
	})
	return newest, err
}

// upTo returns the offsets of logs from their starts to some ends. It leaves out the logs that are empty.
func (l Logs) upTo(ends map[stream.Partition]listed) (Ranges, error) {
	starts, err := l.list(slices.Collect(maps.Keys(ends)), readUncommitted, atStart)
	if err != nil {
		return nil, err
	}
	logs := Ranges{}
	for id, start := range starts {
		if start.offset < ends[id].offset {
			logs[id] = checkpoint.Range{From: start.offset, To: ends[id].offset}
		}
	}
	return logs, nil
}
