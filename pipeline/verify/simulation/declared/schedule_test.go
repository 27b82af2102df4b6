package declared

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/invariants"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

func TestSchedules(t *testing.T) {
	var counted figures
	defer counted.print()
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(30, 2000),
		Failed: []uint64{
			38, 398, // the schedule ended before the delay that a worker had learned from stragglers
			5, 46, // a record from the future never found its next neighbour, because the gate had looked at that
			159, 225, // after a restart, such a record was placed by a time that the gate had only looked at
			195,          // a span closed without a warning while such a record waited behind a later one
			23, 295, 721, // faults of the judge
			5380, // it has not failed, but only one in thousands has a span with repeats-missed that begins after the start
		},
		Events: seeds.From(2000, "kills", "moves", "deploys", "runs to the end", "look-backs", "results", "late records",
			"duplicates", "records outside", "spans that may have come too late", offsetsLost, recreated, truncated, beforeStart, deltas,
			startGiven, stragglerAtCut, futureAtCut, reachOfEstimate, reachOfWithin, carried(stream.StartEstimated),
			carried(stream.RepeatsMissed), flawWarned+recordInFuture, flawWarned+recordRemoved, flawWarned+recordDeleted,
			flawWarned+recordBad, flawWarned+rowRefused, flawWarned+repeatUnchecked, flawWarned+repeatOfLost),
		Play: func(run *seeds.Schedule) error {
			return draw(run, false, &counted).playAndJudge()
		},
	})
}

func draw(run *seeds.Schedule, expires bool, counted *figures) *schedule {
	s := newSchedule(run, counted)
	if run.Seed%4 == 0 {
		s.repeat(dice{rand.New(rand.NewPCG(run.Seed, 20))})
	}
	s.mix(dice{rand.New(rand.NewPCG(run.Seed, 21))}, dice{rand.New(rand.NewPCG(run.Seed, 24))})
	if run.Seed%2 == 1 {
		s.dateBadRecords()
	}
	s.addOutliers(dice{rand.New(rand.NewPCG(run.Seed, 23))}, expires)
	if expires {
		s.cutter = dice{rand.New(rand.NewPCG(run.Seed, 22))}
		s.expired = map[stream.Partition]int64{}
		s.searched = map[stream.Partition][]int64{}
	}
	s.markRepeatsOfFullLogs()
	return s
}

// newSchedule returns a schedule without further features or mishaps.
func newSchedule(run *seeds.Schedule, counted *figures) *schedule {
	d := dice{rand.New(rand.NewPCG(run.Seed, 19))}
	return &schedule{broker: &broker{
		world: newWorld(d), dice: d, now: epoch, trace: run.Trace, marks: map[stream.Partition]checkpoint.TopicMark{},
		committed: map[stream.Partition]checkpoint.Committed{}, totals: map[stream.Partition]engine.Counts{},
		invariants: invariants.NewMonitor(run.Trace), seen: run.Counts, doubts: map[place]int64{},
		faults: map[faultKey]fault{}, deleted: map[stream.Partition][]record{}, figures: counted,
		isUnwitnessed: map[stream.Partition]bool{},
	}}
}

func (s *schedule) playAndJudge() error {
	err := s.play()
	for _, starts := range s.searched {
		s.seen[searchesOfCut] += len(starts)
	}
	if err == nil {
		err = judge(s.broker, s.seen)
	}
	err = errors.Join(err, s.invariants.Err())
	if err != nil {
		return fmt.Errorf("%w (%+v)", err, s.settings)
	}
	return nil
}

// schedule runs two workers.
type schedule struct {
	*broker
	options  planner.Options
	sessions [2]*session
	quiet    int64          // when a record was last found uncommitted, or was read again
	owner    map[string]int // by shard
}

func (s *schedule) play() error {
	if s.oneIn(2) {
		s.now += s.upTo(s.world.end - epoch) // a backlog
	}
	if s.oneIn(3) {
		s.options = planner.Options{Results: 1 + s.IntN(3), Cells: 1 + s.IntN(8)}
	}
	s.options.Offsets = s.offsets
	s.now = max(s.now, s.lastRemoved())
	s.owner = map[string]int{}
	if err := s.deploy(); err != nil {
		return err
	}
	pace, faults := tick+s.upTo(second), !s.oneIn(4)
	for calm := s.world.end + 3*s.wait; s.now < calm || !s.settled(calm); s.now += s.upTo(pace) {
		if s.faulty = faults && s.now < calm; s.now > calm+1000*second {
			return errors.New("the records are never all committed")
		}
		s.expire()
		if err := errors.Join(s.suffer(), s.disturb(), s.step(0), s.step(1)); err != nil {
			return err
		}
		if s.now > calm {
			pace = 3 * second
		}
	}
	if err := s.outwaitStragglers(); err != nil {
		return err
	}
	s.sessions[0].close()
	s.sessions[1].close()
	return nil
}

// settled reports whether all records are committed, and silence has had the time to close their spans.
func (s *schedule) settled(calm int64) bool {
	for id, log := range s.logs {
		if s.offsetOf(id) < int64(len(log)) {
			s.quiet = s.now
		}
	}
	for _, run := range s.sessions {
		if slices.ContainsFunc(run.worker.Status().Shards, func(shard engine.ShardStatus) bool { return shard.Replaying }) {
			s.quiet = s.now
		}
	}
	return s.now > max(calm, s.quiet)+60*second+s.longerWait()
}

func (s *schedule) step(i int) error {
	err := s.sessions[i].step()
	if !errors.Is(err, errKilled) && !errors.Is(err, engine.ErrLookBack) {
		return err
	}
	if errors.Is(err, errKilled) {
		s.seen["kills"]++
	} else if s.seen["look-backs"]++; !s.dirty && !s.startsInASpan() {
		return errors.New("a span that kept its promises was declared after its records had been read")
	}
	return s.restart(i)
}

// startsInASpan reports whether a span begins before the start of the pipeline and ends after it. Records from before
// the start do not wait for their spans, so this one can cause a look-back, although it is skipped.
func (s *schedule) startsInASpan() bool {
	return slices.ContainsFunc(slices.Concat(s.spans...), func(d declaration) bool {
		return d.start < s.start && s.start < d.end && d.appended <= s.now && s.now <= d.appended+s.wait
	})
}

func (s *schedule) disturb() error {
	switch {
	case !s.faulty:
	case s.oneIn(30):
		s.seen["kills"]++
		return s.restart(s.IntN(2))
	case s.oneIn(40):
		s.seen["moves"]++
		s.owner[s.plan.Shard(s.ids[s.IntN(len(s.ids))])] ^= 1
		return errors.Join(s.sessions[0].assign(s.share(0)), s.sessions[1].assign(s.share(1)))
	case s.oneIn(200):
		s.seen["deploys"]++
		return s.deploy()
	case s.oneIn(200) && !s.hasDefaultWait: // Such a run does not wait for a partition that pauses.
		s.seen["runs to the end"]++
		return errors.Join(s.runToEnd(), s.restart(0), s.restart(1))
	}
	return nil
}

func (s *schedule) share(i int) (ids []stream.Partition) {
	for _, id := range s.ids {
		if s.owner[s.plan.Shard(id)] == i {
			ids = append(ids, id)
		}
	}
	return ids
}

func (s *schedule) restart(i int) error {
	if s.sessions[i] != nil {
		s.sessions[i].close()
	}
	s.sessions[i] = s.newSession(false)
	return s.sessions[i].assign(s.share(i))
}

// deploy starts both workers with one of two versions of the spec.
func (s *schedule) deploy() (err error) {
	s.version = s.IntN(2)
	if s.plan, err = s.world.plan(s.version, s.options); err != nil {
		return err
	}
	return errors.Join(s.restart(0), s.restart(1))
}

// runToEnd is one run of aggrun run --until-end.
func (s *schedule) runToEnd() error {
	run := s.newSession(true)
	defer run.close()
	s.faulty, s.ranToEnd = false, true
	err := run.assign(s.ids)
	for steps := 0; err == nil && !run.worker.Finished(); steps++ {
		err = run.step()
		if steps > 1000 {
			return errors.New("a run under --until-end does not end")
		}
	}
	if err == nil && !s.plan.Reached(run.origin, s.commits(), false) {
		return errors.New("a run under --until-end has finished, and its commits do not say so")
	}
	return err
}
