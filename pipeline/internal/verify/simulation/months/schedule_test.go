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

	"github.com/aggrun/aggrun/internal/testsize"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/simulation/invariants"
	"github.com/aggrun/aggrun/pipeline/internal/verify/simulation/seeds"
)

// failedWithoutFeatures are seeds that have failed with none of the features of features_test.go. They never draw one,
// so that they keep the schedules that found the faults.
var failedWithoutFeatures = []uint64{
	144, 1091, 1326, 4179, 5590, 6345, 7740, 7756, 8025, 9179, 9321,
	10281, 11674, 12202, 14291, 14756, 16035, 16133, 17287, 19582,
	2026122700163, 2026122700393, 2026122700891, 2026122701207, 2026122701981,
}

// failedWithoutExtras are seeds that have failed with features, but with none of those that drawExtras adds.
var failedWithoutExtras = []uint64{
	148,             // a straggler at the start of a log hid that unique had lost rows
	457, 1087, 2127, // the search for these rows passed such stragglers, with the same effect
	3, 391, 905, 9015, // only the days needed the lost rows, and the skipped month decided on the warning
	1175, 1240, // under shard: partition, an empty partition was taken for a recreated one
	2634,        // under shard: partition, a topic that returned without offsets wrote its days again
	6983, 11279, // with a time field, offsets that were set back cost a complete window
	161, 319, 1657, 1726, 3149, 3819, 9825, // faults of the judge or of the operator
}

// failedWithoutTable are seeds that have failed without a lookup table.
var failedWithoutTable = []uint64{
	1305, 2350, 3684, 4084, 4917, 7081, 9525, // a rollup that was added early in a month skipped it, although it was complete
	63, 134, 354, 363, 386, 399, 473, 556, 575, 590, 1330, 4654, 9899, 11899, 17405, 18938, // faults of the judge or of the operator
	700030,  // a rollup returned to a month that it had skipped, on a log whose straggler cannot be recognized
	701779,  // a late reading became the baseline of an added counter
	801046,  // after a change of time, the judge wanted a deleted record to count a second time
	900061,  // the judge wanted a new partition to continue series, although it is a shard of its own
	1001267, // a partition was emptied by hand before the first start, which the manual names as a limit
	1201440, // after --start on an emptied partition, an added rollup took its month for complete
	1201826, // the judge took a restart for a glitch, by readings from before the baseline
	1501977, // a log lost its first record unread, and went on with stragglers that cannot be recognized
	1600094, // the judge saw a glitch across a pause of more than max_gap
}

// failedBeforeWarnings are seeds that have failed with a table, but without damaged records and rolling upgrades.
var failedBeforeWarnings = []uint64{
	5, 42, 48, 53, // an edit of the table recomputed windows, and so lost rows that unique remembered
	45, 382, 974, 1277, // the judge blamed an edit for rows that the snapshot did not have either
	1997, 3889, // a topic that left made a month with values of an old table revisable again
	5140,       // an edit made a skipped month read records again, which cost its days the rows of unique
	4206, 4802, // the judge wanted a value of a counter that need not have any reading
	7600, // offsets were set back in a skipped month, on a log with too few records to recognize its straggler (recovery.md)
}

// failedWithoutMirrors are seeds that have failed without the moves of mirror_test.go.
var failedWithoutMirrors = []uint64{
	23,    // a topic left the spec together with its offsets, and its windows got no warning
	9, 75, // adding a source counted as a change of time
	149,        // the judge did not know that this cannot be ruled out if the groups change too
	3298, 8808, // a failover dropped the warnings of the open windows
	4596, 5745, 8965, 9066, 9284, 9456, // repeats-missed ended too early if the originals were removed unread
	6375, // a straggler at the start of a log hid that unique had lost rows
}

// failed are the other seeds that have failed. A seed that fails from now on belongs here.
var failed = []uint64{
	1982,      // the judge did not know that a shard which returns without offsets resumes from its sink
	829, 2261, // the judge did not know that a complete mirror cannot be told from one that lacks rows
	1135, 2889, // nor that a topic which begins after the first result looks like a mirror
}

var allFailedBeforeWarnings = slices.Concat(failedWithoutFeatures, failedWithoutExtras, failedWithoutTable, failedBeforeWarnings)

func hasFailedBeforeWarnings(seed uint64) bool { return slices.Contains(allFailedBeforeWarnings, seed) }

func TestOperator(t *testing.T) {
	// Schedules share their compiled plans, but each core needs a cache of its own.
	caches := sync.Pool{New: func() any { return plans{} }}
	var counted figures
	seeds.Run(t, seeds.Kind{
		Count:  testsize.Rounds(20, 1000),
		Failed: slices.Concat(allFailedBeforeWarnings, failedWithoutMirrors, failed),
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
		if err := o.editTable(); err != nil {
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
