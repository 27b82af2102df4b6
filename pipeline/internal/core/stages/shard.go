package stages

import (
	"math"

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

	topics        []string
	hasOpenWindow bool    // it, or a stage that it follows, has records whose window is not written yet
	readAt        *moment // when its records were last known to be committed, if it gets only noise
	largestTime   int64   // the largest event time of its records, or None
	largestRaw    int64   // the same without the results of earlier stages, which always seem half a window late
	delay         int64   // how long after its event time that record arrived
}

func (s *Shard) waitFor(reason Wait) { s.Wait = max(s.Wait, reason) }

// shardsOf returns the shards that write the sink of a link.
func (r *reading) shardsOf(link Link) []*Shard {
	commits := r.Commits[link.Writer.Spec.Identity()]
	size := link.Size()
	checkpoints := r.checkpointsOf(link, commits)
	var shards []*Shard
	for _, id := range r.sources[link.Topic] {
		// The partitions of one sink are all in the same shard, or each in its own.
		if len(shards) == 0 || size.ByPartition() {
			shards = append(shards, &Shard{
				Name: size.Shard(id), CommittedThrough: stream.None, largestTime: stream.None, largestRaw: stream.None,
			})
		}
		shard := shards[len(shards)-1]
		beginsTopic := id.ID == 0 || size.ByPartition()
		if beginsTopic {
			shard.topics = append(shard.topics, id.Topic)
		}

		commit, hasCommit := commits[id]
		end, endIsKnown := r.Ends[id]
		switch {
		case checkpoints[id] != nil:
			r.addPartition(shard, link, id, commit.Offset, checkpoints[id])
		case hasCommit && commit.Offset >= 0:
			shard.waitFor(OtherWindows)
		case !endIsKnown || end > 0:
			shard.waitFor(NotStarted)
		}
	}
	return shards
}

// checkpointsOf returns the checkpoints of a link's window size. A partition whose producers' clocks were never set is
// shown as one without records, because waiting for its windows would take decades.
func (r *reading) checkpointsOf(
	link Link, commits map[stream.Partition]checkpoint.Committed,
) map[stream.Partition]*checkpoint.Checkpoint {
	checkpointOf := planner.Open(link.Writer).CheckpointsOf(link.Size().Plan)
	all := map[stream.Partition]*checkpoint.Checkpoint{}
	newest := int64(0)
	for _, id := range r.sources[link.Topic] {
		if stored, sameWindows := checkpointOf(commits[id]); sameWindows {
			all[id] = &stored
			newest = max(newest, stored.Largest)
		}
	}
	for id, stored := range all {
		cameWhileRunning := stored.HistoryAge != 0
		othersAreRecent := newest > r.Now-week
		if cameWhileRunning && othersAreRecent && stored.Largest < newest-unsetClockLag {
			stored.Largest = stream.None
			stored.Replay = commits[id].Offset
		}
	}
	return all
}

// addPartition adds a partition with its committed offset and its checkpoint to a shard.
func (r *reading) addPartition(s *Shard, link Link, id stream.Partition, offset int64, stored *checkpoint.Checkpoint) {
	isRaw := r.earlierStage(link.Writer, id.Topic) == nil
	s.add(stored, offset, isRaw)
	if isRaw && stored.Largest != stream.None {
		// Silence may have closed windows beyond the last record.
		r.newest.Add(max(stored.Largest, stored.Closed+link.Size().Grace), stored.Delay)
	}

	key := noiseKey{input{link.Reader, link.Topic}, id}
	end, endIsKnown := r.Ends[id]
	if endIsKnown && offset == end {
		delete(r.noises, key) // The records that come next may be of any kind.
		return
	}
	if endIsKnown && offset < end && isRaw {
		if readAt, ok := r.onlyNoise(key, offset, stored.Largest); ok {
			if s.readAt == nil || readAt.now < s.readAt.now {
				s.readAt = &readAt
			}
			return
		}
	}
	s.waitFor(Unread)
}

// add takes in the checkpoint of a partition, which was committed with an offset. isRaw says that the partition follows
// no earlier stage.
func (s *Shard) add(stored *checkpoint.Checkpoint, offset int64, isRaw bool) {
	// The offsets of a shard can be split over several commits, and the latest one counts.
	s.CommittedThrough = max(s.CommittedThrough, stored.Closed)
	if stored.Replay < offset {
		s.hasOpenWindow = true
		s.waitFor(OpenWindow)
	}
	s.largestTime = max(s.largestTime, stored.Largest)
	if isRaw && stored.Largest > s.largestRaw {
		s.largestRaw = stored.Largest
		s.delay = max(stored.Delay, stored.HistoryAge)
	}
}

// assess completes the Wait of a shard, and returns its progress in committed-through times. usualDelay is how late
// the first stage's records arrive.
func (r *reading) assess(s *Shard, link Link, usualDelay int64) Progress {
	size := link.Size()
	if s.largestTime != stream.None && size.Spec.Window.Empty && size.LastEmptyEnd(s.largestTime) > s.CommittedThrough {
		s.waitFor(OpenWindow)
	}
	idle := planner.Open(link.Reader).Idle
	if idle == 0 && !r.bounded {
		s.waitFor(NotSilent)
	}

	// The next result is half a window away, and that step would skip as much of the reader's grace. But a shard that is
	// left out is just what that grace is for.
	readerGrace := min(planner.Open(link.Reader).Grace, size.MaxSpan()/2)
	at := moment{now: r.Now, newest: r.newest}
	if s.readAt != nil {
		at = *s.readAt
	}
	// That grace passes by the clock, because the next record of a quiet topic may be far away.
	raw := Progress{
		Limit:   at.newest.NextRecordTime(at.now-readerGrace, usualDelay, idle, r.bounded),
		ByClock: at.now - usualDelay - idle,
	}

	// These are watermarks of the shard's own sources.
	limit := int64(math.MaxInt64)
	byClock := int64(math.MaxInt64)
	for _, topic := range s.topics {
		source := raw
		if earlier := r.earlierStage(link.Writer, topic); earlier != nil {
			s.hasOpenWindow = s.hasOpenWindow || earlier.HasOpenWindows
			if !earlier.Idle() {
				s.waitFor(EarlierStage)
				continue
			}
			source = Progress{Limit: earlier.Limit - readerGrace, ByClock: earlier.ByClock}
		} else if !r.bounded && s.largestRaw > r.Now-s.delay-idle {
			s.waitFor(NotSilent)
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
		ByClock: byClock - size.Grace - readerGrace,
	}
}

// earlierStage returns the standing of the stage that a pipeline follows on one of its source topics, or nil.
func (r *reading) earlierStage(reader *planner.Plan, topic string) *Standing {
	if s := r.standings[input{reader, topic}]; s != nil && s.Fallback == NoFallback {
		return s
	}
	return nil
}
