// Package seeds is the harness that plays the schedules of every kind of simulation. A test describes its
// [Kind] and calls [Run], which plays the seeds on all cores, reports those that fail, and prints what the
// schedules have counted.
//
// These variables choose the seeds and the output:
//
//	AGGRUN_SEEDS=N        play N seeds instead of the kind's own number
//	AGGRUN_FIRST_SEED=S   start at seed S instead of 0
//	AGGRUN_DAILY_SEEDS=N  also play N seeds that follow the date, so that each night tries new schedules
//	AGGRUN_SEED=S         play only seed S, and print its trace
//	AGGRUN_STORED=S       play only the schedule that is stored under seed S, and print its trace
//	AGGRUN_STOP=1         stop at the first schedule that fails, and do not check which events were reached
//	AGGRUN_TRACES=DIR     write DIR/PACKAGE.TEST.txt, which has one line for each seed, with a hash of its trace
//	AGGRUN_JUDGES_ONLY=1  do not check the invariants of workers and checkpoints (see package invariants)
//
// A trace has every commit with its results, dead letters, offsets and metadata. To show that a refactoring
// changes nothing, run the tests with AGGRUN_TRACES before and after it, and compare the two folders with
// diff -r. If a line differs, AGGRUN_SEED prints the trace behind it. DIR should be an absolute path, because
// each test runs in the folder of its package.
package seeds

import (
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Kind is one kind of schedules.
type Kind struct {
	// Count is how many seeds are played unless AGGRUN_SEEDS is set.
	Count int
	// Failed lists the seeds that have ever failed. They are played before the others. A plain `go test` plays only the
	// last few, and AGGRUN_TEST_LONG or AGGRUN_SEEDS makes it play all.
	Failed []uint64
	// Stored is like Failed for a kind that keeps these schedules in files, so that they outlive a change of the draw.
	// A seed that is also in the chosen range is played twice: as it was stored, and as it is drawn today.
	Stored []uint64
	// Events returns the counts that n drawn schedules must raise above zero. Without this check, a change of the
	// draw could stop testing something and nobody would notice.
	Events func(n int) []string
	// Play plays one schedule, and returns what went wrong. It is called from several goroutines at once.
	Play func(*Schedule) error
}

// Schedule is what the harness gives to one call of Kind.Play.
type Schedule struct {
	Seed uint64
	// File is where the schedule of this seed is stored, or would be. It is to be read if Stored is set, and else drawn.
	File   string
	Stored bool
	// Counts takes any named counts. The harness adds them up over all seeds, and prints the sums.
	Counts map[string]int
	// Trace takes all that happens, which must depend on the seed alone. It is nil if nobody reads it.
	Trace io.Writer
}

// From returns a function for Kind.Events that demands some events once there are enough schedules.
func From(schedules int, events ...string) func(n int) []string {
	return func(n int) []string {
		if n < schedules {
			return nil
		}
		return events
	}
}

// T is the part of testing.T that the harness uses.
type T interface {
	Name() string
	Helper()
	Errorf(format string, args ...any)
}

// maxFailures is how many schedules may fail before the harness gives up.
const maxFailures = 20

// Run plays the seeds of a kind that the environment asks for.
func Run(t T, k Kind) {
	t.Helper()
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	run(t, k, os.Stdout, time.Now())
}

func run(t T, k Kind, out io.Writer, began time.Time) {
	t.Helper()
	c, err := choose(k, filepath.Join("testdata", "schedules", t.Name()), began)
	if err != nil {
		t.Errorf("%v", err)
		return
	}
	fmt.Fprintf(out, "%s plays %s\n", t.Name(), c.description)
	outcomes := c.playAll(k, out)

	counts := map[string]int{}
	drawn := map[string]int{} // A stored schedule would go on reaching an event that the draw has lost.
	failures := 0
	for _, o := range outcomes {
		for name, n := range o.counts {
			counts[name] += n
			if !o.stored {
				drawn[name] += n
			}
		}
		if o.err != nil {
			failures++
			t.Errorf("%v: %v\nagain: %s go test -count=1 -v -run '^%s$' %s", o.entry, o.err, o.variable(), t.Name(), testedPackage())
		}
	}
	fmt.Fprintf(out, "%s: %d schedules in %.1f s, %d failed\n", t.Name(), len(outcomes), time.Since(began).Seconds(), failures)
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(out, "%10d  %s\n", counts[name], name)
	}

	if err := writeHashes(c.traces, t.Name(), outcomes); err != nil {
		t.Errorf("AGGRUN_TRACES: %v", err)
	}
	if failures > 0 || c.stop || c.single {
		return
	}
	for _, event := range k.Events(c.fixed) {
		if drawn[event] == 0 {
			t.Errorf("%d schedules never reached this event: %s", len(outcomes), event)
		}
	}
}

// outcome is what became of one seed.
type outcome struct {
	entry
	counts map[string]int // nil if the seed was not played
	hash   []byte         // of the trace
	err    error
}

// playAll plays the chosen seeds on all cores, and returns the outcomes in the order of the seeds.
func (c *choice) playAll(k Kind, out io.Writer) []outcome {
	allowed := int64(maxFailures)
	if c.stop {
		allowed = 1
	}
	outcomes := make([]outcome, len(c.seeds))
	var taken, failures atomic.Int64
	var players sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		players.Go(func() {
			for failures.Load() < allowed {
				i := int(taken.Add(1)) - 1
				if i >= len(c.seeds) {
					return
				}
				outcomes[i] = c.play(k, c.seeds[i], out)
				if outcomes[i].err != nil {
					failures.Add(1)
				}
			}
		})
	}
	players.Wait()
	return slices.DeleteFunc(outcomes, func(o outcome) bool { return o.counts == nil })
}

func (c *choice) play(k Kind, e entry, out io.Writer) outcome {
	defer func() {
		// A panic still crashes the tests, because a crash must not count as a caught mutant.
		if r := recover(); r != nil {
			panic(fmt.Sprintf("with %s: %v", e.variable(), r))
		}
	}()
	s := &Schedule{Seed: e.seed, File: c.fileOf(e.seed), Stored: e.stored, Counts: map[string]int{}}
	hash := sha256.New()
	switch {
	case c.single:
		s.Trace = io.MultiWriter(hash, out)
	case c.traces != "":
		s.Trace = hash
	}
	err := k.Play(s)
	return outcome{entry: e, counts: s.Counts, hash: hash.Sum(nil), err: err}
}

// writeHashes writes the file of a test into the folder of AGGRUN_TRACES, if there is one.
func writeHashes(folder, test string, outcomes []outcome) error {
	if folder == "" {
		return nil
	}
	var lines []byte
	for _, o := range outcomes {
		lines = fmt.Appendf(lines, "%v %x\n", o.entry, o.hash[:16])
	}
	if err := os.MkdirAll(folder, 0o777); err != nil {
		return err
	}
	// A test runs in the folder of its package, and several packages have tests of the same name.
	packageFolder, err := os.Getwd()
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, filepath.Base(packageFolder)+"."+test+".txt"), lines, 0o666)
}

// testedPackage returns the package of the running test, as one would type it in the module's root.
func testedPackage() string {
	folder, _ := os.Getwd() // without it, the command names the current folder
	folder = filepath.ToSlash(folder)
	if i := strings.LastIndex(folder, "/pipeline/"); i >= 0 {
		return "." + folder[i:]
	}
	return "."
}
