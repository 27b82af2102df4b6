package seeds

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// choice is what the environment asks the harness to do.
type choice struct {
	seeds       []entry // in the order in which they are played, each of them once
	description string  // of the seeds, for the log
	fixed       int     // the length of the range that starts at AGGRUN_FIRST_SEED
	single      bool    // AGGRUN_SEED or AGGRUN_STORED is set
	stop        bool    // AGGRUN_STOP is set
	folder      string  // of the stored schedules
	traces      string  // the folder of AGGRUN_TRACES, or ""
}

// entry is one schedule to play.
type entry struct {
	seed   uint64
	stored bool
}

func (e entry) String() string {
	if e.stored {
		return fmt.Sprint("stored seed ", e.seed)
	}
	return fmt.Sprint("seed ", e.seed)
}

// variable returns the setting that plays only this schedule.
func (e entry) variable() string {
	if e.stored {
		return fmt.Sprint("AGGRUN_STORED=", e.seed)
	}
	return fmt.Sprint("AGGRUN_SEED=", e.seed)
}

// quickFailures is how many of the schedules that have failed before are played by a plain `go test`.
const quickFailures = 4

// choose reads the environment. folder has the stored schedules of the kind.
func choose(k Kind, folder string, now time.Time) (*choice, error) {
	onlyStored := os.Getenv("AGGRUN_STORED") != ""
	c := &choice{
		single: os.Getenv("AGGRUN_SEED") != "" || onlyStored,
		stop:   os.Getenv("AGGRUN_STOP") != "",
		folder: folder,
		traces: os.Getenv("AGGRUN_TRACES"),
	}
	seed, seedErr := number("AGGRUN_SEED", 0)
	stored, storedErr := number("AGGRUN_STORED", 0)
	first, firstErr := number("AGGRUN_FIRST_SEED", 0)
	fixed, fixedErr := number("AGGRUN_SEEDS", uint64(k.Count))
	daily, dailyErr := number("AGGRUN_DAILY_SEEDS", 0)
	if err := errors.Join(seedErr, storedErr, firstErr, fixedErr, dailyErr); err != nil {
		return nil, err
	}
	if c.single {
		only := entry{seed: seed}
		if onlyStored {
			only = entry{seed: stored, stored: true}
		}
		if onlyStored && !slices.Contains(k.Stored, stored) {
			return nil, fmt.Errorf("this test has no stored seed %d", stored)
		}
		c.seeds = []entry{only}
		c.description = only.String()
		return c, nil
	}

	c.fixed = int(fixed)
	for _, seed := range k.Stored {
		c.seeds = append(c.seeds, entry{seed: seed, stored: true})
	}
	files, _ := filepath.Glob(filepath.Join(folder, "*.json.gz")) // The pattern is valid.
	for _, file := range files {
		if !slices.ContainsFunc(c.seeds, func(e entry) bool { return c.fileOf(e.seed) == file }) {
			return nil, fmt.Errorf("%s is never played: add its seed to Stored", file)
		}
	}
	for _, seed := range k.Failed {
		c.seeds = append(c.seeds, entry{seed: seed})
	}
	if os.Getenv("AGGRUN_TEST_LONG") == "" && os.Getenv("AGGRUN_SEEDS") == "" {
		c.seeds = c.seeds[max(len(c.seeds)-quickFailures, 0):]
	}
	c.description = fmt.Sprintf("%d seeds that have failed before", len(c.seeds))
	played := slices.Clone(c.seeds)
	c.addRange(first, fixed, played)
	c.addRange(firstOfDay(now), daily, played)
	return c, nil
}

func (c *choice) fileOf(seed uint64) string {
	return filepath.Join(c.folder, fmt.Sprintf("%d.json.gz", seed))
}

func (c *choice) addRange(first, n uint64, played []entry) {
	if n == 0 {
		return
	}
	c.description += fmt.Sprintf(", seeds %d to %d", first, first+n-1)
	for seed := first; seed < first+n; seed++ {
		if !slices.Contains(played, entry{seed: seed}) {
			c.seeds = append(c.seeds, entry{seed: seed})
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
