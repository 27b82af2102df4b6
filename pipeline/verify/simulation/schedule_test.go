package simulation

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"

	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/stored"
	"github.com/aggrun/aggrun/spec"
)

// This file gives each test its worlds. Their scripts are either drawn from a seed, or read from testdata/schedules.

var store = flag.Bool("store", false, "write the schedule of AGGRUN_SEED to testdata/schedules, and play it from there")

// worldOf returns the world of a schedule, with its judges. draw is only called if the schedule is not a stored one.
func worldOf(run *seeds.Schedule, draw func(seed uint64) *script) *world {
	s, err := scriptOf(run, draw)
	if err != nil {
		panic(err) // A failed test would count as a caught mutant.
	}
	s.events = run.Counts
	if s.repeating != nil {
		s.repeating.seen = run.Counts
	}
	w := newWorld(s, run.Seed, run.Trace)
	switch s.judging.by {
	case "": // newWorld has made this judge.
	case judgeOfRollups:
		w.referee = newRollupJudge(w, run.Counts)
	case judgeOfUpdates:
		w.referee = newUpdatesJudge(w, s.judging.mixed, run.Counts)
	case judgeOfRevisions:
		w.referee = newRevisionsJudge(newUpdatesJudge(w, false, run.Counts))
	case judgeOfSessions:
		w.referee = newSessionJudge(w, s.judging.exact, run.Counts)
	default:
		panic("there is no judge of " + s.judging.by)
	}
	return w
}

func scriptOf(run *seeds.Schedule, draw func(seed uint64) *script) (*script, error) {
	if run.Stored {
		return readScript(run.File)
	}
	s := draw(run.Seed)
	s.settleSessionJudge()
	switch {
	case !*store:
		return s, nil
	case os.Getenv("AGGRUN_SEED") == "":
		return nil, errors.New("-store needs AGGRUN_SEED")
	}
	if _, err := os.Stat(run.File); err == nil {
		return nil, fmt.Errorf("%s already holds a case: look for another seed that fails", run.File)
	}
	if err := writeScript(run.File, s); err != nil {
		return nil, err
	}
	return readScript(run.File)
}

// pickBySeed draws a script in one of several ways, which take turns from seed to seed.
func pickBySeed(seed uint64, ways ...func(seed uint64) *script) *script {
	return ways[seed%uint64(len(ways))](seed)
}

// storedScript is what a file holds. The specs lack their lookups, which are made again from the judge's own tables. That
// way, the files do not depend on how aggrun keeps a table in memory.
type storedScript struct {
	script script
	// tables has those of the two specs, or only one entry if they have the same. An entry is nil for a spec without any.
	tables []*tables
	dated  bool // the table of meters has since
}

func writeScript(path string, s *script) error {
	file := storedScript{script: *s, tables: slices.Compact([]*tables{s.tables(), s.rolledOut().tables()})}
	if s.next != nil {
		file.script.next = new(*s.next)
	}
	file.script.eachSpec(func(p *spec.Pipeline) {
		if lookups := p.Sources[0].Lookups; len(lookups) > 0 {
			file.dated = lookups[0].Since != ""
			setLookups(p, nil)
		}
	})
	return stored.Write(path, &file)
}

func readScript(path string) (*script, error) {
	file, err := stored.Read[storedScript](path)
	if err != nil {
		return nil, err
	}
	s := &file.script
	s.editions = editions{}
	lookups := make([][]spec.Lookup, len(file.tables))
	for i, t := range file.tables {
		if t != nil {
			lookups[i] = s.lookupsOf(t, file.dated)
		}
	}
	setLookups(&s.spec, lookups[0])
	if s.next != nil {
		setLookups(s.next, lookups[len(lookups)-1])
	}
	return s, nil
}
