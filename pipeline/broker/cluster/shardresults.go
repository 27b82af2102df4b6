package cluster

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file finds the last result of each shard under shard: partition, where many shards share a sink and do not
// wait for each other. Suppose that partition 0 has written the windows up to 10:00, and partition 1 those up
// to 08:00. If both continued after the sink's latest result, partition 1 would lose two hours.

// mostShardResults is how many results are read to tell the shards apart. A shard may have no result at all, so
// without a limit every search would read the whole sinks.
const mostShardResults = 1_000_000

// ByShard takes the end of the latest window in some sinks, and returns how far each shard has written, in the
// form of checkpoint.Origin.Written. Unless the plan has shard: partition, that is the same.
//
// A result counts for all shards if it does not name one of them, as those of earlier releases do not, or if it lies
// too far back to be read. Results of other pipelines count too. So a shard may skip a window, but it never writes
// one twice. warn, which may be nil, gets a finding for each sink in which that can happen.
func (c *Client) ByShard(ctx context.Context, plan *planner.Plan, latest map[string]int64, warn func(finding.Finding)) (map[string]int64, error) {
	if !plan.ByPartition() || len(latest) == 0 {
		return latest, nil
	}
	s := shardSearch{plan: plan, latest: latest, written: map[string]int64{}, reached: map[string]bool{}}
	if err := s.run(ctx, c, mostShardResults); err != nil {
		return nil, err
	}
	for _, sink := range slices.Sorted(maps.Keys(latest)) {
		if end, ok := s.written[sink]; ok && warn != nil {
			warn(finding.Problem(finding.WindowsSkipped,
				"Not all results in the sink %s can be traced to their partitions in the source, so no partition "+
					"continues before %s. Partitions that were further behind skip windows.", sink, Moment(end)).
				On(sink).Do("To write the missing results, run the backfill command.").
				With("sink", sink, "skipped_through", Moment(end)))
		}
	}
	return s.written, nil
}

// shardSearch is the state of ByShard.
type shardSearch struct {
	plan    *planner.Plan
	latest  map[string]int64 // by sink: the end of its latest window, ns
	written map[string]int64 // the answer so far
	reached map[string]bool  // the sinks in which the latest window was found again
}

// run reads at most a number of results.
func (s *shardSearch) run(ctx context.Context, c *Client, most int64) error {
	// The search for the latest windows has just logged any wait for transactions in these sinks.
	bounds, err := c.StableBounds(ctx, slices.Sorted(maps.Keys(s.latest)), SinkLimit, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	unread, err := s.recent(bounds, most, c.Logs(ctx, NewClock()))
	if err != nil {
		return err
	}
	writtenBefore := maps.Clone(s.written)
	forget := func() {
		s.written = writtenBefore
		clear(s.reached)
	}
	failed, err := c.readStanding(ctx, SinkLimit, unread, &Withdrawals{}, forget, s.note)
	if err != nil {
		return err
	}
	for _, err := range failed {
		return err
	}
	for id := range unread { // the time is up
		s.reached[id.Topic] = false
	}
	s.shareOtherTopics()
	for sink, end := range s.latest {
		if !s.reached[sink] {
			s.written[sink] = end
		}
	}
	return nil
}

// shareOtherTopics makes the results of a topic count for all shards if the plan does not read that topic into
// their sink. It may read the same records under another name, as from a mirror after a failover.
func (s *shardSearch) shareOtherTopics() {
	for key, end := range maps.Clone(s.written) {
		sink, shard, namesShard := strings.Cut(key, " ") // see checkpoint.ShardInSink
		topic, _, _ := strings.Cut(shard, "/")
		_, isSource := s.plan.SourceOf(topic)
		isOwn := isSource && slices.Contains(s.plan.Sinks(topic), sink)
		if namesShard && !isOwn {
			raise(s.written, sink, end)
		}
	}
}

// recent returns the offsets to read. While they are too many, it leaves out the older three quarters of the time.
//
// That does not help in a sink that was written from a backlog, because a lookup by time also finds the markers of
// transactions, which have the time of the clock. The rest is then read whole, as the search for the latest window did.
func (s *shardSearch) recent(bounds map[stream.Partition]checkpoint.Bounds, most int64, logs Logs) (Ranges, error) {
	unread := Ranges{}
	for id, b := range bounds {
		unread[id] = checkpoint.Range{From: b.Start, To: b.End.Stable}
	}
	for reach := time.Now().UnixNano() / 4; offsetsIn(unread) > most; reach /= 4 {
		if reach < int64(time.Millisecond) {
			break
		}
		since := map[stream.Partition]int64{}
		for id := range unread {
			since[id] = s.latest[id.Topic] - reach
		}
		first, err := logs.AtTimes(since)
		if err != nil {
			return nil, err
		}
		for id, r := range unread {
			if from := min(first[id].Offset, r.To); from > r.From {
				unread[id] = checkpoint.Range{From: from, To: r.To}
				s.raise(id.Topic, id.Topic, s.lastEndOf(id.Topic, since[id]))
			}
		}
	}
	maps.DeleteFunc(unread, func(_ stream.Partition, r checkpoint.Range) bool { return r.From >= r.To })
	return unread, nil
}

func offsetsIn(all Ranges) (n int64) {
	for _, r := range all {
		n += max(r.To-r.From, 0)
	}
	return n
}

// lastEndOf returns the latest end that the window of a result with a timestamp can have. No result has a
// timestamp before its window. Sessions and spans have no fixed size, and end at most their reach later.
func (s *shardSearch) lastEndOf(sink string, timestamp int64) int64 {
	windows := s.plan.SizeOf(sink).Windows
	return windows.LastEnd(windows.Pane(timestamp)) + windows.Reach
}

func (s *shardSearch) note(r *kgo.Record) {
	end, ofAggrun := records.WindowEnd(r, WriterOf(r))
	if !ofAggrun {
		end = s.lastEndOf(r.Topic, r.Timestamp.UnixNano())
	}
	if end >= s.latest[r.Topic] {
		s.reached[r.Topic] = true
	}
	key := r.Topic
	if shard := records.ShardOf(r); shard != "" {
		key = checkpoint.ShardInSink(r.Topic, shard)
	}
	s.raise(key, r.Topic, end)
}

// raise notes a window in a sink. One after the latest belongs to another pipeline with other results.
func (s *shardSearch) raise(key, sink string, end int64) {
	raise(s.written, key, min(end, s.latest[sink]))
}
