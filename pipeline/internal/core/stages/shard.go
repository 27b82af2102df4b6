package stages

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file decides from its commits whether a shard of a first stage has to be waited for.
//
// The committed-through time of a shard without records stands still, and would stop the second stage. So a shard is
// idle, and is left out, once it has written everything that it can write without another record. An open window is
// waited for however long ago it ended, because its worker may be dead, and the next one will still write it.

// Wait is why a shard is not idle. If several reasons apply, the one with the largest value counts.
type Wait int

// The reasons to wait for a shard.
const (
	NotSilent    Wait = iota + 1 // its last record is more recent than the second stage's idle, or that is off
	OpenWindow                   // it has a window to write, possibly an empty one
	EarlierStage                 // it follows a stage that is not idle
	Unread                       // its source has records that it has not committed
	NotStarted                   // one of its partitions has records, but no commit
	OtherWindows                 // its commits are of a version of the spec that has other windows
)

// Shard is what the commits of a first stage say about one of its shards.
type Shard struct {
	Name             string
	CommittedThrough int64
	Wait             Wait // 0 if the shard is idle

	topics      []string
	largestTime int64 // the largest event time of its records, or None
	largestRaw  int64 // the same without the results of earlier stages, which always seem half a window late
	delay       int64 // how long after its event time that record arrived
}

func (s *Shard) waitFor(reason Wait) { s.Wait = max(s.Wait, reason) }

// shardsOf returns the shards that write the sink of a link.
func (r *reading) shardsOf(link Link, commits map[stream.Partition]checkpoint.Committed) []*Shard {
	size := link.Size()
	checkpointOf := planner.Open(link.Writer).CheckpointsOf(size.Plan)
	var shards []*Shard
	for _, id := range r.sources[link.Topic] {
		// The partitions of one sink are all in the same shard, or each in its own.
		if len(shards) == 0 || size.ByPartition() {
			shards = append(shards, &Shard{
				Name: size.Shard(id), CommittedThrough: stream.None, largestTime: stream.None, largestRaw: stream.None,
			})
		}
		shard := shards[len(shards)-1]
		if id.ID == 0 || size.ByPartition() {
			shard.topics = append(shard.topics, id.Topic)
		}

		end, endIsKnown := r.Ends[id]
		commit, hasCommit := commits[id]
		if !hasCommit || commit.Offset < 0 {
			if !endIsKnown || end > 0 {
				shard.waitFor(NotStarted)
			}
			continue
		}
		stored, sameWindows := checkpointOf(commit)
		if !sameWindows {
			shard.waitFor(OtherWindows)
			continue
		}
		if !endIsKnown || commit.Offset != end {
			shard.waitFor(Unread)
		}
		_, follows := r.earlierStage(link.Writer, id.Topic)
		shard.add(&stored, commit.Offset, !follows)
	}
	return shards
}

// add takes in the checkpoint of a partition, which was committed with an offset. isRaw says that the partition follows
// no earlier stage.
func (s *Shard) add(stored *checkpoint.Checkpoint, offset int64, isRaw bool) {
	// The offsets of a shard can be split over several commits, and the latest one counts.
	s.CommittedThrough = max(s.CommittedThrough, stored.Closed)
	if stored.Replay < offset {
		s.waitFor(OpenWindow)
	}
	s.largestTime = max(s.largestTime, stored.Largest)
	if isRaw && stored.Largest > s.largestRaw {
		s.largestRaw = stored.Largest
		s.delay = max(stored.Delay, stored.HistoryAge)
	}
}

// progressOf returns the progress of a shard in committed-through times, and completes its Wait. usualDelay is how late
// the first stage's records arrive.
func (r *reading) progressOf(s *Shard, link Link, usualDelay int64) Progress {
	size := link.Size()
	if s.largestTime != stream.None && size.Spec.Window.Empty && size.LastEmptyEnd(s.largestTime) > s.CommittedThrough {
		s.waitFor(OpenWindow)
	}
	idle := planner.Open(link.Reader).Idle
	if idle == 0 && !r.bounded {
		s.waitFor(NotSilent)
	}

	// These are watermarks of the shard's own sources.
	limit := int64(math.MaxInt64)
	byClock := int64(math.MaxInt64)
	for _, topic := range s.topics {
		source, follows := r.earlierStage(link.Writer, topic)
		switch {
		case !follows:
			source = Progress{Limit: NextRecordTime(r.Now, usualDelay), ByClock: r.Now - usualDelay - idle}
			if !r.bounded && s.largestRaw > r.Now-s.delay-idle {
				s.waitFor(NotSilent)
			}
		case !source.Idle():
			s.waitFor(EarlierStage)
		}
		limit = min(limit, source.Limit)
		byClock = min(byClock, source.ByClock)
	}
	if s.Wait != 0 {
		return Busy(s.CommittedThrough)
	}
	return Progress{
		Reached: s.CommittedThrough,
		Limit:   max(s.CommittedThrough, limit-size.Grace),
		ByClock: byClock - size.Grace,
	}
}

// earlierStage returns the progress of the stage that a pipeline follows on one of its source topics, if there is one.
func (r *reading) earlierStage(reader *planner.Plan, topic string) (_ Progress, follows bool) {
	links := r.earlier[reader.Spec.Identity()]
	i := slices.IndexFunc(links, func(l Link) bool { return l.Topic == topic })
	if i < 0 {
		return Progress{}, false
	}
	standing := r.standing(links[i])
	return standing.Progress, standing.Fallback == NoFallback
}
