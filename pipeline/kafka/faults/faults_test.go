// Package faults is a fault injection test for the real Kafka client code. It runs workers against the embedded broker
// while the broker, the connections, the registries and the workers themselves fail, and then compares their results
// with an independent computation (oracle_test.go). Only rejected records may give a result a warning
// (warnings_test.go). The package contains only tests, which start with TestFaults.
//
//	seed -> script -> storm (records, faults and kills) -> settle -> judge
//
// Once the faults have stopped, all results have to be written within a time limit. The seed determines which faults
// happen, but not their exact timing within a request, so a seed that has failed may pass the next time. To run many
// seeds:
//
//	AGGRUN_SEEDS=2000 AGGRUN_FIRST_SEED=1 go test -run TestFaults ./pipeline/kafka/faults
package faults

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// regression holds seeds that found a bug. They are always played.
var regression = []uint64{
	27, // a topic that could not be described seemed to have no commits
}

// atOnce is the number of seeds that are played side by side: most of a run is waiting.
const atOnce = 32

// every is the number of seeds after which a long run reports its progress.
const every = 250

func TestFaults(t *testing.T) {
	began, all := time.Now(), newTally()
	var failed []outcome
	seeds := append(regression, seedsFrom(number("AGGRUN_FIRST_SEED", 1), number("AGGRUN_SEEDS", uint64(testsize.Rounds(1, 10))))...)
	var counted figures
	for o := range played(seeds, &counted) {
		all.add(o.count)
		if all.numbers["seeds"]++; all.numbers["seeds"]%every == 0 {
			fmt.Printf("%d of %d seeds in %v, %d with violations\n", all.numbers["seeds"], len(seeds), time.Since(began).Round(time.Second), len(failed))
		}
		if len(o.violations) == 0 {
			continue
		}
		failed = append(failed, o)
		fmt.Printf("seed %d has failed, and its log is %s\n", o.script.seed, o.log)
	}
	all.numbers["seeds with violations"] = len(failed)
	fmt.Printf("%d seeds in %v\n%s", len(seeds), time.Since(began).Round(time.Second), all.String())
	fmt.Printf("%v\n%v\n", &counted.allowances, &counted.falseAlarms)
	for _, o := range failed { // These come last, because CI shows only the end of a long output.
		t.Errorf("seed %d: %d violations\n  %s\n%s  again: AGGRUN_FIRST_SEED=%[1]d AGGRUN_SEEDS=1 go test -count=1 -run TestFaults ./pipeline/kafka/faults\n  log: %[5]s",
			o.script.seed, len(o.violations), list(o.violations), o.script, o.log)
	}
}

func number(name string, otherwise uint64) uint64 {
	if n, err := strconv.ParseUint(os.Getenv(name), 10, 64); err == nil {
		return n
	}
	return otherwise
}

func seedsFrom(first, n uint64) (seeds []uint64) {
	for i := range n {
		seeds = append(seeds, first+i)
	}
	return slices.Repeat(seeds, int(number("AGGRUN_TIMES", 1)))
}

// played returns the outcomes as they come.
func played(seeds []uint64, counted *figures) <-chan outcome {
	todo, outcomes := make(chan uint64), make(chan outcome)
	var wg sync.WaitGroup
	for range min(int(number("AGGRUN_AT_ONCE", atOnce)), len(seeds)) {
		wg.Go(func() {
			for seed := range todo {
				outcomes <- play(seed, counted)
			}
		})
	}
	go func() {
		for _, seed := range seeds {
			todo <- seed
		}
		close(todo)
		wg.Wait()
		close(outcomes)
	}()
	return outcomes
}

// list shows the first of many violations.
func list(violations []string) string {
	const most = 8
	text := ""
	for i, v := range violations {
		if i == most {
			return text + "..."
		}
		text += v + "\n  "
	}
	return text
}
