package declared

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// This file has the schedules of specs without grace and idle. The judge demands every record of the logs in the results
// of its spans, unless a worker has said that it waits less.

const (
	defaultWait = 120 * second
	// longestDelay leaves a margin, because a worker's news of an idle partition may be 3 s old.
	longestDelay = defaultWait - 4*second

	waitShortened = "waits that were shortened"
)

type waiting struct {
	hasDefaultWait  bool // the spec sets neither grace nor idle
	memoryRunsShort bool // the workers are told to wait less at random
}

// TestDefaultWait delays records by less than the default grace, and lets partitions pause for less than the default idle.
func TestDefaultWait(t *testing.T) {
	var counted figures
	seeds.Run(t, seeds.Kind{
		Count:  testsize.Rounds(9, 200),
		Events: seeds.From(9, "kills", "moves", "results", waitShortened),
		Play: func(run *seeds.Schedule) error {
			s := drawWithDefaults(run, &counted)
			s.memoryRunsShort = run.Seed%3 == 2
			for _, id := range s.ids {
				s.logs[id] = s.delayedLog()
			}
			s.markRepeatsOfFullLogs()
			return s.playAndJudge()
		},
	})
}

// TestScanOfUnsortedHistory checks that a first run under --until-end counts all records, in whatever order they are.
func TestScanOfUnsortedHistory(t *testing.T) {
	var counted figures
	seeds.Run(t, seeds.Kind{
		Count:  testsize.Rounds(9, 200),
		Events: seeds.From(9, "kills", "results"),
		Play: func(run *seeds.Schedule) error {
			s := drawWithDefaults(run, &counted)
			for _, id := range s.ids {
				s.logs[id] = s.unsortedLog()
			}
			s.markRepeatsOfFullLogs()
			err := s.playHistory()
			if err == nil {
				err = judge(s.broker, s.seen)
			}
			if err = errors.Join(err, s.invariants.Err()); err != nil {
				return fmt.Errorf("%w (%+v)", err, s.settings)
			}
			return nil
		},
	})
}

// drawWithDefaults returns a schedule of five minutes, whose spans keep their promises. Its logs still have to be replaced.
func drawWithDefaults(run *seeds.Schedule, counted *figures) *schedule {
	s := newSchedule(run, counted)
	s.hasDefaultWait = true
	s.grace = defaultWait
	s.idle = defaultWait
	s.dirty = false
	s.world.end = epoch + 300*second
	s.declare(s.dice)
	return s
}

func (w *waiting) applyWaiting(p *spec.Pipeline) {
	p.Window.GraceUnset = w.hasDefaultWait
	p.IdleUnset = w.hasDefaultWait
}

// longerWait returns how much longer than usual a silence may take to close the last spans.
func (w *waiting) longerWait() int64 {
	if w.hasDefaultWait {
		return defaultWait
	}
	return 0
}

// produce returns the records of one producer. Each is appended at its event time.
func (s *schedule) produce() (log []record) {
	every := second + s.upTo(10*second)
	for now := epoch; now < s.world.end; now += s.upTo(every) {
		only := row{at: now, x: float64(s.Int64N(1 << 36)), group: s.Int64N(3)}
		log = append(log, record{appended: now, rows: []row{only}})
	}
	return log
}

// delayedLog returns a log with delayed records and a pause, which may come before its first record.
func (s *schedule) delayedLog() []record {
	log := s.produce()
	oneIn := []int{1, 3, 20}[s.IntN(3)]
	for i := range log {
		if s.oneIn(oneIn) {
			log[i].appended += min(s.upTo(defaultWait+20*second), longestDelay)
		}
	}
	slices.SortStableFunc(log, func(a, b record) int { return cmp.Compare(a.appended, b.appended) })

	// A partition is silent from its last record that has advanced its event time.
	pauseFrom := epoch + s.upTo(s.world.end-epoch) - 60*second
	silentSince := epoch
	largest := int64(0)
	for i := range log {
		r := &log[i]
		switch {
		case r.appended >= pauseFrom:
			r.appended = max(r.appended, silentSince+longestDelay)
		case r.rows[0].at > largest:
			largest = r.rows[0].at
			silentSince = r.appended
		}
	}
	return log
}

// unsortedLog returns the records of several producers, one producer after another or shuffled. The last record is so much
// later that it closes all spans.
func (s *schedule) unsortedLog() (log []record) {
	for range 2 + s.IntN(2) {
		log = append(log, s.produce()...)
	}
	if s.oneIn(4) {
		s.Shuffle(len(log), func(i, k int) { log[i], log[k] = log[k], log[i] })
	}
	log = append(log, record{rows: []row{{at: s.world.end + 2*defaultWait}}})
	for i := range log {
		log[i].appended = s.world.end + 2*defaultWait
	}
	return log
}

// playHistory runs a worker under --until-end on complete logs, and starts it again whenever it is killed.
func (s *schedule) playHistory() (err error) {
	s.now = s.world.end + 10*defaultWait
	// With few group states, the watermark of a backlog and its commits follow at once.
	s.options = planner.Options{Results: 1 + s.IntN(3), Cells: 8 + s.IntN(60)}
	if s.plan, err = s.world.plan(s.version, s.options); err != nil {
		return err
	}
	for tries := 0; ; tries++ {
		s.faulty = tries < 5
		if err := s.runHistory(); !errors.Is(err, errKilled) {
			return err
		}
		s.seen["kills"]++
	}
}

func (s *schedule) runHistory() error {
	run := s.newSession(true)
	defer run.close()
	err := run.assign(s.ids)
	for steps := 0; err == nil && !run.worker.Finished(); steps++ {
		switch {
		case steps > 10_000:
			return errors.New("a run under --until-end does not end")
		case s.faulty && s.oneIn(20):
			return errKilled
		}
		s.now += s.upTo(second)
		err = run.step()
	}
	return err
}

// attendWaiting does what the owner of a worker does for the default wait after each step.
func (s *session) attendWaiting() {
	ranges := s.worker.TakeUnscanned()
	for _, id := range s.ids { // The order of a map would not follow from the seed.
		r := ranges[id]
		for from := r.From; from < r.To; {
			b := stream.Batch{Partition: id, Next: min(from+1+s.Int64N(20), r.To)}
			for offset := from; offset < b.Next; offset++ {
				b.Offsets = append(b.Offsets, offset)
				b.Times = append(b.Times, s.logs[id][offset].rows[0].at)
			}
			s.worker.NoteScanned(&b)
			from = b.Next
		}
	}
	if !s.memoryRunsShort {
		return
	}
	s.seen[waitShortened] += len(s.worker.Sizes()[0].TakeShortenings())
	switch {
	case s.oneIn(20):
		s.worker.WaitLess()
	case s.oneIn(40):
		s.worker.WaitFully()
	}
}
