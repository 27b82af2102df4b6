//go:build unix

// Command ci runs the checks of this module, from the linter to workers that are killed on a real Kafka.
// table.go has one row for each. Run it in the module's root:
//
//	go run ./internal/tools/ci -list              # what there is
//	go run ./internal/tools/ci                    # every small size, as .ci/run does for each commit
//	go run ./internal/tools/ci -size full         # every full size that does not depend on chance, as .ci/run --all does
//	go run ./internal/tools/ci -parts             # the parts into which the nightly workflow divides the full sizes
//	go run ./internal/tools/ci -part trials       # one of these parts
//	go run ./internal/tools/ci lint 'trial-*'     # some of them
//
// A row is a shell command and what it needs. This program provides the needs (needs.go, kafka.go), decides
// which checks may run side by side (schedule.go), and ends with the time and the outcome of each. A check that
// fails does not stop the others. The output of each is kept in .kafka/checks/NAME.log.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path"
	"slices"
	"strings"
	"syscall"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("ci: ")
	list := flag.Bool("list", false, "list the checks, and run none")
	size := flag.String("size", small, "`SIZE` of the checks: small or full")
	listParts := flag.Bool("parts", false, "list the parts of the full sizes as JSON, and run none")
	partName := flag.String("part", "", "run the full sizes in the part `NAME`")
	flag.Parse()
	if *list {
		describe(os.Stdout, checks)
		return
	}
	if *listParts {
		if err := json.NewEncoder(os.Stdout).Encode(partsOf(checks)); err != nil {
			log.Fatal(err)
		}
		return
	}
	var chosen []check
	var err error
	switch {
	case *partName == "":
		chosen, err = choose(checks, *size, flag.Args())
	case flag.NArg() > 0:
		err = errors.New("give either a part or the names of checks")
	default:
		*size = full
		chosen, err = checksOfPart(checks, *partName)
	}
	if err != nil {
		log.Fatal(err)
	}
	r, err := newRunner(os.Stdout, *size)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	passed := r.run(ctx, chosen)
	stop()
	if !passed {
		os.Exit(1)
	}
}

// choose returns the checks that match one of the globs, in the order of the table. Without globs, it returns
// all that have the size, except for those that find things by chance.
func choose(all []check, size string, globs []string) ([]check, error) {
	if size != small && size != full {
		return nil, fmt.Errorf("size %q: want %s or %s", size, small, full)
	}
	if len(globs) == 0 {
		globs = []string{"*"}
		all = slices.DeleteFunc(slices.Clone(all), func(c check) bool { return c.byChance })
	}
	chosen := map[string]bool{}
	for _, glob := range globs {
		problem := fmt.Errorf("no check is named %q: `make checks` lists them", glob)
		for _, c := range all {
			switch matches, _ := path.Match(glob, c.name); { // a wrong glob matches nothing
			case matches && c.command(size) != "":
				chosen[c.name], problem = true, nil
			case matches && problem != nil:
				problem = fmt.Errorf("%s has no small size, since %s: use `make check NAME=%[1]s SIZE=full`", c.name, c.onlyFull)
			}
		}
		if problem != nil {
			return nil, problem
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(c check) bool { return !chosen[c.name] }), nil
}

func describe(out io.Writer, all []check) {
	for _, c := range all {
		fmt.Fprintf(out, "%-18s %s\n", c.name, c.doc)
		var needs []string
		if c.kafka != nil {
			needs = append(needs, c.kafka.name)
		}
		for _, n := range c.needs {
			needs = append(needs, n.name)
		}
		if needs != nil {
			fmt.Fprintf(out, "%-18s   needs %s\n", "", strings.Join(needs, ", "))
		}
		if c.small == "" {
			fmt.Fprintf(out, "%-18s   only in full size, since %s\n", "", c.onlyFull)
		}
	}
}

// setting returns the value of an environment variable, or a default.
func setting(name, otherwise string) string { return cmp.Or(os.Getenv(name), otherwise) }
