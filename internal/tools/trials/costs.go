//go:build unix

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// This file measures what workers cost, for two binaries side by side. It judges nothing: the figures
// depend on the machine.

// cost is one case.
type cost struct {
	name string
	// together runs both binaries at the same time, so that both meet the same load of the machine.
	// It suits workers that mostly wait. Otherwise they take turns.
	together bool
	// prepare makes what all runs share, such as source topics, and returns what a run does. Topics whose
	// names begin with name are deleted after the last run. ctx ends then, too.
	prepare func(ctx context.Context, s *stage, name string) (measure, error)
}

// measure is one run of one binary.
type measure func(context.Context, *costRun) error

var costs = []cost{
	{"live-60", true, liveCost(60, 10)},
	{"idle-60", true, liveCost(60, 0)},
	{"traffic-busy", true, trafficCost(20)},
	{"traffic-idle", true, trafficCost(1 / trafficSpan.Seconds())},
	{"traffic-backlog", false, liveBacklogCost(4, 1_000_000)},
	{"restart", true, restartCost},
	{"json-results", false, resultsCost},
	{"workers-live", false, workersCost(200, 10, 4)},
	{"workers-backlog", false, backlogWorkersCost(200, 4)},
	{"keys-100k", false, memoryCost(backlog{keys: 100_000, fields: 10, perResult: 3, windows: 6})},
	{"keys-1m", false, memoryCost(backlog{keys: 1_000_000, fields: 10, perResult: 3, windows: 3})},
	{"wide", false, memoryCost(backlog{keys: 1, fields: 1000, perResult: 10, windows: 5000})},
	{"start-200", false, startCost(200, oneSink)},
	{"start-2000", false, startCost(2000, oneSink)},
	{"start-2000-sinks", false, startCost(2000, sinkEach)},
}

// comparison has the flags of the trial.
type comparison struct {
	old, only string
	runs      int
}

func bindCosts(fs *flag.FlagSet) func(context.Context, *stage) error {
	c := &comparison{}
	fs.StringVar(&c.old, "old", "", "`PATH` of an aggrun to compare with")
	fs.StringVar(&c.only, "only", "*", "measure only the cases that match one of `GLOB,...`")
	fs.IntVar(&c.runs, "runs", 5, "measure each case `N` times; "+strings.Join(slowCosts, ", ")+" only once, unless --only has its name")
	return c.run
}

func (c *comparison) run(ctx context.Context, s *stage) error {
	chosen, err := chooseCosts(costs, c.only)
	if err != nil {
		return err
	}
	binaries := []string{s.binary}
	if c.old != "" {
		old, err := filepath.Abs(c.old)
		if err != nil {
			return err
		}
		binaries = []string{old, s.binary}
	}
	s.say("Medians of %d runs, with the least and the greatest.\n\n%s", c.runs, costHeads(len(binaries)))
	for _, one := range chosen {
		found, err := c.measure(ctx, s, one, binaries)
		if err != nil {
			return fmt.Errorf("%s: %w", one.name, err)
		}
		s.say("%s", strings.Join(costRows(one.name, found), "\n"))
	}
	s.say("\nIt took %s.", strings.TrimSpace(s.at()))
	return nil
}

func chooseCosts(all []cost, globs string) (chosen []cost, err error) {
	for glob := range strings.SplitSeq(globs, ",") {
		before, names := len(chosen), []string{}
		for _, c := range all {
			if ok, _ := filepath.Match(glob, c.name); ok { // a wrong glob matches nothing
				chosen = append(chosen, c)
			}
			names = append(names, c.name)
		}
		if len(chosen) == before {
			return nil, fmt.Errorf("--only %s matches none of %s", glob, strings.Join(names, ", "))
		}
	}
	return chosen, nil
}

// measure returns the figures of all runs of a case, for each binary.
func (c *comparison) measure(ctx context.Context, s *stage, one cost, binaries []string) ([]figures, error) {
	name := s.name + "-" + one.name + "-in"
	prepared, done := context.WithCancel(ctx)
	defer done()
	do, err := one.prepare(prepared, s, name)
	if err != nil {
		return nil, err
	}
	found := make([]figures, len(binaries))
	for n := range c.runsOf(one) {
		errs := make([]error, len(binaries))
		var wg sync.WaitGroup
		for turn := range binaries {
			i := (n + turn) % len(binaries) // each goes first in turn
			r := &costRun{stage: s, binary: binaries[i], name: fmt.Sprintf("%s-%s-%d-%d-out", s.name, one.name, n, i), found: &found[i], runs: c.runsOf(one)}
			if wg.Go(func() { errs[i] = r.play(ctx, do) }); !one.together {
				wg.Wait()
			}
		}
		wg.Wait()
		if err := errors.Join(errs...); err != nil {
			return nil, err
		}
		if found[len(found)-1].repeated {
			break
		}
	}
	done()
	return found, s.deleteTopics(ctx, name)
}

// slowCosts take minutes for each run.
var slowCosts = []string{"traffic-busy", "traffic-idle", "start-2000-sinks"}

// runsOf returns how often a case is measured.
func (c *comparison) runsOf(one cost) int {
	if slices.Contains(slowCosts, one.name) && !slices.Contains(strings.Split(c.only, ","), one.name) {
		return 1
	}
	return c.runs
}

// figures are what the runs of one binary have noted.
type figures struct {
	names    []string // in the order in which they were first noted
	values   map[string][]float64
	repeated bool // one run has measured as often as all should
}

func (f *figures) add(name string, value float64) {
	if f.values == nil {
		f.values = map[string][]float64{}
	}
	if f.values[name] == nil {
		f.names = append(f.names, name)
	}
	f.values[name] = append(f.values[name], value)
}

func costHeads(binaries int) string {
	if binaries == 1 {
		return "| case | figure | value |\n|---|---|---|"
	}
	return "| case | figure | old | new | new / old |\n|---|---|---|---|---|"
}

// costRows returns a row of a Markdown table for each figure that the last binary has.
func costRows(name string, found []figures) (rows []string) {
	for _, figure := range found[len(found)-1].names {
		cells := []string{name, figure}
		for _, f := range found {
			cells = append(cells, spreadOf(f.values[figure]))
		}
		if len(found) == 2 {
			ratio := "-"
			if old := median(found[0].values[figure]); old != 0 {
				ratio = fmt.Sprintf("%.2f", median(found[1].values[figure])/old)
			}
			cells = append(cells, ratio)
		}
		rows = append(rows, "| "+strings.Join(cells, " | ")+" |")
	}
	return rows
}

func spreadOf(values []float64) string {
	switch len(values) {
	case 0:
		return "-"
	case 1:
		return fmt.Sprintf("%.4g (one run)", values[0])
	}
	format := "%.3g (%.3g to %.3g)"
	if slices.Max(values) >= 999 {
		format = "%.0f (%.0f to %.0f)"
	}
	return fmt.Sprintf(format, median(values), slices.Min(values), slices.Max(values))
}
