package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the topic that declares windows. It belongs to no shard: each worker reads all of it,
// beside the group, and commits nothing of it.

// How often a SpanReader asks for the ends of its partitions, and whether there are more of them.
const (
	markEvery  = time.Second
	countEvery = 5 * time.Second
)

// SpanReader follows a topic of spans. One goroutine uses it at a time.
type SpanReader struct {
	cluster *Client
	topic   string
	serde   *records.Serde
	clock   Clock
	client  *Consumer
	ids     []stream.Partition
	next    map[stream.Partition]int64
	ends    map[stream.Partition]stream.End // of the next mark; nil: they are not asked for yet
	marked  time.Time
	counted time.Time

	Trimmed bool // reading began where retention or compaction has cut a partition
}

// ReadSpans reads the spans that end after a time, up to the end of their topic. The reader has to be closed.
func (c *Client) ReadSpans(ctx context.Context, plan *planner.Spans, serde *records.Serde, after int64, clock Clock) (*SpanReader, *spans.Ledger, error) {
	r := &SpanReader{cluster: c, topic: plan.Topic, serde: serde, clock: clock, next: map[stream.Partition]int64{}, counted: time.Now()}
	if err := r.connect(ctx, plan.Since(after)); err != nil {
		return nil, nil, err
	}
	ledger, err := spans.ReadAll(plan.Rules, len(r.ids), after, func() (spans.News, int64, error) {
		r.marked = time.Time{}
		news, err := r.Next(ctx)
		return news, clock.Now(), err
	})
	if err != nil {
		r.Close()
		return nil, nil, err
	}
	return r, ledger, nil
}

func (r *SpanReader) connect(ctx context.Context, since int64) (err error) {
	if r.ids, err = r.cluster.Partitions(ctx, []string{r.topic}); err != nil {
		return err
	}
	found, err := r.cluster.Logs(ctx, r.clock).AtTime(r.ids, since)
	if err != nil {
		return err
	}
	bounds, err := r.cluster.Logs(ctx, r.clock).Bounds(r.ids)
	if err != nil {
		return err
	}
	from := map[int32]kgo.Offset{}
	for id, at := range found {
		oldest := bounds[id].Oldest() // no commit names an offset of this topic, so none needs a margin
		r.Trimmed, r.next[id] = r.Trimmed || oldest > 0 && at.Offset <= oldest, max(at.Offset, oldest)
		from[id.ID] = kgo.NewOffset().At(r.next[id])
	}
	r.client, err = r.cluster.consume(map[string]map[int32]kgo.Offset{r.topic: from})
	return err
}

// Close closes the connections.
func (r *SpanReader) Close() { r.client.Close() }

// Next waits for records, or until it is time for a mark.
func (r *SpanReader) Next(ctx context.Context) (news spans.News, err error) {
	if r.ends == nil && time.Since(r.marked) >= markEvery {
		if err = r.ask(ctx); err != nil {
			return news, err
		}
	}
	if !r.atEnd() {
		if news.Declared, err = r.poll(ctx); err != nil {
			return news, err
		}
	}
	if r.atEnd() {
		news.Mark, r.ends, r.marked = r.ends[r.ids[0]].Asked, nil, time.Now()
	}
	return news, nil
}

func (r *SpanReader) ask(ctx context.Context) (err error) {
	if time.Since(r.counted) >= countEvery {
		ids, err := r.cluster.Partitions(ctx, []string{r.topic})
		if err != nil {
			return err
		}
		if r.counted = time.Now(); len(ids) != len(r.ids) {
			return fmt.Errorf("topic %s has %d partitions now, so the worker rejoins its group to read all of "+
				"them", r.topic, len(ids))
		}
	}
	r.ends, err = r.cluster.Logs(ctx, r.clock).Ends(r.ids)
	for id, end := range r.ends {
		if end.High < r.next[id] {
			return fmt.Errorf("topic %s was truncated or recreated, so the worker rejoins its group to read the "+
				"topic again", r.topic)
		}
	}
	return err
}

func (r *SpanReader) atEnd() bool {
	for id, end := range r.ends {
		if r.next[id] < end.Stable {
			return false
		}
	}
	return r.ends != nil
}

func (r *SpanReader) poll(ctx context.Context) ([]spans.Declared, error) {
	limited, cancel := context.WithTimeout(ctx, markEvery)
	defer cancel()
	fetches := r.client.PollFetches(limited)
	for _, fe := range fetches.Errors() {
		if fe.Topic != "" || limited.Err() == nil {
			return nil, Denied(fe.Err, "read topic "+r.topic)
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := r.advance(ctx, fetches); err != nil {
		return nil, err
	}
	return r.serde.DecodeSpans(ctx, fetches.Records())
}

// advance moves on behind what was fetched. A gap is no reason to stop: the next reader begins behind it, and
// reports what is lost.
func (r *SpanReader) advance(ctx context.Context, fetches kgo.Fetches) (err error) {
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		if id, n := (stream.Partition{Topic: r.topic, ID: f.Partition}), len(f.Records); n > 0 && err == nil {
			err, r.next[id] = r.cluster.CheckGaps(ctx, id, r.next[id], f.Records), f.Records[n-1].Offset+1
		}
	})
	if IsStop(err) {
		return fmt.Errorf("topic %s was compacted while it was being read, so the worker rejoins its group to "+
			"read the part that is still complete", r.topic)
	}
	return err
}

// Reading returns the registry of the topic of spans, for one of the plans that read it.
func (s *Schemas) Reading(reader *planner.Plan) *Schemas {
	return &Schemas{plan: reader, source: s.source[len(s.source)-1:], keys: s.keys}
}
