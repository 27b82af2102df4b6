package simulation

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// The bounds within which everything is tried: someRuns by default, and allRuns under
// AGGRUN_EXHAUSTIVE=1. AGGRUN_SWITCHES then sets how many switches there may be with two
// faults.
var (
	someRuns = []Bound{{Faults: 1, Switches: 0}}
	allRuns  = []Bound{{Faults: 1, Switches: Any}, {Faults: 2, Switches: 0}}
)

// askedFor returns the bounds that the environment asks for.
func askedFor(t *testing.T) []Bound {
	if os.Getenv("AGGRUN_EXHAUSTIVE") != "1" {
		return someRuns
	}
	all := slices.Clone(allRuns)
	if text := os.Getenv("AGGRUN_SWITCHES"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 || n > Any {
			t.Fatalf("AGGRUN_SWITCHES=%s: should be 0 to %d", text, Any)
		}
		all[1].Switches = n
	}
	return all
}

// schedules returns the schedules whose runs are all played: one by default, and every
// one at full size.
func schedules() []small {
	if testsize.Long() || os.Getenv("AGGRUN_EXHAUSTIVE") == "1" {
		return smalls
	}
	i := slices.IndexFunc(smalls, func(m small) bool { return m.name == "in order, one shard" })
	return smalls[i : i+1]
}

// TestExhaustive plays every run of small schedules. If AGGRUN_CHOICES names a run, it
// plays only that one, and prints all that happens.
func TestExhaustive(t *testing.T) {
	if choices := os.Getenv("AGGRUN_CHOICES"); choices != "" {
		playAgain(t, choices)
		return
	}
	defer debug.SetGCPercent(debug.SetGCPercent(1000))
	asked := askedFor(t)
	start := time.Now()
	all := Tried{Name: "all"}
	for _, o := range exhaustAll(t, schedules(), asked) {
		all.Runs, all.Ended, all.States, all.Longest = all.Runs+o.Runs, all.Ended+o.Ended, all.States+o.States, max(all.Longest, o.Longest)
		all.Reached.Add(&o.Reached)
	}
	reportTried(t, &all, start)
	for _, m := range tried {
		fmt.Printf("%10d  %s\n", all.Reached[m], names[m])
		if len(asked) == len(allRuns) && all.Reached[m] == 0 && !t.Failed() {
			t.Errorf("never reached: %s", names[m])
		}
	}
}

// tried lists the marks that the small schedules have to reach: the faults that a
// pipeline survives, and what follows from them.
var tried = []mark{
	crashedBeforeBegin, crashedAfterProduce, crashedAfterOffsets, endUnanswered, crashedAfterEnd, endWasRefused, froze,
	transactionTimedOut, produceFailed, coordinatorMoved, crashedReplaying, shardTorn,
	registryWasDown, deadLettersWereDown,
	confirmed, pollFailed, lookFailed, joinedLate, committed, allIdle, lateRecord, badRecord, controlRecord, upstreamOpen, unstableFetch,
	tornHold, replayed, movedShard, changedRefused, brokerRefused, fellBack, retried, untilEnd, expelled, swallowed, fenced, joinTimeout, hopped, partialReplayed,
	rolledOut, straddled, stoodBy, handedOver, sinkRefused, sinkRefusedAgain, sinkHealed, othersCommitted,
}

// exhaustAll plays schedules on all processors. It reports each when it is done, so that a timeout does not hide them.
func exhaustAll(t *testing.T, schedules []small, asked []Bound) []Tried {
	out := make([]Tried, len(schedules))
	var wg sync.WaitGroup
	free := make(chan struct{}, runtime.GOMAXPROCS(0))
	for i := range schedules {
		free <- struct{}{} // They start in their order, or else the longest might be left alone at the end.
		wg.Go(func() {
			start := time.Now()
			out[i] = schedules[i].exhaust(asked)
			reportTried(t, &out[i], start)
			<-free
		})
	}
	wg.Wait()
	return out
}

func reportTried(t *testing.T, o *Tried, start time.Time) {
	fmt.Printf("%-24s %9d runs %7d to the end %9d states, longest %3d events, %.1f s\n",
		o.Name, o.Runs, o.Ended, o.States, o.Longest, time.Since(start).Seconds())
	if o.Violation != "" {
		t.Errorf("%s, after %d runs and %d states: %s", o.Name, o.Runs, o.States, o.Violation)
	}
}

// playAgain plays a run that is given by its schedule, its bound and its choices.
func playAgain(t *testing.T, choices string) {
	parts := strings.Split(choices, "/")
	i := slices.IndexFunc(smalls, func(m small) bool { return m.name == parts[0] })
	if len(parts) != 4 || i < 0 {
		t.Fatalf("AGGRUN_CHOICES=%s: should be schedule/faults/switches/choices", choices)
	}
	faults, _ := strconv.Atoi(parts[1])
	switches, _ := strconv.Atoi(parts[2])
	if o := smalls[i].again(Bound{faults, switches}, parts[3], os.Stdout); o.Violation != "" {
		t.Fatal(o.Violation)
	}
}
