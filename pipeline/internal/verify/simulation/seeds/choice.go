package seeds

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"
)

// choice is what the environment asks the harness to do.
type choice struct {
	seeds       []uint64 // in the order in which they are played, each of them once
	description string   // of the seeds, for the log
	fixed       int      // the length of the range that starts at AGGRUN_FIRST_SEED
	single      bool     // AGGRUN_SEED is set
	stop        bool     // AGGRUN_STOP is set
	traces      string   // the folder of AGGRUN_TRACES, or ""
}

func choose(k Kind, now time.Time) (*choice, error) {
	c := &choice{
		single: os.Getenv("AGGRUN_SEED") != "",
		stop:   os.Getenv("AGGRUN_STOP") != "",
		traces: os.Getenv("AGGRUN_TRACES"),
	}
	seed, seedErr := number("AGGRUN_SEED", 0)
	first, firstErr := number("AGGRUN_FIRST_SEED", 0)
	fixed, fixedErr := number("AGGRUN_SEEDS", uint64(k.Count))
	daily, dailyErr := number("AGGRUN_DAILY_SEEDS", 0)
	if err := errors.Join(seedErr, firstErr, fixedErr, dailyErr); err != nil {
		return nil, err
	}
	if c.single {
		c.seeds = []uint64{seed}
		c.description = fmt.Sprintf("seed %d", seed)
		return c, nil
	}

	c.fixed = int(fixed)
	c.seeds = slices.Clone(k.Failed)
	c.description = fmt.Sprintf("%d seeds that have failed before", len(k.Failed))
	c.addRange(first, fixed, k.Failed)
	c.addRange(firstOfDay(now), daily, k.Failed)
	return c, nil
}

func (c *choice) addRange(first, n uint64, played []uint64) {
	if n == 0 {
		return
	}
	c.description += fmt.Sprintf(", seeds %d to %d", first, first+n-1)
	for seed := first; seed < first+n; seed++ {
		if !slices.Contains(played, seed) {
			c.seeds = append(c.seeds, seed)
		}
	}
}

// firstOfDay returns the date in UTC followed by five zeros, such as 2027013100000, so that a seed shows
// which night has found it.
func firstOfDay(now time.Time) uint64 {
	year, month, day := now.UTC().Date()
	return uint64(year*10_000+int(month)*100+day) * 100_000
}

// number reads a variable of the environment. A typing error is refused, because the tests would otherwise
// pass with other seeds than were asked for.
func number(name string, otherwise uint64) (uint64, error) {
	text := os.Getenv(name)
	if text == "" {
		return otherwise, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s is %q, but it has to be a whole number", name, text)
	}
	return n, nil
}
