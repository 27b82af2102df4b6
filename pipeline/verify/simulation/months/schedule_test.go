package months

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/invariants"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

func TestOperator(t *testing.T) {
	// Schedules share their compiled plans, but each core needs a cache of its own.
	caches := sync.Pool{New: func() any { return plans{} }}
	var counted figures
	seeds.Run(t, seeds.Kind{
		Count:  testsize.Rounds(20, 1000),
		Failed: failedSeeds(),
		Events: events,
		Play: func(run *seeds.Schedule) error {
			compiled := caches.Get().(plans)
			defer caches.Put(compiled)
			o := newOperator(run, compiled, &counted)
			verdict := o.play(firstVersion(int(run.Seed), o.features.first))
			if verdict == nil && run.Seed%calmEvery == 0 {
				verdict = playCalm(run, compiled)
			}
			return errors.Join(verdict, o.invariants.Err())
		},
	})
	fmt.Printf("%v\n%v\n", &counted.allowances, &counted.falseAlarms)
}

// events returns what has to occur in n schedules.
func events(n int) []string {
	all := []string{"a kill", "an aborted commit", calmSchedule, "a month without a doubt", monthCompared, "monthly continued", "monthly skipped"}
	if n < 500 {
		return all
	}
	for _, c := range changes {
		all = append(all, "a change of "+c.name)
	}
	for _, d := range deeds {
		all = append(all, d.name)
	}
	for way := range ways {
		all = append(all, "advice: "+way)
	}
	all = append(all, featureEvents()...)
	fromRecords := stream.BadRecords | stream.TooManyGroups | stream.DuplicatesUnchecked
	// Only a second stage can have these, so the simulator chain looks for them.
	ofStages := stream.StageRewritten | stream.StageNotFollowed
	for warning := range (stream.FromStarts&^ofStages | stream.BegunByOlderRelease | fromRecords).Each() {
		all = append(all, carried(warning))
	}
	all = append(all, badInWindow, movedByTime, reachOfEstimate, reachOfMaxGap, reachOfWithin, olderReleaseRuns, mirrorWithStart, shortOnMirror)
	return append(all, completeSkipped, shortKept, "monthly computed again", "monthly with old limits", "monthly mixed", "daily computed again", "daily skipped",
		valueLacking, groupRefused, "unread records are removed",
		"the offsets expire", "a topic leaves no offsets", "a topic returns to its offsets", "monthly without a topic that has left", "monthly without the past of a partition")
}

// newOperator draws the world of a schedule, which begins late in a month.
func newOperator(run *seeds.Schedule, compiled plans, counted *figures) *operator {
	d := dice{rand.New(rand.NewPCG(run.Seed, 21))}
	begins := time.Date(2025, time.Month(1+d.IntN(12)), 22+d.IntN(6), 0, 0, d.IntN(86400), 0, time.UTC)
	s := newSource(d, dice{rand.New(rand.NewPCG(run.Seed, 22))}, begins.UnixNano())
	s.features = drawFeatures(run.Seed)
	s.features.drawTable(run.Seed)
	s.features.drawRejections(run.Seed)
	s.features.drawUpgrades(run.Seed)
	s.features.drawMirrors(run.Seed)
	log := &diary{seen: run.Counts, verbose: run.Trace != nil, trace: run.Trace, clock: &s.now}
	return &operator{plans: compiled, broker: &broker{
		source:         s,
		dice:           d,
		diary:          log,
		judge:          &judge{source: s, diary: log, figures: counted},
		mark:           1,
		retention:      []int64{2 * day, 2 * day, 2 * day, 20 * day}[d.IntN(4)],
		commits:        map[stream.Partition]checkpoint.Committed{},
		used:           map[string]int64{},
		invariants:     invariants.NewMonitor(run.Trace),
		savedTables:    map[state.Pointer]*tablesInUse{},
		byOlderRelease: map[string]bool{},
	}}
}

// play plays a schedule. It ends when one or two further months have been written.
func (o *operator) play(first version) error {
	if err := o.deploy(first); err != nil {
		return err
	}
	if err := o.work(); err != nil {
		return err
	}
	_, end := o.wanted.window(months, o.now+20*day+30*day*int64(o.IntN(8)/7))
	for pace := 6 + o.IntN(16); o.settled < end+2*day; {
		if err := o.turn(pace, o.now < end); err != nil {
			return err
		}
	}
	for _, shard := range slices.Concat(o.judge.former, o.judge.shards) {
		if err := shard.addUp(); err != nil {
			return err
		}
	}
	return nil
}

// turn is some hours: records are written, the operator may do something, and the worker catches up.
func (o *operator) turn(pace int, eventful bool) error {
	o.sendLate()
	o.pass(8*hour + o.Int64N(24*hour))
	if o.deeds > 0 {
		pace = 4 // one thing leads to another
	}
	o.faulty = eventful && o.oneIn(10)
	eventful = eventful && !o.isCalm
	if eventful && o.oneIn(pace) {
		d := pick(o.dice, deeds, func(d deed) int { return d.weight })
		o.count(d.name)
		o.deeds++
		o.faulty = o.oneIn(2)
		if err := d.do(o); err != nil {
			return err
		}
	}
	if eventful {
		o.switchRelease()
		if err := errors.Join(o.editTable(), o.editExpect()); err != nil {
			return err
		}
	}
	if o.now < o.down {
		return nil
	}
	if err := o.moveToMirror(); err != nil {
		return err
	}
	return o.work()
}

// diary counts what happens, and writes it to the trace.
type diary struct {
	seen    map[string]int
	verbose bool
	trace   io.Writer // nil unless verbose is set
	clock   *int64
}

func (d *diary) count(event string) {
	if d.seen[event]++; d.verbose {
		d.note("%s", event)
	}
}

func (d *diary) note(format string, args ...any) {
	if d.verbose {
		fmt.Fprintf(d.trace, "%s %s\n", moment(*d.clock), fmt.Sprintf(format, args...))
	}
}

func moment(t int64) string {
	if t == stream.None {
		return "none"
	}
	return time.Unix(0, t).UTC().Format("Jan 2 15:04:05")
}

type dice struct{ *rand.Rand }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// another returns one of some values that is not the present one.
func another[T comparable](d dice, present T, of ...T) T {
	of = slices.DeleteFunc(slices.Clone(of), func(v T) bool { return v == present })
	return of[d.IntN(len(of))]
}

func pick[T any](d dice, of []T, weight func(T) int) (chosen T) {
	total := 0
	for _, item := range of {
		if total += weight(item); d.IntN(total) < weight(item) {
			chosen = item
		}
	}
	return chosen
}
