package cluster

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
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

// Order says how the results of a pipeline follow each other in a partition of its sink.
type Order int

// The orders.
const (
	ByEnd    Order = iota // that of their windows' ends, so the last one is the latest
	AnyOrder              // the whole sink has to be read to find the latest
)

// OrderOf returns the order of results like those of a plan, whichever pipeline wrote them. Shards that share
// a sink do not wait for each other.
func OrderOf(p *planner.Plan) Order {
	if planner.Open(p).MayShardByPartition() {
		return AnyOrder
	}
	return ByEnd
}

// WriterOf returns the id of the pipeline that wrote a record, or "" if another program did.
func WriterOf(r *kgo.Record) (id string) {
	for _, h := range r.Headers {
		if h.Key == records.HeaderPipeline {
			id = string(h.Value)
		}
	}
	return id
}

// LastWindows returns the end of the last window of which a sink has a result of a pipeline, ns. Sinks
// without one are left out. trimmed lists those of them that have lost records.
func (c *Client) LastWindows(ctx context.Context, pipeline string, sinks []string, order Order, limit time.Duration, log *slog.Logger) (last map[string]int64, trimmed []string, err error) {
	last = map[string]int64{}
	trimmed, err = c.LastResults(ctx, sinks, order, limit, log, func(r *kgo.Record) (bool, error) {
		end, ours := records.WindowEnd(r, pipeline)
		if known, ok := last[r.Topic]; ours && (!ok || end > known) {
			last[r.Topic] = end
		}
		return ours, nil
	})
	return last, trimmed, err
}

// LastResults reads each partition of the sinks backwards, until wanted has accepted a record of it.
// wanted gets only the last result of each pipeline there, since a pipeline writes them in the order of
// their windows' ends, and the last few records of other programs. Results of a backfill are out of that
// order, as are all under AnyOrder: wanted gets the one with the latest window of each read, and the search
// continues. trimmed lists the sinks that have lost records, and have none that is wanted. That is known only after
// a sink was read completely.
func (c *Client) LastResults(ctx context.Context, sinks []string, order Order, limit time.Duration, log *slog.Logger, wanted func(*kgo.Record) (bool, error)) (trimmed []string, err error) {
	left, err := c.StableBounds(ctx, sinks, limit, log)
	if err != nil {
		return nil, err
	}
	s := search{order: order, left: left, cut: map[string]bool{}, judged: map[writerAt]bool{}, last: map[writerAt][]*kgo.Record{}}
	for id, b := range left {
		s.cut[id.Topic] = s.cut[id.Topic] || b.Start > 0
	}
	deadline := time.Now().Add(limit)
	for few := int64(sinkFew); len(s.left) > 0; few *= sinkMore {
		unread := lastOf(s.left, func(string) int64 { return few })
		failed, err := c.Read(ctx, time.Until(deadline), unread, s.note)
		if err != nil {
			return nil, err
		}
		for _, err := range failed {
			return nil, err
		}
		if len(unread) > 0 {
			return nil, stream.Stopf("sinks %q cannot be looked through for results of this pipeline within %v: their last %d records were looked at; "+
				"if it has none there, say by --start where it begins; else use --start with a time after them, or other sinks", TopicsOf(slices.Collect(maps.Keys(unread))), limit, s.passed)
		}
		if err := s.judge(wanted); err != nil {
			return nil, err
		}
		s.moveBack(few)
	}
	return slices.DeleteFunc(slices.Clone(sinks), func(sink string) bool { return !s.cut[sink] }), nil
}

// search is the state of LastResults.
type search struct {
	order  Order
	left   map[stream.Partition]checkpoint.Bounds // what is still to be read
	cut    map[string]bool                        // sinks that have lost records, while nothing is found in them
	last   map[writerAt][]*kgo.Record             // of the writers that this read has met first
	judged map[writerAt]bool
	passed int // records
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
	at := writerAt{stream.Partition{Topic: r.Topic, ID: r.Partition}, WriterOf(r), s.order == AnyOrder || records.BackfillMark(r) != nil}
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
			if found {
				delete(s.cut, at.Topic)
			}
			if found && !at.unordered {
				delete(s.left, at.Partition)
			}
		}
	}
	clear(s.last)
	return nil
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
