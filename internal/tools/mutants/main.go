// Command mutants checks the tests by mutation testing. It plants bugs in the code, one at a time, and verifies that a
// test catches each of them. The bugs are patches in testdata/mutants. They are built through an overlay of the go
// command, so no source file is changed. Run it in the root of the module:
//
//	go run ./internal/tools/mutants protocol                 # run one of the suites that suites.go lists
//	go run ./internal/tools/mutants -only 'hop-*' protocol   # run only some of its mutants
//	go run ./internal/tools/mutants -part 2/4 protocol       # run every fourth mutant, starting with the second
//	go run ./internal/tools/mutants -apply                   # only check that all patches still apply
//
// A mutant counts as caught only if a test reports the kind of failure that its suite expects. A compile error, a
// timeout or a crash does not count, because it would hide a gap in the tests.
//
// For the same reason, the simulators run with AGGRUN_JUDGES_ONLY=1, so that they do not check the invariants of the
// engine's state. Their judges have to see the wrong results that a mutant causes.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"time"
)

func main() {
	log.SetFlags(0)
	r := runner{out: os.Stdout}
	flag.BoolVar(&r.applyOnly, "apply", false, "only check that the patches apply; build and run nothing")
	flag.StringVar(&r.only, "only", "*", "take only the mutants whose names match `GLOB`")
	flag.Func("part", "take only part `I/N` of the mutants", r.part.set)
	flag.DurationVar(&r.timeout, "timeout", 20*time.Minute, "`TIME` that one run of tests may take")
	flag.Parse()
	chosen, err := choose(flag.Args())
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := r.run(ctx, chosen); err != nil {
		log.Fatal(err)
	}
}

// choose returns the suites of these names, or all if there is no name.
func choose(names []string) (chosen []suite, err error) {
	if len(names) == 0 {
		return suites, nil
	}
	var known []string
	for _, s := range suites {
		known = append(known, s.name)
	}
	for _, name := range names {
		i := slices.Index(known, name)
		if i < 0 {
			return nil, fmt.Errorf("no suite %q: want one of %q, after the flags", name, known)
		}
		chosen = append(chosen, suites[i])
	}
	return chosen, nil
}

// runner tries mutants, and prints what became of each.
type runner struct {
	out       io.Writer
	applyOnly bool
	only      string
	part      part
	timeout   time.Duration
}

// part is one of n parts of a list. The zero value is the whole.
type part struct{ i, n int }

func (p *part) set(text string) error {
	if _, err := fmt.Sscanf(text, "%d/%d", &p.i, &p.n); err != nil || p.i < 1 || p.i > p.n {
		return errors.New("want 1/4, 2/4 or the like")
	}
	return nil
}

func (p part) of(all []string) (some []string) {
	for i, one := range all {
		if p.n == 0 || i%p.n == p.i-1 {
			some = append(some, one)
		}
	}
	return some
}

// run tries all mutants of the suites, also after one has failed.
func (r runner) run(ctx context.Context, chosen []suite) error {
	tried, failed := 0, 0
	for _, s := range chosen {
		paths, err := filepath.Glob(filepath.Join(s.folder, r.only+".txtar"))
		if err != nil {
			return fmt.Errorf("-only %q: %w", r.only, err)
		}
		if len(paths) == 0 && r.only == "*" {
			return fmt.Errorf("%s has no mutants: run this in the module's root", s.folder)
		}
		for _, path := range r.part.of(paths) {
			tried++
			if err := r.try(ctx, s, path); ctx.Err() != nil {
				return ctx.Err()
			} else if err != nil {
				failed++
				fmt.Fprintf(r.out, "FAIL %s: %v\n", path, err)
			}
		}
	}
	return r.conclude(tried, failed)
}

func (r runner) try(ctx context.Context, s suite, path string) error {
	start := time.Now()
	m, err := readMutant(path)
	if err != nil {
		return err
	}
	h, err := s.hunt(m)
	if err != nil || r.applyOnly {
		return err
	}
	evidence, err := h.catch(ctx, m, r.timeout)
	if err != nil {
		return err
	}
	fmt.Fprintf(r.out, "%-20s %4.0fs  %s\n%28s%.150s\n", m.name, time.Since(start).Seconds(), m.what, "", evidence)
	return nil
}

func (r runner) conclude(tried, failed int) error {
	switch {
	case tried == 0:
		return fmt.Errorf("no mutant matches %q", r.only)
	case failed > 0:
		return fmt.Errorf("%d of %d mutants failed", failed, tried)
	case r.applyOnly:
		fmt.Fprintf(r.out, "ok  %d patches apply\n", tried)
	default:
		fmt.Fprintf(r.out, "ok  %d mutants caught\n", tried)
	}
	return nil
}
