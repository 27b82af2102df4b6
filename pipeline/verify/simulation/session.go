package simulation

import (
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/trace"
)

// session is one membership of the group with one stream of transactions, like kgo's
// session. It is the engine.Client of one worker. The group acts on it between the
// worker's calls and during them. The worker learns of this by the events of its next
// poll.
type session struct {
	*process
	unpolled   bool    // it has tried a commit since its last poll
	script     *script // with the spec that it runs
	plan       *planner.Plan
	id         int
	dead       bool
	member     *member
	generation int32 // the group's generation, as the client knows it
	joining    bool  // from the request to join to the assignment
	round      int   // counts requests to join; an offset fetch of an earlier round is void

	current  []stream.Partition // assigned
	fetching []stream.Partition // assigned partitions that have no position yet
	known    map[string]int32   // number of partitions of each topic, as the last leader saw them
	told     map[string]int32   // the same, as the worker last learned it
	announce []string           // the topics in the last request to join
	view     int64              // the client's metadata is as of this time

	events  []engine.Event
	changes int64 // number of events so far
	err     error // the next poll returns it, which ends the session

	cursors []*cursor                                // in the order of their partitions
	paused  map[stream.Partition]int                 // how many more polls of a paused partition still bring records
	taken   map[stream.Partition]checkpoint.Position // the last position of each assigned partition
	carries map[*shardModel]history                  // as they were loaded, until the first commit of the shard (splitcarry.go)
	answers map[stream.Partition]stream.End
	layouts map[layoutOf]*planner.Layout
	lent    []stream.Batch // batches of the last poll, whose memory is used again

	readings map[stream.Partition]readings // since each partition was last assigned
	// assignedAt has the time on the worker's clock at which it was told of each partition, if readings are noted.
	assignedAt map[stream.Partition]int64
	// loadedSeries has the samples in the carry of each shard, from its assignment to its first commit (lapsed.go).
	loadedSeries map[*shardModel]map[loadedSample]bool

	saved     []engine.Saved // since the last poll
	worker    *engine.Worker
	open      *pendingCommit          // the open transaction, or the last one
	epoch     int                     // the epoch of its transactional id
	attempts  map[*shardModel]attempt // the last commit tried, by shard
	stopped   map[*shardModel]*stop   // shards whose results were refused
	totals    map[stream.Partition]engine.Counts
	unchecked bool  // totals have grown since the last check
	completes int64 // when the last transaction is complete
}

var errForgotten = errors.New("the group has forgotten this member")

// cursor is the client's position in a partition.
type cursor struct {
	*source
	position checkpoint.Position
	next     int64
	believed int64 // where the client goes back to after an aborted transaction
	resumed  bool
}

func (s *session) String() string { return fmt.Sprintf("%s.%d", s.process, s.id) }

func (p *process) join() *session {
	s := &session{
		process: p, script: p.w.scripts[p.version], plan: p.w.plans[p.version], id: p.w.sessions, view: p.w.now, attempts: map[*shardModel]attempt{}, stopped: map[*shardModel]*stop{},
		layouts: map[layoutOf]*planner.Layout{}, paused: map[stream.Partition]int{}, carries: map[*shardModel]history{},
		totals: map[stream.Partition]engine.Counts{}, taken: map[stream.Partition]checkpoint.Position{},
		readings: map[stream.Partition]readings{}, assignedAt: map[stream.Partition]int64{},
		loadedSeries: map[*shardModel]map[loadedSample]bool{},
	}
	p.w.sessions++
	if p.w.chance(30) { // the broker that answered lags behind
		s.view -= p.w.between(0, 8*sec)
	}
	if made := p.w.script.unmet; p.version == 1 && p.w.now < made+unmetAge {
		s.view = min(s.view, made-1)
	}
	s.epoch = p.w.initProducer(p.transactionalID())
	s.w.logf("%s: joins", s)
	s.w.send(note{what: "join", of: s, moot: func() bool { return s.dead }}, s.rejoin)
	s.beat(s.w.timeouts.heartbeat)
	s.w.after(s.w.between(1, metadataAge), s.refresh)
	return s
}

// add queues an event for the worker.
func (s *session) add(e engine.Event) {
	s.events = append(s.events, e)
	s.changes++
}

// counts returns the number of partitions of each topic that the client knows.
func (s *session) counts() map[string]int32 { return s.w.counts(s.view) }

// fetch looks up offsets after some time, unless the round is over by then.
func (s *session) fetch(d int64, round int) {
	s.w.post(d, note{what: "fetch", of: s, moot: s.past(round)}, func() { s.fetchOffsets(round) })
}

// past returns a function that reports whether a round is over.
func (s *session) past(round int) func() bool {
	return func() bool { return s.dead || s.joining || round != s.round }
}

// fetchOffsets waits until no transaction holds an offset of the assigned shards. Then it
// looks up the partitions.
func (s *session) fetchOffsets(round int) {
	if d := s.frozen(); d > 0 {
		s.fetch(d, round)
		return
	}
	for _, src := range s.w.script.sources {
		if s.w.group.pending[src.id] > 0 && s.ofShard(src.id) {
			s.w.reached[unstableFetch]++
			s.fetch(300*ms, round)
			return
		}
	}
	offsets := s.w.committed()
	s.w.post(s.w.between(0, 20*ms), note{what: "assign", of: s, holds: offsets, moot: s.past(round)}, func() { s.assign(offsets) })
}

func (s *session) ofShard(id stream.Partition) bool {
	return slices.ContainsFunc(s.fetching, func(f stream.Partition) bool { return s.w.plan.Shard(f) == s.w.plan.Shard(id) })
}

// assign gives the worker its new partitions.
func (s *session) assign(offsets map[stream.Partition]checkpoint.Committed) {
	at := look{s.w, s.life.skew, s.armed(lookFails)}
	origin := s.origin
	if r, ok := s.w.referee.(interface {
		origin(*session) checkpoint.Origin
	}); ok { // rollups look at their sinks again
		origin = r.origin(s)
	}
	positions, err := s.plan.Locate(s.fetching, offsets, origin, at)
	if err == nil && len(positions) != len(s.fetching) {
		err = errors.New("not every partition was located")
	}
	if err != nil {
		s.w.logf("%s: %v", s, err)
		s.w.noteBeyondRepair(err, offsets)
		s.w.noteLostByChange(err)
		s.err = err
		return
	}
	trace.Positions(s.w.trace, positions)
	s.w.invariants.CheckPositions(positions)
	if s.w.continuesInPart(positions) {
		s.w.continuedInPart = true
	}
	s.noteStarts(positions, offsets)
	s.recall(positions)
	s.restoreLayouts(positions)
	s.w.noteFilters(s, positions)
	s.w.noteCarries(s, positions)
	s.w.noteLoadedSeries(s, positions)
	judged := withMetadata(positions, offsets)
	s.w.referee.located(s, judged)
	for _, pos := range judged {
		s.w.logf("%s: assigned %v at %d, done %d, committed-through %s", s, pos.Partition, pos.Checkpoint.Replay, pos.Offset, s.w.clockTime(pos.Checkpoint.CommittedThrough))
		s.taken[pos.Partition] = pos
		delete(s.readings, pos.Partition)
		s.cursors = append(s.cursors, &cursor{
			source: s.w.source(pos.Partition), position: pos,
			next: pos.First(), believed: pos.First(),
		})
	}
	slices.SortFunc(s.cursors, func(a, b *cursor) int { return a.id.Compare(b.id) })
	s.fetching = nil
	s.add(engine.Assigned{Positions: positions, Counts: s.plan.Counts(offsets, nil)})
}

// withMetadata returns positions that all have the metadata of their commits, as the judges need it. Locate leaves it
// out if the rollups have changed.
func withMetadata(positions []checkpoint.Position, offsets map[stream.Partition]checkpoint.Committed) []checkpoint.Position {
	all := slices.Clone(positions)
	for i := range all {
		if pos := &all[i]; pos.Committed && pos.Metadata == "" {
			pos.Metadata = offsets[pos.Partition].Metadata
		}
	}
	return all
}

// close leaves the group, if the group can be reached.
func (s *session) close() {
	s.dead = true
	s.w.send(note{what: "leave", holds: s.number}, func() { s.w.group.evict(s.member) })
}
