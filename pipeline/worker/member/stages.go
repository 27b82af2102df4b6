package member

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
)

// This file brings the worker of a second stage its marks, which say how far the first stage has come (see package
// stages). The first marks come with each assignment, so that no record is applied without them. After that, a goroutine
// fetches new ones. If that fails, the worker keeps the marks that it has, and its windows wait.

// followEvery is the time between two looks at the earlier stages.
const followEvery = time.Second

// stageFollower is what a pipeline knows about its earlier stages, over all its memberships.
type stageFollower struct {
	standings atomic.Pointer[[]stages.Standing] // those of the last look, or nil
	untiled   atomic.Pointer[[]string]          // the result of stages.Untiled for the plans of the last look, or nil
	chained   atomic.Bool                       // the result of stages.Chained for those plans

	turn     chan struct{}   // is full during a look, and guards the fields below
	loaded   []*planner.Plan // the plans that follower was made for
	follower *stages.Follower
	last     []stages.Mark // the marks of the last look
	waits    stageWaits
}

func (p *Pipeline) lastStandings() []stages.Standing {
	if standings := p.stages.standings.Load(); standings != nil {
		return *standings
	}
	return nil
}

func (p *Pipeline) untiledSources() []string {
	if topics := p.stages.untiled.Load(); topics != nil {
		return *topics
	}
	return nil
}

// Follows reports whether the watermark of a source topic comes from the commits of a first stage at present.
func (p *Pipeline) Follows(topic string) bool {
	return slices.ContainsFunc(p.lastStandings(), func(s stages.Standing) bool {
		return s.Topic == topic && s.Fallback == stages.NoFallback
	})
}

// markQueue carries marks to the worker's goroutine.
type markQueue struct {
	mu    sync.Mutex
	marks []stages.Mark
}

func (q *markQueue) add(marks []stages.Mark) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.marks = append(q.marks, marks...)
}

func (q *markQueue) take() []stages.Mark {
	q.mu.Lock()
	defer q.mu.Unlock()
	marks := q.marks
	q.marks = nil
	return marks
}

// firstMarks returns the marks for partitions that are being assigned.
func (m *Membership) firstMarks(ctx context.Context, positions []checkpoint.Position) ([]stages.Mark, error) {
	if m.Backfill != nil {
		return nil, nil // A backfill reads its sources twice anyway, and knows their watermarks from that.
	}
	marks, err := m.lookAtStages(ctx)
	if err != nil {
		return nil, err
	}
	return m.withBacklogs(ctx, positions, marks), ctx.Err()
}

// withBacklogs returns the marks together with further ones on the way from the positions to them.
func (m *Membership) withBacklogs(ctx context.Context, positions []checkpoint.Position, marks []stages.Mark) []stages.Mark {
	backlogs := cluster.FindBacklogs(positions, marks)
	if backlogs.Offsets == 0 {
		return marks
	}
	m.Problems.Info("Reading ahead through about "+words.Plural(backlogs.Offsets, "result")+" of the first stage.",
		"offsets", backlogs.Offsets)
	if err := m.Cluster.ReadBacklogs(ctx, backlogs, stages.Followed(m.Plan, m.LoadedPlans())); err != nil {
		if ctx.Err() == nil {
			m.reportUnreadBacklog(err)
		}
		return marks
	}

	var all []stages.Mark
	repeats := map[string]int64{}
	for _, mark := range marks {
		backlog := backlogs.ByPartition[mark.Partition]
		if backlog == nil {
			all = append(all, mark)
			continue
		}
		all = append(all, backlog.Marks()...)
		repeats[mark.Partition.Topic] += backlog.Repeats
	}
	m.reportRepeats(repeats)
	return all
}

// followStages runs in the background until the membership ends. It also runs for a pipeline without an earlier stage,
// because a reload may add one, but it then sends no request.
func (m *Membership) followStages() {
	if m.UntilEnd || m.Backfill != nil {
		return
	}
	for cluster.Pause(m.ctx, m.followInterval()) == nil {
		if !m.ownsPartitions.Load() {
			m.Problems.Abandon(finding.StageBehind) // The worker that has the partitions reports it.
			continue
		}
		marks, _ := m.lookAtStages(m.ctx) // It reports a failure that lasts.
		if len(marks) > 0 {
			m.marks.add(marks)
			m.wakeWorker()
		}
	}
}

// followInterval returns the time until the next look. Brokers log each denied request, so those are repeated rarely.
func (m *Membership) followInterval() time.Duration {
	standings := m.lastStandings()
	anyPermitted := slices.ContainsFunc(standings, func(s stages.Standing) bool { return s.Fallback != stages.Denied })
	if len(standings) > 0 && !anyPermitted {
		return time.Minute
	}
	return followEvery
}

// lookAtStages returns a mark for each partition that follows an earlier stage, or did so at the last look.
func (m *Membership) lookAtStages(ctx context.Context) ([]stages.Mark, error) {
	s := &m.stages
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if loaded := m.LoadedPlans(); s.follower == nil || !slices.Equal(loaded, s.loaded) {
		s.loaded = loaded
		s.follower = stages.NewFollower(m.Plan, loaded, m.UntilEnd)
		s.untiled.Store(new(stages.Untiled(m.Plan, loaded)))
		s.chained.Store(stages.Chained(m.Plan, loaded))
	}
	if len(s.follower.Links()) == 0 && len(s.last) == 0 {
		return nil, nil
	}

	limited, cancel := context.WithTimeout(ctx, m.Timing.Request())
	defer cancel()
	marks, standings, err := m.Cluster.FollowStages(limited, s.follower, m.GroupOf, m.Timing.Discover, m.clock)
	if err != nil {
		if ctx.Err() == nil {
			m.reportFailedLook(err)
		}
		return nil, err
	}
	m.reportStandings(limited, standings)
	s.standings.Store(&standings)

	// A reload may have removed a first stage.
	var released []stages.Mark
	for _, mark := range s.last {
		if !s.follower.Follows(mark.Partition.Topic) {
			released = append(released, stages.Mark{Partition: mark.Partition, At: m.clock.Now(), Estimate: true})
		}
	}
	s.last = marks
	return slices.Concat(marks, released), nil
}
