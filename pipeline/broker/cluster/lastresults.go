package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file finds the last results that sinks have of each of their writers.

// Each read of sinks goes sinkMore times as far back in a partition as the one
// before, until it finds what is looked for. All reads together take no longer
// than SinkLimit.
const (
	sinkFew   = 16
	sinkMore  = 16
	SinkLimit = 2 * time.Minute
)

// LastWindows returns the end of the latest window of which a sink has a result of the plan's pipeline,
// ns. Sinks without one are left out. trimmed lists those of them that have lost records.
func (c *Client) LastWindows(ctx context.Context, plan *planner.Plan, sinks []string, limit time.Duration, log *slog.Logger) (last map[string]int64, trimmed []string, err error) {
	last = map[string]int64{}
	trimmed, err = c.LastResults(ctx, plan, sinks, limit, log, func(r *kgo.Record) (bool, error) {
		end, ours := records.WindowEnd(r, plan.Spec.Identity())
		if ours {
			raise(last, r.Topic, end)
		}
		return ours, nil
	})
	return last, trimmed, err
}

// FirstWindows returns the end of the earliest window among the first results of the plan's pipeline that each sink
// still has, ns. Only wanted results count, and sinks without one are left out. unread says, by sink, why its first
// results could not be read.
func (c *Client) FirstWindows(
	ctx context.Context, plan *planner.Plan, sinks []string, wanted func(*kgo.Record) bool,
) (first map[string]int64, unread map[string]error, err error) {
	bounds, err := c.Bounds(ctx, sinks)
	if err != nil {
		return nil, nil, err
	}
	heads := Ranges{}
	for id, b := range bounds {
		if b.Start < b.End.Stable {
			heads[id] = checkpoint.Range{From: b.Start, To: min(b.Start+sinkFew*sinkMore, b.End.Stable)}
		}
	}
	first = map[string]int64{}
	unread, err = c.Read(ctx, SinkLimit, heads, func(r *kgo.Record) {
		end, ours := records.WindowEnd(r, plan.Spec.Identity())
		if known, found := first[r.Topic]; ours && len(r.Value) > 0 && wanted(r) && (!found || end < known) {
			first[r.Topic] = end
		}
	})
	if err != nil {
		return nil, nil, err
	}
	for id := range heads { // Read leaves those partitions for which the time was too short.
		unread[id.Topic] = fmt.Errorf("the first results of %s were not read within %v", id.Topic, SinkLimit)
	}
	return first, unread, nil
}

func raise(ends map[string]int64, sink string, end int64) {
	if known, ok := ends[sink]; !ok || end > known {
		ends[sink] = end
	}
}

// LastResults is LastWritten for those who look for the latest of the plan's windows. If results may be out
// of order, the search goes on after a wanted one, as far back as timestamps leave room for a later window.
func (c *Client) LastResults(ctx context.Context, plan *planner.Plan, sinks []string, limit time.Duration, log *slog.Logger, wanted func(*kgo.Record) (bool, error)) (trimmed []string, err error) {
	// Under shard: partition, shards share a sink and do not wait for each other, so its last result need not be the latest.
	// The plan's own shard does not tell, since an earlier version or another pipeline may have written the results.
	if !plan.MayShardByPartition() {
		plan = nil
	}
	return c.search(ctx, plan, sinks, limit, log, wanted)
}

// LastWritten reads each partition of the sinks backwards, until wanted has accepted a record of it.
// wanted gets only the last result of each pipeline there, and the last few records of other programs.
// Results of a backfill are out of the order of windows: wanted gets the one with the latest window of each
// read, and the search continues. Withdrawn results do not count. trimmed lists the sinks that have lost records,
// and have none that is wanted. That is known only after a sink was read completely.
func (c *Client) LastWritten(ctx context.Context, sinks []string, limit time.Duration, log *slog.Logger, wanted func(*kgo.Record) (bool, error)) (trimmed []string, err error) {
	return c.search(ctx, nil, sinks, limit, log, wanted)
}

func (c *Client) search(ctx context.Context, unordered *planner.Plan, sinks []string, limit time.Duration, log *slog.Logger, wanted func(*kgo.Record) (bool, error)) (trimmed []string, err error) {
	left, err := c.StableBounds(ctx, sinks, limit, log)
	if err != nil {
		return nil, err
	}
	s := search{unordered: unordered, left: left, cut: map[string]bool{}, latest: map[string]int64{}, judged: map[writerAt]bool{}, last: map[writerAt][]*kgo.Record{}}
	for id, b := range left {
		s.cut[id.Topic] = s.cut[id.Topic] || b.Start > 0
	}
	deadline := time.Now().Add(limit)
	for few := int64(sinkFew); len(s.left) > 0; few *= sinkMore {
		unread := LastOf(s.left, func(string) int64 { return few })
		failed, err := c.readStanding(ctx, time.Until(deadline), unread, &s.withdrawn, func() { clear(s.last) }, s.note)
		if err != nil {
			return nil, err
		}
		for _, err := range failed {
			return nil, err
		}
		if len(unread) > 0 {
			return nil, s.tooLong(unread, limit)
		}
		if err := s.judge(wanted); err != nil {
			return nil, err
		}
		if err := s.narrow(c.Logs(ctx, NewClock())); err != nil {
			return nil, err
		}
		s.moveBack(few)
	}
	return slices.DeleteFunc(slices.Clone(sinks), func(sink string) bool { return !s.cut[sink] }), nil
}

// search is the state of a search for last results.
type search struct {
	unordered *planner.Plan                          // whose results are looked for, if they may be out of order; else nil
	latest    map[string]int64                       // by sink: the end of the latest window that was wanted, ns
	left      map[stream.Partition]checkpoint.Bounds // what is still to be read
	cut       map[string]bool                        // sinks that have lost records, while nothing is found in them
	last      map[writerAt][]*kgo.Record             // of the writers that this read has met first
	judged    map[writerAt]bool
	withdrawn Withdrawals // the tombstones that were met; the search goes backwards, so it meets them first
	passed    int         // records
}

// writerAt is a writer in one partition.
type writerAt struct {
	stream.Partition
	writer    string
	unordered bool
}

// note keeps a record while it is among the last of its writer.
func (s *search) note(r *kgo.Record) {
	s.passed++
	at := writerAt{stream.Partition{Topic: r.Topic, ID: r.Partition}, WriterOf(r), s.unordered != nil || records.BackfillMark(r) != nil}
	last := s.last[at]
	switch end, isResult := records.WindowEnd(r, at.writer); {
	case s.judged[at] || len(r.Value) == 0:
	case at.writer == "":
		s.last[at] = append(last[max(0, len(last)+1-sinkFew):], r)
	case isResult && len(last) == 0:
		s.last[at] = []*kgo.Record{r}
	case isResult:
		if before, _ := records.WindowEnd(last[0], at.writer); end >= before {
			last[0] = r
		}
	}
}

// judge ends the search in the partitions that have a wanted record.
func (s *search) judge(wanted func(*kgo.Record) (bool, error)) error {
	for at, last := range s.last {
		s.judged[at] = !at.unordered
		for _, r := range last {
			found, err := wanted(r)
			if err != nil {
				return err
			}
			if !found {
				continue
			}
			delete(s.cut, at.Topic)
			if end, isResult := records.WindowEnd(r, at.writer); isResult {
				raise(s.latest, at.Topic, end)
			}
			if !at.unordered {
				delete(s.left, at.Partition)
			}
		}
	}
	clear(s.last)
	return nil
}

// narrow leaves out the offsets that cannot hold a later window than those that were found: no result has a
// timestamp before its window. Without this, a sink that is out of order would have to be read whole.
func (s *search) narrow(logs Logs) error {
	since := map[stream.Partition]int64{}
	for id := range s.left {
		if end, found := s.latest[id.Topic]; found && s.unordered != nil {
			windows := s.unordered.SizeOf(id.Topic).Windows
			since[id] = max(0, windows.EarliestOpenStart(end)-int64(time.Millisecond)) // timestamps are rounded down
		}
	}
	if len(since) == 0 {
		return nil
	}
	first, err := logs.AtTimes(since)
	for id, at := range first {
		b := s.left[id]
		b.Start = max(b.Start, at.Offset)
		s.left[id] = b
	}
	return err
}

// tooLong returns the Stop of a search that has not read some partitions in time.
func (s *search) tooLong(unread Ranges, limit time.Duration) error {
	why := ""
	if s.unordered != nil {
		why = " (with $partition or $key in group_by, the last result need not be the latest)"
	}
	return stream.Stopf("the search for earlier results of this pipeline in sinks %q did not finish within %v, "+
		"after reading their last %d records%s. Use --start to say where the pipeline begins, with a time "+
		"after any results that it has there, or write to other sinks",
		TopicsOf(slices.Collect(maps.Keys(unread))), limit, s.passed, why)
}

func (s *search) moveBack(offsets int64) {
	for id, b := range s.left {
		if b.End.Stable -= offsets; b.End.Stable <= b.Start {
			delete(s.left, id)
		} else {
			s.left[id] = b
		}
	}
}
