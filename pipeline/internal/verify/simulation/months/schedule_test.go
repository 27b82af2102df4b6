package months

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/testsize"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

func TestOperator(t *testing.T) {
	seen, compiled := map[string]int{}, plans{}
	if seed, err := strconv.Atoi(os.Getenv("AGGRUN_SEED")); err == nil {
		if err := play(seed, compiled, &diary{seen: seen, verbose: true, logf: t.Logf}); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		return
	}
	first, _ := strconv.Atoi(os.Getenv("AGGRUN_FIRST_SEED"))
	n, failed := testsize.Seeds(20, 1000), 0
	for seed := first; seed < first+n; seed++ {
		if err := play(seed, compiled, &diary{seen: seen}); err != nil {
			t.Errorf("seed %d: %v", seed, err)
			if failed++; failed == 20 || os.Getenv("AGGRUN_STOP") != "" {
				break
			}
		}
	}
	if t.Failed() {
		t.Fatal("again: AGGRUN_SEED=N go test -count=1 -v ./pipeline/internal/verify/simulation/months")
	}
	for _, event := range slices.Sorted(maps.Keys(seen)) {
		t.Logf("%8d %s", seen[event], event)
	}
	for _, event := range events(n) {
		if seen[event] == 0 {
			t.Errorf("%d schedules never had this: %s", n, event)
		}
	}
}

// events returns what has to occur in n schedules.
func events(n int) []string {
	all := []string{"a kill", "an aborted commit", "a month without a doubt", "a month that was compared with its days", "monthly continued", "monthly skipped"}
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
	return append(all, "monthly computed again", "monthly with old limits", "monthly mixed", "daily computed again", "daily skipped",
		"a value that was named as lacking", "a record that max_groups refuses", "unread records are removed",
		"the offsets expire", "a topic leaves no offsets", "a topic returns to its offsets", "monthly without a topic that has left", "monthly without the past of a partition")
}

// play plays a schedule. It begins late in a month, and ends when one or two more have been written.
func play(seed int, compiled plans, log *diary) error {
	d := dice{rand.New(rand.NewPCG(uint64(seed), 21))}
	s := newSource(d, time.Date(2025, time.Month(1+d.IntN(12)), 22+d.IntN(6), 0, 0, d.IntN(86400), 0, time.UTC).UnixNano())
	log.clock = &s.now
	o := &operator{plans: compiled, broker: &broker{
		source: s, dice: d, diary: log, judge: &judge{source: s, diary: log}, mark: 1, retention: []int64{2 * day, 2 * day, 2 * day, 20 * day}[d.IntN(4)],
		commits: map[stream.Partition]checkpoint.Committed{}, used: map[string]int64{},
	}}
	if err := o.deploy(firstVersion(seed)); err != nil {
		return err
	}
	if err := o.work(); err != nil {
		return err
	}
	_, end := o.wanted.window(months, s.now+20*day+30*day*int64(d.IntN(8)/7))
	for pace := 6 + d.IntN(16); o.settled < end+2*day; {
		if err := o.turn(pace, s.now < end); err != nil {
			return err
		}
	}
	return o.judge.addUp()
}

// turn is some hours: records are written, the operator may do something, and the worker catches up.
func (o *operator) turn(pace int, eventful bool) error {
	o.pass(8*hour + o.Int64N(24*hour))
	if o.deeds > 0 {
		pace = 4 // one thing leads to another
	}
	if o.faulty = eventful && o.oneIn(10); eventful && o.oneIn(pace) {
		d := pick(o.dice, deeds, func(d deed) int { return d.weight })
		o.count(d.name)
		o.deeds, o.faulty = o.deeds+1, o.oneIn(2)
		if err := d.do(o); err != nil {
			return err
		}
	}
	if o.now < o.down {
		return nil
	}
	return o.work()
}

// diary counts what happens, and prints it if one seed is played.
type diary struct {
	seen    map[string]int
	verbose bool
	logf    func(string, ...any)
	clock   *int64
}

func (d *diary) count(event string) {
	if d.seen[event]++; d.verbose {
		d.note("%s", event)
	}
}

func (d *diary) note(format string, args ...any) {
	if d.verbose {
		d.logf("%s %s", moment(*d.clock), fmt.Sprintf(format, args...))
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
