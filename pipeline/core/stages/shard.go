package stages

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file decides from its commits whether a shard of a first stage has to be waited for.
//
// The committed-through time of a shard without records stands still, and would stop the second stage. So a shard is
// idle, and is left out, once it has written everything that it can write without another record. An open window is
// waited for however long ago it ended, because its worker may be dead, and the next one will still write it.
//
// For example, a first stage has windows of a minute and no grace, the second stage has an idle of 10 s, and it is 12:05:20:
//
//	shard   committed through   its source                                   verdict
//	a       12:05               has a record of 12:05:19 in an open window   busy: OpenWindow
//	b       12:03               has records after the committed offset       busy: Unread
//	c       11:40               is read to its end, last record at 11:39     idle
//
// The first stage has reached 12:03, the least time of its busy shards. Once b has caught up, it reaches 12:05 although c
// still says 11:40, because the next record of c will be a recent one (newest.go).
//
// A shard is the set of partitions that are aggregated together. Its committed-through time says that all windows which end
// by then are in the sink, or will never be. The reader of a link is the second stage, and its writer is the first. A raw
// partition is one that is not itself the sink of an earlier stage. Times are in ns, and None is less than any other time.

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
	PartlyHidden                 // some of its topics cannot be seen, so it may have records that the View does not show
)

// Shard is what the commits of a first stage say about one of its shards.
type Shard struct {
	Name             string
	CommittedThrough int64
	Wait             Wait // 0 if the shard is idle

	resultName    string // how its results name it, which is "" unless it is a single partition
	history       checkpoint.SinkHistory
	hasCommit     bool // some partition has one, with whichever windows
	topics        []string
	hasOpenWindow bool    // it, or a stage that it follows, has records whose window is not written yet
	writesAfter   int64   // its windows that end by then are written or skipped
	readAt        *moment // when its records were last known to be committed, if it gets only noise
	largestTime   int64   // the largest event time of its records, or None
	largestRaw    int64   // the same without the results of earlier stages, which always seem half a window late
	delay         int64   // how long after its event time that record arrived
}

func (s *Shard) waitFor(reason Wait) { s.Wait = max(s.Wait, reason) }

// shardsOf groups the partitions whose results go to the sink of a link into shards. ids are sorted.
func (r *reading) shardsOf(link Link, ids []stream.Partition, checkpoints checkpoints) []*Shard {
	commits := r.Commits[link.Writer.Spec.Identity()]
	size := link.Size()
	var shards []*Shard
	for _, id := range ids {
		// The partitions of one sink are all in the same shard, or each in its own.
		if len(shards) == 0 || size.ByPartition() {
			shards = append(shards, &Shard{
				Name: size.Shard(id), CommittedThrough: stream.None, largestTime: stream.None, largestRaw: stream.None,
				writesAfter: stream.None, history: checkpoint.NoHistory(),
			})
		}
		shard := shards[len(shards)-1]
		if size.ByPartition() {
			shard.resultName = id.ShardName()
		}
		beginsTopic := id.ID == 0 || size.ByPartition()
		if beginsTopic {
			shard.topics = append(shard.topics, id.Topic)
		}

		commit, hasCommit := commits[id]
		hasCommit = hasCommit && commit.Offset >= 0
		shard.hasCommit = shard.hasCommit || hasCommit
		end, endIsKnown := r.Ends[id]
		switch {
		case checkpoints[id] != nil:
			r.addPartition(shard, link, id, commit.Offset, checkpoints[id])
		case hasCommit:
			shard.waitFor(OtherWindows)
		case !endIsKnown || end > 0: // A partition that has never had a record needs no commit to be idle.
			shard.waitFor(NotStarted)
		}
	}
	return shards
}

// checkpoints has the checkpoints of one window size of a first stage. It lacks those of a version with other windows.
type checkpoints map[stream.Partition]*checkpoint.Checkpoint

// checkpointsOf returns the checkpoints of a link's window size.
//
// A partition whose producers' clocks were never set is shown as one without records, because waiting for its windows
// would take decades. Its records have to be ten years behind those of another partition, which have to be recent. They
// also must have arrived while a worker was running, since a backlog may well begin ten years ago.
func (r *reading) checkpointsOf(link Link) checkpoints {
	commits := r.Commits[link.Writer.Spec.Identity()]
	checkpointOf := link.Writer.CheckpointsOf(link.Size())
	all := checkpoints{}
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

// addPartition adds a partition with its committed offset and its checkpoint to a shard. The shard has to be waited for
// unless that offset is the end of the partition, or only noise has come after it (noise.go).
func (r *reading) addPartition(s *Shard, link Link, id stream.Partition, offset int64, stored *checkpoint.Checkpoint) {
	isRaw := r.earlierStage(link.Writer, id.Topic) == nil
	s.add(link.Size().Windows, stored, offset, isRaw)
	if isRaw && stored.Largest != stream.None {
		// Silence may have closed windows beyond the last record.
		r.newest.Add(max(stored.Largest, stream.Plus(stored.CommittedThrough, link.Size().Grace)), stored.Delay)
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
func (s *Shard) add(w stream.Windows, stored *checkpoint.Checkpoint, offset int64, isRaw bool) {
	// The offsets of a shard can be split over several commits, and the latest one counts.
	s.CommittedThrough = max(s.CommittedThrough, stored.CommittedThrough)
	s.history.Merge(stored.SinkHistory())
	s.writesAfter = max(s.writesAfter, stored.WritesAfter())
	if checkpoint.OwesResults(w, stored, offset) {
		s.hasOpenWindow = true
		s.waitFor(OpenWindow)
	}
	s.largestTime = max(s.largestTime, stored.Largest)
	if isRaw && stored.Largest > s.largestRaw {
		s.largestRaw = stored.Largest
		s.delay = max(stored.Delay, stored.HistoryAge) // During an import, records are as late as they are old.
	}
}

// assess completes the Wait of a shard, and returns its progress in committed-through times. usualDelay is how late
// the first stage's records arrive.
//
// A busy shard has come as far as it has committed. An idle one has too, but it also says how far the others may go
// without it (Limit), and how far the clock alone closes windows (ByClock). Both begin as the event time of its next record.
// The first stage's grace is subtracted, because that record may be so much older and still count.
func (r *reading) assess(s *Shard, link Link, usualDelay int64) Progress {
	size := link.Size()
	hasEmptyWindows := size.Spec.Window.Empty && s.largestTime != stream.None
	if hasEmptyWindows && size.LastEmptyEnd(s.largestTime) > s.writesAfter { // These need no replay, so add misses them.
		s.waitFor(OpenWindow)
	}
	idle := link.Reader.LeastIdle // A stage that follows commits has no need for the default wait.
	if idle == 0 && !r.bounded {  // With idle: off, no silence is long enough.
		s.waitFor(NotSilent)
	}

	// The reader's grace has to cover the records that an idle shard gets late. But the event time of a result is the middle
	// of its window, so a first stage of minutes that reaches 12:00 moves the reader's watermark to 12:00:30 at once, and a
	// grace of 20 s would have no effect. So an idle shard holds back by up to half a window of that grace itself.
	readerGrace := min(link.Reader.LeastGrace, size.MaxSpan()/2)
	at := moment{now: r.Now, newest: r.newest}
	if s.readAt != nil { // Of a shard that gets noise, it is only known that it had no good record until then.
		at = *s.readAt
	}
	// That grace passes by the clock, because the next record of a quiet topic may be far away.
	raw := Progress{
		Limit:   at.newest.NextRecordTime(at.now-readerGrace, usualDelay, idle, r.bounded),
		ByClock: at.now - usualDelay - idle,
	}

	// These are watermarks of the shard's own sources, of which the slowest counts. A source that is the sink of an earlier
	// stage is idle when that stage is. A raw one is idle when its last record arrived longer than idle ago.
	limit := int64(math.MaxInt64)
	byClock := int64(math.MaxInt64)
	grace := size.LeastGrace // that of the first stage, which has its default only if it reads a raw topic
	for _, topic := range s.topics {
		source := raw
		if earlier := r.earlierStage(link.Writer, topic); earlier != nil {
			s.hasOpenWindow = s.hasOpenWindow || earlier.HasOpenWindows
			if !earlier.Idle() {
				s.waitFor(EarlierStage)
				continue
			}
			source = Progress{Limit: earlier.Limit - readerGrace, ByClock: earlier.ByClock}
		} else {
			grace = size.Grace
			if !r.bounded && s.largestRaw > r.Now-s.delay-idle {
				s.waitFor(NotSilent)
			}
		}
		limit = min(limit, source.Limit)
		byClock = min(byClock, source.ByClock)
	}
	if s.Wait != 0 {
		return Busy(s.CommittedThrough)
	}
	return Progress{
		Reached: s.CommittedThrough,
		Limit:   max(s.CommittedThrough, limit-grace),
		ByClock: stream.Minus(byClock, stream.Plus(grace, readerGrace)),
	}
}

// earlierStage returns the standing of the stage that a pipeline follows on one of its source topics, or nil.
func (r *reading) earlierStage(reader *planner.Plan, topic string) *Standing {
	if s := r.standings[input{reader, topic}]; s != nil && s.Fallback == NoFallback {
		return s
	}
	return nil
}
